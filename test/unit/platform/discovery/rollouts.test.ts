import assert from 'node:assert/strict';
import { planBalancer } from '../../../../lib/platform/discovery/balancer/plan.js';
import { describeService } from '../../../../lib/platform/discovery/describe.js';
import { ServiceNames } from '../../../../lib/workloads/dns/service-names.js';
import { prometheusTargets } from '../../../../lib/platform/discovery/index.js';
import type { ServiceInput } from '../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../orchestrator/support/model-cluster.js';

type Change = Partial<ServiceInput>;

const web = (change: Change): ServiceInput => ({
  name: 'web',
  command: 'serve',
  instances: 3,
  health: '/',
  ports: [{ name: 'http', lb: {} }],
  ...change,
});

async function running(spec: ServiceInput): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, 3);
  cluster.apply(spec);
  await cluster.healthy(spec.name);
  return cluster;
}

/** Where the load balancer sends a request for `url`. */
function serversFor(cluster: ModelCluster, url: string): readonly string[] {
  const { hostname, port, pathname } = new URL(url);
  const { frontends, backends, conflicts } = planBalancer([describeService(cluster.truth, 'web')!], {
    sharedPort: 80,
  });
  assert.deepEqual(conflicts, []);
  const rule = frontends
    .find((one) => one.port === Number(port || 80))
    ?.rules.find(({ host, path }) => [hostname, ''].includes(host) && pathname.startsWith(path));
  return backends.find(({ name }) => name === rule?.backend)?.servers ?? [];
}

const names = (cluster: ModelCluster, name: string) =>
  new ServiceNames([describeService(cluster.truth, name)!]);
const port = (name: string, lb: object): Change => ({ ports: [{ name, lb }] });

describe('discovery during a deployment', () => {
  const changes: Record<string, readonly [before: Change, after: Change, url?: string]> = {
    'a renamed port': [{}, port('www', {})],
    'a route that moves to another port': [{}, { ports: ['http', { name: 'www', lb: {} }] }],
    'a narrower host': [{}, port('www', { hosts: ['a.test'] })],
    'a narrower path': [{}, port('www', { path: '/api' })],
    'a narrower host with a wider path': [port('http', { path: '/api' }), port('www', { hosts: ['a.test'] })],
    'another mode': [port('http', { port: 90 }), port('raw', { port: 90, mode: 'tcp' }), 'http://a.test:90/'],
  };

  for (const [title, [before, after, url = 'http://a.test/api']] of Object.entries(changes)) {
    for (const strategy of ['rolling', 'canary', 'blue-green'] as const) {
      it(`keeps a route served through ${title}, in a ${strategy} deployment that fails and one that succeeds`, async () => {
        const cluster = await running(web(before));
        let fewest = Infinity;
        cluster.observers.push(() => (fewest = Math.min(fewest, serversFor(cluster, url).length)));
        const update = { strategy, autoPromote: true, deadline: 20 };
        cluster.apply(web({ ...after, update, env: { FAULT: 'sick' } }));
        await cluster.until(() => cluster.service('web').version === 3);
        await cluster.healthy('web');
        cluster.apply(web({ ...after, update }));
        await cluster.healthy('web');
        assert.ok(fewest >= (title === 'another mode' ? 2 : 3), `only ${fewest} instances had the route`);
        assert.deepEqual(describeService(cluster.truth, 'web')!.earlier, []);
      });
    }
  }

  it('keeps a route that the new version drops for as long as old instances serve it', async () => {
    const cluster = await running(web(port('http', { hosts: ['a.test'] })));
    // `lb` alone changes in place, so this is what the instances of version 1 serve.
    cluster.apply(web(port('http', { hosts: ['b.test'] })));
    cluster.apply(web({ ...port('http', { port: 90 }), env: { FAULT: 'sick' } }));
    await cluster.run(10_000);
    const counts = ['a.test', 'b.test', 'b.test:90'].map(
      (host) => serversFor(cluster, `http://${host}`).length,
    );
    assert.deepEqual(counts, [0, 3, 0]);
  });

  it('lists old instances in DNS and for Prometheus with their own ports', async () => {
    const cluster = await running(web({}));
    const numbers = cluster.service('web').instances.map(({ ports }) => ports[0]!.port);
    cluster.apply(web({ ports: ['www', { name: 'http', protocol: 'udp' }], env: { FAULT: 'sick' } }));
    await cluster.run(10_000);
    const ports = (name: string) =>
      names(cluster, 'web')
        .lookup(name)
        ?.map((one) => one.port);
    for (const name of ['web.service', '_http._tcp.web.service', '_web._tcp.service', '_web._tcp.marathon'])
      assert.deepEqual(ports(name), numbers, name);
    assert.deepEqual([ports('_http._udp.web.service'), ports('www.web.service')], [[], []]);
    assert.equal(prometheusTargets([describeService(cluster.truth, 'web')!], 'http').length, 3);
  });

  it('keeps the name and the address of a stateful instance between its runs', async () => {
    const cluster = new ModelCluster(1, 3);
    const db = { name: 'db', command: 'serve', instances: 2, stateful: true, ports: ['sql'], health: '/' };
    const seen: string[] = [];
    cluster.observers.push(() => {
      if (describeService(cluster.truth, 'db') === null) return;
      const found = names(cluster, 'db').lookup('0.db.service');
      const answer = found === null ? 'no such name' : found.map((one) => `${one.host}:${one.port}`).join();
      if (seen.at(-1) !== answer) seen.push(answer);
    });
    cluster.apply(db);
    await cluster.healthy('db');
    cluster.apply({ ...db, env: { V: '2' } });
    await cluster.healthy('db');
    for (const task of cluster.live()) cluster.end(task, 'TASK_FAILED');
    await cluster.healthy('db');
    const [first] = cluster.service('db').instances;
    assert.deepEqual(seen, ['', `${first!.ip}:${first!.ports[0]!.port}`]);
    assert.equal(names(cluster, 'db').lookup('2.db.service'), null);
  });
});
