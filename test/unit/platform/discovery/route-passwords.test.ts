import assert from 'node:assert/strict';
import { planBalancer } from '../../../../lib/platform/discovery/balancer/plan.js';
import { passwordDigests, passwordWarnings } from '../../../../lib/platform/discovery/index.js';
import { discoveryService, secretsService, type api } from '../../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../protocol/auth/support/secured-cluster.js';

const LIST = '# Büro\r\nbob:builder\r\nann:sésame\r\n';
const WINDOWS_1252 = Buffer.from(LIST, 'latin1');
const UTF_16 = Buffer.from(`\ufeff${LIST}`, 'utf16le');
const REFUSED: readonly [Buffer, RegExp][] = [
  [WINDOWS_1252, /line 3 is not UTF-8 \(Latin-1 or Windows-1252\?\): save it as UTF-8/],
  [UTF_16, /it is UTF-16 or binary: save it as UTF-8/],
  [Buffer.from(UTF_16).swap16(), /it is UTF-16 or binary/],
  [UTF_16.subarray(2), /it is UTF-16 or binary/],
];

describe('the passwords of routes, at a real master', () => {
  let cluster: SecuredCluster;
  const setSecret = (name: string, value: Buffer) =>
    cluster.admin.invoke(secretsService.methods.setSecret, { name, value });
  const apply = (name: string, lb: object) =>
    cluster.admin.services.apply([
      {
        name,
        command: 'true',
        instances: 0,
        ports: [{ name: 'http', lb: { hosts: [`${name}.test`], ...lb } }],
      },
    ]);

  /** Resolves with the first catalogue. */
  async function watch(request: Partial<api.DiscoveryRequest>): Promise<readonly api.DiscoveredService[]> {
    const operator = cluster.operator(cluster.bootstrap.token);
    return new Promise<readonly api.DiscoveredService[]>((resolve, reject) => {
      void operator.watch(discoveryService.methods.watch, {
        request: () => request,
        message: (reply) => resolve(reply.services),
        ended: reject,
      });
    }).finally(() => operator.close());
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
  });
  after(() => cluster.stop());

  it('must be UTF-8, whether the secret or the route comes first', async () => {
    await apply('first', { basicAuth: 'named' });
    for (const [value, message] of REFUSED) {
      await assert.rejects(setSecret('named', value), message);
      await setSecret('unnamed', value);
      await assert.rejects(apply('second', { routes: [{ path: '/a', basicAuth: 'unnamed' }] }), message);
    }
    await assert.rejects(cluster.admin.services.get('second'), { code: 'UNKNOWN_SERVICE' });
  });

  it('must each have a user and a password', async () => {
    await apply('first', { basicAuth: 'named' });
    for (const line of ['ann:', ':sesame', 'ann'])
      await assert.rejects(setSecret('named', Buffer.from(`bob:x\n${line}`)), /line 2 is not user:password/);
  });

  it('may have a byte order mark, CRLF, and comments in any encoding', async () => {
    for (const value of [Buffer.from(`\ufeff${LIST}`), Buffer.from('# Büro\nbob:x\nann:y', 'latin1')]) {
      await setSecret('named', value);
      const reply = await cluster.admin.invoke(discoveryService.methods.getPasswordDigests, {
        name: 'named',
      });
      assert.equal(reply.digests.length, 2);
    }
  });

  it('keep their valid lines if they were stored in Windows-1252, and the doctor names the bad line', async () => {
    assert.equal(passwordDigests(WINDOWS_1252.toString()).digests.length, 1);
    const { services } = await cluster.admin.invoke(discoveryService.methods.list, { service: 'first' });
    const [warning] = await passwordWarnings(services, async () => WINDOWS_1252);
    assert.match(warning!.message, /^some users .* get 401 .* line 3 is not UTF-8/);
  });

  it('are kept from a load balancer older than 0.5.0, which is told to upgrade', async () => {
    await apply('stripped', { stripAuthorization: true });
    const of04 = { confirms: true, balancer: { id: 'lb', host: 'h' } };
    for (const request of [of04, {}])
      await assert.rejects(watch(request), {
        code: 'UNSUPPORTED',
        message: /older than release 0\.6\.0.* upgrade its host to 0\.6\.0 or later/,
      });
    for (const request of [
      { ...of04, strips_authorization: true },
      { confirms: false },
      { service: 'stripped' },
    ]) {
      const site = (await watch(request)).filter(({ name }) => name === 'stripped');
      assert.deepEqual(
        planBalancer(site, { sharedPort: 80 }).backends.map(({ policy }) => policy),
        [{ headers: {}, strip_authorization: true }],
      );
    }
  });
});
