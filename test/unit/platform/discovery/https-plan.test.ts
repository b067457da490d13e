import assert from 'node:assert/strict';
import { planBalancer } from '../../../../lib/platform/discovery/balancer/index.js';
import { parseSpec } from '../../../../lib/workloads/spec/index.js';
import { routed } from './samples.js';

const secured = (name: string, secret: string, path: string, created_ms: number) =>
  routed(name, { hosts: ['a.test'], path, tls: { secret, version: 1, allow_http: false } }, { created_ms });

describe("the load balancer's plan for HTTPS", () => {
  it("gives a host the older service's certificate, and says so", () => {
    const plan = planBalancer([secured('new', 'b', '/b', 2), secured('old', 'a', '/a', 1)], {
      sharedPort: 80,
      httpsPort: 443,
    });
    assert.deepEqual(
      [plan.https!.claims.map(({ secret }) => secret), plan.conflicts],
      [['a'], ['the certificate of new is not served for a.test: old had one first']],
    );
  });

  it('does not redirect another route of the same host', () => {
    const acme = routed('acme', { hosts: ['a.test'], path: '/.well-known' });
    const { frontends } = planBalancer([secured('site', 'a', '', 1), acme], {
      sharedPort: 80,
      httpsPort: 443,
    });
    assert.deepEqual(
      frontends[0]!.rules.map(({ backend, redirects }) => [backend, redirects]),
      [
        ['acme:http', undefined],
        ['site:http', true],
      ],
    );
  });

  it('warns of a certificate, and keeps its route from plain HTTP, without an HTTPS port', () => {
    const { frontends, conflicts } = planBalancer([secured('site', 'a', '', 1)], { sharedPort: 80 });
    assert.deepEqual(frontends[0]!.rules, [
      { host: 'a.test', path: '', backend: 'site:http', redirects: true },
    ]);
    assert.match(conflicts.join(), /give --https-port/);
  });

  it('gives the HTTPS port to no service', () => {
    const { frontends, conflicts } = planBalancer([routed('raw', { mode: 'tcp', port: 443 })], {
      sharedPort: 80,
      httpsPort: 443,
    });
    assert.equal(frontends.length, 1);
    assert.match(conflicts.join(), /port 443 serves HTTPS/);
  });

  for (const [lb, message] of [
    [{ certificate: 'a' }, /needs hosts/],
    [{ certificate: 'a', hosts: ['a.test'], port: 8443 }, /does not go with port/],
    [{ certificate: 'a', mode: 'tcp', port: 1 }, /needs mode http/],
    [{ allowHttp: true }, /needs a certificate/],
  ] as const) {
    it(`never gets ${JSON.stringify(lb)}`, () => {
      assert.throws(() => parseSpec({ name: 'a', command: 'a', ports: [{ name: 'http', lb }] }), message);
    });
  }
});
