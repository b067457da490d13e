import assert from 'node:assert/strict';
import {
  withGroupRoutes,
  labelWarnings,
  planBalancer,
  renderConfig,
} from '../../../../lib/platform/discovery/balancer/index.js';
import { describeService } from '../../../../lib/platform/discovery/describe.js';
import { planApply } from '../../../../lib/platform/orchestrator/api/apply.js';
import { assignServicePorts } from '../../../../lib/platform/orchestrator/api/service-ports.js';
import { parseSpec, specWarnings, type Spec } from '../../../../lib/workloads/spec/index.js';
import { fromApp } from '../../../../lib/workloads/spec/marathon/index.js';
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
  const services = specs.map(({ name }) =>
    withGroupRoutes(describeService(cluster.truth, name)!, groups, [80, httpsPort ?? []].flat()),
  );
  const plan = planBalancer(services, { sharedPort: 80, httpsPort });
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

  it('open only the numbered service ports of the group external on a load balancer without --group', () => {
    const web = app('f', { HAPROXY_GROUP: 'external' }, { ports: [9001, 0] });
    assert.deepEqual(served([], [...mixed, web]).routes, ['http :80 e:http', 'tcp :9001 f:port0']);
  });

  it('keep a port closed without --group, with a warning, if they restrict access to it', () => {
    const restrictions = [
      { HAPROXY_GROUP: 'internal' },
      { HAPROXY_GROUP: '' },
      { HAPROXY_0_GROUP: 'internal' },
      { HAPROXY_0_AUTH: 'realm:user:hash' },
      { HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: '10.0.0.0/8' },
      { HAPROXY_0_BIND_ADDR: '127.0.0.1' },
      { HAPROXY_0_ENABLED: 'false' },
      { HAPROXY_0_PORT: '9100' },
      { HAPROXY_0_BACKEND_HEAD: 'backend a\n  http-request deny\n' },
    ];
    const ruled = parseSpec({
      name: 'a',
      command: 'serve',
      labels: { HAPROXY_GROUP: 'internal' },
      ports: [
        { name: 'db', lb: { mode: 'tcp', port: 9000 } },
        { name: 'http', lb: { sticky: true } },
      ],
    });
    for (const spec of [...restrictions.map((labels) => external(labels, { ports: [9000] })), ruled]) {
      const { routes, warnings } = served([], [spec]);
      assert.doesNotMatch(routes.join(), /tcp/, JSON.stringify(spec.labels));
      assert.match(warnings.join(), /^a: port 9000 is closed/);
    }
  });

  it('give an app with a host no other requests of a shared port', () => {
    const on = (id: string, port: string): Spec =>
      app(id, { HAPROXY_0_VHOST: `${id}.test`, HAPROXY_0_PORT: port });
    const named = app('d', { HAPROXY_0_VHOST: 'd.test' }, { ports: [80] });
    const { routes, plan } = served(['*'], [on('a', '80'), on('b', '80'), on('c', '443'), named], 443);
    assert.deepEqual(routes, [
      'http a.test:80 a:default',
      'http b.test:80 b:default',
      'http c.test:80 c:default',
      'http d.test:80 d:port0',
    ]);
    assert.deepEqual(plan.conflicts, []);
  });

  it('are named in the remedy for a conflict', () => {
    const specs = ['a', 'b'].map((id) => app(id, { HAPROXY_0_VHOST: 'a.test', HAPROXY_0_PORT: '8000' }));
    const tcp = [app('c', { HAPROXY_0_PORT: '80' }), app('d', { HAPROXY_0_PORT: '443' })];
    assert.deepEqual(
      served(['*'], [...specs, ...tcp], 443).plan.conflicts.map((text) => text.split(' another ')[1]),
      ['HAPROXY_n_PORT', 'HAPROXY_n_VHOST or HAPROXY_n_PATH', 'HAPROXY_n_PORT', 'HAPROXY_n_PORT'],
    );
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
      HAPROXY_0_BACKEND_HTTP_OPTIONS: '  http-request deny if !office\n',
      HAPROXY_0_FRONTEND_HEAD: 'frontend a\n  tcp-request connection reject',
      HAPROXY_0_BACKEND_HEAD: 'backend a\n  http-request auth realm a\n',
      HAPROXY_0_HTTP_FRONTEND_ACL: '  use_backend {backend} if {{ src 10.0.0.0/8 }}\n',
      HAPROXY_0_HTTPS_FRONTEND_ACL: '  use_backend {backend} if {{ ssl_c_used }}\n',
      HAPROXY_0_FRONTEND_BACKEND_GLUE: '',
      HAPROXY_0_BACKEND_STICKY_OPTIONS: '  cookie id\n  reqideny ^[^ ]*\\ /admin\n',
      HAPROXY_0_BACKEND_HSTS_OPTIONS: '  http-request lua.check-token\n',
    };
    for (const [key, value] of Object.entries(bad)) {
      const { routes, warnings } = served(['*'], [external({ HAPROXY_0_VHOST: 'a.test', [key]: value })]);
      assert.deepEqual(routes, [], key);
      assert.match(warnings.join(), new RegExp(`^a: labels.${key}: .* does not serve this port$`));
    }
  });

  it('of a pod draw a warning', () => {
    const pod = { name: 'p', command: 'serve', sidecars: [{ name: 'log', command: 'ship' }] };
    assert.deepEqual(specWarnings(parseSpec(pod)), []);
    const [warning] = specWarnings(parseSpec({ ...pod, labels: { HAPROXY_GROUP: 'external' } }));
    assert.match(warning!.text, /ignores the HAPROXY_ labels of a pod/);
  });

  it('that override a template are ignored, with a warning', () => {
    const spec = external({
      HAPROXY_0_BACKEND_HEAD: 'backend own\n  option httpchk GET /auth\n  stick on src\n',
    });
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
