// Tags: slow
import assert from 'node:assert/strict';
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { create } from 'tar';
import { Operator } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { sharedDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';
import { writePackage } from '../../unit/platform/packages/support.js';

const DEMO = `
unauthenticated: true
parameters:
  word: {default: hello, description: What it says.}
software:
  app: {pip: [app==1.0]}
services:
  - name: store
    command: exec sleep 1000
    ports: [db]
    volumes: [{path: data, size: 1M}]
    ready: {command: 'true'}
  - name: web
    command: exec sleep 1000
    env: {WORD: '\${{ params.word }}', STORE: "\${{ 'store' | endpoints: 'db' }}"}
    ready: {command: 'true'}
jobs:
  - {name: seed, manual: true, command: 'true'}
hooks:
  afterInstall: [{run: seed}, {exec: store, command: 'echo installed >> data/log'}]
commands:
  say: {description: Speaks, steps: [{exec: web, command: 'echo "$WORD $(cat app/file) $STORE $1"'}]}
  log: {description: Reads, steps: [{exec: store, command: cat data/log}]}
  replace: {description: Replaces, steps: [{replace: store}]}
endpoints:
  db: "\${{ 'store' | endpoints: 'db' }}"
`;

const WITH_SECRET = `
services:
  - name: app
    command: [sh, -c, 'cp -p "my app.conf" seen && exec sleep 1000']
    secrets: {PASSWORD: db}
    files:
      - path: my app.conf
        content: "a=\${{ 'PASSWORD' | secret }} b=\${{ 'PASSWORD' | secret }}\\nfor {{ name }}"
    ready: {command: test -s seen}
commands:
  show: {description: Shows, steps: [{exec: app, command: 'cat seen; ls -l seen | cut -c 1-10'}]}
`;

const GENERATING = `
parameters:
  word: {default: hello, description: A change of it restarts the service.}
generatedSecrets: {password: token, tls: certificate}
services:
  - name: app
    command: exec sleep 1000
    env: {WORD: '\${{ params.word }}'}
    secrets: {PASSWORD: 'packages/\${{ name }}/password'}
    secretFiles: {tls.pem: 'packages/\${{ name }}/tls'}
    ready: {command: 'true'}
commands:
  show: {description: Shows, steps: [{exec: app, command: 'echo "$PASSWORD"; cat tls.pem'}]}
`;

describe('the package commands', () => {
  let dir: ReturnType<typeof sharedDirectory>;
  let cluster: DevCluster;
  let operator: Operator;
  let archive: string;

  before(async () => {
    dir = sharedDirectory();
    mkdirSync(path.join(dir.path, 'app'));
    writeFileSync(path.join(dir.path, 'app/file'), 'fetched');
    archive = path.join(dir.path, 'app.tar');
    await create({ file: archive, cwd: dir.path }, ['app']);
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ ...cluster.connection, timeoutMs: 60_000 });
  });
  after(async () => {
    operator.close();
    await cluster.stop();
    dir.remove();
  });

  const run = (...args: string[]) => tepui(args, { env: { ...cluster.env, TEPUI_TIMEOUT: '60' } });
  const install = (yaml: string, ...flags: string[]) =>
    run('install', writePackage(dir.path, yaml), '--archive', `app=${archive}`, ...flags);
  async function output(running: ReturnType<typeof run>): Promise<string> {
    const { code, stdout, stderr } = await running;
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  it('name the agent that has no JDK, and start nothing', async () => {
    const { code, stderr } = await install(`${DEMO}java: {min: 17}\n`, '--set', 'javaHome=/nowhere');
    assert.equal(code, 2, stderr);
    assert.match(stderr, /the agent a1 on .* has no JDK in \/nowhere\. Install JDK 17 or later/);
    await eventually(async () => (await operator.services.list()).items.length === 0, 60_000);
  });

  it('run only a step with `on: any` in an instance that is not ready', async () => {
    const yaml = `
services:
  - {name: app, command: exec sleep 1000, ready: {command: test ! -e ill, interval: 0.2}, drainDelay: 0}
commands:
  harm: {description: Harms, steps: [{exec: app, command: touch ill}]}
  look: {description: Looks, steps: [{exec: app, on: any, command: ls ill}]}
`;
    await output(run('install', writePackage(dir.path, yaml), '--name', 'frail'));
    await eventually(
      async () => /0 of 1/.test((await run('catalog', 'run', 'frail', 'harm')).stderr),
      60_000,
    );
    assert.equal(await output(run('catalog', 'run', 'frail', 'look')), 'ill\n');
    await output(run('services', 'stop', 'frail/app'));
    assert.match(await output(run('catalog', 'status', 'frail')), /\) is stopped/);
    await output(run('uninstall', 'frail'));
  });

  it('generate the secrets that a package asks for, keep them through an upgrade, and delete them with it', async () => {
    const directory = writePackage(dir.path, GENERATING);
    const installing = await run('install', directory, '--name', 'made');
    assert.equal(installing.code, 0, installing.stderr);
    assert.doesNotMatch(installing.stderr, /warning/i);
    const shown = await output(run('catalog', 'run', 'made', 'show'));
    assert.match(shown, /^[\da-f]{64}\n/);
    assert.ok(new X509Certificate(shown).checkPrivateKey(createPrivateKey(shown)));
    await output(run('upgrade', 'made', '--set', 'word=again'));
    assert.equal(await output(run('catalog', 'run', 'made', 'show')), shown);
    await output(run('uninstall', 'made'));
    assert.doesNotMatch(await output(run('secrets', 'list')), /packages\/made/);
  });

  it('refuse an upgrade that would remove stateful instances which `services scale` has added', async () => {
    const yaml = `
parameters:
  nodes: {type: integer, default: 1, description: How many.}
services:
  - {name: node, instances: '\${{ params.nodes }}', command: exec sleep 1000, volumes: [{path: data, size: 1M}], ready: {command: 'true'}, update: {stableFor: 0}}
`;
    await output(run('install', writePackage(dir.path, yaml), '--name', 'grown'));
    await output(run('services', 'scale', 'grown/node', '2'));
    assert.match(
      (await run('upgrade', 'grown')).stderr,
      /grown\/node has 2 instances with volumes, .* leave 1/,
    );
    await output(run('upgrade', 'grown', '--set', 'nodes=2'));
    await output(run('upgrade', 'grown', '--set', 'nodes=1'));
    await output(run('uninstall', 'grown', '--volumes'));
  });

  it("store a step's output as a secret, only if the step succeeds", async () => {
    const step = `{exec: app, secret: logins, command: 'echo "url-of-$1"; test "$1" != bad'}`;
    const yaml = `${GENERATING}  login: {description: Makes one, steps: [${step}]}\n`;
    await output(run('install', writePackage(dir.path, yaml), '--name', 'logins'));
    const login = (...args: string[]) => run('catalog', 'run', 'logins', 'login', ...args);
    assert.equal(await output(login('shop')), 'Stored the secret packages/logins/logins/shop.\n');
    await output(login('first', '--secret', 'team/url'));
    await output(login('a $b', '--secret', 'team/url', '--yes'));
    await output(login('a $b', '--secret', 'team/url'));
    assert.match((await login('other', '--secret', 'team/url')).stderr, /team\/url exists/);
    await output(run('run', '--secret', 'URL=team/url', '--', 'sh', '-c', `test "$URL" = 'url-of-a $b'`));
    assert.equal((await login('bad')).code, 1);
    assert.doesNotMatch(await output(run('secrets', 'list')), /logins\/bad/);
    assert.match((await login('a b')).stderr, /which --secret sets/);
    assert.match((await login('a', '--secret', 'packages/logins/password')).stderr, /itself uses/);
    await output(run('uninstall', 'logins'));
  });

  it('store credentials that a step has made for another secret only with --share', async () => {
    const command = `echo "url-of-$1"; test "$TEPUI_SECRET" = first/url -o -n "$TEPUI_SECRET_SHARE" || exit 79`;
    const step = `{exec: app, secret: logins, command: '${command}'}`;
    const yaml = `${GENERATING}  login: {description: Makes one, steps: [${step}]}\n`;
    await output(run('install', writePackage(dir.path, yaml), '--name', 'owned'));
    const login = (...args: string[]) => run('catalog', 'run', 'owned', 'login', 'shop', ...args);
    await output(login('--secret', 'first/url'));
    for (const flags of [[], ['--secret', 'second/url', '--yes']])
      assert.match((await login(...flags)).stderr, /Nothing was changed.*--share/);
    assert.doesNotMatch(await output(run('secrets', 'list')), /second\/url|owned\/logins/);
    await output(login('--secret', 'second/url', '--share'));
    await output(login('--secret', 'second/url'));
    assert.match((await run('catalog', 'run', 'owned', 'show', '--share')).stderr, /leave out --share/);
    await output(run('uninstall', 'owned'));
  });

  it("run a service's job before it starts, with the address of a service above it", async () => {
    const log = path.join(dir.path, 'order');
    const yaml = `
services:
  - {name: store, command: exec sleep 1000, ports: [db], ready: {command: 'true'}}
  - {name: web, dependsOn: [job:migrate], command: 'echo web >> ${log}; exec sleep 1000', ports: [http], ready: {command: 'grep -q web ${log}'}}
jobs:
  - {name: migrate, command: "echo \${{ 'store' | endpoints: 'db' }} >> ${log}"}
  - {name: probe, manual: true, command: "echo \${{ 'web' | endpoints: 'http' }}"}
`;
    await output(run('install', writePackage(dir.path, yaml), '--name', 'steps'));
    assert.match(readFileSync(log, 'utf8'), /^\S+:\d+\nweb\n$/);
    await output(run('uninstall', 'steps'));
  });

  it('name a service of another package that must be installed first', async () => {
    const { stderr } = await run('install', 'opensearch-logs');
    assert.match(stderr, /^tepui: the package needs the service opensearch\/node; install that first/);
  });

  it('install services in order, with their software and the addresses of earlier ones', async () => {
    const [, address] = /^db +(127\.0\.0\.1:\d+)$/m.exec(await output(install(DEMO))) ?? [];
    const said = await output(run('catalog', 'run', 'demo', 'say', '--', '$(id)'));
    assert.equal(said, `hello fetched ${address} $(id)\n`);
  });

  it('upgrade only the services that change', async () => {
    const ids = async () => (await operator.services.get('demo/store')).instances.map(({ id }) => id);
    const before = await ids();
    assert.match((await install(DEMO, '--set', 'word=bye')).stderr, /already installed/);
    await output(run('upgrade', 'demo', '--set', 'word=bye'));
    assert.match(await output(run('catalog', 'run', 'demo', 'say')), /^bye fetched/);
    assert.deepEqual(await ids(), before);
  });

  it('keep the volumes for the next installation', async () => {
    await output(run('uninstall', 'demo'));
    assert.match(await output(run('catalog', 'status')), /no package is installed/);
    await output(install(DEMO));
    assert.equal(await output(run('catalog', 'run', 'demo', 'log')), 'installed\ninstalled\n');
  });

  it('warn of servers without authentication, with their addresses, also in JSON', async () => {
    const [, address] =
      /have no authentication.*\n.*\ndemo\/store +db +(127\.0\.0\.1:\d+)\n/.exec(
        await output(install(DEMO)),
      ) ?? [];
    const last = (await output(install(DEMO, '--json'))).trim().split('\n').at(-1)!;
    assert.deepEqual((JSON.parse(last) as { unauthenticated: unknown }).unauthenticated, [
      { service: 'demo/store', port: 'db', addresses: [address] },
    ]);
  });

  it('replace an instance with an empty one', async () => {
    assert.match(
      (await run('catalog', 'run', 'demo', 'replace', '0')).stderr,
      /warning: .*deletes the data of .*go to the trash/s,
    );
    assert.match((await run('catalog', 'run', 'demo', 'log')).stderr, /No such file/);
  });

  it('start no task whose archive has another checksum', async () => {
    const checksum = `#sha256=${'0'.repeat(64)}`;
    await operator.services.apply([
      { kind: 'job', name: 'fetch', command: 'true', uris: [{ uri: archive + checksum }] },
    ]);
    const { state, tasks } = await operator.jobs.wait('fetch', 0);
    assert.equal(state, 'failed');
    assert.match(tasks[0]!.message, /app\.tar.*its SHA-256 checksum is [0-9a-f]{64}, not 0{64}/);
  });

  it('put a secret into a configuration file, and not into the spec', async () => {
    const password = `p&\\1 "$(id)" %s <<secret:PASSWORD>>`;
    const file = path.join(dir.path, 'password');
    writeFileSync(file, password);
    await output(run('secrets', 'set', 'db', '--file', file));
    await output(run('install', writePackage(path.join(dir.path, 'other'), WITH_SECRET), '--name', 'login'));
    assert.equal(
      await output(run('catalog', 'run', 'login', 'show')),
      `a=${password} b=${password}\nfor login/app\n-rw-------\n`,
    );
    assert.doesNotMatch(JSON.stringify(await operator.services.get('login/app')), /\(id\)/);
  });

  it('delete the volumes when asked', async () => {
    await output(run('uninstall', 'demo', '--volumes'));
    await eventually(async () => (await operator.reservations.list()).length === 0, 60_000);
  });
});

describe('a command of a package', () => {
  // An agent has capacity for one instance.
  const PAIR = `
services:
  - name: store
    instances: 2
    command: exec sleep 1000
    volumes: [{path: data, size: 1M}]
    cpus: 3
commands:
  who: {description: Tells, steps: [{exec: store, command: 'echo $TEPUI_ORDINAL'}]}
`;
  let cluster: DevCluster;
  before(async () => (cluster = await DevCluster.start({ masters: 1, agents: 2 })));
  after(() => cluster.stop());

  it('runs in another instance while the agent of the first is silent', async () => {
    const { operator } = cluster;
    const run = (...args: string[]) => tepui(args, { env: { ...cluster.env, TEPUI_TIMEOUT: '60' } });
    const installing = await run('install', writePackage(cluster.dir, PAIR), '--name', 'pair');
    assert.equal(installing.code, 0, installing.stderr);
    const first = async () =>
      (await operator.services.get('pair/store')).instances.find(({ ordinal }) => ordinal === 0)!;
    const { agentId } = await first();
    cluster.signal((await operator.agents()).items.find(({ id }) => id === agentId)!.name, 'SIGKILL');
    await eventually(async () => (await first()).state !== 'running', 60_000);
    const { stdout, stderr } = await run('catalog', 'run', 'pair', 'who');
    assert.equal(stdout, '1\n', stderr);
  });
});
