// Run by ../registries.test.ts.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { raiseBoxCpuWeight } from '../../../../chaos/hosts/box.js';
import { ORCHESTRATOR_ID } from '../../../../lib/base/primitives/index.js';
import { registriesService, type api } from '../../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../../unit/protocol/auth/support/secured-cluster.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { eventually } from '../../../support/eventually.js';
import { ACCOUNT, REGISTRY, Registry } from '../images/registry.js';

const { methods } = registriesService;
/** The firewall keeps this group from the registry's port. */
const CI_GROUP = 4242;
const DOCKERFILE = 'FROM busybox\nARG TAG\nENV BUILT=$TAG\nCMD ["sleep", "9999"]\n';
const TAGGED = { build: { context: '.', args: ['TAG'] }, image: 'app:${TAG}' };

describe("apply --build, with CI's token and the registry's port closed", () => {
  let cluster: SecuredCluster;
  let other: Registry;
  let hub: Registry;
  let own: api.RegistryLogin;
  let ci: string;

  const at = (...parts: string[]): string => path.join(cluster.dir, ...parts);
  const builderEnv: Record<string, string> = {};

  async function succeed(token: string, args: string[], env: Record<string, string> = {}): Promise<string> {
    const { code, stdout, stderr } = await cluster.cliWith({ ...builderEnv, ...env }, token, ...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  const asAdmin = (line: string): Promise<string> => succeed(cluster.bootstrap.token, line.split(' '));

  function writeProject(name: string, services: Record<string, object>): void {
    fs.mkdirSync(at(name), { recursive: true });
    const quick = { update: { stableFor: 0.1 }, drainDelay: 0, stopGrace: 0, cpus: 0.1, mem: 32 };
    cluster.write(`${name}/compose.yaml`, stringify({ 'x-tepui': quick, services }));
    cluster.write(`${name}/Dockerfile`, DOCKERFILE);
  }

  function apply(name: string, tag: string, ...flags: string[]): Promise<string> {
    const builder = flags.includes('--build') ? ['--builder', 'buildah'] : [];
    process.setgid!(CI_GROUP);
    return succeed(ci, ['apply', '-f', at(name), ...flags, ...builder], { TAG: tag }).finally(() =>
      process.setgid!(0),
    );
  }

  async function builtOf(service: string): Promise<string> {
    const { instances } = await cluster.admin.services.get(service);
    const [taskId = ''] = instances.find(({ current }) => current)!.taskIds;
    return (await succeed(cluster.bootstrap.token, ['exec', taskId, '--', 'sh', '-c', 'echo $BUILT'])).trim();
  }

  before(async () => {
    raiseBoxCpuWeight();
    cluster = await SecuredCluster.create(1);
    other = new Registry(at('other'));
    await other.start();
    hub = new Registry(at('hub'), '127.0.0.1:80');
    await hub.start();
    await cluster.startMasters({ network: { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' } });
    const registries = [REGISTRY, 'docker.io'].map((host) => ({ host, insecure: true, ...ACCOUNT }));
    await cluster.startAgent({}, { containers: { defaultRegistry: REGISTRY, registries } });
    await asAdmin('install registry --set disk=500 --set keepTags=2');
    const { address } = (await cluster.admin.invoke(methods.listRegistries, {})).registries[0]!;
    own = await cluster.admin.invoke(methods.getRegistryLogin, { address });
    const rule = `meta skgid ${CI_GROUP} tcp dport ${address.split(':')[1]} drop`;
    runTool('nft', [`table inet ci { chain out { type filter hook output priority 0; ${rule}; }; }`]);
    ci = await cluster.token('ci', ['tepui:deploy']);
    const auths = {
      [REGISTRY]: { auth: btoa(`${ACCOUNT.username}:${ACCOUNT.password}`) },
      'docker.io': { auth: btoa(`${ACCOUNT.username}:${ACCOUNT.password}`) },
      [address]: { auth: btoa(`${own.username}:${own.password}`) },
    };
    const storage = `[storage]\ndriver = "vfs"\ngraphroot = "${at('graph')}"\nrunroot = "${at('run')}"\n`;
    fs.mkdirSync(at('.config/containers'), { recursive: true });
    Object.assign(builderEnv, {
      HOME: cluster.dir,
      BUILDAH_ISOLATION: 'chroot',
      REGISTRY_AUTH_FILE: cluster.write('auth.json', JSON.stringify({ auths })),
      CONTAINERS_STORAGE_CONF: cluster.write('storage.conf', storage),
      CONTAINERS_REGISTRIES_CONF: cluster.write(
        '.config/containers/registries.conf',
        [REGISTRY, 'docker.io'].map((one) => `[[registry]]\nlocation = "${one}"\ninsecure = true\n`).join(''),
      ),
    });
    Object.assign(process.env, builderEnv);
    runTool('skopeo', [
      'copy',
      '-q',
      `docker://${other.push('base')}`,
      'containers-storage:docker.io/library/busybox',
    ]);
  });

  after(async () => {
    other.stop();
    hub.stop();
    await cluster.stop();
  });

  it('goes back to an earlier tag without a build, and leaves a service on a tag of build.tags', async () => {
    const app = { ...TAGGED, build: { ...TAGGED.build, tags: ['app:newest'] } };
    writeProject('shop', { app, worker: { image: 'app:newest' } });
    for (const tag of ['1', '2']) await apply('shop', tag, '--build');
    await apply('shop', '1', '--strict');
    assert.deepEqual([await builtOf('shop/app'), await builtOf('shop/worker')], ['1', '2']);
  });

  it('refuses a tag that was never built or is none, and lists the builds', async () => {
    const { version } = await cluster.admin.services.get('shop/app');
    await assert.rejects(apply('shop', '7'), /apply --build`. Its builds include app:1, app:2, app:newest/);
    await assert.rejects(apply('shop', 'feat/x', '--build'), /app:feat\/x is not an image's name/);
    assert.equal((await cluster.admin.services.get('shop/app')).version, version);
    assert.match(await apply('shop', '2', '--dry-run'), /the build of app:2 is sha256:/);
  });

  it("says how to run another project's build", async () => {
    writeProject('staging', { app: TAGGED });
    const [, image] = /that of shop\/app, set image to (\S+)/.exec(await apply('staging', '1', '--dry-run'))!;
    writeProject('staging', { app: { ...TAGGED, image } });
    await apply('staging', '1');
    assert.equal(await builtOf('staging/app'), '1');
    writeProject('renamed', { web: TAGGED });
    assert.match(await apply('renamed', '1', '-p', 'shop', '--dry-run'), /looked in .* that of shop\/app/);
  });

  it('keeps the tags that were applied last through a prune, and takes no other build for a missing tag', async () => {
    await asAdmin('catalog run registry prune');
    assert.doesNotMatch(await apply('shop', '1', '--dry-run'), /never built/);
    assert.match(await apply('shop', '2', '--dry-run'), /was never built, so app:2 is pulled/);
  });

  it("names the package's parameter if the registry fits on no agent", () =>
    assert.rejects(
      asAdmin('install registry --name huge --set disk=900G --dry-run'),
      /less with --set disk=/,
    ));

  it('stores no service whose image the agents may not pull, since it would start without its volumes', async () => {
    writeProject('denied', { db: { image: other.push('db').replace('127.0.0.1', 'localhost') } });
    await assert.rejects(apply('denied', '1'), /cannot be pulled.*Then apply again/);
    await assert.rejects(cluster.admin.services.get('denied/db'), { code: 'UNKNOWN_SERVICE' });
  });

  it('pulls an image that was never built', async () => {
    other.push('published', '--config.env=BUILT=elsewhere');
    writeProject('pulled', { app: { build: '.', image: 'published:1', command: 'sleep 9999' } });
    await apply('pulled', '1');
    assert.equal(await builtOf('pulled/app'), 'elsewhere');
  });

  it("gives a build's implicit name to a worker, to FROM and to a context", async () => {
    writeProject('site', {
      child: { build: { dockerfile_inline: 'FROM site-web' } },
      cousin: { build: { dockerfile_inline: 'FROM parent', additional_contexts: { parent: 'service:web' } } },
      web: { build: TAGGED.build },
      worker: { image: 'site-web' },
    });
    assert.doesNotMatch(await apply('site', '7', '--build'), /cannot read/);
    for (const name of ['child', 'cousin', 'worker']) assert.equal(await builtOf(`site/${name}`), '7');
  });

  it("pushes to Docker Hub with two parts in a repository's name, and to other registries with three", async () => {
    const hosts = `${fs.readFileSync('/etc/hosts', 'utf8')}\n127.0.0.1 docker.io registry-1.docker.io\n`;
    runTool('mount', ['--bind', cluster.write('hosts', hosts), '/etc/hosts']);
    try {
      // A dash in place of the slash would give the first two one repository.
      for (const [project, service, registry, repository] of [
        ['a-b', 'c', 'docker.io/acme', 'docker.io/acme/a-b_c'],
        ['a', 'b-c', 'docker.io/acme', 'docker.io/acme/a_b-c'],
        ['deep', 'app', 'docker.io/acme/team', 'docker.io/acme/team_deep_app'],
        ['acme', 'app', 'docker.io', 'docker.io/acme/app'],
        ['nested', 'app', `${REGISTRY}/acme`, `${REGISTRY}/acme/nested/app`],
      ] as const) {
        writeProject(project, { [service]: TAGGED });
        await apply(project, '1', `--registry=${registry}`, '--build');
        const { spec } = await cluster.admin.services.get(`${project}/${service}`);
        assert.equal(spec!.image!.split('@')[0], repository);
        assert.match(await apply(project, '1', `--registry=${registry}`, '--strict'), /unchanged/);
        await asAdmin(`delete ${project}/${service} --yes`);
      }
    } finally {
      runTool('umount', ['/etc/hosts']);
    }
  });

  it("pushes a layer that is larger than a master's largest request", async () => {
    writeProject('large', { app: { build: '.' } });
    cluster.write('large/Dockerfile', `${DOCKERFILE}COPY data /data\n`);
    cluster.write('large/data', randomBytes(80 << 20));
    await apply('large', '1', '--build');
    assert.match(await asAdmin('exec large/app -- wc -c /data'), new RegExp(`${80 << 20} /data`));
  });

  it("opens only the registry's port, and only to those who may have its password", async () => {
    const forward = (token: string, taskId: string, port: string) =>
      cluster.operator(token).portForward({ to: { frameworkId: ORCHESTRATOR_ID, taskId }, port });
    await cluster.put({ name: 'pusher', rules: [{ actions: ['registry.login'] }] });
    const pusher = await cluster.token('pusher', ['pusher']);
    const { task_id: server, port } = await cluster
      .operator(pusher)
      .invoke(methods.findRegistryServer, { address: own.address });
    await (await forward(pusher, server, port)).close();
    const [app = ''] = (await cluster.admin.services.get('shop/app')).instances[0]!.taskIds;
    const denied = { code: 'PERMISSION_DENIED' };
    await assert.rejects(forward(pusher, app, port), { code: 'UNKNOWN_TASK' });
    await assert.rejects(forward(pusher, server, 'other'), { code: 'UNKNOWN_TASK' });
    await assert.rejects(forward(ci, server, port), denied);
    await assert.rejects(forward(await cluster.token('reader', ['read-only']), server, port), denied);
  });

  it('says so if the registry is not running', async () => {
    await asAdmin('services scale registry/server 0');
    writeProject('late', { app: TAGGED });
    await assert.rejects(apply('late', '1'), /cannot use the registry .* see `tepui catalog status`/);
  });

  it('finds its builds when the registry returns on another port', async () => {
    const ports = [{ name: 'taken', hostPort: Number(own.address.split(':')[1]) }];
    const rival = {
      name: 'rival',
      command: 'sleep 999',
      cpus: 0.1,
      mem: 32,
      ports,
      update: { stableFor: 0.1 },
    };
    await asAdmin(`apply -f ${cluster.write('rival.json', JSON.stringify(rival))}`);
    await asAdmin('services scale registry/server 1');
    await eventually(async () => !(await asAdmin('registries')).includes(own.address), 30_000);
    assert.doesNotMatch(await apply('shop', '1', '--dry-run'), /never built/);
  });
});
