// Tags: slow, ci
import assert from 'node:assert/strict';
import {
  Framework,
  Scheduler,
  scalar,
  type Offer,
  type Operator,
  type TepuiError,
} from '../../../../lib/client/index.js';
import { volumesService, type mesos } from '../../../../lib/protocol/wire/index.js';
import { SecuredCluster } from './support/secured-cluster.js';

const OF_OTHERS = { code: 'PERMISSION_DENIED', message: /belongs to another team/ };
const OVER_SHARE = { code: 'QUOTA_EXCEEDED', message: /its share is/ };

describe('the reservations and volumes of teams', function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let agents: string[];
  let agent: string;
  let started = 0;
  const tokens: Record<string, string> = {};
  const as = (who: string): Operator => cluster.operator(tokens[who]);
  const opened: { close(): Promise<unknown> }[] = [];

  /** Runs a task of a scheduler on the volume. */
  async function runOn(who: string, role: string, volume: string, command: string): Promise<string> {
    const name = `of-${who}-${++started}-${volume}`;
    const options = { ...cluster.connection(tokens[who]), name, roles: [role], onNotice: () => {} };
    const scheduler = await Scheduler.start(options);
    opened.push(scheduler);
    const { value } = await scheduler.run({ command, volumes: [volume], cpus: 0.1, memMb: 32 });
    return value?.text() ?? '';
  }

  /** Returns the volumes' ids and the other reserved resources' names in the framework's offer from `agent`. */
  async function offeredTo(who: string, role: string): Promise<string[]> {
    const offers: Offer[] = [];
    const handlers = { offers: (some: readonly Offer[]) => void offers.push(...some), update: () => {} };
    const framework = new Framework({
      ...cluster.connection(tokens[who]),
      name: who,
      roles: [role],
      handlers,
    });
    await framework.start();
    const offer = await cluster.waitFor('an offer', async () =>
      offers.find((one) => one.agent_id.value === agent),
    );
    await framework.teardown();
    return offer
      .resources!.filter((one) => (one.reservations?.length ?? 0) > 0 || (one.role ?? '*') !== '*')
      .map(({ name, disk }) => disk?.persistence?.id ?? name)
      .sort();
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    for (const id of ['a1', 'a2']) await cluster.startAgent({}, {}, id);
    agents = (await cluster.admin.agents()).items.map(({ id }) => id);
    agent = agents[0]!;
    const rules = [
      { actions: ['framework', 'volume.export'], roles: ['shared*'] },
      { actions: ['agent.read'] },
    ];
    await cluster.put(
      { name: 'shop', team: 'shop', rules },
      { name: 'bank', team: 'bank', rules },
      { name: 'farm', team: 'farm', rules: [{ actions: ['agent.read'] }] },
      { name: 'guest', rules: [{ actions: ['task.launch'], roles: ['shared*'] }] },
      { name: 'heir', rules: [{ actions: ['volume.update'], owners: ['alice'] }] },
      { name: 'big', rules: [{ actions: ['role.reserve'], roles: ['big'] }] },
    );
    const policies = {
      alice: ['shop'],
      bob: ['shop'],
      mallory: ['bank'],
      solo: ['framework', 'guest'],
      fay: ['framework', 'farm'],
      fred: ['framework', 'farm'],
      heir: ['framework', 'heir', 'guest'],
      big: ['framework', 'big'],
    };
    for (const [who, names] of Object.entries(policies)) tokens[who] = await cluster.token(who, names);
    tokens['admin'] = cluster.bootstrap.token;
  });

  afterEach(() => Promise.all(opened.splice(0).map((one) => one.close())));
  after(() => cluster.stop());

  describe("a team's volume", () => {
    const name = { id: 'data', role: 'shared' };

    before(async () => {
      await as('alice').reservations.reserve(agent, 'shared', 'cpus:1;disk:100');
      await as('alice').volumes.create(agent, { ...name, sizeMb: 50 });
    });

    after(async () => {
      await as('bob').volumes.destroy(agent, name);
      await as('bob').reservations.unreserve(agent, 'shared', 'cpus:1;disk:100');
    });

    it('is offered, with its reservation, only to the team, to an admin and to whom a rule gives it', async () => {
      assert.deepEqual(await offeredTo('solo', 'shared'), []);
      assert.deepEqual(await offeredTo('mallory', 'shared/sub'), []);
      assert.deepEqual(await offeredTo('bob', 'shared'), ['cpus', 'data', 'disk']);
      assert.deepEqual(await offeredTo('admin', 'shared'), ['cpus', 'data', 'disk']);
      assert.deepEqual(await offeredTo('heir', 'shared'), ['data']);
    });

    it("is refused to another team's scheduler, even before its first use, and serves a teammate's", async () => {
      await assert.rejects(runOn('solo', 'shared', 'data', 'true'), { message: OF_OTHERS.message });
      await runOn('alice', 'shared', 'data', 'echo kept > data/file');
      await assert.rejects(runOn('mallory', 'shared', 'data', 'true'), { message: OF_OTHERS.message });
      assert.equal(await runOn('bob', 'shared', 'data', 'cat data/file > $TEPUI_RESULT'), 'kept\n');
    });

    it('cannot be resized, destroyed, exported, unreserved, refined or built upon by another team of its role', async () => {
      const { volumes, reservations } = as('mallory');
      await assert.rejects(volumes.resize(agent, name, 60), OF_OTHERS);
      await assert.rejects(volumes.resize(agent, name, 40), OF_OTHERS);
      await assert.rejects(volumes.destroy(agent, name), OF_OTHERS);
      await assert.rejects(volumes.create(agent, { id: 'more', role: 'shared', sizeMb: 10 }), OF_OTHERS);
      await assert.rejects(reservations.unreserve(agent, 'shared', 'cpus:1'), OF_OTHERS);
      await assert.rejects(
        reservations.reserve(agent, 'shared/sub', 'cpus:1', { from: 'shared' }),
        OF_OTHERS,
      );
      const request = { agent_id: agent, ...name, transfer: 't' };
      await assert.rejects(as('mallory').invoke(volumesService.methods.startExport, request), OF_OTHERS);
      await as('bob').volumes.resize(agent, name, 60);
    });

    it("stays the team's when its creator moves to another team", async () => {
      tokens['moved'] = await cluster.token('alice', ['bank']);
      await assert.rejects(as('moved').volumes.destroy(agent, name), OF_OTHERS);
      await assert.rejects(as('moved').reservations.reserve(agent, 'shared', 'cpus:1'), {
        message: /in role shared belong to team:shop/,
      });
    });
  });

  describe("an admin's volume for a role", () => {
    const name = { id: 'given', role: 'shared-too' };

    before(async () => {
      await cluster.admin.reservations.reserve(agent, name.role, 'disk:50');
      await cluster.admin.volumes.create(agent, { ...name, sizeMb: 50 });
    });

    it('cannot be destroyed by naming oneself as its principal', async () => {
      const volume: mesos.Resource = {
        ...scalar('disk', 50),
        reservations: [{ type: 'DYNAMIC', role: name.role }],
        disk: { persistence: { id: name.id, principal: 'solo' } },
      };
      const destroy_volumes = { agent_id: { value: agent }, volumes: [volume] };
      await assert.rejects(as('solo').call({ type: 'DESTROY_VOLUMES', destroy_volumes }), {
        code: 'PERMISSION_DENIED',
      });
    });

    it('goes to the first team that launches on it, until it is created again', async () => {
      assert.deepEqual(await offeredTo('solo', name.role), ['given']);
      await runOn('bob', name.role, name.id, 'echo kept > given/file');
      assert.deepEqual(await offeredTo('solo', name.role), []);
      await assert.rejects(runOn('solo', name.role, name.id, 'true'), { message: OF_OTHERS.message });
      await cluster.admin.volumes.destroy(agent, name);
      await cluster.admin.volumes.create(agent, { ...name, sizeMb: 50 });
      await runOn('solo', name.role, name.id, 'test ! -e given/file');
    });
  });

  it('offers no framework the volume of a stopped service', async () => {
    const spec = { name: 'db', role: 'db', command: 'exec sleep 600', cpus: 0.1 };
    await cluster.cli(
      tokens['admin']!,
      'apply',
      '-f',
      cluster.write('db.json', JSON.stringify({ ...spec, volumes: [{ path: 'files', size: 10 }] })),
    );
    await cluster.cli(tokens['admin']!, 'services', 'stop', 'db');
    const volume = await cluster.waitFor('an unused volume', async () =>
      (await cluster.admin.volumes.list()).find(({ role, inUse }) => role === 'db' && !inUse),
    );
    agent = volume.agentId;
    assert.deepEqual(await offeredTo('solo', 'db'), []);
    await assert.rejects(runOn('solo', 'db', volume.id, 'true'), { message: OF_OTHERS.message });
  });

  describe("a team's share", () => {
    afterEach(async () => {
      for (const { agentId, role, resources } of await cluster.admin.reservations.list())
        if (/^(farm|big)/.test(role)) await cluster.admin.reservations.unreserve(agentId, role, resources);
    });

    it('is half of what others have not reserved, for all its principals, roles and agents together', async () => {
      await as('fay').reservations.reserve(agents[0]!, 'farm-1', 'mem:1500');
      await as('fred').reservations.reserve(agents[1]!, 'farm-2', 'mem:2500');
      await assert.rejects(as('fay').reservations.reserve(agents[0]!, 'farm-3', 'mem:200'), OVER_SHARE);
      await assert.rejects(as('solo').reservations.reserve(agents[0]!, 'farm-4', 'mem:2100'), OVER_SHARE);
      await as('solo').reservations.reserve(agents[0]!, 'farm-4', 'mem:1900');
    });

    it('holds for a framework that reserves every CPU of all agents at once, so that another team still runs', async () => {
      const offers: Offer[] = [];
      const handlers = { offers: (some: readonly Offer[]) => void offers.push(...some), update: () => {} };
      const framework = new Framework({
        ...cluster.connection(tokens['fay']),
        name: 'greedy',
        roles: ['farm'],
        handlers,
      });
      opened.push(framework);
      await framework.start();
      await cluster.waitFor('two offers', async () => offers.length === 2);
      const reserve = ({ id }: Offer) => {
        const reservations = [{ type: 'DYNAMIC' as const, role: 'farm', principal: 'fay' }];
        const resources = [{ ...scalar('cpus', 7.5), reservations }];
        return framework.acceptOperations([id.value], [{ type: 'RESERVE', reserve: { resources } }]);
      };
      const outcomes = await Promise.allSettled(offers.map(reserve));
      assert.deepEqual(
        outcomes.map((one) => (one.status === 'rejected' ? (one.reason as TepuiError).code : 'done')).sort(),
        ['QUOTA_EXCEEDED', 'done'],
      );
      await framework.teardown();
      const other = await Scheduler.start({
        ...cluster.connection(tokens['solo']),
        name: 'other',
        onNotice: () => {},
      });
      opened.push(other);
      await other.run({ command: 'true', cpus: 7, memMb: 32 });
    });

    it('does not hold in a role for which a rule has role.reserve', async () => {
      for (const one of agents) await as('big').reservations.reserve(one, 'big', 'mem:3000');
      await as('big').reservations.reserve(agents[0]!, 'farm', 'mem:900');
      await assert.rejects(as('big').reservations.reserve(agents[1]!, 'farm', 'mem:900'), OVER_SHARE);
    });
  });
});
