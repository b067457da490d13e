import assert from 'node:assert/strict';
import { DeadConnections } from '../../../../chaos/faults/dead-connections.js';
import { DropCall } from '../../../../chaos/faults/drop-call.js';
import type { Fault } from '../../../../chaos/faults/fault.js';
import type { ReplicaConnection, ReplicaTraffic } from '../../../../chaos/faults/replica-proxies.js';
import { ExpireSessions, KillReplica } from '../../../../chaos/faults/replicas.js';
import { MesosSubscription } from '../../../../chaos/mesos/subscription.js';
import { CallRecorder } from '../../../../chaos/workloads/program/call-recorder.js';
import { lockHolder } from '../../../../chaos/workloads/program/lock-holder.js';
import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import { Framework, Operator, Tree, taskInfo, type Offer } from '../../../../lib/client/index.js';
import { znodesService } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { ProxiedProgram } from '../proxied-program.js';

const WAIT_MS = 20_000;

describe("the faults of a user's program", function () {
  this.timeout(60_000);
  let program: ProxiedProgram;
  let frameworks: Framework[];
  let offers: Offer[];

  beforeEach(async () => {
    program = await ProxiedProgram.start();
    [frameworks, offers] = [[], []];
  });

  afterEach(async () => {
    for (const framework of frameworks) await framework.close();
    await program.close();
  });

  async function subscribe(replica: string): Promise<Framework> {
    const framework = new Framework({
      addresses: [program.address('grpc', replica)],
      name: 'test',
      id: 'test',
      failoverTimeoutMs: 600_000,
      handlers: { offers: (more) => void offers.push(...more), update: () => {} },
    });
    frameworks.push(framework);
    await framework.start();
    return framework;
  }

  it('drop the reply to a launch and not to an earlier call, so that the SDK reports an unknown outcome', async () => {
    program.world.addAgent('a1');
    const framework = await subscribe('r2');
    const offer = await eventually(() => offers[0], WAIT_MS);
    const act = async () => {
      await assert.rejects(framework.kill('none'), { code: 'UNKNOWN_TASK' });
      await framework.accept(
        [offer.id.value],
        [taskInfo(offer, { id: 't1', command: 'true', cpus: 0.1, memMb: 32 })],
      );
    };
    const fault = new DropCall('reply', program.cluster, ['r2'], () => true);
    let failed: Promise<void> | undefined;
    await fault.dropAt('launch', () => void (failed = assert.rejects(act(), { certainty: 'unknown' })));
    await eventually(
      () => program.world.stateMachine.tasks.get('test' as FrameworkId, 't1' as TaskId) ?? false,
      WAIT_MS,
    );
    assert.match(await fault.heal(), /^the reply to the launch of t1 was dropped/);
    await failed;
  });

  it('expire a znode session, whose client has given up its lock by then', async () => {
    const tree = new Tree({ addresses: [program.address('grpc')], sessionTimeoutMs: 1500 });
    const direct = new Tree({ addresses: program.cluster.addresses });
    try {
      const { path, signal } = await tree.lock('/lock');
      const fault = new ExpireSessions(program.cluster, 'r2', () => true);
      await fault.inject();
      await assert.rejects(direct.get(path), { code: 'NO_NODE' });
      assert.ok(signal.aborted);
      assert.match(await fault.heal(), /1 znode session/);
    } finally {
      await Promise.all([tree.close(), direct.close()]);
    }
  });

  it('drop a launch before its commit, so that the SDK reports an unknown outcome of a task that does not exist', async () => {
    program.world.addAgent('a1');
    const framework = await subscribe('r2');
    const offer = await eventually(() => offers[0], WAIT_MS);
    const act = () =>
      framework.accept(
        [offer.id.value],
        [taskInfo(offer, { id: 't1', command: 'true', cpus: 0.1, memMb: 32 })],
      );
    const fault = new DropCall('request', program.cluster, ['r2'], () => true);
    let failed: Promise<void> | undefined;
    await fault.dropAt('launch', () => void (failed = assert.rejects(act(), { certainty: 'unknown' })));
    assert.equal(await fault.heal(), 'the launch of t1 was dropped before it reached a master');
    await failed;
    assert.deepEqual((await program.cluster.operator.tasks({ completed: true })).items, []);
  });

  it('drop a unary write before its commit, although its headers and its message arrive together', async () => {
    const { cluster } = program;
    const proxied = new Operator({ addresses: [program.address('grpc')] });
    const create = (path: string) =>
      proxied.invoke(znodesService.methods.transact, { transaction: { operations: [{ path, create: {} }] } });
    try {
      await create('/before');
      const fault = new DropCall('request', cluster, ['r2'], () => true);
      let failed: Promise<void> | undefined;
      await fault.dropAt('write', () => void (failed = assert.rejects(create('/dropped'))));
      await fault.heal();
      await failed;
      const { znode } = await cluster.operator.invoke(znodesService.methods.readZnode, { path: '/dropped' });
      assert.equal(znode, undefined);
    } finally {
      proxied.close();
    }
  });

  it('leave a connection dead, which the SDK notices', async () => {
    const framework = await subscribe('r2');
    const fault = new DeadConnections(
      program.cluster,
      'r2',
      () => true,
      () => assert.fail('it went unnoticed'),
    );
    await fault.inject();
    assert.match(await fault.heal(), /^\d+ connections went silent/);
    await assert.rejects(framework.kill('none'), { code: 'UNKNOWN_TASK' });
    assert.equal(await fault.over(), 'the framework has given up its dead subscription');
  });

  it('report a scheduler that ignores heartbeats, whose connection no later reset revives', async () => {
    const info = { user: 'nobody', name: 'deaf' };
    const deaf = await MesosSubscription.open({ address: program.address('http'), info, onEvent: () => {} });
    try {
      const limits: number[] = [];
      const fault = new DeadConnections(
        program.cluster,
        'r2',
        () => true,
        (limit) => void limits.push(limit),
      );
      await fault.inject();
      for (const proxy of program.proxies.of(['r2'])) proxy.reset();
      assert.equal(await fault.over(0.2), 'the framework still waits on its dead subscription');
      assert.deepEqual(limits, [0.2]);
    } finally {
      deaf.close();
    }
  });

  it('count a killed framework as recovered only when a replica has subscribed again', async () => {
    const first = await subscribe('r1');
    const kill = () => first.close().then(() => 1);
    const fault: Fault = new KillReplica(program.cluster, {
      name: 'r1',
      kill,
      launch: () => 2,
      signal: () => 2,
    });
    await fault.inject();
    await fault.heal();
    await eventually(() => program.proxies.connectionCount(['r1']) === 0, WAIT_MS);
    const over = fault.over!().then((text) => [text, program.recorder.lastSubscription?.replica]);
    await subscribe('r2');
    assert.deepEqual(await over, ['the framework has subscribed again', 'r2']);
  });
});

describe("the latest actions of a user's program", () => {
  it('count an ephemeral znode, such as a bid for a lock, as a write but not as work', () => {
    let ns = 0;
    const recorder = new CallRecorder({ now: () => ++ns, add: () => ns });
    let report: (connection: ReplicaConnection, event: ReplicaTraffic) => void;
    recorder.start({ onTraffic: (listener) => ((report = listener), () => {}) });
    for (const [replica, more] of [
      ['r1', {}],
      ['r2', { ephemeral: true }],
    ] as const) {
      const connection = {
        replica,
        master: 'm1',
        protocol: 'zookeeper',
        sessions: new Set<string>(),
        znodeSessionKeys: new Set<string>(),
        isSubscribed: false,
        hasSchedulerWork: false,
      } as const;
      report!(connection, { kind: 'opened' });
      report!(connection, { kind: 'call', id: '1', call: { kind: 'write', text: 'create /a', ...more } });
      report!(connection, { kind: 'outcome', id: '1', outcome: { kind: 'done' } });
    }
    assert.deepEqual([recorder.lastWrite?.replica, recorder.lastPersistentWrite?.replica], ['r2', 'r1']);
  });
});

describe('the replica that holds a ZooKeeper lock', () => {
  const holder = (r1: string[], r2: string[]) => lockHolder(new Map(Object.entries({ r1, r2 })));

  it('owns the first contender, or the only ephemeral znode', () => {
    assert.equal(holder(['/own/0000000001', '/lock/a-0000000008'], ['/lock/b-0000000007']), 'r2');
    assert.equal(holder([], ['/leader']), 'r2');
    assert.equal(holder(['/members/r1'], ['/members/r2']), null);
  });
});
