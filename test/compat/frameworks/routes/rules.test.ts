import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent, type RequestOptions, type ServerResponse } from 'node:http';
import https from 'node:https';
import { gunzipSync } from 'node:zlib';
import { freePort } from '../../../../chaos/cluster/ports.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { authority, certificate } from '../../../support/certificates.js';
import { eventually } from '../../../support/eventually.js';
import { HAPROXY_VERSIONS, haproxyProgram } from '../../../support/haproxy-versions.js';
import { LARGE_BODY, RouteRig, send } from './rig.js';

const ANN = { auth: 'ann:sésame: open' };
const OTHER_CLIENT = { localAddress: '127.0.0.2' };

for (const version of HAPROXY_VERSIONS)
  describe(`the rules of a route with HAProxy ${version}`, () => {
    let rig: RouteRig;
    let instances: api.DiscoveredServiceInstance[];

    beforeEach(async () => {
      rig = new RouteRig(haproxyProgram(version), await freePort(2));
      rig.setSecret('staff', `# Staff\r\n${ANN.auth}\r\n\r\nbob:builder\n`);
      instances = [await rig.instance('a')];
    });
    afterEach(() => rig.close());

    const web = (lb: object) => rig.service('web', { hosts: ['shop.test'], ...lb }, instances);
    const get = (target: string, options?: RequestOptions) => send(rig.port, 'shop.test', target, options);
    const status = async (target: string, options?: RequestOptions) => (await get(target, options)).status;
    const body = async (target: string, options?: RequestOptions) =>
      String((await get(target, options)).body);

    async function expectAll(expected: number, targets: string, options?: RequestOptions): Promise<void> {
      for (const target of targets.split(' ')) assert.equal(await status(target, options), expected, target);
    }

    async function beforeAndAfterReload(lb: object, check: () => Promise<void>): Promise<void> {
      for (let round = 0; round < 2; round++) {
        await rig.balancer.apply([web(lb), rig.newcomer()]);
        await check();
      }
    }

    it('redirects other names with their path, query and port', () =>
      beforeAndAfterReload(
        { redirectFrom: ['www.shop.test', '*.old.test'], basicAuth: 'staff' },
        async () => {
          const location = async (host: string, headers = {}) => {
            const answer = await send(rig.port, host, '/a?b=%20', { method: 'POST', headers });
            return `${answer.status} ${answer.headers.location}`;
          };
          assert.equal(await location('www.shop.test'), '308 http://shop.test/a?b=%20');
          assert.equal(await location('x.old.test:81'), '308 http://shop.test:81/a?b=%20');
          assert.equal(await location('x.old.test:1.evil.test'), '308 http://shop.test/a?b=%20');
          assert.equal(
            await location('x.old.test', { 'x-forwarded-proto': 'https' }),
            '308 http://shop.test/a?b=%20',
          );
        },
      ));

    it("holds over HTTPS, asks for no password without it, and lets ACME's challenge through", async () => {
      const [ca, hosts] = [authority('ca'), ['shop.test', 'www.shop.test']];
      const { cert, key } = certificate('shop', hosts, ca, 'ca');
      await rig.close();
      rig = new RouteRig(haproxyProgram(version), rig.port, `${key.toString()}${cert.toString()}`);
      rig.setSecret('staff', ANN.auth);
      instances = [await rig.instance('a')];
      const routes = [{ path: '/admin', basicAuth: 'staff' }];
      const site = web({
        acme: true,
        redirectFrom: ['www.shop.test'],
        allow: ['127.0.0.2'],
        sticky: true,
        routes,
      });
      const secure = {
        ...OTHER_CLIENT,
        protocol: 'https:',
        port: rig.port + 1,
        agent: new https.Agent({ ca: ca.cert }),
      };
      await eventually(async () => {
        await rig.balancer.apply([site]);
        return (await status('/', secure).catch(() => 0)) === 200;
      }, 60_000);
      await expectAll(401, '/admin //admin', secure);
      await expectAll(308, '/admin //admin', OTHER_CLIENT);
      assert.match((await get('/', secure)).headers['set-cookie']!.join(), /Secure/);
      for (const [port, options] of [
        [rig.port, {}],
        [secure.port, secure],
      ] as const) {
        const { headers } = await send(port, `www.shop.test:${port}`, '/a', options);
        assert.equal(headers.location, `https://shop.test:${secure.port}/a`);
      }
      for (const host of hosts)
        assert.equal(String((await send(rig.port, host, '/.well-known/acme-challenge/x')).body), 'x.thumb');
    });

    it('asks for a password, which is not in the configuration', () =>
      beforeAndAfterReload({ basicAuth: 'staff' }, async () => {
        assert.match((await get('/')).headers['www-authenticate']!, /^Basic /);
        for (const auth of [ANN.auth, 'bob:builder']) await expectAll(200, '/', { auth });
        for (const auth of ['ann:builder', 'bob:', 'bob:builder\0', 'BOB:builder', ':'])
          await expectAll(401, '/', { auth });
        for (const authorization of ['Basic', 'Basic !', `Bearer ${btoa('bob:builder')}`])
          await expectAll(401, '/', { headers: { authorization } });
        assert.doesNotMatch(readFileSync(rig.haproxy.file, 'utf8'), /builder/);
      }));

    it('asks for no password over plain HTTP if the route has a certificate and no HTTPS is served', async () => {
      const site = { certificate: 'tls', basicAuth: 'staff' };
      await rig.balancer.apply([web(site)]);
      for (const options of [{}, ANN, { headers: { 'x-forwarded-proto': 'https' } }])
        assert.equal(await status('/', options), 503);
      assert.match(rig.conflicts.join(), /give --https-port/);
      await rig.balancer.apply([web({ ...site, allowHttp: true })]);
      assert.deepEqual([await status('/'), await status('/', ANN)], [401, 200]);
    });

    it('asks for no password over plain HTTP if another route has a certificate for the host', async () => {
      const admin = rig.service(
        'admin',
        { hosts: ['shop.test'], path: '/admin', basicAuth: 'staff' },
        instances,
      );
      await rig.balancer.apply([web({ certificate: 'tls' }), admin]);
      assert.equal(await status('/admin'), 503);
    });

    const received = async (target: string, options: RequestOptions = ANN) =>
      (await get(target, options)).headers['x-authorization'];

    it('passes the password to no instance of the site, but leaves other credentials alone', async () => {
      const blog = rig.service('blog', { hosts: ['shop.test'], path: '/blog' }, instances);
      const site = (hosts: string[]) =>
        web({ hosts, routes: [{ path: '/admin', hosts: ['shop.test'], basicAuth: 'staff' }] });
      for (const hosts of [['shop.test'], ['*.test']]) {
        await rig.balancer.apply([site(hosts), blog]);
        for (const target of ['/admin', '/', '/blog']) assert.equal(await received(target), '', target);
      }
      for (const authorization of ['Bearer token', `Basic ${btoa('git:own')}`])
        assert.equal(await received('/', { headers: { authorization } }), authorization);
      rig.setSecret('staff', null);
      await rig.balancer.apply([site(['shop.test'])]);
      assert.equal(await received('/'), '');
    });

    it('passes the password with stripAuthorization: false, and no credentials at all with true', async () => {
      const routes = [
        { path: '/admin', basicAuth: 'staff', stripAuthorization: false },
        { path: '/api', stripAuthorization: false },
      ];
      await beforeAndAfterReload({ stripAuthorization: true, routes }, async () => {
        assert.equal(await received('/', { headers: { authorization: 'Bearer token' } }), '');
        assert.equal(await status('/admin'), 401);
        for (const target of ['/admin', '/api']) assert.match(String(await received(target)), /^Basic /);
      });
    });

    it('passes on nothing that a client claims about itself, its scheme or its URL', async () => {
      const names = `X-Real-IP X-Forwarded-For X-Forwarded-Proto X-Forwarded-Host X-Forwarded-Ssl X-Forwarded-User
        X-Forwarded Forwarded Forwarded-For X_Forwarded_For X-Real_IP True-Client-IP CF-Connecting-IP X-Client-IP
        X-Original-Forwarded-For X-Original-URL X-Rewrite-URL X-Url-Scheme Front-End-Https Proxy X-Request-Id`;
      const headers = Object.fromEntries(names.split(/\s+/).map((name) => [name, 'claimed']));
      await rig.balancer.apply([web({})]);
      assert.deepEqual(JSON.parse(String((await get('/', { headers })).headers['x-received'])), {
        host: 'shop.test',
        'x-request-id': 'claimed',
        'x-forwarded-for': '127.0.0.1',
        'x-forwarded-proto': 'http',
      });
    });

    it('serves the other users of a list that was stored in Windows-1252, and takes no mangled password', async () => {
      rig.setSecret('staff', Buffer.from(`${ANN.auth}\nbob:builder`, 'latin1').toString());
      await rig.balancer.apply([web({ basicAuth: 'staff' })]);
      await expectAll(200, '/', { auth: 'bob:builder' });
      await expectAll(401, '/', { auth: ANN.auth.replace('é', '\ufffd') });
    });

    it('follows a changed secret, and closes only its route for a deleted one or a costly hash', async () => {
      const withSecret = async (value: string | null) => {
        rig.setSecret('staff', value);
        await rig.balancer.apply([web({ routes: [{ path: '/admin', basicAuth: 'staff' }] })]);
        return [await status('/admin', ANN), await status('//admin', { auth: 'ann:new' }), await status('/')];
      };
      assert.deepEqual(await withSecret(ANN.auth), [200, 401, 200]);
      assert.deepEqual(await withSecret('ann:new'), [401, 200, 200]);
      for (const value of [null, '', 'ann', `ann:$2y$31$${'a'.repeat(53)}`, 'ann:$6$rounds=999999999$salt$x'])
        assert.deepEqual(await withSecret(value), [503, 503, 200]);
      assert.match(rig.conflicts.join(), /a route of web is closed.*line 1 has a password hash/);
      assert.deepEqual(await withSecret(ANN.auth), [200, 401, 200]);
    });

    it('serves only the allowed addresses, whatever a client claims', () => {
      const many = Array.from({ length: 100 }, (_, i) => `2001:db8:${i}::/48`);
      return beforeAndAfterReload({ allow: [...many, '127.0.0.2/31'] }, async () => {
        await expectAll(403, '/', { headers: { 'x-forwarded-for': '127.0.0.2' } });
        await expectAll(200, '/', OTHER_CLIENT);
      });
    });

    it('closes the TCP connections of other addresses', () =>
      beforeAndAfterReload({ hosts: [], mode: 'tcp', port: rig.port + 1, allow: ['127.0.0.2'] }, async () => {
        await assert.rejects(get('/', { port: rig.port + 1 }), { code: 'ECONNRESET' });
        await expectAll(200, '/', { port: rig.port + 1, ...OTHER_CLIENT });
      }));

    it('limits the rate of each client on each route, and keeps the counts across a reload', async () => {
      const lb = { routes: ['/login', '/reset'].map((path) => ({ path, rateLimit: '3/h' })) };
      await rig.balancer.apply([web(lb)]);
      await expectAll(200, '/login /LOGIN //login');
      await expectAll(429, '/login /%6cogin');
      assert.equal((await get('/login')).headers['retry-after'], '3600');
      await expectAll(200, '/ /reset');
      await expectAll(200, '/login', OTHER_CLIENT);
      // A new HAProxy first waits for peers that might have counters. These two bits mark the end of that.
      await eventually(
        async () => (Number(/flags=(\w+)/.exec(await rig.haproxy.command('show peers'))![1]) & 3) === 3,
        60_000,
      );
      await rig.balancer.apply([web({ ...lb, compress: true })]);
      await eventually(async () => /used:3/.test(await rig.haproxy.command('show table')), 30_000);
      await expectAll(429, '/login');
      await expectAll(200, '/login', OTHER_CLIENT);
    });

    it('keeps a client on its instance, also on one that joined without a reload, until that leaves', async () => {
      const lb = { sticky: true, routes: [{ path: '/cart', compress: true }] };
      await rig.balancer.apply([web(lb)]);
      const workers = await rig.haproxy.workers();
      instances = [...instances, await rig.instance('b')];
      await rig.balancer.apply([web(lb)]);
      assert.deepEqual(await rig.haproxy.workers(), workers);
      const first = [await get('/'), await get('/'), await get('/')].find(
        (one) => String(one.body) === 'b /',
      )!;
      const headers = { cookie: first.headers['set-cookie']![0]!.split(';')[0]! };
      const check = async () => {
        for (const target of ['/', '/', '/cart', '/cart'])
          assert.equal(await body(target, { headers }), `b ${target}`);
      };
      await check();
      await beforeAndAfterReload(lb, check);
      instances.pop();
      await rig.balancer.apply([web(lb)]);
      assert.equal(await body('/', { headers }), 'a /');
    });

    it('sets headers as written, also on refusals and beside a full buffer', () => {
      const headers = {
        'X-Odd': `it's  "100%" %[src] $HOME \\n # if`,
        'X-Long': 'x'.repeat(4000),
        'X-Powered-By': '',
      };
      return beforeAndAfterReload({ headers, routes: [{ path: '/admin', basicAuth: 'staff' }] }, async () => {
        for (const target of ['/large', '/admin']) {
          const got = (await get(target)).headers;
          assert.deepEqual(
            [got['x-odd'], got['x-long'], got['x-powered-by']],
            [headers['X-Odd'], headers['X-Long'], undefined],
          );
        }
      });
    });

    it('strips the same prefix on a route below the main one', () =>
      beforeAndAfterReload(
        { path: '/v1.0+/', stripPath: true, routes: [{ path: '/v1.0+/admin', basicAuth: 'staff' }] },
        async () => {
          assert.equal(await body('/v1.0+?q=1'), 'a /?q=1');
          assert.equal(await body('/v1.0+/x/y?q=1'), 'a /x/y?q=1');
          assert.equal(await body('/v1.0+/admin/', ANN), 'a /admin/');
          assert.equal((await get('/v1.0+')).headers['x-prefix'], '/v1.0+');
          await expectAll(401, '/v1.0+//admin');
        },
      ));

    it('compresses for clients that accept it', () =>
      beforeAndAfterReload({ compress: true }, async () => {
        const zipped = await get('/large', { headers: { 'accept-encoding': 'gzip' } });
        assert.equal(String(gunzipSync(zipped.body)), LARGE_BODY);
        assert.equal(await body('/large'), LARGE_BODY);
      }));

    it('answers 504 after the timeout', () =>
      beforeAndAfterReload({ timeout: 0.1 }, () => expectAll(504, '/hold')));

    it('guards every spelling of a path, and passes other requests on unchanged', () =>
      beforeAndAfterReload(
        { routes: ['/admin', '/a/B', '/caf%C3%A9'].map((path) => ({ path, basicAuth: 'staff' })) },
        async () => {
          await expectAll(
            401,
            '/admin /admin/ /admin?x //admin ///admin/x /%61dmin /%2561dmin /ADMIN /%41dmin /admin;x /;x/admin',
          );
          await expectAll(
            401,
            String.raw`/admin%2fx /%2fadmin /\admin /admin%5Cx /admin. /admin%20 /admin%3bx /admin%3fx`,
          );
          await expectAll(401, '/a//b /a;x%2fy/b /a%2Fb /caf%c3%a9 http://shop.test/admin');
          await expectAll(
            400,
            String.raw`/x/../admin /./admin /x/%2e%2E/admin /x/..;/admin /x%2f..%2fadmin /x\..\admin`,
          );
          await expectAll(400, '/admin/../x /%61dmin/%zz /admin%00 /x/%252e%252e/admin admin admin/x');
          for (const target of [
            '/',
            '/administrator',
            '/x/admin',
            '//X;y/a%2Fb',
            '/100%25',
            '/.well-known/a..b?c=/../',
          ])
            assert.equal(await body(target), `a ${target}`);
        },
      ));

    it('keeps the rules of the enclosing route on a deeper one', async () => {
      const routes = [
        { path: '/admin/export', timeout: 600 },
        { path: '/admin/open', inherit: false },
        { path: '/admin', hosts: ['shop.test'], basicAuth: 'staff', stripPath: true },
      ];
      await rig.balancer.apply([web({ hosts: ['shop.test', 'inner.test'], routes })]);
      await expectAll(401, '/admin/export');
      assert.equal(await body('/admin/export', ANN), 'a /export');
      assert.equal(await body('/admin/open'), 'a /open');
      assert.equal(String((await send(rig.port, 'inner.test', '/admin/export')).body), 'a /admin/export');
    });

    it('guards a path with a format suffix, unless another service has that request', async () => {
      const other = rig.service('api', { hosts: ['shop.test'], path: '/api', basicAuth: 'staff' }, []);
      await rig.balancer.apply([other, web({ routes: [{ path: '/admin', basicAuth: 'staff' }] })]);
      await expectAll(401, '/admin.json //Admin%2ejson');
      await expectAll(200, '/api.js /admins.json');
    });

    it("takes no request from another team's path that differs only in case", async () => {
      const lb = { hosts: ['shop.test'], routes: [{ path: '/API/users', allow: ['127.0.0.1'] }] };
      await rig.balancer.apply([web({ path: '/api' }), rig.service('other', lb, [await rig.instance('b')])]);
      assert.equal(await body('/api/users'), 'a /api/users');
      await expectAll(403, '/API/users /API//users', OTHER_CLIENT);
    });

    it('answers a CORS preflight without a password, and keeps it from the instances', async () => {
      const routes = [{ path: '/api', headers: { 'Access-Control-Allow-Origin': 'http://a.test' } }];
      await rig.balancer.apply([web({ basicAuth: 'staff', routes })]);
      const headers = { origin: 'http://a.test', 'access-control-request-method': 'GET' };
      const answer = await get('/api', { method: 'OPTIONS', headers });
      assert.deepEqual([answer.status, answer.headers['access-control-allow-origin']], [204, headers.origin]);
      await expectAll(401, '/api', { headers });
      await expectAll(401, '/', { method: 'OPTIONS', headers });
    });

    it('leads a browser from a stripped prefix to its trailing slash', async () => {
      await rig.balancer.apply([web({ path: '/a%20b', stripPath: true })]);
      const headers = { accept: 'text/html,*/*;q=0.8' };
      for (const query of ['', '?q=1'])
        assert.equal((await get(`/a%20b${query}`, { headers })).headers.location, `/a%20b/${query}`);
      await expectAll(200, '/a%20b/ /a%20b/x', { headers });
      await expectAll(200, '/a%20b', { headers, method: 'POST' });
    });

    it('lets no cache keep a refusal or the maintenance page', async () => {
      const headers = { 'Cache-Control': 'max-age=9000', 'CDN-Cache-Control': 'max-age=9000' };
      const site = web({ headers, routes: [{ path: '/admin', basicAuth: 'staff' }] });
      const isKept = async (target: string) =>
        JSON.stringify((await get(target)).headers).includes('max-age');
      await rig.balancer.apply([site]);
      assert.deepEqual([await isKept('/'), await isKept('/admin')], [true, false]);
      await rig.balancer.apply([{ ...site, maintenance: true }]);
      await eventually(async () => (await status('/')) === 503, 30_000);
      assert.equal(await isKept('/'), false);
    });

    it('opens a path below a guarded one only in its own spelling', () => {
      const routes = [
        { path: '/open', inherit: false },
        { path: '/hook', inherit: false, rateLimit: '100/s' },
        { path: '/slow', timeout: 600 },
      ];
      return beforeAndAfterReload({ basicAuth: 'staff', routes }, async () => {
        await expectAll(200, '/open/x /hook');
        await expectAll(401, '/ /OPEN /open;x /slow');
        await expectAll(400, '/open/../x /open/%2e%2e/x /HOOK');
      });
    });

    it('holds a new rule on an open connection, and finishes the request that was under way', async () => {
      const agent = new Agent({ keepAlive: true });
      await rig.balancer.apply([web({})]);
      await expectAll(200, '/', { agent });
      const held = body('/hold', { method: 'POST' });
      const [response] = await once(rig.servers[0]!, 'held');
      await rig.balancer.apply([web({ basicAuth: 'staff' })]);
      await eventually(async () => (await status('/', { agent })) === 401, 30_000);
      (response as ServerResponse).end('whole');
      assert.equal(await held, 'whole');
      agent.destroy();
    });

    it('closes a service whose new rule HAProxy has not loaded', async () => {
      await rig.balancer.apply([web({})]);
      writeFileSync(rig.include, 'nonsense\n');
      await assert.rejects(rig.balancer.apply([web({ routes: [{ path: '/admin', basicAuth: 'staff' }] })]));
      await expectAll(503, '/admin');
    });

    it('does not let a guarded route that another service has taken fall through', async () => {
      const first = rig.service('first', { hosts: ['shop.test'], path: '/admin' }, [
        await rig.instance('first'),
      ]);
      await rig.balancer.apply([first, web({ routes: [{ path: '/admin', basicAuth: 'staff' }] })]);
      assert.equal(await body('/admin'), 'first /admin');
      await expectAll(503, '//admin');
    });
  });
