import assert from 'node:assert/strict';
import { listenerKey } from '../../../../lib/platform/discovery/balancer/ownership.js';
import { planBalancer } from '../../../../lib/platform/discovery/balancer/plan.js';
import { instance, onAddress, routed, service, withManyHosts } from './samples.js';

describe("the load balancer's plan", () => {
  it('has the ready instances of ports with lb', () => {
    const instances = [
      instance('10.0.0.1', 1),
      instance('fd00::1', 2),
      instance('10.0.0.3', 3, { ready: false }),
    ];
    const { backends } = planBalancer([routed('shop/web', {}, { instances }), service('db', { instances })], {
      sharedPort: 80,
    });
    assert.deepEqual(
      backends.map(({ name, mode, servers }) => ({ name, mode, servers })),
      [{ name: 'shop_web:http', mode: 'http', servers: ['10.0.0.1:1', '[fd00::1]:2'] }],
    );
  });

  it("does not multiply one version's hosts by another's paths", () => {
    const large = withManyHosts('large', 20);
    const ports = large.ports.map((one) => ({ ...one, lb: { ...one.lb!, hosts: [], path: `/${one.name}` } }));
    const { rules } = planBalancer([{ ...large, earlier: [{ labels: {}, ports }] }], { sharedPort: 80 })
      .frontends[0]!;
    assert.equal(rules.filter(({ path }) => path === '').length, 2000);
    assert.ok(rules.length < 6000, `${rules.length} rules`);
  });

  it('puts exact hosts before wildcards, and longer paths before shorter ones', () => {
    const services = [
      routed('any', {}),
      routed('wild', { hosts: ['*.a-long-name.test'] }),
      routed('host', { hosts: ['a.test'] }),
      routed('api', { hosts: ['a.test'], path: '/api/' }),
    ];
    const { rules } = planBalancer(services, { sharedPort: 80 }).frontends[0]!;
    assert.deepEqual(
      rules.map(({ backend }) => backend),
      ['api:http', 'host:http', 'wild:http', 'any:http'],
    );
  });

  it('leaves a route with the service that had it first', () => {
    const services = [
      routed('a', { hosts: ['x.test'] }, { created_ms: 2 }),
      routed('b', { hosts: ['x.test'] }),
    ];
    const { backends, conflicts } = planBalancer(services, { sharedPort: 80 });
    assert.deepEqual(
      backends.map(({ name }) => name),
      ['b:http'],
    );
    assert.match(conflicts.join(), /port http of a is not routed: b:http has the same route on port 80/);
  });

  it('keeps the other hosts of a port that has one host in conflict', () => {
    const services = [
      routed('a', { hosts: ['x.test', 'y.test'] }, { created_ms: 2 }),
      routed('b', { hosts: ['x.test'] }),
    ];
    const { frontends, conflicts } = planBalancer(services, { sharedPort: 80 });
    const rules = frontends[0]!.rules.map(({ host, backend }) => `${host} ${backend}`);
    assert.deepEqual([rules, conflicts.length], [['x.test b:http', 'y.test a:http'], 1]);
  });

  it('keeps a port on loopback while instances of a version that had it on all addresses still run', () => {
    const db = onAddress('db', '127.0.0.1', 5432, { earlier: [routed('db', { mode: 'tcp', port: 5432 })] });
    const { frontends } = planBalancer([db], { sharedPort: 80, onDemand: true });
    assert.deepEqual(
      frontends.map(({ address, port }) => [address, port]),
      [['127.0.0.1', 5432]],
    );
  });

  it('on demand, gives ports 80 and 443 to the older route, and never serves a secured one in plain HTTP', () => {
    const tls = { secret: 'tls', version: 1, allow_http: false };
    const served = (rawMs: number) =>
      planBalancer(
        [
          routed('raw', { mode: 'tcp', port: 443 }, { created_ms: rawMs }),
          routed('site', { hosts: ['a.test'], tls }, { created_ms: 2 }),
        ],
        { sharedPort: 80, httpsPort: 443, onDemand: true },
      ).backends.map(({ name }) => name);
    assert.deepEqual([served(1), served(3)], [['raw:http'], ['site:http']]);
  });

  it('leaves out a route whose port is taken, has the other mode, or whose text could be configuration', () => {
    const services = [
      routed('busy', { port: 81 }),
      routed('raw', { mode: 'tcp', port: 80 }),
      routed('sly', { path: '/a }\n  bind :22' }),
      routed('fine', { mode: 'tcp', port: 82 }),
    ];
    const { backends, conflicts } = planBalancer(services, {
      sharedPort: 80,
      obstacles: new Map([[listenerKey({ port: 81 }), 'taken']]),
    });
    assert.deepEqual([backends.map(({ name }) => name), conflicts.length], [['fine:http'], 3]);
  });
});
