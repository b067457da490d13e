import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SignJWT, exportJWK, generateKeyPair, type JWTPayload } from 'jose';
import type { Browser } from 'playwright-core';
import { authService } from '../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { Tab, launchChromium } from './support/browser.js';
import { apply } from './support/workloads.js';

const manyGroups = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `department-of-something-else-${i}`);

describe('signing in to the web UI with OpenID Connect', () => {
  let server: Server;
  let issuer: string;
  let isIssuerUp = false;
  let keys: Awaited<ReturnType<typeof generateKeyPair>>;
  let cluster: SecuredCluster;
  let browser: Browser;
  let tab: Tab;

  const inSeconds = (seconds: number): number => Math.ceil(Date.now() / 1000) + seconds;
  const jwt = (claims: JWTPayload = {}): Promise<string> =>
    new SignJWT({
      iss: issuer,
      aud: 'tepui',
      email: 'olga@example.org',
      groups: ['sre'],
      exp: inSeconds(3600),
      ...claims,
    })
      .setProtectedHeader({ alg: 'RS256', kid: 'k1' })
      .sign(keys.privateKey);
  const refusal = (text: string | RegExp) => tab.page.getByRole('alert').getByText(text).waitFor();
  const signOut = () => tab.page.getByRole('button', { name: 'Sign out' }).click();

  before(async () => {
    keys = await generateKeyPair('RS256');
    const jwks = { keys: [{ ...(await exportJWK(keys.publicKey)), kid: 'k1' }] };
    server = createServer(({ url }, response) => {
      const body = url === '/keys' ? jwks : { issuer, jwks_uri: `${issuer}/keys` };
      response.writeHead(isIssuerUp ? 200 : 503).end(JSON.stringify(body));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    [browser, cluster] = await Promise.all([launchChromium(), SecuredCluster.create(1)]);
    await cluster.startMasters({ auth: { oidc: { issuer, audience: 'tepui', principalClaim: 'email' } } });
    await cluster.put({
      name: 'on-call',
      groups: ['oidc:sre'],
      rules: [{ actions: ['operator', 'audit.read'] }],
    });
    await apply(cluster.admin, { name: 'web', command: 'sleep 900', instances: 0 });
    // The browser does not know the cluster's own CA.
    tab = await Tab.open(browser, `https://${cluster.http[0]!}`, { ignoreHTTPSErrors: true });
    await tab.go('services/web');
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser?.close();
    server.close();
    await cluster?.stop();
  });

  it('says that the issuer is down, and signs in once it is back', async () => {
    await tab.signIn(await jwt());
    await refusal(/cannot fetch the keys of the OIDC issuer/i);
    isIssuerUp = true;
    // A master asks the issuer again only after some seconds.
    const olga = cluster.operator(await jwt());
    await cluster.waitFor('the keys', () =>
      olga.invoke(authService.methods.whoAmI, {}).catch(() => false as const),
    );
    await tab.signIn(await jwt());
    await tab.page.getByText('oidc:olga@example.org').waitFor();
    await signOut();
  });

  it("refuses another application's JWT, one that has expired, and one that is too long", async () => {
    await tab.signIn(await jwt({ aud: 'wiki' }));
    await refusal(/"aud"/);
    await tab.signIn(await jwt({ exp: inSeconds(-3600) }));
    await refusal(`The JWT has expired; get a new one from ${issuer}`);
    await tab.signIn(await jwt({ groups: manyGroups(400) }));
    await refusal('This token is too long');
    await tab.assertAccessible();
  });

  it("gives a user the rights of the JWT's groups, and audits changes under the user's name", async () => {
    // Some issuers list hundreds of groups.
    await tab.signIn(await jwt({ groups: [...manyGroups(200), 'sre'] }));
    await tab.act('Scale', 2);
    assert.equal((await cluster.admin.services.get('web')).desired, 2);
    await tab.go('audit');
    await tab.main
      .getByRole('row', { name: /oidc:olga@example\.org.*service\.write/ })
      .first()
      .waitFor();
    await signOut();
  });

  it('refuses a user whom no policy names, by name', async () => {
    await tab.go('');
    await tab.signIn(await jwt({ email: 'nils@example.org', groups: ['sales'] }));
    await refusal('oidc:nils@example.org');
    await tab.assertAccessible();
  });

  it('returns to the login when the JWT expires', async () => {
    await tab.go('services');
    await tab.signIn(await jwt({ exp: inSeconds(20) }));
    await tab.page.getByText('oidc:olga@example.org').waitFor();
    await refusal(/expired/);
  });
});
