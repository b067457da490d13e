// Tags: slow, ci
import assert from 'node:assert/strict';
import { deleteWrites, releaseWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { failoverWrites, planFailover } from '../../../../../lib/platform/orchestrator/copies/failover.js';
import { setPlan } from '../../../../../lib/platform/orchestrator/copies/plan.js';
import { plannedMoveWrites } from '../../../../../lib/platform/orchestrator/copies/planned-move.js';
import { copiesView } from '../../../../../lib/platform/orchestrator/copies/view.js';
import { forecastReplacements } from '../../../../../lib/platform/orchestrator/forecast/replacements.js';
import { runningWorkload } from '../../../../../lib/platform/orchestrator/forecast/workloads.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { directoryNames } from '../../../../../lib/platform/orchestrator/volumes/core/copies/members.js';
import {
  setKey,
  setWrite,
  withCopy,
  type CopySet,
} from '../../../../../lib/platform/orchestrator/volumes/core/copies/records.js';
import { failoverDemand } from '../../../../../lib/platform/orchestrator/volumes/core/copies/capacity.js';
import { holdsDrain } from '../../../../../lib/platform/orchestrator/volumes/core/copies/drains.js';
import { assertInvariants } from '../../../../../lib/platform/orchestrator/volumes/core/invariants.js';
import { switchedTo } from '../../../../../lib/platform/orchestrator/volumes/core/move-steps.js';
import { reservationLabel } from '../../../../../lib/platform/orchestrator/volumes/core/reservations.js';
import {
  allVolumes,
  lastMoveOf,
  moveWrite,
  releaseWrite,
  shownMoves,
  slotOf,
  slotWrite,
} from '../../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { quantityOf } from '../../../../../lib/base/resources/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { DEFAULT_LIMITS, StateMachine } from '../../../../../lib/consensus/state/index.js';
import { ModelCluster } from '../support/model-cluster.js';
import { ModelCopies, allSets } from '../support/model-copies.js';

/** `SEEDS=FIRST-LAST` replays or widens the search. */
const [FIRST = 1, LAST = FIRST] = (process.env['SEEDS'] ?? '1').split('-').map(Number);
const HOST = { fault: '', port: 1, key: 'key' };
const DB = { name: 'db', ordinal: 0 };

const volume = (name: string, copies?: number, size = 10): ServiceInput => ({
  name,
  shared: true,
  volumes: [{ path: 'data', size, copies }],
});
const user = (name: string, volumes: string[], more: Partial<ServiceInput> = {}): ServiceInput => ({
  name,
  command: name,
  cpus: 1,
  update: { stableFor: 0.1 },
  sharedVolumes: volumes.map((from) => ({ from, path: from })),
  ...more,
});
const db = (copies?: number, more: Partial<ServiceInput> = {}): ServiceInput =>
  user('db', [], { volumes: [{ path: 'data', size: 20, copies }], ports: [{ name: 'sql' }], ...more });

/** Each has one task and 20 MB. */
const SHAPES: Record<string, (copies?: number) => ServiceInput[]> = {
  'a stateful instance': (copies) => [db(copies)],
  'two shared volumes': (copies) => [volume('v1', copies), volume('v2', copies), user('db', ['v1', 'v2'])],
  'an instance with a shared volume': (copies) => [
    volume('v1', copies),
    user('db', ['v1'], { volumes: [{ path: 'data', size: 10, copies }] }),
  ],
};

describe('copy sets', () => {
  let cluster: ModelCluster;
  let agents: ModelCopies;

  const set = (): CopySet => allSets(cluster.truth)[0]!;
  const copyIds = (): string[] => set().copies.map(({ agentId }) => agentId);
  const spareId = (): string =>
    [...cluster.agents.keys()].find((id) => id !== set().primary && !copyIds().includes(id))!;
  const runningOn = (): string[] =>
    cluster.live().flatMap(({ facts }) => (facts.killRequested ? [] : facts.agentId));
  const reserved = (name: string): number[] =>
    [...cluster.agents.values()]
      .map(({ resources }) => quantityOf(resources.filter(reservationLabel), name) / 1000)
      .filter(Boolean);
  const problem = (): string =>
    copiesView(cluster.truth, allVolumes(cluster.truth)[0]!, (one) => agents.reports(one))!.problem;
  const settle = (): Promise<void> => cluster.run(20_000);
  const writesOn = (agentId: string): number => agents.held.get(`${agentId} ${set().id}`)!.snapshot!.sequence;
  const move = (to?: string): void =>
    cluster.call((situation) =>
      plannedMoveWrites(situation, set(), { id: `move-${situation.nowMs}`, to, nowMs: situation.nowMs }),
    );

  function start(seed: number): void {
    cluster = new ModelCluster(seed, 3);
    for (const id of cluster.agents.keys()) cluster.changeAgent(id, { copyHost: HOST });
    agents = new ModelCopies(cluster);
    agents.start();
    const seen = new Set<string>();
    cluster.observers.push(() => {
      for (const { info, facts } of cluster.live().filter((one) => !seen.has(one.facts.id))) {
        seen.add(facts.id);
        for (const { id, epoch } of info.launch!.copy_sets) {
          const held = agents.held.get(`${facts.agentId} ${id}`);
          assert.ok(held?.primary && held.epoch <= epoch, `${facts.id} is launched on a copy`);
        }
      }
    });
  }

  async function deploy(...specs: ServiceInput[]): Promise<void> {
    cluster.apply(...specs);
    await settle();
  }

  function failOver(hostIsOff: boolean): void {
    const request = {
      name: 'db:0',
      to_agent_id: '',
      host_is_off: hostIsOff,
      dry_run: false,
      id: `failover-${cluster.time.wallMs()}`,
    };
    const plan = planFailover(cluster.truth, set(), agents.reports(set()), request);
    cluster.call((situation) => failoverWrites(situation, set(), plan, request));
  }

  /** Fills the memory of the copy's agent, with replicas that could run anywhere unless `more` forbids it. */
  async function fillCopysAgent(more: Partial<ServiceInput> = {}): Promise<void> {
    const others = [set().primary, spareId()];
    for (const id of others) cluster.changeAgent(id, { mode: 'deactivated' });
    await deploy({ name: 'hog', command: 'hog', instances: 2, cpus: 1, mem: 4096, ...more });
    for (const id of others) cluster.changeAgent(id, { mode: 'active' });
  }

  const agentsOf = (name: string): string[] =>
    runningWorkload(cluster.truth, `service/${name}`)?.instances.map(({ agentId }) => agentId) ?? [];

  /** Resolves with the agents of db after a failover, and compares that with the forecast. */
  async function losePrimary(): Promise<string[]> {
    const world = cluster.truth;
    const { failovers } = forecastReplacements({
      agents: world.agents().map((facts) => ({ facts, unused: cluster.free(facts.id), withheld: null })),
      workloads: world.owners().flatMap((owner) => runningWorkload(world, owner) ?? []),
      failovers: [failoverDemand(world, set())],
      quotas: [],
      lostAgentIds: new Set([set().primary]),
      withoutRegistry: new Set(),
    }).find(({ workload }) => workload.name === 'db')!;
    cluster.setReachable(set().primary, false);
    failOver(true);
    await cluster.run(25_000);
    assert.equal(failovers![0]!.lacksCapacity, agentsOf('db').length === 0, 'the forecast was wrong');
    return agentsOf('db');
  }

  const occupy = (agentId: string, more: Partial<ServiceInput>): Promise<void> =>
    deploy({ name: `on-${agentId}`, command: 'hog', constraints: [`hostname IS ${agentId}.test`], ...more });
  const sized = (size: number): ServiceInput => db(2, { volumes: [{ path: 'data', size, copies: 2 }] });

  beforeEach(() => start(1));

  for (const [shape, specs] of Object.entries(SHAPES))
    describe(`of ${shape}`, () => {
      it('exist before the first start, and reserve the disk of each copy', async () => {
        await deploy(...specs(3));
        const launches = [...cluster.tasks.values()].map(({ info }) => info.launch!.copy_sets);
        assert.deepEqual(launches, [[{ id: set().id, epoch: 1 }]]);
        assert.deepEqual(reserved('disk'), [20, 20, 20]);
      });

      it('come and go with one restart each, and change their number with none', async () => {
        for (const [copies, starts] of [
          [1, 1],
          [2, 2],
          [3, 2],
          [2, 2],
          [1, 3],
        ] as const) {
          await deploy(...specs(copies));
          assert.deepEqual(
            [cluster.tasks.size, reserved('disk').length, agents.held.size],
            [starts, copies, copies > 1 ? copies : 0],
          );
        }
        assert.deepEqual(allSets(cluster.truth), []);
      });

      it('fail over from a silent host only on confirmation, and take it back as a copy', async () => {
        await deploy(...specs(2));
        const [from, to] = [set().primary, copyIds()[0]!];
        cluster.removeAgent(spareId());
        cluster.setReachable(from, false);
        assert.throws(() => failOver(false), /add --host-is-off/);
        failOver(true);
        await cluster.run(3_000);
        assert.deepEqual([runningOn(), set().epoch], [[to], 2]);
        cluster.setReachable(from, true);
        await settle();
        assert.deepEqual([copyIds(), set().copies[0]!.isCurrent, reserved('disk')], [[from], true, [20, 20]]);
        assert.ok(reserved('cpus').length <= 1);
      });

      it('record a failover with its loss, and begin a new copy at once', async () => {
        await deploy(...specs(2));
        const [from, to, spare] = [set().primary, copyIds()[0]!, spareId()];
        agents.streams = false;
        await cluster.run(9_000);
        await losePrimary();
        const last = set().lastFailover!;
        assert.deepEqual([last.from, last.to, Math.floor(last.lossMs! / 2000)], [from, to, 4]);
        assert.deepEqual([copyIds(), set().awaitsUsers], [[from, spare], undefined]);
      });

      it('have as few replicas as needed make way after a failover, new before old', async () => {
        await deploy(...specs(2));
        const [to, spare] = [copyIds()[0]!, spareId()];
        await fillCopysAgent();
        const hogs = () =>
          cluster.live().filter(({ facts }) => facts.id.startsWith('hog') && !facts.killRequested);
        cluster.observers.push(() =>
          assert.ok(hogs().filter(({ facts }) => facts.state === 'TASK_RUNNING').length >= 2),
        );
        assert.deepEqual([await losePrimary(), agentsOf('hog')], [[to], [to, spare]]);
      });

      for (const more of [{ priority: 99 }, { rebalance: false }])
        it(`move on after a failover, and leave replicas with ${JSON.stringify(more)} alone`, async () => {
          await deploy(...specs(2));
          const [to, spare] = [copyIds()[0]!, spareId()];
          await fillCopysAgent(more);
          assert.deepEqual([await losePrimary(), agentsOf('hog')], [[spare], [to, to]]);
        });

      it('say that the users would fit nowhere, and go to an agent that joins later', async () => {
        await deploy(...specs(2));
        await occupy(spareId(), { mem: 8192 });
        await fillCopysAgent();
        assert.match(problem(), /its users would not fit beside the copy on a\d/);
        assert.deepEqual(await losePrimary(), []);
        cluster.addAgent('a3');
        cluster.changeAgent('a3', { copyHost: HOST });
        await settle();
        assert.equal(agentsOf('db').length, 1);
      });

      it('leave a drained agent with every write', async () => {
        await deploy(...specs(2));
        const [from, to] = [set().primary, copyIds()[0]!];
        agents.streams = false;
        cluster.changeAgent(from, { mode: 'draining' });
        await cluster.until(() => set().primary === to, 5_000);
        assert.equal(writesOn(to), writesOn(from));
        await settle();
        assert.deepEqual(runningOn(), [to]);
      });

      for (const shutsDown of [false, true])
        it(`leave before the other instances of an agent that ${shutsDown ? 'shuts down' : 'is drained'}`, async () => {
          const automatic = specs(2).map((spec) => ({
            ...spec,
            volumes: (spec.volumes ?? []).map((one) => ({ ...one, failover: 'automatic' as const })),
          }));
          const everywhere = { instances: 3, mem: 8, constraints: ['hostname UNIQUE'] };
          const replicas = { ...user('web', [], everywhere), constraints: [] };
          await deploy(...automatic, replicas, user('quorum', [], { ...everywhere, stateful: true }));
          const [from, to] = [set().primary, copyIds()[0]!];
          const others = (): string[] =>
            cluster
              .live()
              .flatMap(({ facts }) => (facts.killRequested || facts.id.startsWith('db') ? [] : facts.id));
          const before = others();
          assert.ok(agentsOf('web').includes(from));
          const shutdown = shutsDown ? { sinceMs: cluster.time.wallMs() } : undefined;
          cluster.changeAgent(from, { mode: 'draining', shutdown });
          await cluster.until(() => agentsOf('db').includes(to), 5_000);
          assert.deepEqual(others(), before);
          await settle();
          assert.ok(!runningOn().includes(from));
        });

      it('do not stop users that would not fit beside the copy', async () => {
        await deploy(...specs(2));
        await deploy({
          name: 'hog',
          command: 'hog',
          cpus: 8,
          constraints: [`hostname IS ${copyIds()[0]}.test`],
        });
        move();
        await cluster.run(70_000);
        assert.match(set().failure!.message, /users do not fit/);
        assert.deepEqual([cluster.tasks.size, cluster.live().length], [2, 2]);
      });

      it('outlive their specs, and go with their volumes', async () => {
        await deploy(...specs(2));
        for (const deletesVolumes of [false, true]) {
          assert.deepEqual(reserved('disk'), [20, 20]);
          for (const { name, volumes } of specs().reverse())
            if (volumes !== undefined || !deletesVolumes)
              cluster.call((situation) => deleteWrites(situation, { name, delete_volumes: deletesVolumes }));
          await settle();
        }
        assert.deepEqual([reserved('disk'), [...cluster.records.keys()], agents.held.size], [[], [], 0]);
      });

      for (let seed = FIRST; seed <= LAST; seed++)
        it(`move to an agent without a copy while leaders change (seed ${seed})`, async () => {
          start(seed);
          const changeLeaders = (): void => {
            for (let i = 0; i < 8; i++) cluster.later(0, 4_000, () => cluster.failOver());
          };
          changeLeaders();
          await deploy(...specs(2));
          const to = spareId();
          move(to);
          changeLeaders();
          await settle();
          assert.deepEqual([runningOn(), reserved('disk'), agents.held.size], [[to], [20, 20], 2]);
        });
    });

  it('prefer another zone, and say why no agent takes a copy', async () => {
    cluster.changeAgent('a2', { zone: 'b' });
    await deploy(db(2));
    assert.deepEqual([set().primary, copyIds()], ['a0', ['a2']]);
    cluster.addAgent('a3');
    cluster.changeAgent('a3', { copyHost: { ...HOST, fault: 'no btrfs' } });
    await deploy(db(3, { constraints: ['hostname UNLIKE a1.test'] }));
    assert.match(
      problem(),
      /a1.test: the constraints of db rule it out; a3.test: cannot hold copies: no btrfs/,
    );
    assert.equal(cluster.service('db').state, 'healthy');
  });

  it('replace a lost copy, and delete it when its agent returns', async () => {
    await deploy(db(2));
    const [lost, spare] = [copyIds()[0]!, spareId()];
    cluster.setReachable(lost, false);
    await cluster.run(320_000);
    cluster.setReachable(lost, true);
    await settle();
    assert.deepEqual(
      [copyIds(), reserved('disk'), agents.held.size, cluster.tasks.size],
      [[spare], [20, 20], 2, 1],
    );
  });

  it('take a copy away from an agent that stays too full for the users, once the next is current', async () => {
    await deploy(db(2));
    await occupy('a1', { mem: 8192 });
    assert.deepEqual(copyIds(), ['a1']);
    cluster.observers.push(() => assert.ok(set().copies.some((one) => one.isCurrent && !one.end)));
    await cluster.run(320_000);
    assert.deepEqual([copyIds(), problem(), cluster.tasks.size], [['a2'], '', 2]);
  });

  it('move on when the replacement of a replica that was to make way does not start', async () => {
    await deploy(db(2));
    await fillCopysAgent({ instances: 1, mem: 8192 });
    cluster.onWarning = () => {};
    cluster.onGrant = (name) => assert.notEqual(name, 'hog');
    assert.deepEqual([await losePrimary(), agentsOf('hog')], [['a2'], ['a1']]);
  });

  it('free capacity for their users although another user has never fitted anywhere', async () => {
    await deploy(volume('v1', 2), user('db', ['v1']));
    await deploy(user('huge', ['v1'], { cpus: 8, update: { deadline: 5 } }));
    await fillCopysAgent();
    assert.deepEqual(await losePrimary(), ['a1']);
  });

  it('move a copy at once when the volume outgrows its agent', async () => {
    await deploy(db(2));
    await occupy('a1', { volumes: [{ path: 'data', size: 900 }] });
    await deploy(sized(500));
    assert.deepEqual([copyIds(), await losePrimary()], [['a2'], ['a2']]);
  });

  it('refuse a size that no other agent could copy', async () => {
    await deploy(db(2));
    for (const id of ['a1', 'a2']) await occupy(id, { volumes: [{ path: 'data', size: 900 }] });
    assert.throws(() => cluster.apply(sized(101)), /volumes.0.size: each copy would need 101 MB.* 100 MB/);
    await deploy(sized(100));
    assert.deepEqual(reserved('disk'), [100, 1000, 900]);
  });

  it('report a copy that is too small, and move on after a failover to it', async () => {
    await deploy(db(2));
    await occupy('a1', { volumes: [{ path: 'data', size: 900 }] });
    cluster.changeAgent('a2', { mode: 'deactivated' });
    await deploy(sized(500));
    assert.match(problem(), /the copy on a1.test lacks the disk space/);
    const plans = ['a0', 'a1'].map((id) =>
      setPlan(new StateMachine(DEFAULT_LIMITS), cluster.truth, set(), id),
    );
    assert.deepEqual(
      plans.map(({ members }) => members[0]!.size_mb),
      [500, 20],
    );
    cluster.changeAgent('a2', { mode: 'active' });
    assert.deepEqual(await losePrimary(), ['a2']);
  });

  it('are guarded against commits that could lose data', async () => {
    await deploy(db(2));
    const [slot, copy] = [slotOf(cluster.truth, DB)!, set().copies[0]!];
    for (const [write, rule] of [
      [setWrite({ ...set(), epoch: 0 }), /never falls/],
      [setWrite({ ...set(), epoch: 2, primary: 'a1', copies: [] }), /only a fenced copy/],
      [setWrite(withCopy(set(), 'a1', { end: 'retired' })), /enough others/],
      [{ key: setKey(set()), value: null }, /only an empty set/],
      [slotWrite('db', switchedTo(slot, copy.places[0]!)), /has its files/],
      [releaseWrite('db', slot), /not deleted/],
    ] as const)
      assert.throws(() => assertInvariants(cluster.truth, [write]), rule);
  });

  it('replace a copy whose disk keeps failing', async () => {
    await deploy(db(2));
    agents.broken = 'a1';
    await cluster.run(380_000);
    assert.deepEqual(copyIds(), ['a2']);
  });

  it('hold up a drain only while they can leave', async () => {
    await deploy(db(2));
    assert.ok(holdsDrain(cluster.truth, set()));
    agents.refuse = ({ verb }) => verb === 'FLUSH' && 'the disk is full';
    cluster.changeAgent('a0', { mode: 'draining' });
    await settle();
    assert.ok(!holdsDrain(cluster.truth, set()));
    assert.match(problem(), /could not leave its drained agent.*the disk is full/);
  });

  describe('on a host that shuts down', () => {
    const automatic = db(2, { volumes: [{ path: 'data', size: 20, copies: 2, failover: 'automatic' }] });
    const shutDown = (...ids: string[]): void => {
      for (const id of ids)
        cluster.changeAgent(id, { mode: 'draining', shutdown: { sinceMs: cluster.time.wallMs() } });
    };

    it('move to their copy without waiting for the disruption budget or the drain delay, and get no new copy', async () => {
      await deploy({ ...automatic, maxUnavailable: 0, drainDelay: 60 });
      shutDown('a0');
      assert.ok(holdsDrain(cluster.truth, set()));
      await settle();
      assert.deepEqual([runningOn(), copyIds()], [['a1'], ['a0']]);
    });

    for (const [title, spec, stopping] of [
      ['with manual failover', db(2), ['a0']],
      ["if the copy's host shuts down too", automatic, ['a0', 'a1']],
    ] as const)
      it(`stay ${title}, and keep nobody waiting`, async () => {
        await deploy(spec);
        shutDown(...stopping);
        assert.ok(!holdsDrain(cluster.truth, set()));
        await settle();
        assert.deepEqual([set().primary, copyIds()], ['a0', ['a1']]);
      });

    it('stay if their users do not fit beside the copy, and say so', async () => {
      await deploy(automatic);
      await fillCopysAgent();
      shutDown('a0');
      await cluster.run(1_000);
      assert.deepEqual([set().primary, holdsDrain(cluster.truth, set())], ['a0', false]);
      assert.match(problem(), /before the shutdown: its users do not fit/);
    });

    it('wait for the reboot after a failover, and get a new copy if the host stays off', async () => {
      await deploy(db(2));
      shutDown('a0');
      cluster.setReachable('a0', false);
      failOver(true);
      await cluster.run(120_000);
      assert.deepEqual([set().primary, copyIds()], ['a1', ['a0']]);
      await cluster.run(240_000);
      assert.deepEqual(
        set().copies.map(({ agentId, end }) => [agentId, end]),
        [
          ['a0', 'retired'],
          ['a2', undefined],
        ],
      );
    });
  });

  it('grow with their volumes', async () => {
    await deploy(volume('v1', 3));
    await deploy(volume('v1', 3, 50));
    assert.deepEqual(reserved('disk'), [50, 50, 50]);
  });

  it('merge when their volumes are mounted together, and take in a volume without the key', async () => {
    const constraints = ['hostname LIKE a[01].test'];
    cluster.changeAgent('a1', { mode: 'deactivated' });
    await deploy(...[volume('v1', 2), volume('v2', 2), volume('v3')].map((one) => ({ ...one, constraints })));
    cluster.changeAgent('a1', { mode: 'active' });
    await deploy(user('db', ['v1', 'v2', 'v3']));
    assert.deepEqual(
      allSets(cluster.truth).map(({ members }) => directoryNames(members)),
      [['v1:0/data', 'v2:0/data', 'v3:0/data']],
    );
    assert.deepEqual([reserved('disk'), runningOn()], [[30, 30], ['a0']]);
  });

  it('restart the instances of a service within its disruption budget', async () => {
    await deploy(db(1, { instances: 3 }));
    cluster.observers.push(() => assert.ok(runningOn().length >= 2));
    await deploy(db(2, { instances: 3 }));
    assert.deepEqual(
      [allSets(cluster.truth).map(({ copies }) => copies.length), cluster.tasks.size],
      [[1, 1, 1], 6],
    );
  });

  it('let the users run on when the conversion fails', async () => {
    await deploy(db());
    agents.refuse = ({ members }) => members.length > 0 && 'the disk is full';
    await deploy(db(2));
    assert.match(problem(), /the disk is full/);
    assert.deepEqual([cluster.service('db').state, cluster.tasks.size], ['healthy', 2]);
  });

  it('leave the result of the last move visible during and after a conversion', async () => {
    await deploy(db(2));
    move();
    await settle();
    const records = new ServiceRecords(cluster.truth, 'db');
    cluster.observers.push(() => assert.equal(shownMoves(cluster.truth, records)[0]?.state, 'done'));
    await deploy(db(1));
    assert.deepEqual(allSets(cluster.truth), []);
  });

  it('never promote a copy that is incomplete', async () => {
    agents.streams = false;
    await deploy(db(2));
    assert.throws(() => failOver(true), /no usable copy: the copy on a1.test is filling/);
    agents.streams = true;
    await settle();
    cluster.setReachable('a0', false);
    failOver(true);
    agents.held.delete(`a1 ${set().id}`);
    await settle();
    assert.deepEqual(
      [set().primary, lastMoveOf(cluster.truth, DB)!.message],
      ['a0', 'the copy on agent a1.test is incomplete'],
    );
  });

  it('give the primary the new epoch when a move is cancelled during the fence', async () => {
    await deploy(db(2));
    agents.loses = ({ verb }) => verb === 'FENCE';
    move();
    await settle();
    cluster.call(({ world }) => [
      moveWrite(DB.name, { ...lastMoveOf(world, DB)!, abort: 'it was cancelled' }),
    ]);
    await settle();
    assert.deepEqual([runningOn(), set().epoch, reserved('cpus')], [['a0'], 2, [1]]);
  });

  it('begin anew for a volume that is replaced', async () => {
    await deploy(db(2));
    const { id } = set();
    cluster.call(({ world }) => releaseWrites(new ServiceRecords(world, 'db'), slotOf(world, DB)!));
    await settle();
    assert.notEqual(set().id, id);
    assert.deepEqual([reserved('disk'), agents.held.size, runningOn()], [[20, 20], 2, [set().primary]]);
    assert.deepEqual(agents.unpacked, []);
  });

  const replace = (name: string): void =>
    cluster.call(({ world }) =>
      releaseWrites(new ServiceRecords(world, name), slotOf(world, { name, ordinal: 0 })!),
    );

  for (const [how, lose] of Object.entries({
    unreachable: () => cluster.setReachable('a0', false),
    removed: () => cluster.removeAgent('a0'),
  }))
    it(`unpack every copy of a replaced volume for the trash, if the original's agent is ${how}`, async () => {
      await deploy(db(3));
      lose();
      replace('db');
      await settle();
      assert.deepEqual(agents.unpacked.sort(), ['a1 db:0/data', 'a2 db:0/data']);
      assert.deepEqual(reserved('disk').slice(-2), [20, 20]);
    });

  it("unpack the copy of a replaced volume if the original's agent dies before it has answered", async () => {
    await deploy(db(2));
    agents.loses = ({ verb, agentId }) => verb === 'CONVERT' && agentId === 'a0';
    replace('db');
    await settle();
    assert.deepEqual(agents.unpacked, []);
    cluster.setReachable('a0', false);
    await settle();
    assert.deepEqual(agents.unpacked, ['a1 db:0/data']);
  });

  it("unpack the copy of a replaced volume if the original's agent cannot give up its files", async () => {
    await deploy(db(2));
    agents.refuse = ({ verb, members }) =>
      verb === 'CONVERT' && members.length === 0 && 'the disk has failed';
    replace('db');
    await settle();
    assert.deepEqual(agents.unpacked, ['a1 db:0/data']);
  });

  it('unpack all volumes of a copy that are replaced in turn', async () => {
    await deploy(volume('v1', 2), volume('v2', 2), user('db', ['v1', 'v2'], { instances: 0 }));
    cluster.setReachable('a0', false);
    for (const name of ['v1', 'v2']) {
      replace(name);
      await settle();
    }
    assert.deepEqual(agents.unpacked, ['a1 v1:0/data', 'a1 v2:0/data']);
  });

  it('fail over from an agent that was removed, and make another copy at once', async () => {
    await deploy(db(2));
    cluster.removeAgent('a0');
    await settle();
    assert.match(JSON.stringify(cluster.service('db').waiting), /volumes failover db:0 --host-is-off/);
    failOver(true);
    await settle();
    assert.deepEqual([runningOn(), copyIds()], [['a1'], ['a2']]);
  });

  it('begin anew after a restore of the state without any of their agents', async () => {
    await deploy(db(2));
    cluster.restore();
    for (const id of ['a0', 'a1']) cluster.removeAgent(id);
    cluster.call(({ world }) => releaseWrites(new ServiceRecords(world, 'db'), slotOf(world, DB)!));
    await settle();
    assert.deepEqual([allSets(cluster.truth).map(({ primary }) => primary), runningOn()], [['a2'], ['a2']]);
  });

  it('follow the agents after a restore of the state from before a switch', async () => {
    await deploy(db(2));
    const saved = [...cluster.records].map(([key, { value }]) => ({ key, value }));
    move();
    await settle();
    cluster.commit([...[...cluster.records.keys()].map((key) => ({ key, value: null })), ...saved]);
    cluster.restore();
    assert.deepEqual([set().primary, set().epoch], ['a0', 1]);
    await settle();
    assert.deepEqual([runningOn(), set().epoch, copyIds()], [['a1'], 2, ['a0']]);
  });
});
