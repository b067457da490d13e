import assert from 'node:assert/strict';
import path from 'node:path';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { Balancer } from '../../../../lib/platform/discovery/balancer/balancer.js';
import { withIpv6 } from '../../../../lib/platform/discovery/balancer/dual-stack.js';
import { renderConfig } from '../../../../lib/platform/discovery/balancer/haproxy-config.js';
import { planBalancer } from '../../../../lib/platform/discovery/balancer/plan.js';
import { AccessLog } from '../../../../lib/platform/discovery/balancer/traffic/access-log.js';
import { parseAccessLine } from '../../../../lib/workloads/display/index.js';
import { BalancerTraffic } from '../../../../lib/platform/discovery/balancer/traffic/traffic.js';
import { trafficOwner } from '../../../../lib/platform/discovery/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { HAPROXY_VERSIONS, haproxyProgram } from '../../../support/haproxy-versions.js';
import { RouteRig, send } from './rig.js';

const CDN = '127.0.0.2';
const ON_IPV6 = { host: '::1' };

for (const version of HAPROXY_VERSIONS)
  describe(`the clients of a route with HAProxy ${version}`, () => {
    let rig: RouteRig;
    let log: AccessLog;
    let traffic: BalancerTraffic;
    let balancer: Balancer;
    let instances: api.DiscoveredServiceInstance[];

    beforeEach(async () => {
      rig = new RouteRig(haproxyProgram(version), await freePort(2));
      log = new AccessLog(path.join(rig.directory, 'log'), () => {});
      traffic = new BalancerTraffic(rig.haproxy, log, rig.port);
      balancer = new Balancer({
        haproxy: rig.haproxy,
        listen: `127.0.0.1:${rig.port}`,
        ipv6Address: '::1',
        trustedProxies: [CDN],
        traffic,
        onApplied: () => {},
      });
      instances = [await rig.instance('a')];
    });
    afterEach(async () => {
      await traffic.close();
      await rig.close();
    });

    async function logged(service: api.DiscoveredService, count: number): Promise<string[]> {
      const read = async () =>
        (await log.read(trafficOwner(service), { since_ms: 0, max_bytes: 65_536 })).lines
          .split('\n')
          .flatMap((line) => parseAccessLine(line) ?? []);
      await eventually(async () => (await read()).length >= count, 30_000);
      return (await read()).map(({ client, url }) => `${client} ${url}`).sort();
    }

    it('are logged by the address that a trusted proxy gives, and not by their own claim', async () => {
      const web = rig.service('web', {}, instances);
      await balancer.apply([web]);
      const headers = { 'x-forwarded-for': '198.51.100.1, 192.0.2.7' };
      await send(rig.port, 'a.test', '/direct', { headers });
      await send(rig.port, 'a.test', '/cdn', { headers, localAddress: CDN });
      assert.deepEqual(await logged(web, 2), [
        '127.0.0.1 http://a.test/direct',
        '192.0.2.7 http://a.test/cdn',
      ]);
    });

    it('are logged without a session id in the path', async () => {
      const web = rig.service('web', {}, instances);
      await balancer.apply([web]);
      await send(rig.port, 'a.test', '/a;jsessionid=hush/b;sid=hush', { headers: { 'user-agent': 'a; b' } });
      assert.deepEqual(await logged(web, 1), ['127.0.0.1 http://a.test/a/b']);
    });

    it('cannot set X-Forwarded-Prefix, except through a trusted proxy', async () => {
      await balancer.apply([rig.service('web', {}, instances)]);
      const prefix = async (localAddress: string) =>
        (await send(rig.port, 'a.test', '/', { localAddress, headers: { 'x-forwarded-prefix': '/x' } }))
          .headers['x-prefix'];
      assert.deepEqual([await prefix('127.0.0.1'), await prefix(CDN)], ['', '/x']);
    });

    it('reach a route with a certificate through a trusted proxy that has ended TLS', async () => {
      await balancer.apply([rig.service('web', { hosts: ['a.test'], certificate: 'tls' }, instances)]);
      const ask = async (localAddress: string, scheme: string) =>
        (await send(rig.port, 'a.test', '/', { localAddress, headers: { 'x-forwarded-proto': scheme } }))
          .status;
      assert.deepEqual(
        [await ask(CDN, 'https'), await ask(CDN, 'http'), await ask('127.0.0.1', 'https')],
        [200, 308, 503],
      );
    });

    it('are admitted and logged by their own address where lb.clientAddress cannot pass it on', async () => {
      const port = rig.port + 1;
      const web = rig.service('web', { mode: 'tcp', port, allow: ['::1'] }, instances);
      const plan = withIpv6(planBalancer([web], { sharedPort: rig.port }), '::1');
      const returnPaths = [{ subnet: '10.9.0.0/24', ranges: ['10.9.0.0/16'] }];
      await traffic.load(
        { ...plan, backends: plan.backends.map((one) => ({ ...one, returnPaths })) },
        (tagged) => rig.haproxy.load(renderConfig(tagged, '127.0.0.1', rig.directory)),
      );
      assert.equal((await send(port, 'a.test', '/', ON_IPV6)).status, 200);
      assert.deepEqual(await logged(web, 1), [`::1 tcp://*:${port}`]);
      await assert.rejects(send(port, 'a.test', '/'), { code: 'ECONNRESET' });
    });

    it('reach a port with lb.ipv4Only only over IPv4', async () => {
      const port = rig.port + 1;
      await balancer.apply([rig.service('web', { mode: 'tcp', port, ipv4Only: true }, instances)]);
      assert.equal((await send(port, 'a.test', '/')).status, 200);
      await assert.rejects(send(port, 'a.test', '/', ON_IPV6), { code: 'ECONNREFUSED' });
    });
  });
