// Tags: slow, ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import { ORCHESTRATOR_ID } from '../../../lib/base/primitives/index.js';
import { emptyLaunch, withTaskLaunch, type VolumeUse } from '../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch, statesOf, type LaunchOptions } from '../../support/agent/launches.js';
import { WAIT_MS, ending, linesOf, restarted, written } from '../../support/agent/limited-tasks.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui } from '../../support/tepui-process.js';

const TEN_MINUTES = { nanoseconds: String(600e9) };

/** Notes its start and its end in the volume, and after SIGTERM goes on until `go` is there. */
function writer(name: string, go = 'go'): string {
  const stop = `echo stopping; until [ -e ${go} ]; do sleep 0.02; done; echo end ${name} >> data/log; exit`;
  return `trap '${stop}' TERM; echo begin ${name} >> data/log; echo up; while :; do sleep 0.02; done`;
}

function volume(id: string): VolumeUse[] {
  return [{ volume: { id, instance: 1, root: '' }, containerPath: 'data', readOnly: false }];
}

describe('a launch whose volume has a user', () => {
  let rig: AgentRig;

  before(async () => {
    const http = { listen: '127.0.0.1:0' };
    rig = new AgentRig({ options: { http, timing: { volumeWaitMs: 200 } } });
    await rig.start();
  });
  after(() => rig.close());

  function write(id: string, options: LaunchOptions): LaunchOrder {
    const kill_policy = { grace_period: TEN_MINUTES };
    const task = { command: { value: writer(id) }, kill_policy, ...options.task };
    return launch(rig.master, id, { ...options, task });
  }

  async function waits({ task }: LaunchOrder): Promise<string> {
    const { state, message } = await eventually(() => rig.master.lastOf(task), WAIT_MS);
    assert.equal(state, 'STARTING');
    return message;
  }

  const letGo = (id: string): void => fs.writeFileSync(rig.sandbox(id, 'go'), '');

  it('says so, and starts when that is gone, also after a restart of the agent', async () => {
    const first = write('a1', { volumes: volume('a') });
    await written(rig, 'a1');
    rig.master.kill(first.task);
    const second = write('a2', { volumes: volume('a') });
    assert.equal(await waits(second), 'Waiting for volume a, which task a1 still uses');
    await rig.signal('SIGKILL');
    await rig.start();
    await ending(rig, launch(rig.master, 'bystander'));
    letGo('a1');
    await written(rig, 'a2');
    assert.equal(rig.read('a2', 'data/log'), 'begin a1\nend a1\nbegin a2\n');
  });

  it('waits for a user of a shared volume only if that has the same lock, and fails if the volume is gone', async () => {
    const share = (id: string, lock: string, volumes = volume('s')): LaunchOrder => {
      const shared = [{ id: 's', path: 'data', read_only: false, lock }];
      return write(id, { volumes, frameworkId: ORCHESTRATOR_ID, launch: { shared_volumes: shared } });
    };
    for (const one of [share('s1', 'db'), share('s2', 'web')])
      await eventually(() => statesOf(rig.master, one).includes('RUNNING'), WAIT_MS);
    assert.equal(await waits(share('s3', 'db')), 'Waiting for volume s, which task s1 still uses');
    assert.match(
      (await ending(rig, share('s4', 'cache', []))).message,
      /the shared volume s no longer exists/,
    );
  });

  it("holds a whole pod at its executor's lock, and fails it if the shared volume is gone", async () => {
    const pod = (name: string, lock: string, executorVolumes = volume('p')): LaunchOrder[] => {
      const shared_volumes = [{ id: 'p', path: 'data', read_only: false, lock }];
      const info = { type: 'DEFAULT', executor_id: { value: name } } as const;
      const executor = withTaskLaunch(info, { ...emptyLaunch(), shared_volumes });
      const common = {
        frameworkId: ORCHESTRATOR_ID,
        group: `${name}1`,
        executorRevision: rig.master.revision + 1,
        executorVolumes,
      };
      return [1, 2].map((n) => write(`${name}${n}`, { ...common, task: { executor } }));
    };
    for (const one of [...pod('db', 'db'), ...pod('web', 'web')])
      await eventually(() => statesOf(rig.master, one).includes('RUNNING'), WAIT_MS);
    for (const one of pod('twin', 'db'))
      assert.equal(await waits(one), 'Waiting for volume p, which task db1 still uses');
    const [main] = pod('cache', 'cache', []);
    assert.match((await ending(rig, main!)).message, /the shared volume p no longer exists/);
  });

  it('can be killed while it waits, and leaves the volume to the next one alone', async () => {
    const first = write('b1', { volumes: volume('b') });
    await written(rig, 'b1');
    const [killed, next, last] = ['b2', 'b3', 'b4'].map((id) => write(id, { volumes: volume('b') }));
    await waits(last!);
    rig.master.kill(killed!.task);
    assert.equal((await ending(rig, killed!)).reason, 'TASK_KILLED_DURING_LAUNCH');
    letGo('b1');
    rig.master.kill(first.task);
    await eventually(() => statesOf(rig.master, next!).includes('RUNNING'), WAIT_MS);
    await ending(rig, launch(rig.master, 'marker'));
    assert.deepEqual(await linesOf(rig, 'b3', 3, 'data/log'), ['begin b1', 'end b1', 'begin b3']);
    assert.deepEqual(statesOf(rig.master, last!), ['STARTING']);
  });

  it('fails if the user stays, though that is between two processes', async () => {
    const task = { command: { value: 'exit 1' }, kill_policy: {} };
    const first = write('c1', { volumes: volume('c'), task, restart: { delayMs: 3_600_000 } });
    await restarted(rig, first, 2, true);
    const { state, message } = await ending(rig, write('c2', { volumes: volume('c') }));
    assert.equal(state, 'FAILED');
    assert.match(message, /^Volume c is still used by task c1 after 3.2 s/);
  });

  it('does not wait for a shared volume', async () => {
    const disk = { name: 'disk', type: 'SCALAR', scalar: { value: 1 } } as const;
    const task = { resources: [{ ...disk, disk: { persistence: { id: 'd' } }, shared: {} }] };
    for (const id of ['d1', 'd2']) write(id, { volumes: volume('d'), task });
    assert.deepEqual([await written(rig, 'd1'), await written(rig, 'd2')], ['up', 'up']);
  });

  it("waits for every task of a pod, and a pod's tasks do not wait for each other", async () => {
    const shared = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'data' } } as const;
    const container = {
      type: 'MESOS',
      volumes: [{ container_path: 'data', mode: 'RW', source: shared }],
    } as const;
    const pod = (name: string): LaunchOrder[] => {
      const executor = {
        type: 'DEFAULT',
        executor_id: { value: name },
        shutdown_grace_period: TEN_MINUTES,
      } as const;
      const common = {
        group: `${name}1`,
        executorRevision: rig.master.revision + 1,
        executorVolumes: volume('e'),
      };
      return [1, 2].map((n) => write(`${name}${n}`, { ...common, task: { executor, container } }));
    };
    const [main] = pod('old');
    await Promise.all([written(rig, 'old1'), written(rig, 'old2')]);
    const next = pod('new');
    await Promise.all(next.map(waits));
    letGo('old1');
    rig.master.kill(main!.task);
    await linesOf(rig, 'old2', 2);
    await rig.signal('SIGKILL');
    await rig.start();
    letGo('old2');
    const log = await linesOf(rig, 'new1', 6, 'data/log');
    assert.deepEqual(
      log.slice(2).map((line) => line.slice(0, -1)),
      ['end old', 'end old', 'begin new', 'begin new'],
    );
  });
});

describe('a restore of the masters after a stateful instance was restarted', () => {
  let cluster: DevCluster;
  before(async () => void (cluster = await DevCluster.start({ masters: 1, agents: 1 })));
  after(() => cluster.stop());

  async function succeeds(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await tepui([...args, '--masters', cluster.grpcAddresses.join()]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  it('gives its volume no second writer while the forgotten instance stops', async () => {
    const [go, file, snapshot] = ['go', 'spec.json', 'snapshot'].map((name) => path.join(cluster.dir, name));
    const spec = {
      name: 'counter',
      command: `ln -sf "$(readlink data)/log" ${cluster.dir}/log; ${writer('writer', go)}`,
      stateful: true,
      volumes: [{ path: 'data', size: 16 }],
      stopGrace: 600,
      drainDelay: 0,
      update: { stableFor: 0.1 },
    };
    const log = (): string[] => fs.readFileSync(path.join(cluster.dir, 'log'), 'utf8').match(/^\w+/gm)!;
    fs.writeFileSync(file!, JSON.stringify(spec));
    fs.writeFileSync(go!, '');
    await succeeds('apply', '-f', file!);
    await succeeds('snapshot', 'save', snapshot!);
    await succeeds('services', 'restart', 'counter');
    await eventually(() => log().length === 3, WAIT_MS);
    fs.rmSync(go!);
    await succeeds('snapshot', 'restore', '--online', '--yes', snapshot!);
    const isHeld = async (): Promise<boolean> => /Waiting for volume/.test(await succeeds('tasks', '--json'));
    await eventually(async () => log().length > 3 || (await isHeld()), WAIT_MS, 'the next launch', 200);
    fs.writeFileSync(go!, '');
    await eventually(() => log().length === 5, WAIT_MS);
    assert.deepEqual(log(), ['begin', 'end', 'begin', 'end', 'begin']);
  });
});
