// Run by ../stack.test.ts. The three projects of ../compose share one secure cluster of three masters and three agents.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { selfSignedServer } from '../../../../lib/cluster/pki/index.js';
import { registriesService, secretsService, type api } from '../../../../lib/protocol/wire/index.js';
import { NetworkSite, startTepui, until } from '../../../support/network-site.js';

const PROJECTS = fileURLToPath(new URL('../../../../../test/hosts/stack/compose', import.meta.url));

describe('Compose projects on three hosts', () => {
  const site = new NetworkSite();
  const { control, hosts } = site;
  const [host1, host2, host3] = hosts;
  const inSite = (...names: string[]): string => path.join(site.dir, ...names);
  const fileOf = (project: string): string => inSite('projects', project, 'compose.yaml');
  let login: api.RegistryLogin;
  let hasFailed = false;

  /**
   * Runs a `tepui` command and returns its output. It asserts the exit code, and that the registry's password is not
   * shown.
   */
  async function tepui(line: string, expected = 0): Promise<string> {
    const { code, stdout, stderr } = await startTepui(control, 'command', line.split(' ')).whenEnded;
    const output = stdout + stderr;
    assert.equal(code, expected, `tepui ${line}\n${output}`);
    assert.doesNotMatch(output, /there is no secret packages/);
    assert.ok(login === undefined || !output.includes(login.password));
    if (process.env['SHOW_OUTPUT'] !== undefined) console.log(`$ tepui ${line}\n${output}`);
    return output;
  }

  const apply = (project: string, flags = ''): Promise<string> =>
    tepui(`apply -f ${fileOf(project)}${flags}`);

  async function get(url: string): Promise<string> {
    return (await (await fetch(url, { headers: { connection: 'close' } })).text()).trim();
  }

  function edit(project: string, from: string, to: string): void {
    const text = fs.readFileSync(fileOf(project), 'utf8');
    assert.ok(text.includes(from));
    fs.writeFileSync(fileOf(project), text.replace(from, to));
  }

  /** Runs the action, and returns the project's services whose instances it has replaced or restarted. */
  async function rolledBy(project: string, action: () => Promise<unknown>): Promise<string[]> {
    const runs = async () => {
      const { items } = await site.operator.services.list({ prefix: `${project}/`, details: true });
      return new Map(
        items.map(({ name, instances }) => [
          name,
          instances
            .map((one) => `${one.taskIds.join()} ${one.restarts}`)
            .sort()
            .join(),
        ]),
      );
    };
    const before = await runs();
    await action();
    return [...(await runs())].flatMap(([name, now]) => (before.get(name) === now ? [] : name));
  }

  /** Kills the leader, and runs `check` at once and again under the next leader. Then it restarts the killed master. */
  async function killLeader(check: () => Promise<unknown>): Promise<void> {
    const { leader, members } = await site.operator.status();
    const host = site.masterHosts.find(({ address }) =>
      members.find(({ id }) => id === leader)!.grpc!.startsWith(`${address}:`),
    )!;
    await host.stop('master', 'SIGKILL');
    await check();
    await until(
      'another master leads',
      async () => ![null, leader].includes((await site.operator.status()).leader),
    );
    await check();
    site.startDaemon(host, 'master');
    await until('it is back', async () =>
      (await site.operator.status()).members.every(({ healthy }) => healthy),
    );
  }

  async function deleteAndApply(project: string): Promise<string> {
    await tepui(`delete -f ${fileOf(project)} --yes`);
    await until('no instance is left', async () =>
      (await site.operator.services.list({ prefix: `${project}/`, details: true })).items.every(
        ({ instances }) => instances.length === 0,
      ),
    );
    return apply(project);
  }

  /** Pushes the images with skopeo, which checks the registry's certificate as any other tool would. */
  async function pushImages(): Promise<void> {
    const { address, ca, username, password } = login;
    fs.mkdirSync(inSite('certs'));
    fs.writeFileSync(inSite('certs/ca.crt'), ca);
    fs.writeFileSync(
      inSite('auth.json'),
      JSON.stringify({ auths: { [address]: { auth: btoa(`${username}:${password}`) } } }),
    );
    const access = `--dest-cert-dir ${inSite('certs')} --dest-authfile ${inSite('auth.json')}`;
    for (const name of ['nginx', 'app', 'postgres-password', 'redis', 'registry'])
      await control.sh(
        `skopeo copy -q ${access} oci:${process.env['IMAGES']}:${name} docker://${address}/${name}:1`,
      );
  }

  before(async () => {
    hasFailed = true;
    const registriesConf = path.join(control.dir, '.config/containers/registries.conf');
    fs.mkdirSync(path.dirname(registriesConf), { recursive: true });
    fs.cpSync(PROJECTS, inSite('projects'), { recursive: true });
    fs.copyFileSync('/bin/busybox', inSite('projects/pages/web/busybox'));
    const storage = `[storage]\ndriver = "vfs"\ngraphroot = "${inSite('graph')}"\nrunroot = "${inSite('run')}"\n`;
    fs.writeFileSync(inSite('storage.conf'), storage);
    fs.writeFileSync(inSite('containers.conf'), '[engine]\nruntime = "runc"\n');
    fs.writeFileSync(registriesConf, '[[registry]]\nlocation = "127.0.0.1:5000"\ninsecure = true\n');
    Object.assign(process.env, {
      CONTAINERS_REGISTRIES_CONF: registriesConf,
      PATH: `${path.resolve(process.env['IMAGES']!, '../bin')}:${process.env['PATH']}`,
      BUILD_TOKEN: 'from-the-environment',
      DOCKER_HOST: `unix://${inSite('engine.sock')}`,
      CONTAINERS_STORAGE_CONF: inSite('storage.conf'),
      CONTAINERS_CONF: inSite('containers.conf'),
      BUILDAH_ISOLATION: 'chroot',
    });
    await site.setUp({ masters: 3, diskMb: 20_000 });
    await tepui('context refresh default');
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(() => site.close(hasFailed));

  describe('the package registry', () => {
    it('is named by the error of a project that needs it', async () => {
      assert.match(
        await tepui(`apply -f ${fileOf('pages')} --build`, 2),
        /needs a registry.*tepui install registry/,
      );
    });

    it('is named by the context that installs it, and refuses a client without the password', async () => {
      const [, address = ''] =
        /Agents trust the registry (\S+), and the context/.exec(await tepui('install registry')) ?? [];
      assert.match(await tepui('context list --json'), new RegExp(`"registry":"${address}"`));
      login = await site.operator.invoke(registriesService.methods.getRegistryLogin, { address });
      process.env['REGISTRY'] = address;
      await pushImages();
      const status = `curl -s -o /dev/null -w '%{http_code}' --cacert ${inSite('certs/ca.crt')} https://${address}/v2/`;
      assert.equal(await control.sh(status), '401');
    });

    it('keeps its address, images and password through a restart and an upgrade', async () => {
      await tepui('services restart registry/server');
      await tepui('upgrade registry');
      const { address } = login;
      assert.deepEqual(
        await site.operator.invoke(registriesService.methods.getRegistryLogin, { address }),
        login,
      );
    });
  });

  describe('a proxy, an application and PostgreSQL', () => {
    let visits = 0;

    async function visit(greeting: string): Promise<void> {
      for (const { address } of hosts)
        assert.equal(await get(`http://${address}/visit`), `${greeting} ${++visits}`);
    }

    it('are served on port 80 of every host after one apply', async () => {
      const output = await apply('shop');
      assert.match(output, /the package lb is installed/);
      assert.ok(
        output.includes(
          `shop/proxy: port 80 is published at ${hosts.map((one) => `${one.address}:80`).join(', ')}`,
        ),
        output,
      );
      await visit('hello');
    });

    it("publish the database on each host's loopback, and nowhere else", async () => {
      for (const host of hosts) {
        assert.match(await host.sh('ss -Hltn sport = 5432'), /^LISTEN +\d+ +\d+ +127\.0\.0\.1:5432 +\S+$/);
        await assert.rejects(once(connect(5432, host.address), 'connect'), { code: 'ECONNREFUSED' });
      }
      // PostgreSQL answers a request for TLS with one letter.
      assert.equal(
        await host1.sh(
          `(printf '\\0\\0\\0\\10\\4\\322\\26/'; sleep 2) | busybox nc 127.0.0.1 5432 | head -c 1`,
        ),
        'N',
      );
    });

    it('survive the loss of the leader', async () => {
      assert.deepEqual(await rolledBy('shop', () => killLeader(() => visit('hello'))), []);
    });

    it('roll only the service that has changed', async () => {
      edit('shop', 'GREETING: hello', 'GREETING: welcome');
      assert.deepEqual(await rolledBy('shop', () => apply('shop')), ['shop/app']);
      await visit('welcome');
    });

    it('keep their data through delete and apply', async () => {
      await deleteAndApply('shop');
      await visit('welcome');
    });
  });

  describe('workers on Redis', () => {
    let jobs = 0;

    async function redis(command: string): Promise<string> {
      const socket = connect(6380, host2.address).setEncoding('utf8');
      socket.write(`${command}\r\n`);
      const [answer] = (await once(socket, 'data')) as [string];
      socket.destroy();
      return answer.trim().split('\r\n').at(-1)!;
    }

    async function work(factor: number): Promise<void> {
      await redis(`rpush jobs ${++jobs} ${++jobs} ${++jobs}`);
      await until('the jobs are done', async () => (await redis('get done')) === String(jobs));
      assert.equal(await get(`http://${host3.address}:8000/${jobs}`), String(jobs * factor));
    }

    it('share a volume with the service that shows their results, which also has a host port', async () => {
      const [, url] =
        /queue\/results: port 8000 is published at (\S+:31900)/.exec(await apply('queue')) ?? [];
      await work(2);
      assert.equal(await get(`http://${url}/1`), '2');
    });

    it('survive the loss of the leader', async () => {
      assert.deepEqual(await rolledBy('queue', () => killLeader(() => work(2))), []);
    });

    it('roll only the service that has changed', async () => {
      edit('queue', 'FACTOR: 2', 'FACTOR: 3');
      assert.deepEqual(await rolledBy('queue', () => apply('queue')), ['queue/worker']);
      await work(3);
    });

    it('keep their data through delete and apply', async () => {
      await deleteAndApply('queue');
      assert.equal(await get(`http://${host1.address}:8000/1`), '2');
      await work(3);
    });
  });

  describe('a project with build', () => {
    let counterUrl: string;
    let count = 0;

    async function check(title: string): Promise<void> {
      assert.equal(await get(`http://${host1.address}:8080/`), title);
      assert.equal(await get(`http://${counterUrl}/cgi-bin/count`), String(++count));
    }

    it('is refused without --build while no image was pushed', async () => {
      assert.match(
        await tepui(`apply -f ${fileOf('pages')}`, 2),
        /line \d+: .*no image of web has been pushed/,
      );
    });

    it('is built by Podman, since Docker has no engine, and reports the one host where a port is taken', async () => {
      await host2.sh('busybox httpd -p 9000 -h /run');
      const output = await apply('pages', ' --build');
      assert.match(output, /pages\/web: build with podman/);
      assert.match(
        output,
        /warning: port 9000 of pages\/web is not served on host2: .*another program has it/,
      );
      counterUrl = /pages\/counter: port 80 is published at ([^,]+)/.exec(output)![1]!;
      await check('first');
      assert.equal(await get(`http://${host2.address}:8080/`), 'first');
      assert.equal(await get(`http://${host3.address}:9000/`), 'first');
      assert.match(
        (await site.operator.services.get('pages/web')).spec!.image!,
        /\/pages\/web@sha256:[\da-f]{64}$/,
      );
    });

    it('survives the loss of the leader', async () => {
      assert.deepEqual(await rolledBy('pages', () => killLeader(() => check('first'))), []);
    });

    it('rolls nothing when the same is built again, also by Buildah', async () => {
      assert.deepEqual(await rolledBy('pages', () => apply('pages', ' --build --builder buildah')), []);
    });

    it('rolls only the service whose image has changed', async () => {
      edit('pages', 'TITLE: first', 'TITLE: second');
      assert.deepEqual(await rolledBy('pages', () => apply('pages', ' --build --builder buildah')), [
        'pages/web',
      ]);
      await check('second');
    });

    it('changes nothing if a build fails', async () => {
      edit('pages', 'target: production', 'target: absent');
      const failing = async () =>
        assert.match(
          await tepui(`apply -f ${fileOf('pages')} --build`, 1),
          /web.build: podman build failed: .*absent/,
        );
      assert.deepEqual(await rolledBy('pages', failing), []);
    });

    it('keeps its data and its last images through delete and apply', async () => {
      await deleteAndApply('pages');
      await check('second');
    });

    it("is built by Docker's client once an engine answers, which here is Podman's service", async () => {
      edit('pages', 'target: absent', 'target: production');
      edit('pages', 'TITLE: second', 'TITLE: third');
      await control.sh(`podman system service --time 0 ${process.env['DOCKER_HOST']} > /dev/null 2>&1 &`);
      await until('the engine listens', () => fs.existsSync(inSite('engine.sock')));
      assert.match(await apply('pages', ' --build'), /pages\/web: build with docker/);
      await check('third');
    });

    it('may publish a UDP port that no agent offers', async () => {
      edit('pages', "'9000:80'", "'53:53/udp'");
      assert.doesNotMatch(await apply('pages', ' --dry-run'), /no agent offers/);
    });
  });

  describe('a project with the rarer keys of build', () => {
    it("has them honoured, and pushes to a registry that is not the cluster's", async () => {
      const other = '127.0.0.1:5000';
      const storage = `storage: {filesystem: {rootdirectory: ${inSite('other')}}}`;
      fs.writeFileSync(inSite('other.yml'), `{version: 0.1, ${storage}, http: {addr: "${other}"}}`);
      await control.sh(`docker-registry serve ${inSite('other.yml')} > /dev/null 2>&1 &`);
      await until('the registry listens', async () => (await control.sh('ss -Hltn')).includes(other));
      await tepui(`registries use ${other}/acme`);
      assert.match(
        await tepui(`apply -f ${fileOf('keys')}`, 2),
        /no image of tool has been pushed to 127.0.0.1:5000\/acme/,
      );
      await apply('keys', ' --build --builder buildah');
      const { image } = (await site.operator.services.get('keys/tool')).spec!;
      assert.match(
        await control.sh(`skopeo inspect --tls-verify=false docker://${image}`),
        /"team": "tools"/,
      );
      // The agents cannot reach this host's loopback.
      assert.match(
        await tepui(`diff -f ${fileOf('keys')}`),
        /^tepui: keys\/tool: cannot read the image's VOLUME lines.* connection refused.*\n$/,
      );
      await tepui(`registries use ${login.address}`);
    });

    it('moves to a second registry, which runs from an image, and keeps its last push through a prune', async () => {
      await tepui(`install registry --name second --set image=${login.address}/registry:1`);
      await apply('keys', ' --build --builder buildah');
      const { image } = (await site.operator.services.get('keys/tool')).spec!;
      assert.ok(!image!.startsWith(login.address) && !image!.startsWith('127.'));
      await tepui('catalog run second prune');
      await tepui('services restart second/server');
      assert.equal(await tepui(`diff -f ${fileOf('keys')}`), '');
      await tepui('uninstall second --volumes --yes');
    });
  });

  describe('the package lb', () => {
    it('serves HTTPS with a token of its own, and has no key in a file', async () => {
      const { cert, key } = await selfSignedServer('shop.test', Date.now());
      fs.writeFileSync(inSite('shop.crt'), cert);
      await site.operator.invoke(secretsService.methods.setSecret, {
        name: 'tls',
        value: Buffer.from(cert + key),
      });
      const lb = { hosts: ['shop.test'], certificate: 'tls' };
      await tepui(`delete -f ${fileOf('shop')} --yes`);
      const command = 'echo secure > index.html; exec busybox httpd -f -p "$PORT_HTTP"';
      await site.apply({ name: 'secure', command, ports: [{ name: 'http', lb }], ready: '/' });
      const curl = `curl -s --cacert ${inSite('shop.crt')} --resolve shop.test:443:${host1.address} https://shop.test/ || true`;
      await until('HTTPS is served', async () => (await control.sh(curl)) === 'secure');
      const places = [...hosts.map(({ dir }) => dir), '/dev/shm/tepui-lb-*'].join(' ');
      const search = `grep -rlF -e '${key.split('\n')[2]}' -D skip ${places} || true`;
      // Each host has its own /dev/shm.
      for (const host of hosts)
        await until('the key is in no file', async () => (await host.sh(search)) === '');
      assert.match(await tepui('audit --action certificate.serve'), /package-lb\.api/);
    });

    it('leaves no token, secret or trust behind, nor does the registry', async () => {
      await tepui('uninstall lb');
      await tepui('uninstall registry');
      assert.match(await tepui('tokens list --json'), /"package-lb.api",[^}]*"state":"revoked"/);
      for (const noun of ['policies', 'secrets', 'registries', 'context'])
        assert.doesNotMatch(
          await tepui(`${noun} list --json`),
          new RegExp(`package-lb|(?<!"-)packages/|${login.address}`),
        );
      assert.equal(await host1.sh('ss -Hltn sport = 8080'), '');
    });
  });
});
