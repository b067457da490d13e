// Tags: slow
import assert from 'node:assert/strict';
import { secretsService } from '../../../lib/protocol/wire/index.js';
import { TepuiProcess } from '../../support/tepui-process.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';

const NETWORK = { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' };
const FILE = `
name: shop
services:
  db: { image: app, volumes: ["data:/data"], secrets: [key], cap_drop: [ALL], cap_add: [CHOWN] }
  seed: { image: app, restart: "no", depends_on: [db] }
volumes: { data: {} }
secrets: { key: { environment: KEY } }
`;

describe('a Compose project on a cluster with auth', () => {
  let cluster: SecuredCluster;
  let token: string;

  const apply = (as: string, text: string) => run('apply', as, text);

  /** No agent can read the images here, so by default the services do without their volumes. */
  function run(verb: string, as: string, text: string, extension = '\nx-tepui: {stateful: false}') {
    const access = [
      '--masters',
      cluster.grpc[0]!,
      '--ca',
      cluster.write('ca.pem', cluster.ca.cert),
      '--token',
      as,
    ];
    const args = [verb, '--detach', '-f', cluster.write('compose.yaml', text + extension), ...access];
    return new TepuiProcess(args, { env: { KEY: 'hush', TEPUI_TIMEOUT: '60' } }).whenEnded;
  }

  const secrets = async (): Promise<string[]> =>
    (await cluster.admin.invoke(secretsService.methods.listSecrets, {})).secrets.map(({ name }) => name);

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.put({
      name: 'team',
      rules: [
        { actions: ['service.*', 'job.*', 'task.launch'], roles: ['team'], users: ['*'] },
        { actions: ['secret.*'], secrets: ['shop/*'] },
      ],
    });
    token = await cluster.token('alice', ['team']);
  });

  after(() => cluster.stop());

  it('is refused at once while the cluster network is off', async () => {
    assert.match((await apply(token, FILE)).stderr, /need the cluster network, which is off. Add `network:/);
    await cluster.kill('m1');
    await cluster.startMasters({ network: NETWORK });
  });

  it("stores nothing while no agent can say what its images' volumes are", async () => {
    const { code, stderr } = await run('apply', token, FILE, '');
    assert.equal(code, 2);
    assert.match(stderr, /shop\/db: cannot read the image's VOLUME lines: no agent .* try again/);
    assert.deepEqual([(await cluster.admin.services.list()).items, await secrets()], [[], []]);
  });

  it('names the missing right, and not the agents, to a team that may not run the image', async () => {
    await cluster.put({
      name: 'plain',
      rules: [{ actions: ['service.*', 'task.launch'], roles: ['plain'] }],
    });
    const file = 'name: plain\nservices: {web: {image: app, user: nobody}}';
    const { stderr } = await run('apply', await cluster.token('pat', ['plain']), file, '');
    assert.match(stderr, /plain\/web: pat has no policy that allows task.launch.*PERMISSION_DENIED/);
    assert.doesNotMatch(stderr, /VOLUME/);
  });

  it('needs no agent for an unchanged image, unless the service gives up a mount or its replicas', async () => {
    const admin = cluster.bootstrap.token;
    const file = (keys: string): string => `name: known\nservices: {db: {${keys}}}`;
    for (const [before, after, code] of [
      ['image: app', 'image: app, command: other', 0],
      ['image: app', 'image: "app:2"', 2],
      ['image: app, tmpfs: /data', 'image: app', 2],
      ['image: app, volumes: ["/srv:/data:ro"]', 'image: app', 2],
      ['image: app, scale: 2', 'image: app', 2],
    ] as const) {
      await apply(admin, file(before));
      assert.equal((await run('apply', admin, file(after), '')).code, code, `${before}; ${after}`);
    }
    await cluster.admin.services.remove('known/db');
  });

  it('sets no secret if its specs are refused, or an external secret is missing', async () => {
    assert.match((await apply(token, FILE.replace('CHOWN', 'SYS_ADMIN'))).stderr, /PERMISSION_DENIED/);
    const external = FILE.replace('[key]', '[key, b]').replace(
      'KEY }',
      'KEY }, b: { external: true, name: shop/b }',
    );
    assert.match(
      (await apply(token, external)).stderr,
      /line 7: secrets.b: is external, but the cluster has no/,
    );
    assert.deepEqual(await secrets(), []);
  });

  it('gets the one role of a confined token, and keeps it when an admin applies it', async () => {
    const first = await apply(token, FILE);
    assert.equal(first.code, 0, first.stderr);
    const again = await apply(cluster.bootstrap.token, FILE);
    assert.doesNotMatch(again.stdout, /update|secret/);
    assert.match(again.stderr, /gets the role team from shop\/\S+, which "alice" applied/);
    const all = [...(await cluster.admin.services.list()).items, ...(await cluster.admin.jobs.list()).items];
    assert.deepEqual(
      [all.map(({ role }) => role), await secrets()],
      [['team', 'team', 'team'], ['shop/key']],
    );
  });

  it('keeps its role when a team has taken the name of its next service', async () => {
    const file = 'name: mine\nservices:\n  web: {image: app}';
    await apply(cluster.bootstrap.token, file);
    await cluster
      .operator(token)
      .services.apply([{ name: 'mine/cache', role: 'team', command: 'true' }], { manager: 'compose:mine' });
    const { code, stderr } = await apply(cluster.bootstrap.token, `${file}\n  cache: {image: app}`);
    assert.equal(code, 0, stderr);
    assert.equal((await cluster.admin.services.get('mine/web')).role, 'services');
  });

  it("names the host's path for which a team is refused", async () => {
    const { stderr } = await apply(token, FILE.replace('data:/data', '/etc/localtime:/etc/localtime:ro'));
    assert.match(stderr, /shop\/db mounts the host's \/etc\/localtime.*TZ.*PERMISSION_DENIED/);
  });

  it("does not run a team's job with an admin's rights", async () => {
    const { stderr } = await cluster.cli(cluster.bootstrap.token, 'run', '--like', 'shop/seed', '--', 'id');
    assert.match(stderr, /only its author "alice"/);
  });

  it("gets the role above all of a team's other roles", async () => {
    await cluster.put({
      name: 'team-b',
      rules: [{ actions: ['service.*', 'task.launch'], roles: ['b/test', 'b', 'b/*'], users: ['*'] }],
    });
    const { code, stderr } = await apply(
      await cluster.token('bob', ['team-b']),
      'name: nested\nservices: {web: {image: app}}',
    );
    assert.equal(code, 0, stderr);
    assert.equal((await cluster.admin.services.get('nested/web')).role, 'b');
  });

  it('explains the new keys of a service, and leaves a job unchanged, if an earlier release deployed them', async () => {
    const admin = cluster.bootstrap.token;
    const file = (dns: string, job: string): string => `name: old
services:
  dns: {image: app, ports: ["31053:53/udp"], x-tepui: {${dns}}}
  seed: {image: app, entrypoint: seed, x-tepui: {kind: job, ${job}}}`;
    await apply(admin, file('restart: null, update: null', 'annotations: null'));
    const { stdout, stderr } = await apply(admin, file('', ''));
    assert.match(stderr, /keepFiles, maxRestarts and stopFirst make containers restart/);
    assert.match(stdout, /job old\/seed: unchanged/);
  });

  it('compares a secret only for a caller who may use it', () =>
    assert.rejects(
      cluster.operator(token).invoke(secretsService.methods.compareSecret, { name: 'other/key' }),
      {
        code: 'PERMISSION_DENIED',
      },
    ));

  it('names a volume that has left the file', async () => {
    const { stderr } = await apply(token, FILE.replace('volumes: ["data:/data"], ', ''));
    assert.match(stderr, /no active service of the files uses the volume shop\/volumes\/data/);
  });

  it('says what an unchanged apply does not pull, and what a deletion leaves', async () => {
    const admin = cluster.bootstrap.token;
    const file = 'name: two\nservices:\n  a: {image: app, pull_policy: always}\n  b: {image: app}';
    await apply(admin, file);
    assert.match((await apply(admin, file)).stderr, /`tepui services restart two\/a` pulls the newest/);
    assert.match((await run('delete', admin, file.replace(/\n.*$/, ''))).stderr, /do not include two\/b;/);
  });

  it('shares a named volume and secret with another project, whose deletion leaves the volume', async () => {
    const admin = cluster.bootstrap.token;
    const project = (name: string): string =>
      `name: ${name}\nservices: {a: {image: app, volumes: ["m:/${name}"], secrets: [k]}}\n` +
      'volumes: {m: {name: media}}\nsecrets: {k: {environment: KEY, name: both}}';
    await apply(admin, project('own'));
    const other = project('ext').replace('environment: KEY', `file: ${cluster.write('key', 'staging')}`);
    assert.match((await apply(admin, other)).stderr, /would overwrite the secret both, which own\/a uses/);
    const second = await apply(admin, project('ext'));
    assert.equal(second.code, 0, second.stderr);
    assert.doesNotMatch(second.stderr, /passes from/);
    assert.equal((await cluster.admin.services.get('own/a')).spec?.onChange?.secrets, 'restart');
    const { stdout, stderr } = await run('delete', admin, project('ext'));
    assert.match(stderr, /the volume volumes\/media stays, since own\/a uses it/);
    assert.equal(stdout, '- service ext/a: delete\n');
    await run('delete', admin, project('own'));
  });

  it("is updated from CI with the built-in policy, which gives neither the host nor a package's secrets", async () => {
    const ci = await cluster.token('ci', ['tepui:deploy']);
    const file = FILE.replace('shop', 'piped');
    await apply(cluster.bootstrap.token, file);
    for (const text of [file.replaceAll('app', 'app:2'), FILE.replace('shop', 'fresh')]) {
      const { code, stderr } = await apply(ci, text);
      assert.equal(code, 0, stderr);
    }
    assert.match((await apply(ci, file.replace('data:/data', '/etc:/data'))).stderr, /PERMISSION_DENIED/);
    const denied = { code: 'PERMISSION_DENIED' };
    await assert.rejects(
      cluster.operator(ci).services.apply([{ name: 'x', user: 'nobody', command: 'id' }]),
      denied,
    );
    await assert.rejects(
      cluster.operator(ci).invoke(secretsService.methods.compareSecret, { name: 'packages/lb/token' }),
      denied,
    );
  });

  it('cannot have its load balancer removed from CI', async () => {
    const ci = cluster.operator(await cluster.token('pipeline', ['tepui:deploy']));
    await cluster.admin.services.apply([{ name: 'lb/proxy', command: 'true', instances: 0 }]);
    await assert.rejects(ci.services.remove('lb/proxy'), { code: 'PERMISSION_DENIED' });
    await cluster.admin.services.remove('lb/proxy');
  });

  it('is refused at once if no agent can run images', async () => {
    await cluster.admin.services.apply([], { prune: true, manager: 'compose:shop' });
    await cluster.startAgent({ PATH: '/no-tools' });
    assert.match((await apply(token, FILE)).stderr, /no agent can run .* install .*skopeo/);
  });
});
