// Tags: slow, ci
import assert from 'node:assert/strict';
import type { Operator } from '../../../../lib/client/index.js';
import { selfSignedServer } from '../../../../lib/cluster/pki/index.js';
import {
  auditService,
  registriesService,
  secretsService,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { findings } from '../../platform/observe/support.js';
import { SecuredCluster } from './support/secured-cluster.js';

const { methods } = registriesService;
const DENIED = { code: 'PERMISSION_DENIED' };

describe("the agents' trust in a registry", () => {
  const address = 'registry.test:5000';
  let cluster: SecuredCluster;
  let login: api.RegistryLogin;

  async function holder(name: string, rule: { actions: string[]; roles?: string[] }): Promise<Operator> {
    await cluster.put({ name, rules: [rule] });
    return cluster.operator(await cluster.token(name, [name]));
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    const { cert: ca } = await selfSignedServer('registry.test', Date.now());
    login = { address, manager: '', ca, username: 'tepui', password: 'open-sesame' };
    await cluster.admin.invoke(methods.trustRegistry, login);
  });

  after(() => cluster.stop());

  it('is not for an operator to change, nor for one who may do all in a role, or all with secrets', async () => {
    for (const caller of [
      cluster.operator(await cluster.token('op', ['operator'])),
      await holder('team', { actions: ['*'], roles: ['team'] }),
      await holder('keeper', { actions: ['secret.*'] }),
    ]) {
      await assert.rejects(caller.invoke(methods.trustRegistry, { ...login, address: 'docker.io' }), DENIED);
      await assert.rejects(caller.invoke(methods.removeRegistry, { address }), DENIED);
    }
  });

  it('gives the password to a caller with registry.login, and only the address to a reader', async () => {
    const pusher = await holder('pusher', { actions: ['registry.login'] });
    const reader = cluster.operator(await cluster.token('reader', ['read-only']));
    assert.deepEqual(await pusher.invoke(methods.getRegistryLogin, { address }), login);
    await assert.rejects(reader.invoke(methods.getRegistryLogin, { address }), DENIED);
    const listed = JSON.stringify(await reader.invoke(methods.listRegistries, {}));
    assert.deepEqual([listed.includes(address), listed.includes(login.password)], [true, false]);
    const audited = JSON.stringify(await cluster.admin.invoke(auditService.methods.listEntries, {}));
    assert.ok(!audited.includes(login.password));
  });

  it('covers one address, and no other port of its host', async () => {
    for (const other of ['registry.test', 'registry.test:500', 'registry.test:50000'])
      await assert.rejects(
        cluster.admin.invoke(methods.getRegistryLogin, { address: other }),
        /has no login/,
      );
  });

  it("keeps the address that a package's registry has moved from, for the names of its images", async () => {
    const own = { ...login, manager: 'package:registry' };
    for (const one of ['old.test:1', 'new.test:1'])
      await cluster.admin.invoke(methods.trustRegistry, { ...own, address: one });
    await cluster.admin.invoke(methods.removeRegistry, { address: 'old.test:1' });
    const { registries } = await cluster.admin.invoke(methods.listRegistries, {});
    await cluster.admin.invoke(methods.removeRegistry, { address: 'new.test:1' });
    assert.deepEqual(
      registries.filter(({ manager }) => manager !== '').map((one) => [one.address, one.former_addresses]),
      [['new.test:1', ['old.test:1']]],
    );
  });

  it('is out of reach of the methods for secrets', async () => {
    const { listSecrets, setSecret } = secretsService.methods;
    assert.deepEqual((await cluster.admin.invoke(listSecrets, {})).secrets, []);
    await assert.rejects(
      cluster.admin.invoke(setSecret, { name: `@registries/${address}`, value: Buffer.of(1) }),
      {
        code: 'INVALID_ARGUMENT',
      },
    );
  });

  describe('with logins for pulls', () => {
    const hub = { address: 'docker.io', username: 'all', password: 'hub-token' };
    const add = (change: object) => cluster.admin.invoke(methods.addPullLogin, { ...hub, ...change });
    const listed = async (): Promise<string[]> =>
      (await cluster.admin.invoke(methods.listRegistries, {})).pull_logins
        .map((one) => [one.address, one.username, ...one.roles].join(' '))
        .sort();

    beforeEach(() => add({}));
    afterEach(() => cluster.admin.invoke(methods.removePullLogins, { address: 'index.docker.io' }));

    it("takes Docker Hub's spellings for one registry", async () => {
      for (const spelling of ['https://index.docker.io/v1/', 'registry-1.docker.io', 'Hub.Docker.com'])
        await add({ address: spelling });
      assert.deepEqual(await listed(), ['docker.io all']);
    });

    it('has one login for each role, and loses none that are added at once', async () => {
      await Promise.all([add({ username: 'a', roles: ['x', 'y'] }), add({ username: 'b', roles: ['z'] })]);
      await add({ username: 'c', roles: ['y'] });
      await cluster.admin.invoke(methods.removePullLogins, { address: hub.address, username: 'all' });
      assert.deepEqual(await listed(), ['docker.io a x', 'docker.io b z', 'docker.io c y']);
    });

    it('gives their passwords to nobody, and does not offer them for builds', async () => {
      await assert.rejects(
        cluster.admin.invoke(methods.getRegistryLogin, { address: hub.address }),
        /has no login/,
      );
      const list = await cluster.admin.invoke(methods.listRegistries, {});
      assert.equal(list.registries.length, 1);
      const audit = await cluster.admin.invoke(auditService.methods.listEntries, {});
      assert.ok(!JSON.stringify([list, audit]).includes(hub.password));
    });

    describe('that expire', () => {
      const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64');
      const inHours = (hours: number): number => Math.floor(Date.now() / 1000) + hours * 3600;
      const ecr = (hours: number): string => encode({ type: 'DATA_KEY', expiration: inHours(hours) });
      const jwt = (claims: object): string =>
        `eyJhbGciOiJub25lIn0.${encode(claims).replaceAll('=', '')}.c2ln`;
      const reported = async (): Promise<string[]> =>
        (await findings(cluster.admin)).flatMap((one) =>
          one.code === 'registry-login-expiry' ? one.summary : [],
        );

      async function addByCli(username: string, password: string): Promise<string> {
        const file = cluster.write('password', password);
        const line = `registries add docker.io --no-verify --username ${username} --password @${file}`;
        const { code, stderr } = await cluster.cli(cluster.bootstrap.token, ...line.split(' '));
        assert.equal(code, 0, stderr);
        return stderr;
      }

      it('warns of the expiry when one is added, and lists it', async () => {
        assert.doesNotMatch(await addByCli('all', 'lasting'), /expire/);
        assert.match(await addByCli('AWS', ecr(12)), /expires in 1[12] h.*credential helper/s);
        const { stdout } = await cluster.cli(cluster.bootstrap.token, 'registries');
        assert.match(stdout, /EXPIRES.*AWS .*in 1[12] h/s);
      });

      it("knows the lifetimes of other registries' tokens, and takes no password for a token", async () => {
        for (const [username, password, hours] of [
          ['00000000-0000-0000-0000-000000000000', jwt({ exp: inHours(3) }), 3],
          ['gitlab-ci-token', `glcbt-${jwt({ exp: inHours(2) })}`, 2],
          ['gitlab-ci-token', 'opaque', 1],
          ['oauth2accesstoken', 'ya29.opaque', 1],
          ['octocat', 'ghs_opaque', 1],
          ['cr_temp_user', 'opaque', 1],
          ['octocat', 'ghp_opaque', null],
          ['_json_key_base64', encode({ type: 'service_account' }), null],
          ['user', jwt({ sub: 'user' }), null],
          ['user', jwt({ exp: 1e300 }), null],
          ['user', jwt({ exp: 'soon' }), null],
          ['user', 'eyJ.eyJ.x', null],
        ] as const) {
          const { expires_ms: atMs } = (await add({ username, password })).login!;
          assert.equal(atMs === 0 ? null : Math.round((atMs - Date.now()) / 3_600_000), hours, password);
        }
      });

      it('reports one that has expired until it is renewed', async () => {
        await add({ username: 'AWS', password: ecr(-1) });
        assert.match((await reported()).join(), /^The login of AWS at docker.io expired 1 h/);
        await add({ username: 'AWS', password: ecr(12) });
        assert.deepEqual(await reported(), []);
      });
    });

    it('refuses bad input, and an operator', async () => {
      for (const change of [
        { address },
        { address: 'ghcr.io/acme' },
        { address: 'acme' },
        { roles: [''] },
        { username: 'a:b' },
      ])
        await assert.rejects(add(change), { code: 'INVALID_ARGUMENT' });
      const operator = cluster.operator(await cluster.token('op', ['operator']));
      await assert.rejects(operator.invoke(methods.addPullLogin, hub), DENIED);
      assert.deepEqual(await listed(), ['docker.io all']);
    });
  });

  it('is refused for a pattern, a path, or a CA that is none', async () => {
    for (const change of [{ address: '*.test' }, { address: 'a.test/b' }, { ca: 'text' }, { password: '' }])
      await assert.rejects(cluster.admin.invoke(methods.trustRegistry, { ...login, ...change }), {
        code: 'INVALID_ARGUMENT',
      });
  });
});
