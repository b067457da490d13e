import assert from 'node:assert/strict';
import { between, pick } from '../../../../../lib/base/primitives/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import {
  deleteWrites,
  killWrites,
  restartWrites,
  scaleWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import {
  otherGroupHolders,
  groupOf,
} from '../../../../../lib/platform/orchestrator/volumes/core/move-groups.js';
import type {
  VolumeMove,
  TransferMove,
} from '../../../../../lib/platform/orchestrator/volumes/core/move-records.js';
import {
  placeWrites,
  removeWrites,
} from '../../../../../lib/platform/orchestrator/volumes/named-handlers.js';
import {
  allVolumes,
  lastMoveOf,
  moveWrite,
  sharedVolume,
  slotOf,
} from '../../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { volumeId } from '../../../../../lib/base/resources/index.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

/** `SEEDS=FIRST-LAST` replays or widens the search. */
const [FIRST = 1, LAST = FIRST] = (process.env['SEEDS'] ?? '1-3').split('-').map(Number);

const volume = (name: string, size = 10): ServiceInput => ({
  name,
  shared: true,
  volumes: [{ path: 'data', size }],
});
const user = (name: string, volumes: string[], more: Partial<ServiceInput> = {}): ServiceInput => ({
  name,
  command: name,
  update: { stableFor: 0.1, deadline: 20 },
  unreachable: { replaceAfter: 1, forgetAfter: 1 },
  sharedVolumes: volumes.map((from) => ({ from, path: from })),
  ...more,
});

describe('shared volumes', () => {
  let cluster: ModelCluster;

  const placeOf = (name: string) => sharedVolume(cluster.truth, name)?.place ?? null;
  const lastMove = (name: string, ordinal = 0) =>
    lastMoveOf(cluster.truth, { name, ordinal }) as TransferMove | undefined;
  const agentOf = (name: string): string => placeOf(name)!.agentId;
  const agentsOfTasks = (): string[] => [...new Set(cluster.live().map(({ facts }) => facts.agentId))];
  const volumeIds = (agentId: string): string[] =>
    cluster.agents.get(agentId)!.resources.flatMap((one) => volumeId(one) ?? []);
  const otherAgent = (name: string): string => [...cluster.agents.keys()].find((id) => id !== agentOf(name))!;
  const remove = (name: string, delete_volumes = false): void =>
    cluster.call((situation) => deleteWrites(situation, { name, delete_volumes }));
  const writeMove = (name: string, value: VolumeMove): void => cluster.call(() => [moveWrite(name, value)]);
  const changeMove = (name: string, changes: Partial<TransferMove>): void =>
    writeMove(name, { ...lastMove(name)!, ...changes });
  const stateOfMove = (name: string): string | undefined => lastMove(name)?.state;

  function start(seed: number): void {
    cluster = new ModelCluster(seed, 3);
    for (const id of cluster.agents.keys()) cluster.changeAgent(id, { attributes: { id } });
    cluster.observers.push(() => {
      for (const { info, facts } of cluster.live())
        for (const { id } of info.launch!.shared_volumes)
          assert.ok(volumeIds(facts.agentId).includes(id), `${facts.id} runs without its volume`);
    });
  }

  async function deploy(...specs: ServiceInput[]): Promise<void> {
    cluster.apply(...specs);
    for (const { name } of specs) await cluster.healthy(name);
  }

  function beginMove(group: string[], id = 'move'): void {
    for (const name of group) {
      const { reservation, role, agentId } = placeOf(name)!;
      const from = { reservation, role, agentId };
      writeMove(name, {
        kind: 'transfer',
        id,
        ordinal: 0,
        state: 'placing',
        message: '',
        startedMs: 0,
        from,
        group,
      });
    }
  }

  function watchOneWriter(...names: string[]): void {
    cluster.observers.push(() => {
      const live = cluster.live().filter(({ info }) => names.includes(info.name));
      assert.ok(live.length <= 1, `${live.map(({ facts }) => facts.id).join(' and ')} run together`);
    });
  }

  const chain = (): ServiceInput[] => [
    volume('v1'),
    volume('v2'),
    user('a', ['v1'], { instances: 2 }),
    user('b', ['v1', 'v2']),
    user('c', ['v2']),
  ];

  beforeEach(() => start(1));

  it('bring a chain of services and their replicas to one agent, which meets the constraints of all', async () => {
    await deploy(...chain().slice(0, -1), user('c', ['v2'], { constraints: ['id IS a2'] }));
    assert.deepEqual([cluster.live().length, agentsOfTasks(), volumeIds('a2').length], [4, ['a2'], 2]);
  });

  describe('with awaitImport', () => {
    const unfilled: ServiceInput = {
      ...volume('v'),
      volumes: [{ path: 'data', size: 10, awaitImport: true }],
    };

    it('are placed for their users, which wait for longer than their deadline', async () => {
      cluster.apply(unfilled, user('db', ['v'], { constraints: ['id IS a2'] }));
      await cluster.run(60_000);
      const { state, message } = cluster.service('db').deployment!;
      assert.deepEqual([agentOf('v'), cluster.live().length, state], ['a2', 0, 'running']);
      assert.match(message, /waiting for the volume v to be filled/);
      cluster.apply(volume('v'));
      await cluster.healthy('db');
    });

    it('hold nothing back once they were used', async () => {
      await deploy(volume('v'), user('db', ['v']));
      await deploy(unfilled, user('web', ['v']));
      assert.equal(cluster.live().length, 2);
    });
  });

  describe('of a pod', () => {
    const pod = (from: string, source = from): ServiceInput =>
      user('pod', [from], { sidecars: [{ name: 'side', command: 'side', mounts: [`${source}:files`] }] });

    it("are not swapped under a sidecar's mount without consent", async () => {
      await deploy(volume('v'), pod('v'), user('other', ['v']));
      assert.throws(
        () => cluster.apply(volume('w'), pod('w')),
        /files of side would be the volume w, without the data in v/,
      );
    });

    it('can be mounted only as a whole', () => {
      assert.throws(() => cluster.apply(volume('v'), pod('v', 'v/part')), /can mount only whole volumes/);
    });

    it('must not be nested, and the error names the inner one', () => {
      const volumes = [{ path: 'own', size: 1 }];
      const sharedVolumes = [
        { from: 'v', path: 'v' },
        { from: 'w', path: 'v/w' },
      ];
      assert.throws(
        () => cluster.apply(volume('v'), volume('w'), { ...pod('v'), volumes, sharedVolumes }),
        /sharedVolumes\W1\W+path: "v\/w" is inside/,
      );
    });
  });

  it('keep a database running, and its volume, when a second user comes and goes', async () => {
    await deploy(volume('v'), user('db', ['v']));
    const before = [cluster.live()[0], volumeIds(agentOf('v'))];
    await deploy(volume('v'), user('db', ['v']), user('backup', ['v']));
    await deploy(user('backup', []));
    assert.deepEqual([cluster.live()[0], volumeIds(agentOf('v'))], before);
  });

  it('let a renamed database start only when the old one has ended, also if its agent is away', async () => {
    watchOneWriter('db', 'pg');
    await deploy(volume('v'), user('db', ['v']));
    const renamed = user('pg', ['v'], { command: 'db' });
    assert.throws(
      () => cluster.apply(renamed),
      /db writes to the same volume at the same path.*tepui delete db/,
    );
    cluster.setReachable(agentOf('v'), false);
    remove('db');
    cluster.apply(renamed);
    await cluster.run(5000);
    assert.equal(new ServiceRecords(cluster.truth, 'db').instances().length, 1);
    cluster.setReachable(agentOf('v'), true);
    await cluster.healthy('pg');
  });

  it("refuse a project's new service while one that the project has lost writes in its place", () => {
    const applyAs = (manager: string, ...specs: ServiceInput[]): void => {
      const application = {
        specs: specs.map((one) => ({ spec: parseSpec(one) })),
        remove: [],
        prune: false,
        manager,
      };
      cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
    };
    applyAs('shop', volume('v'), user('db', ['v']));
    assert.throws(() => applyAs('shop', volume('v'), user('pg', ['v'])), /If this is its new name/);
    applyAs('shop', volume('v'), user('db', ['v']), user('pg', ['v']));
  });

  it('refuse an edit that would leave the data behind, unless that is meant', async () => {
    await deploy(volume('v'), volume('w'), user('db', ['v']));
    const swapped = user('db', [], { sharedVolumes: [{ from: 'w', path: 'v' }] });
    assert.throws(
      () => cluster.apply(swapped),
      /v would be the volume w, without the data in v.*--abandon-volumes/,
    );
    assert.throws(() => cluster.apply(user('db', [])), /nothing would use the data in v/);
    await deploy(user('db', [], { sharedVolumes: [{ from: 'v', path: 'elsewhere' }] }));
    const application = {
      specs: [{ spec: parseSpec(swapped) }],
      remove: [],
      prune: false,
      manager: '',
      abandonVolumes: true,
    };
    cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
    await cluster.healthy('db');
  });

  it('refuse a service whose volumes are on two agents, in another role, or missing', async () => {
    await deploy(
      { ...volume('v'), constraints: ['id IS a0'] },
      { ...volume('w'), constraints: ['id IS a1'] },
    );
    await cluster.until(() => ['v', 'w'].every((name) => placeOf(name) !== null));
    assert.throws(() => cluster.apply(user('both', ['v', 'w'])), /tepui volumes move w --to a0/);
    assert.throws(
      () => cluster.apply(user('thief', ['v'], { role: 'other' })),
      /no shared volume v in the role other/,
    );
    assert.throws(() => cluster.apply(user('db', ['x'])), /no shared volume x/);
  });

  it('outlive a deletion, and are destroyed only when no task has them', async () => {
    await deploy(volume('v'), user('db', ['v']));
    const [agentId, ids] = [agentOf('v'), volumeIds(agentOf('v'))];
    assert.throws(() => remove('v', true), { code: 'VOLUME_IN_USE' });
    for (const name of ['db', 'v']) remove(name);
    await cluster.until(() => cluster.records.size === 1);
    await deploy(volume('v'), user('db', ['v']));
    assert.deepEqual(
      cluster.live()[0]!.info.launch!.shared_volumes.map(({ id }) => id),
      ids,
    );
    remove('db');
    remove('v', true);
    await cluster.until(() => cluster.records.size === 0);
    assert.deepEqual(volumeIds(agentId), []);
  });

  it('give their users the new volume after a replacement, and the new limit after a growth', async () => {
    const use = () => cluster.live()[0]?.info.launch?.shared_volumes[0];
    await deploy(volume('v'), user('db', ['v']));
    const { id } = use()!;
    cluster.apply(volume('v', 20));
    await cluster.until(() => use()?.limit_mb === 20);
    assert.equal(use()!.id, id);
    cluster.call((situation) =>
      killWrites(situation, { name: 'v', instance: '0', replace: true, scale: false }),
    );
    await cluster.until(() => (use()?.id ?? id) !== id);
  });

  for (const stateful of [false, true])
    it(`are deployed with a new size once their ${stateful ? 'stateful' : 'stateless'} writers are ready again`, async () => {
      await deploy(volume('v'), user('db', ['v'], { stateful, instances: 2, ports: ['http'], health: '/' }));
      await cluster.run(600_000);
      cluster.apply(volume('v', 20));
      await cluster.until(() => cluster.service('v').deployment!.state === 'complete', 30_000);
      const limits = cluster.live().map(({ info }) => info.launch!.shared_volumes[0]!.limit_mb);
      assert.deepEqual([limits, cluster.service('db').ready], [[20, 20], 2]);
    });

  it('end the back-off of their writers when they grow', async () => {
    await deploy(volume('v'), user('db', ['v'], { restart: { delay: 300, maxDelay: 300 } }));
    for (let failures = 0; failures < 2; failures++) {
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.run(3000);
    }
    assert.equal(cluster.live().length, 0);
    cluster.apply(volume('v', 20));
    await cluster.run(5000);
    assert.equal(cluster.live().length, 1);
  });

  it('are copied while none of their users runs, and switch together', async () => {
    await deploy(...chain());
    const from = agentOf('v1');
    beginMove(['v1', 'v2']);
    await cluster.until(() => stateOfMove('v1') === 'copying' && stateOfMove('v2') === 'copying');
    changeMove('v1', { state: 'copied', xattrsVerified: true });
    await cluster.run(5000);
    assert.deepEqual([cluster.live(), agentOf('v1')], [[], from]);
    changeMove('v2', { state: 'copied', xattrsVerified: true });
    await cluster.until(() => cluster.live().length === 4 && volumeIds(from).length === 0);
    assert.deepEqual(agentsOfTasks(), [agentOf('v2')]);
  });

  it('all stay if the copy of one fails', async () => {
    await deploy(...chain());
    const from = agentOf('v1');
    beginMove(['v1', 'v2']);
    await cluster.until(() => stateOfMove('v1') === 'copying' && stateOfMove('v2') === 'copying');
    changeMove('v1', { state: 'copied', xattrsVerified: true });
    changeMove('v2', { abort: 'the disk is full' });
    await cluster.until(() => cluster.live().length === 4);
    assert.deepEqual(
      [agentsOfTasks(), lastMove('v1')!.message],
      [[from], 'the move of v2 ended: the disk is full'],
    );
  });

  describe('beside the volumes of a stateful service', () => {
    const db = (shared: string[], more: Partial<ServiceInput> = {}): ServiceInput =>
      user('db', shared, { instances: 2, volumes: [{ path: 'own', size: 10 }], ...more });
    const places = () => allVolumes(cluster.truth).map(({ name, place }) => `${name} ${place?.agentId}`);
    const on = (agentId: string) => ['db:0/own', 'db:1/own', 'v'].map((name) => `${name} ${agentId}`);

    async function copyAll(): Promise<void> {
      const holder = { name: 'db', ordinal: 1 };
      const from = slotOf(cluster.truth, holder)!;
      const group = groupOf(cluster.truth, 'db', from);
      const move: VolumeMove = {
        kind: 'transfer',
        id: 'm',
        ordinal: 1,
        state: 'placing',
        message: '',
        startedMs: 0,
        from,
        ...group,
      };
      const all = [holder, ...otherGroupHolders('db', move)];
      for (const one of all)
        writeMove(one.name, { ...move, ordinal: one.ordinal, from: slotOf(cluster.truth, one)! });
      await cluster.until(() =>
        all.every(({ name, ordinal }) => lastMove(name, ordinal)?.state === 'copying'),
      );
      assert.deepEqual([all.length, cluster.live()], [3, []]);
      for (const name of ['v', 'db']) changeMove(name, { state: 'copied', xattrsVerified: true });
      await cluster.run(5000);
    }

    it('bring all its instances to their agent', async () => {
      await deploy({ ...volume('v'), constraints: ['id IS a2'] }, db(['v']));
      assert.deepEqual(places(), on('a2'));
      assert.deepEqual(
        cluster.live().map(({ info }) => info.launch!.shared_volumes.length),
        [1, 1],
      );
    });

    it('are placed where its data already is', async () => {
      await deploy(db([], { constraints: ['id IS a1'] }));
      await deploy(volume('v'), db(['v']));
      assert.deepEqual(places(), on('a1'));
    });

    it('are refused while its instances are on two agents', async () => {
      await deploy(db([], { constraints: ['id UNIQUE'] }));
      assert.throws(() => cluster.apply(volume('v'), db(['v'])), /run `tepui volumes move db:1 --to a\d`/);
    });

    it('move together with them', async () => {
      await deploy(volume('v'), db(['v']));
      const from = agentOf('v');
      await copyAll();
      assert.deepEqual(places(), on(from));
      writeMove('db', { ...lastMove('db', 1)!, state: 'copied', xattrsVerified: true });
      await cluster.until(() => cluster.live().length === 2 && volumeIds(from).length === 0);
      assert.deepEqual(places(), on(agentsOfTasks()[0]!));
    });

    it("stay if the copy of an instance's volume fails", async () => {
      await deploy(volume('v'), db(['v']));
      const from = agentOf('v');
      await copyAll();
      writeMove('db', { ...lastMove('db', 1)!, abort: 'the disk is full' });
      await cluster.until(() => cluster.live().length === 2);
      assert.deepEqual(places(), on(from));
    });

    it('get the volume that is created before its instance starts, which can be removed only without the instance', async () => {
      cluster.apply(volume('v'), db(['v'], { instances: 0 }));
      cluster.call((situation) => placeWrites(situation, 'db:0/own'));
      await cluster.run(5000);
      const ids = volumeIds(agentOf('v'));
      assert.deepEqual([ids.length, cluster.live()], [2, []]);
      await deploy(db(['v'], { instances: 1 }));
      assert.deepEqual(volumeIds(agentsOfTasks()[0]!), ids);
      const removeOwn = () => cluster.call((situation) => removeWrites(situation, 'db:0'));
      assert.throws(removeOwn, /belongs to instance 0 of db; stop or scale down/);
      cluster.apply(db(['v'], { instances: 0 }));
      await cluster.run(5000);
      removeOwn();
      await cluster.run(5000);
      assert.deepEqual(volumeIds(agentOf('v')), [placeOf('v')!.id]);
    });
  });

  it('never have two instances of a database, nor a user during a copy, whatever fails', async () => {
    for (let seed = FIRST; seed <= LAST; seed++) {
      start(seed);
      await survives().catch((cause: unknown) => {
        throw new Error(`with SEEDS=${seed}: ${String(cause)}`, { cause });
      });
    }
  });

  async function survives(): Promise<void> {
    const { random } = cluster;
    const specs = (env: Record<string, string>) => [
      volume('v'),
      user('db', ['v'], { env }),
      user('web', ['v'], { instances: 2 }),
    ];
    const isCopying = (): boolean => ['copying', 'copied'].includes(stateOfMove('v') ?? '');
    watchOneWriter('db');
    cluster.observers.push(() =>
      assert.ok(!isCopying() || cluster.live().length === 0, 'a task runs during the copy'),
    );
    await deploy(...specs({}));
    for (let turn = 0; turn < 40; turn++) {
      await cluster.run(between(random, 1, 1500));
      const agent = cluster.agents.get(pick(random, [agentOf('v'), otherAgent('v')]))!;
      pick(random, [
        () => cluster.failOver(),
        () => cluster.live().length > 0 && cluster.end(pick(random, cluster.live()), 'TASK_FAILED'),
        () => cluster.setReachable(agent.id, agent.status === 'unreachable'),
        () => cluster.setReachable(agent.id, true),
        () => cluster.changeAgent(agent.id, { mode: agent.mode === 'active' ? 'draining' : 'active' }),
        () => cluster.apply(...specs({ V: `${turn}`, FAULT: pick(random, ['', '', 'crash']) })),
        () => cluster.call((situation) => restartWrites(situation, { name: 'db' })),
        () =>
          cluster.call((situation) =>
            scaleWrites(situation, { name: 'web', instances: between(random, 0, 3) }),
          ),
        () => [undefined, 'done', 'failed'].includes(stateOfMove('v')) && beginMove(['v'], `move-${turn}`),
      ])();
      if (stateOfMove('v') === 'copying') changeMove('v', { state: 'copied', xattrsVerified: true });
    }
    for (const { id, status } of cluster.truth.agents()) {
      if (status === 'unreachable') cluster.setReachable(id, true);
      cluster.changeAgent(id, { mode: 'active' });
    }
    if (stateOfMove('v') !== undefined) changeMove('v', { abort: 'it was cancelled' });
    await deploy(...specs({ V: 'last' }));
    await cluster.run(10_000);
    assert.deepEqual([cluster.live().length, agentsOfTasks()], [3, [agentOf('v')]]);
  }
});
