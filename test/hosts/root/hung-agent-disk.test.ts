import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { Framework, Scheduler, hasEnded, type TaskInfo } from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { LoopbackCluster, freeListeners } from '../../support/loopback-cluster.js';
import { TIMEOUT_MS } from '../../support/program.js';

class AgentDiskCluster extends LoopbackCluster {
  override dataDir(id: string): string {
    return path.join(this.dir, id, 'data');
  }

  /** Stops all writes to the agent's disk. On a plain directory, `fsfreeze` would stop those to the host's. */
  freeze(): void {
    this.sh('mountpoint -q a1; fsfreeze --freeze a1');
  }

  sh(script: string): void {
    execFileSync('sh', ['-ec', `PATH=$PATH:/sbin; ${script}`], { cwd: this.dir, stdio: 'pipe' });
  }
}

describe('an agent whose disk hangs', function () {
  this.timeout(5 * TIMEOUT_MS);
  let cluster: AgentDiskCluster;
  let scheduler: Scheduler | undefined;

  let listen: Awaited<ReturnType<typeof freeListeners>>;
  let agentHttp: string;

  before(async () => {
    cluster = new AgentDiskCluster();
    cluster.sh('mkdir a1; truncate -s 8G a1.img; mkfs.ext4 -q a1.img; mount -o loop a1.img a1');
    listen = await freeListeners();
    agentHttp = (await freeListeners()).http;
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer } });
    cluster.launch('agent', {
      id: 'a1',
      masters: [listen.grpc],
      listen: { http: agentHttp },
      sandboxes: { maxCount: 5 },
    });
  });

  after(async () => {
    cluster.sh('fsfreeze --unfreeze a1 || true');
    await scheduler?.close();
    await cluster.end('a1', 'SIGINT');
    cluster.sh('umount --lazy a1');
    await cluster.stop();
  });

  it('stays connected, is shown as unhealthy with the reason, and works again with its disk', async () => {
    scheduler = await Scheduler.start({ addresses: [listen.grpc], name: 'hung', onNotice: () => {} });
    const task = { command: 'true', cpus: 0.1, memMb: 32 };
    await scheduler.run({ id: 'before', ...task });

    cluster.freeze();
    const during = scheduler.run({ id: 'during', ...task, retries: 10 });
    const listing = await cluster.waitFor('a change of the agent', async () => {
      const { stdout } = await cluster.runCli(['agents', '--masters', listen.grpc]);
      return /unhealthy|unreachable/.test(stdout) && stdout;
    });
    assert.match(listing, /unhealthy[^]*does not respond/);

    cluster.sh('fsfreeze --unfreeze a1');
    assert.equal((await during).state, 'TASK_FINISHED');
  });

  it('answers requests whenever the disk stops while commands and executors start and exit', async () => {
    let [made, ended] = [0, 0];
    const resources = [
      { name: 'cpus', type: 'SCALAR' as const, scalar: { value: 0.05 } },
      { name: 'mem', type: 'SCALAR' as const, scalar: { value: 32 } },
    ];
    const task = (): Omit<TaskInfo, 'agent_id'> => {
      const [id, command] = [{ value: `t${made++}` }, { value: 'true' }];
      const runs = made % 2 === 0 ? { command } : { executor: { executor_id: id, command, resources } };
      return { name: id.value, task_id: id, resources, ...runs };
    };
    const framework: Framework = new Framework({
      addresses: [listen.grpc],
      name: 'churn',
      handlers: {
        offers: (offers) => {
          for (const { id, agent_id } of offers) {
            const tasks = made - ended < 10 ? [task(), task()].map((one) => ({ ...one, agent_id })) : [];
            framework
              .accept([id.value], tasks, { refuse_seconds: tasks.length > 0 ? 0 : 0.01 })
              .catch(() => (ended += tasks.length));
          }
        },
        update: (status) => void (hasEnded(status.state) && ended++),
      },
    });
    await framework.start();
    try {
      for (let round = 0; round < 40; round++) {
        const wanted = ended + 10;
        await eventually(() => ended >= wanted, TIMEOUT_MS);
        cluster.freeze();
        // Each request takes the agent a turn of its event loop, in which it goes on with what was under way.
        for (let i = 0; i < 10; i++)
          assert.ok(
            (await fetch(`http://${agentHttp}/version`, { signal: AbortSignal.timeout(TIMEOUT_MS) })).ok,
          );
        cluster.sh('fsfreeze --unfreeze a1');
      }
    } finally {
      await framework.teardown();
    }
  });
});
