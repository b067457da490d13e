// Tags: slow
import assert from 'node:assert/strict';
import { Operator } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { MarathonClient, type MarathonApp } from '../../support/marathon-client.js';
import { tepui } from '../../support/tepui-process.js';

const TIMEOUT_MS = 60_000;

interface Group {
  readonly id: string;
  readonly version: string;
  readonly groups: readonly Group[];
}

interface Queued {
  readonly lastUnusedOffers?: readonly { offer: { agentId: string }; reason: string[] }[];
  readonly processedOffersSummary: {
    readonly unusedOffersCount: number;
    readonly rejectSummaryLaunchAttempt: readonly { reason: string; declined: number; processed: number }[];
  };
}

const sleeper = (id: string, more: object = {}): object => ({
  id,
  cmd: 'exec sleep 600',
  cpus: 0.01,
  mem: 16,
  ...more,
});

describe("the calls of Marathon's API", () => {
  let cluster: DevCluster;
  let operator: Operator;
  let marathon: MarathonClient;

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: TIMEOUT_MS });
    marathon = new MarathonClient(cluster.master('m1').http!);
    await marathon.send(201, 'POST', '/apps', sleeper('/shop/web'));
    await marathon.settled();
  });

  after(async () => {
    operator.close();
    await cluster.stop();
  });

  const inner = async (id: string): Promise<string[]> =>
    (await marathon.get<Group>(`/groups${id}`)).groups.map((one) => one.id);

  it('show an assigned service port, which can be sent back, or as 0, without a change', async () => {
    const before = await operator.services.get('shop/web');
    const app = (await marathon.app('/shop/web')) as MarathonApp & { portDefinitions: { port: number }[] };
    assert.equal(app.portDefinitions[0]!.port, 10_000);
    assert.match(JSON.stringify(app.tasks), /"servicePorts":\[10000\]/);
    assert.match(
      JSON.stringify(await marathon.get(`/apps/shop/web/versions/${app.version}`)),
      /"port":10000/,
    );
    for (const body of [app, sleeper('/shop/web')])
      for (const query of ['', '?partialUpdate=false'])
        await marathon.send(200, 'PUT', `/apps/shop/web${query}`, body);
    assert.deepEqual(await operator.services.get('shop/web'), before);
  });

  it('name a key that is not stored in the header Warning', async () => {
    const { headers } = await fetch(`${marathon.url}/v2/apps/shop/web`, {
      method: 'PUT',
      body: '{"Env": {"A": "b"}}',
    });
    assert.match(headers.get('warning')!, /^299 - "\/shop\/web: Env: .*write env"$/);
  });

  it('give an app a port that only a load balancer of its group opens', async () => {
    const labels = { HAPROXY_GROUP: 'external' };
    await marathon.send(201, 'POST', '/apps', sleeper('/shop/public', { instances: 0, labels }));
    const ports = async (...flags: string[]): Promise<unknown> => {
      const { stdout } = await tepui(['lb', '--print', '--masters', cluster.grpcAddresses.join(), ...flags]);
      return stdout.match(/(?<=^frontend port-)\d+/gm);
    };
    assert.deepEqual([await ports(), await ports('--group', 'external')], [['8080'], ['8080', '10001']]);
    await marathon.send(200, 'DELETE', '/apps/shop/public?force=true');
    await marathon.settled();
  });

  it('keep a group without apps until it is deleted, or left out of its parent', async () => {
    await marathon.send(201, 'POST', '/groups', { id: '/empty', groups: [{ id: 'a' }, { id: 'b/c' }] });
    await marathon.send(409, 'POST', '/groups', { id: '/empty/a' });
    assert.deepEqual(
      [await inner(''), await inner('/empty')],
      [
        ['/shop', '/empty'],
        ['/empty/a', '/empty/b'],
      ],
    );
    await marathon.send(200, 'PUT', '/groups/empty', await marathon.get('/groups/empty'));
    await marathon.send(200, 'PUT', '/groups/empty', { groups: [{ id: 'b' }] });
    assert.deepEqual([await inner('/empty'), await inner('/empty/b')], [['/empty/b'], ['/empty/b/c']]);
    await marathon.send(200, 'PATCH', '/groups/empty', { enforceRole: false });
    await marathon.send(200, 'DELETE', '/groups/empty/b/c');
    assert.deepEqual(await inner('/empty/b'), []);
    await marathon.send(200, 'DELETE', '/groups/empty');
    await marathon.send(404, 'GET', '/groups/empty');
    await marathon.send(422, 'POST', '/groups', { id: '/No#Name' });
    await marathon.send(409, 'POST', '/groups', { id: '/shop/web' });
  });

  it("serve a group's apps and version, the statistics of tasks, and an empty list of plugins", async () => {
    const { version } = await marathon.get<Group>('/groups/shop');
    assert.equal((await marathon.get<Group>(`/groups/shop/versions/${version}`)).id, '/shop');
    await marathon.send(404, 'GET', '/groups/shop/versions/2001-01-01T00:00:00.000Z');
    const [app] = await marathon.get<{ taskStats: { totalSummary: { stats: { counts: object } } } }[]>(
      '/groups/shop/apps?embed=group.apps.taskStats',
    );
    assert.deepEqual(app!.taskStats.totalSummary.stats.counts, {
      staged: 0,
      running: 1,
      healthy: 0,
      unhealthy: 0,
    });
    assert.deepEqual(await marathon.get('/plugins'), { plugins: [] });
  });

  it('say which agents declined a waiting app, and cancel its deployment without a rollback', async () => {
    const { tasks } = await marathon.app('/shop/web');
    const { deploymentId } = await marathon.send<{ deploymentId: string }>(200, 'PUT', '/apps/shop/web', {
      constraints: [['rack', 'IS', 'moon']],
    });
    const queued = await eventually(async () => {
      const [one] = (await marathon.get<{ queue: Queued[] }>('/queue?embed=lastUnusedOffers')).queue;
      return one?.processedOffersSummary.unusedOffersCount === 1 && one;
    }, TIMEOUT_MS);
    const { agentId } = (await operator.services.get('shop/web')).instances[0]!;
    assert.deepEqual(
      queued.lastUnusedOffers!.map(({ offer, reason }) => [offer.agentId, reason]),
      [[agentId, ['UnfulfilledConstraint']]],
    );
    assert.deepEqual(queued.processedOffersSummary.rejectSummaryLaunchAttempt.slice(1, 3), [
      { reason: 'UnfulfilledConstraint', declined: 1, processed: 1 },
      { reason: 'NoCorrespondingReservationFound', declined: 0, processed: 0 },
    ]);

    assert.equal(await marathon.send(202, 'DELETE', `/deployments/${deploymentId}?force=true`), null);
    assert.deepEqual(await marathon.get('/deployments'), []);
    await marathon.send(404, 'DELETE', `/deployments/${deploymentId}?force=true`);
    const { spec, deployment, instances } = await eventually(async () => {
      const service = await operator.services.get('shop/web');
      return service.deployment?.finishedMs !== 0 && service;
    }, TIMEOUT_MS);
    assert.deepEqual(
      [spec?.constraints.length, deployment?.state, instances.map(({ id }) => id)],
      [1, 'failed', [tasks[0]!.id]],
    );
    const queue = async () => (await marathon.get<{ queue: Queued[] }>('/queue')).queue;
    await eventually(async () => (await queue()).length === 0, TIMEOUT_MS);
    await marathon.send(200, 'PUT', '/apps/shop/web', { constraints: [['rack', 'IS', 'moon']] });
    assert.equal((await marathon.get<unknown[]>('/deployments')).length, 1);
    await marathon.send(200, 'PUT', '/apps/shop/web?force=true', { constraints: [], env: { V: '2' } });
    await marathon.settled();
    assert.equal((await operator.services.get('shop/web')).state, 'healthy');
  });

  it('roll a scaling back to the number before it', async () => {
    const app = { cmd: 'exec sleep 600', cpus: 0.01, mem: 16, constraints: [['hostname', 'UNIQUE']] };
    await marathon.send(201, 'PUT', '/apps/few', { ...app, instances: 0 });
    await marathon.settled();
    const { deploymentId } = await marathon.send<{ deploymentId: string }>(200, 'PUT', '/apps/few', {
      instances: 9,
    });
    await eventually(async () => (await operator.services.get('few')).ready === 1, TIMEOUT_MS);
    await marathon.send(200, 'DELETE', `/deployments/${deploymentId}`);
    assert.equal((await operator.services.get('few')).spec?.instances, 0);
  });

  it('return to the number of instances that a version began with', async () => {
    const version = (await marathon.get<{ versions: string[] }>('/apps/few/versions')).versions.at(-1);
    await marathon.send(200, 'PUT', '/apps/few?force=true', { instances: 5 });
    await marathon.send(200, 'PUT', '/apps/few?force=true', { version });
    assert.equal((await operator.services.get('few')).spec?.instances, 0);
  });

  it("roll back the finished parts of a group's deployment too", async () => {
    const app = (id: string, more: object = {}) => ({ id, cmd: 'exec sleep 600', instances: 0, ...more });
    await marathon.send(201, 'POST', '/groups', { id: '/g', apps: [app('stuck'), app('done')] });
    await marathon.settled();
    const never = { instances: 1, constraints: [['rack', 'IS', 'moon']] };
    const { deploymentId } = await marathon.send<{ deploymentId: string }>(200, 'PUT', '/groups/g', {
      apps: [app('stuck', never), app('done', { env: { V: '2' } }), app('added')],
    });
    const states = async () =>
      (await operator.services.list({ prefix: 'g/' })).items.map(({ state }) => state);
    await eventually(
      async () => (await states()).filter((one) => one === 'deploying').length === 1,
      TIMEOUT_MS,
    );
    await marathon.send(200, 'DELETE', `/deployments/${deploymentId}`);
    await marathon.settled();
    const { items } = await operator.services.list({ prefix: 'g/', details: true });
    assert.deepEqual(
      items.map(({ name, spec }) => [name, spec?.instances, spec?.env]),
      [
        ['g/done', 0, {}],
        ['g/stuck', 0, {}],
      ],
    );
  });
});
