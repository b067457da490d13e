import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { connect, createServer, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { freePort } from '../../../chaos/cluster/ports.js';
import type { BalancerOptions } from '../../../lib/platform/discovery/balancer/balancer.js';
import {
  Balancer,
  Certificates,
  newHaproxy,
  type Haproxy,
  type BalancerPlan,
} from '../../../lib/platform/discovery/balancer/index.js';
import { instance, onAddress, routed, service } from '../../unit/platform/discovery/samples.js';
import { authority, certificate } from '../../support/certificates.js';
import { eventually } from '../../support/eventually.js';
import { HAPROXY_VERSIONS, haproxyProgram } from '../../support/haproxy-versions.js';

const CA = authority('ca');
const { cert, key } = certificate('site', ['secure.test'], CA, 'ca');
const [CDN, STRANGER, LAYER_4] = ['127.0.0.2', '127.0.0.3', '127.0.0.4'];
const CLIENT = '192.0.2.7';
const trustedProxies = [CDN, '10.1.0.0/16', '2001:db8:1::/48', '::1'];
const CLAIMS = {
  'x-forwarded-for': CLIENT,
  'x-forwarded-proto': 'https',
  'x-real-ip': CLIENT,
  'x-forwarded-host': 'shop.test',
};
const direct = (address: string, scheme = 'http') => ({
  'x-forwarded-for': address,
  'x-forwarded-proto': scheme,
});

for (const version of HAPROXY_VERSIONS)
  describe(`the edge of the load balancer, with HAProxy ${version}`, () => {
    const application = http.createServer(({ headers }, response) => {
      const seen = Object.entries(headers).filter(([name]) => /^x-|^forwarded/.test(name));
      response.end(JSON.stringify(Object.fromEntries(seen)));
    });
    let haproxy: Haproxy;
    let plan: BalancerPlan;
    let [port, httpsPort] = [0, 0];

    const running = () => ({
      instances: [instance('127.0.0.1', (application.address() as AddressInfo).port)],
    });
    const sites = () => [
      routed('web', { hosts: ['web.test'] }, running()),
      routed(
        'secure',
        { hosts: ['secure.test'], tls: { secret: 'tls', version: 1, allow_http: false } },
        running(),
      ),
    ];

    async function start(options: Partial<BalancerOptions>): Promise<Balancer> {
      const fetched = new EventEmitter();
      const whenFetched = once(fetched, 'done');
      const certificates = new Certificates({
        file: null,
        fetch: () => Promise.resolve(`${cert.toString()}${key.toString()}`),
        check: (pem) => haproxy.certificateFault(pem),
        warn: () => {},
        onFetched: () => fetched.emit('done'),
      });
      const balancer = new Balancer({
        haproxy,
        listen: `127.0.0.1:${port}`,
        https: { port: httpsPort, certificates },
        onApplied: (applied) => (plan = applied),
        ...options,
      });
      await balancer.apply(sites());
      if (plan.https !== undefined) await whenFetched.then(() => balancer.apply(sites()));
      return balancer;
    }

    /** Resolves with the headers that the application got, or with another status than 200. */
    async function send(
      from: string,
      headers: http.OutgoingHttpHeaders = {},
      more: http.RequestOptions = {},
    ): Promise<unknown> {
      const host = from === '::1' ? from : '127.0.0.1';
      const options = {
        host,
        port,
        localAddress: from,
        agent: false,
        headers: { host: 'web.test', ...headers },
        ...more,
      };
      const request = options.port === httpsPort ? https.get({ ...options, ca: CA.cert }) : http.get(options);
      const [response] = (await once(request, 'response')) as [http.IncomingMessage];
      const body = await text(response);
      return response.statusCode === 200 ? JSON.parse(body) : response.statusCode;
    }

    async function assertClients(cases: readonly (readonly [string | string[], string])[]): Promise<void> {
      const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
      for (const [header, client] of cases)
        assert.deepEqual(
          [header, await send(CDN, { 'x-forwarded-for': header }, { agent })],
          [header, direct(client)],
        );
      agent.destroy();
    }

    before(() => once(application.listen(0, '127.0.0.1'), 'listening'));
    after(() => void application.close());

    beforeEach(async () => {
      [port, httpsPort] = [await freePort(11), await freePort(11)];
      haproxy = await newHaproxy({ program: haproxyProgram(version), includes: [], onOutput: () => {} });
    });

    afterEach(async () => {
      await haproxy.stop(0);
      rmSync(haproxy.directory, { recursive: true });
    });

    it('follows a chain of trusted proxies, anew for each request of a connection', async () => {
      await start({ trustedProxies });
      await assertClients([
        [CLIENT, CLIENT],
        [[], CDN],
        [`198.51.100.1, ${CLIENT}`, CLIENT],
        [`198.51.100.1, 10.1.0.9, ${CLIENT},10.1.0.1, 2001:db8:1::1`, CLIENT],
        [['198.51.100.1', `${CLIENT}, 10.1.0.1`, '10.1.0.2'], CLIENT],
        ['2001:db8:2::7, 10.1.0.1', '2001:db8:2::7'],
        ['10.1.0.1, 10.1.0.2', '10.1.0.1'],
        [`${CLIENT}:4000, [2001:db8:1::1]:80`, CLIENT],
        [`::ffff:${CLIENT}`, CLIENT],
        [`${CLIENT}, 2002:a01:1::1`, '2002:a01:1::1'],
        ['198.51.100.1, '.repeat(500) + CLIENT, CLIENT],
        [CLIENT + ', 10.1.0.1'.repeat(9), CLIENT],
        [CLIENT + ', 10.1.0.1'.repeat(10), '10.1.0.1'],
      ]);
    });

    it('reads nothing to the left of a malformed value, and everything to its right', async () => {
      await start({ trustedProxies });
      const malformed = [
        'unknown',
        '',
        '"',
        '"\\',
        '1.2.3',
        '1.2.3.256',
        '1.2.3.4x',
        '1.2.3.4.5',
        '1.2.3.4 5',
        ':::',
        '[',
        'fe80::1%eth0',
      ];
      await assertClients(
        malformed.flatMap((value): [string, string][] => [
          [value, CDN],
          [`${CLIENT}, ${value}, 10.1.0.1`, '10.1.0.1'],
          [`198.51.100.1, ${value}, ${CLIENT}`, CLIENT],
        ]),
      );
    });

    for (const [where, options] of Object.entries({ with: {}, without: { https: undefined } }))
      it(`believes only trusted proxies, ${where} an HTTPS port`, async () => {
        await start({ trustedProxies, ipv6Address: '::1', ...options });
        const headers = { ...CLAIMS, forwarded: 'for=198.51.100.1' };
        assert.deepEqual(await send(CDN, headers), CLAIMS);
        assert.deepEqual(await send('::1', headers), CLAIMS);
        assert.deepEqual(await send(STRANGER, headers), direct(STRANGER));
      });

    it("drops a client's X-Real-IP and X-Forwarded-Host without any trusted proxy", async () => {
      await start({});
      assert.deepEqual(await send(STRANGER, CLAIMS), direct(STRANGER));
    });

    it('keeps those headers with --no-drop-client-headers, and stays off IPv6 without --ipv6', async () => {
      await start({ dropClientHeaders: false });
      assert.deepEqual(await send(STRANGER, CLAIMS), { ...CLAIMS, ...direct(STRANGER) });
      await assert.rejects(send('::1'), { code: 'ECONNREFUSED' });
    });

    it('does not redirect a client that reached a trusted proxy over HTTPS', async () => {
      await start({ trustedProxies });
      const ask = (from: string, scheme: string | string[], to = port) =>
        send(from, { host: 'secure.test', 'x-forwarded-proto': scheme }, { port: to });
      for (const scheme of ['https', 'HTTPS', 'https, http'])
        assert.deepEqual(await ask(CDN, scheme), direct(CDN, 'https'));
      for (const scheme of ['http', 'httpsx', '', []]) assert.equal(await ask(CDN, scheme), 308);
      assert.equal(await ask(STRANGER, 'https'), 308);
      assert.deepEqual(await ask(CDN, 'gopher', httpsPort), direct(CDN, 'https'));
      assert.deepEqual(await ask(STRANGER, 'http', httpsPort), direct(STRANGER, 'https'));
    });

    it('trusts by the address in a PROXY header, not by its sender', async () => {
      await start({
        trustedProxies: [...trustedProxies, LAYER_4],
        proxies: [LAYER_4],
      });
      const through = (source: string) => {
        const socket = connect({ host: '127.0.0.1', port, localAddress: LAYER_4 });
        socket.write(`PROXY TCP4 ${source} 192.0.2.1 4000 80\r\n`);
        return send(LAYER_4, CLAIMS, { agent: undefined, createConnection: () => socket });
      };
      assert.deepEqual(await through('10.1.0.1'), CLAIMS);
      assert.deepEqual(await through('198.51.100.1'), direct('198.51.100.1'));
    });

    it('keeps the client and its scheme in a request that a replaced worker passes on', async () => {
      const balancer = await start({ trustedProxies, ipv6Address: '::1' });
      const ofIpv6 = { ...CLAIMS, 'x-forwarded-for': '2001:db8:2::7' };
      const cases = [
        { from: CDN, sent: { ...CLAIMS, host: 'secure.test' }, seen: CLAIMS },
        { from: CDN, sent: ofIpv6, seen: ofIpv6 },
        { from: '::1', sent: CLAIMS, seen: CLAIMS },
        { from: STRANGER, sent: CLAIMS, seen: direct(STRANGER) },
        { from: STRANGER, sent: { ...CLAIMS, host: 'secure.test' }, seen: 308 },
      ].map((one) => ({ ...one, agent: new http.Agent({ keepAlive: true }) }));
      for (const { from, agent } of cases) await send(from, {}, { agent });
      const [old] = await haproxy.workers();
      await balancer.apply([...sites(), routed('new', { hosts: ['new.test'] }, running())]);
      await eventually(
        async () => (await haproxy.command(`show version; @!${old} show info`)).includes('Stopping: 1'),
        60_000,
      );
      for (const { from, sent, seen, agent } of cases) {
        assert.equal(Object.keys(agent.freeSockets).length, 1);
        assert.deepEqual(await send(from, { host: 'new.test', ...sent }, { agent }), seen);
      }
    });

    it('applies allow-lists and rate limits to the client, of either family', async () => {
      const balancer = await start({ trustedProxies, ipv6Address: '::1' });
      const rules = {
        allow: [CLIENT, '2001:db8:2::/48', '::1', '2002:c633:6401::/48'],
        rate_limit: { requests: 1, seconds: 3600 },
        headers: {},
      };
      const routes = [{ mode: 'http', port: 0, hosts: [], path: '', rules }];
      await balancer.apply([
        service('web', {
          ...running(),
          ports: [{ name: 'http', protocol: 'tcp', labels: {}, ruled: { routes } }],
        }),
      ]);
      const as = (client: string, from = CDN) => send(from, { 'x-forwarded-for': client });
      await eventually(async () => (await send(CDN)) === 403, 60_000);
      assert.equal(await as(CLIENT, STRANGER), 403);
      // The first is a 6to4 address with CLIENT in it.
      for (const client of ['2002:c000:207::1', '2001:db8:3::1']) assert.equal(await as(client), 403);
      assert.deepEqual(await send('::1'), direct('::1'));
      for (const [client, neighbour] of [
        [CLIENT, CLIENT],
        ['2001:db8:2::1', '2001:db8:2::2'],
        ['2002:c633:6401::1', '2002:c633:6401::2'],
      ] as const)
        assert.deepEqual([await as(client), await as(neighbour)], [direct(client), 429]);
    });

    it('serves HTTP, HTTPS and TCP on both families, but a route with an address only there', async () => {
      const balancer = await start({ ipv6Address: '::1' });
      const [tcp, local] = [await freePort(11), await freePort(11)];
      await balancer.apply([
        ...sites(),
        routed('tcp', { mode: 'tcp', port: tcp }, running()),
        onAddress('local', '127.0.0.1', local, running()),
      ]);
      for (const from of [STRANGER, '::1']) {
        assert.deepEqual(await send(from), direct(from));
        assert.deepEqual(
          await send(from, { host: 'secure.test' }, { port: httpsPort }),
          direct(from, 'https'),
        );
        assert.deepEqual(await send(from, {}, { port: tcp }), {});
      }
      assert.deepEqual(await send(STRANGER, {}, { port: local }), {});
      await assert.rejects(send('::1', {}, { port: local }), { code: 'ECONNREFUSED' });
    });

    it('serves IPv4 while another program has the port on IPv6, and both afterwards', async () => {
      const other = createServer().unref();
      await once(other.listen(port, '::1'), 'listening');
      const balancer = await start({ ipv6Address: '::1' });
      assert.deepEqual(plan.conflicts, [`port ${port} serves only IPv4: on IPv6, another program has it`]);
      assert.deepEqual(await send(STRANGER), direct(STRANGER));
      await once(other.close(), 'close');
      await balancer.apply(sites());
      assert.deepEqual(await send('::1'), direct('::1'));
    });

    it('keeps the IPv6 listeners of an HAProxy that it takes over', async () => {
      await start({ ipv6Address: '::1' });
      haproxy.adopt((await haproxy.findMaster())!, readFileSync(haproxy.file, 'utf8'));
      await start({ ipv6Address: '::1' });
      assert.deepEqual(plan.conflicts, []);
      assert.deepEqual(await send('::1'), direct('::1'));
    });
  });
