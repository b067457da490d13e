import assert from 'node:assert/strict';
import { inGroups, labelWarnings, planOf, renderConfig } from '../../lib/discovery/balancer/index.js';
import { describeService } from '../../lib/discovery/describe.js';
import { planApply } from '../../lib/orchestrator/api/apply.js';
import { assignServicePorts } from '../../lib/orchestrator/api/service-ports.js';
import { parseSpec, specWarnings, type Spec } from '../../lib/spec/index.js';
import { fromApp } from '../../lib/spec/marathon/index.js';
import { ModelCluster } from '../orchestrator/support/model-cluster.js';

const app = (id: string, labels: Record<string, string>, more: object = {}): Spec =>
  fromApp({ id, cmd: 'serve', cpus: 0.1, labels, ...more }).spec!;
const external = (labels: Record<string, string>, more: object = {}): Spec =>
  app('a', { HAPROXY_GROUP: 'external', ...labels }, more);

/** What `tepui lb` with these groups makes of the specs. */
function served(groups: string[], specs: Spec[], httpsPort?: number) {
  const cluster = new ModelCluster(1, 1);
  const application = { specs: specs.map((spec) => ({ spec })), remove: [], prune: false, manager: '' };
  cluster.call((situation) =>
    assignServicePorts(
      situation.world,
      planApply(situation, application).flatMap(({ writes }) => writes),
    ),
  );
  const services = specs.map(({ name }) => inGroups(describeService(cluster.truth, name)!, groups));
  const plan = planOf(services, { sharedPort: 80, httpsPort });
  const routes = plan.frontends.flatMap(({ port, mode, rules }) =>
    rules.map(
      ({ host, path, backend, redirects }) =>
        `${mode} ${host}:${port}${path} ${redirects ? 'redirect' : backend}`,
    ),
  );
  return { plan, routes, warnings: [...labelWarnings(services)] };
}

describe("marathon-lb's labels", () => {
  const mixed = [
    app('a', { HAPROXY_GROUP: 'external,edge' }),
    app('b', { HAPROXY_GROUP: 'internal', HAPROXY_1_GROUP: 'external' }, { ports: [0, 0] }),
    app('c', {}),
    app('d', {}, { ports: [9000] }),
    parseSpec({ name: 'e', command: 'serve', ports: [{ name: 'http', lb: {} }] }),
  ];

  it('open nothing on a load balancer without --group', () => {
    assert.deepEqual(served([], mixed).routes, ['http :80 e:http', 'tcp :9000 d:port0']);
  });

  it("open only the ports of the load balancer's groups, or with * those of every app", () => {
    assert.deepEqual(served(['external'], mixed).routes, [
      'http :80 e:http',
      'tcp :10000 a:default',
      'tcp :10002 b:port1',
    ]);
    assert.equal(served(['*'], mixed).routes.length, 6);
  });

  it('route hosts and paths on the shared port, and every request on the service port', () => {
    const labels = { HAPROXY_0_VHOST: 'A.test, b.test', HAPROXY_0_PATH: '-i /api /docs/' };
    assert.deepEqual(served(['external'], [external(labels)]).routes.toSorted(), [
      'http :10000 a:default',
      'http a.test:80/api a:default',
      'http a.test:80/docs a:default',
      'http b.test:80/api a:default',
      'http b.test:80/docs a:default',
    ]);
  });

  it('set the port and the mode, or turn a port off', () => {
    const labels = { HAPROXY_0_PORT: '8000', HAPROXY_0_MODE: 'HTTP', HAPROXY_1_ENABLED: 'false' };
    assert.deepEqual(served(['external'], [external(labels, { ports: [0, 9000] })]).routes, [
      'http :8000 a:port0',
    ]);
  });

  it('redirect a host to HTTPS, and warn where none is served', () => {
    const specs = [external({ HAPROXY_0_VHOST: 'a.test', HAPROXY_0_REDIRECT_TO_HTTPS: 'true' })];
    assert.deepEqual(served(['external'], specs, 443).routes, [
      'http a.test:80 redirect',
      'http :10000 a:default',
    ]);
    assert.match(served(['external'], specs).plan.conflicts.join(), /a asks for a redirect to HTTPS/);
  });

  it('keep a port closed if a value is invalid, or a protection is not supported', () => {
    const bad = {
      HAPROXY_0_VHOST: 'a.test }\n  bind *:1',
      HAPROXY_0_PATH: '/a#b',
      HAPROXY_0_MODE: 'http\n',
      HAPROXY_0_PORT: '1e3',
      HAPROXY_0_AUTH: 'realm:user:hash',
      HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: '10.0.0.0/8',
      HAPROXY_0_BIND_ADDR: '127.0.0.1',
    };
    for (const [key, value] of Object.entries(bad)) {
      const { routes, warnings } = served(['*'], [external({ HAPROXY_0_VHOST: 'a.test', [key]: value })]);
      assert.deepEqual(routes, [], key);
      assert.match(warnings.join(), new RegExp(`^a: labels.${key}: .* does not serve this port$`));
    }
  });

  it('that override a template are ignored, with a warning', () => {
    const spec = external({ HAPROXY_0_BACKEND_HEAD: 'backend own\n' });
    const { plan, routes, warnings } = served(['external'], [spec]);
    assert.deepEqual(routes, ['tcp :10000 a:default']);
    assert.doesNotMatch(renderConfig(plan, '127.0.0.1', null), /backend own/);
    assert.deepEqual(warnings, ['a: labels.HAPROXY_0_BACKEND_HEAD: `tepui lb` ignores this label']);
    assert.deepEqual(
      specWarnings(spec).map(({ path }) => path),
      [['labels', 'HAPROXY_0_BACKEND_HEAD']],
    );
  });
});
