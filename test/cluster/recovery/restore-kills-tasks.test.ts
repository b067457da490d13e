// Tags: slow
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Framework, taskInfo, type Offer, type TaskState } from '../../../lib/client/index.js';
import { DevCluster, TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui } from '../../support/tepui-process.js';

const LIMIT_MS = 90_000;

/** A framework that never reconciles, so it hears only what the masters send by themselves. */
class Scheduler {
  readonly states = new Map<string, TaskState>();
  private readonly cluster: DevCluster;
  private readonly framework: Framework;
  private offer: Offer | undefined;

  constructor(cluster: DevCluster, frameworkId?: string) {
    this.cluster = cluster;
    this.framework = new Framework({
      addresses: cluster.grpcAddresses,
      name: 'restored',
      failoverTimeoutMs: 600_000,
      ...(frameworkId === undefined ? {} : { id: frameworkId }),
      handlers: {
        offers: ([offer]) => void (this.offer = offer),
        rescind: () => (this.offer = undefined),
        update: ({ task_id, state }) => void this.states.set(task_id.value, state),
      },
    });
  }

  async start(): Promise<this> {
    await this.framework.start(LIMIT_MS);
    return this;
  }

  /** Resolves with the framework's id. */
  async close(): Promise<string> {
    const { id } = this.framework;
    await this.framework.close();
    return id;
  }

  /** Resolves with the pid of the running task. */
  async launch(id: string): Promise<number> {
    const offer = await eventually(() => this.offer, LIMIT_MS);
    this.offer = undefined;
    const file = path.join(this.cluster.dir, `${id}.pid`);
    const task = taskInfo(offer, { id, command: `echo $$ >'${file}'; exec sleep 600`, cpus: 0.1, memMb: 16 });
    await this.framework.accept([offer.id.value], [task], { refuse_seconds: 0.01 });
    await eventually(() => this.states.get(id) === 'TASK_RUNNING', LIMIT_MS);
    return eventually(() => Number(readFileSync(file, 'utf8')) || false, LIMIT_MS);
  }
}

function isRunning(pid: number): boolean {
  return spawnSync('sh', ['-c', `kill -0 ${pid}`]).status === 0;
}

for (const masters of [1, 3]) {
  describe(`tasks launched after the snapshot that ${masters} running masters restore`, function () {
    this.timeout(300_000);
    let cluster: DevCluster;
    let scheduler: Scheduler;
    let restore: string[];
    let keptPid: number;

    before(async () => {
      cluster = await DevCluster.start({ masters, agents: 1 });
      scheduler = await new Scheduler(cluster).start();
      keptPid = await scheduler.launch('kept');
      const target = [path.join(cluster.dir, 'snapshot'), '--masters', cluster.grpcAddresses.join(',')];
      const saved = await tepui(['snapshot', 'save', ...target]);
      assert.equal(saved.code, 0, saved.stderr);
      restore = ['snapshot', 'restore', '--online', ...target];
    });

    after(async () => {
      await scheduler.close();
      await cluster.stop();
    });

    async function restoreAndAwaitKill(pid: number): Promise<void> {
      const { code, stderr } = await tepui([...restore, '--yes']);
      assert.equal(code, 0, stderr);
      await eventually(() => !isRunning(pid), LIMIT_MS);
    }

    it('are mentioned before the command asks', () => {
      const { status, stdout } = spawnSync(process.execPath, [TEPUI, ...restore], {
        input: 'no\n',
        encoding: 'utf8',
      });
      assert.match(stdout, /Tasks launched after the snapshot are killed\..*\n.*Type yes: $/);
      assert.equal(status, 3);
    });

    it('get a final update when their framework was away during the restore', async () => {
      const pid = await scheduler.launch('away');
      const frameworkId = await scheduler.close();
      await restoreAndAwaitKill(pid);
      scheduler = await new Scheduler(cluster, frameworkId).start();
      await eventually(() => scheduler.states.get('away') === 'TASK_GONE', LIMIT_MS);
    });

    it('are killed with a final update to their framework, while earlier tasks go on', async () => {
      await restoreAndAwaitKill(await scheduler.launch('later'));
      await eventually(() => scheduler.states.get('later') === 'TASK_GONE', LIMIT_MS);
      assert.ok(isRunning(keptPid));
      assert.notEqual(scheduler.states.get('kept'), 'TASK_GONE');
    });
  });
}
