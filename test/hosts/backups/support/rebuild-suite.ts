// Each test goes on from the one before it. FIRST_PROGRAM is the bin/tepui of the cluster that is destroyed first.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { create } from 'tar';
import { stringify } from 'yaml';
import { pushImage } from '../../../../chaos/host-loss/image.js';
import { BRIDGE_ADDRESS, createBridge } from '../../../../chaos/hosts/host.js';
import { Site, TEPUI } from '../../../../chaos/hosts/site.js';
import { renewAgentCertificate } from '../../../../lib/programs/node/index.js';
import type { RebuildReport } from '../../../../lib/programs/setup/rebuild/report.js';
import { backupsService, diagnosticsService } from '../../../../lib/protocol/wire/index.js';
import { S3Server, S3_KEYS } from '../../../../chaos/outside/s3.js';

const TIMEOUT_MS = 300_000;

function busyboxLayer(file: string): Promise<void> {
  return create({ cwd: '/', file }, ['bin/busybox']);
}

function composeFile(image: string): object {
  const serve = 'busybox httpd -f -p 80 -h /';
  return {
    name: 'shop',
    services: {
      db: {
        image,
        command: serve,
        init: true,
        volumes: ['data:/data', 'cache:/cache'],
        secrets: ['key'],
        ports: ['8081:80'],
      },
      web: {
        image,
        command: serve,
        init: true,
        volumes: ['uploads:/data'],
        depends_on: ['db'],
        ports: ['8082:80'],
      },
    },
    volumes: { data: {}, uploads: {}, cache: { 'x-tepui': { backup: false } } },
    secrets: { key: { file: './key.txt' } },
  };
}

describe('a Compose application whose three hosts are destroyed', () => {
  const dir = fs.mkdtempSync(path.join(tmpdir(), 'tepui-rebuild-test-'));
  const file = (name: string): string => path.join(dir, name);
  let s3 = new S3Server(file('s3'), BRIDGE_ADDRESS);
  let site: Site;
  let hasFailed = true;
  let oldToken: string;
  let oldLayout: string[];

  const credentials = (password = 'password'): string[] => [
    '--password',
    `@${file(password)}`,
    '--env-file',
    file('s3.env'),
  ];
  const write = (service: string, name: string, text: string): Promise<string> =>
    site.tepui('exec', service, '--', 'busybox', 'sh', '-c', `echo ${text} > ${name}`);
  const warnings = async (): Promise<string> =>
    (await site.operator.status()).warnings.map(({ text }) => text).join('\n');
  const isPaused = async (job: string): Promise<boolean> => (await site.operator.jobs.get(job)).paused;
  const layout = (): Promise<string[]> =>
    Promise.all(
      ['shop/db', 'shop/web', 'registry/server'].map(async (name) => (await site.instances(name))[0]!.host),
    );
  const storedFiles = (): string[] =>
    fs.readdirSync(s3.directory, { recursive: true, encoding: 'utf8' }).sort();

  async function replaceHosts(prefix: string, firstNumber: number, program: string = TEPUI): Promise<void> {
    await site?.stop();
    fs.mkdirSync(file(`site-${firstNumber}`));
    site = new Site(file(`site-${firstNumber}`), new AbortController().signal, {
      prefix,
      firstNumber,
      program,
    });
    await site.boot();
  }

  /** Asserts the first answer through each host's load balancer, so that a start on an empty volume fails the test. */
  async function assertServed(port: number, name: string, expected: string | number): Promise<void> {
    for (const { address } of site.hosts) {
      const url = `http://${address}:${port}${name}`;
      let answer: string | number | undefined;
      const ask = async (): Promise<boolean> => {
        answer = await fetch(url, { signal: AbortSignal.timeout(10_000) })
          .then(async (reply) => (reply.ok ? (await reply.text()).trim() : reply.status))
          .catch(() => undefined);
        return answer !== undefined;
      };
      await site.until(`${url} answers`, ask, TIMEOUT_MS);
      assert.equal(answer, expected, url);
    }
  }

  async function assertTakenOver(): Promise<void> {
    await site.until(
      'the rebuild is over',
      async () => !/rebuilt|rehearsal/.test(await warnings()),
      TIMEOUT_MS,
    );
    assert.deepEqual([await isPaused('nightly'), await isPaused('paused')], [false, true]);
    assert.equal((await site.operator.services.get('stopped')).desired, 0);
  }

  before(async () => {
    createBridge();
    fs.chmodSync(dir, 0o711);
    fs.writeFileSync(file('password'), 'correct horse battery staple\n');
    fs.writeFileSync(file('wrong'), 'another password altogether\n');
    fs.writeFileSync(file('key.txt'), 'the-secret');
    fs.writeFileSync(
      file('s3.env'),
      Object.entries(S3_KEYS)
        .map((pair) => pair.join('='))
        .join('\n'),
    );
    await s3.start();
    await replaceHosts('host', 1, process.env['FIRST_PROGRAM']);
    ({ token: oldToken } = JSON.parse(await site.formCluster('--set', 'audit.maxChanges=1234')) as {
      token: string;
    });
    await site.tepui('install', 'registry');
    await site.tepui('install', 'lb');
    await site.tepui('backups', 'configure', '--repository', s3.location, ...credentials());
    await site.tepui('backups', 'run', 'registry');
    fs.writeFileSync(
      file('compose.yaml'),
      stringify(composeFile(await pushImage(site, 'shop', busyboxLayer))),
    );
    const pushedMs = Date.now();
    await site.tepui('apply', '--file', file('compose.yaml'));
    const job = { kind: 'job', command: 'true', schedule: '0 3 * * *' };
    await site.apply(
      { name: 'stopped', command: 'sleep 9999' },
      { ...job, name: 'nightly' },
      { ...job, name: 'paused' },
    );
    await site.tepui('services', 'stop', 'stopped');
    await site.tepui('jobs', 'pause', 'paused');
    await write('shop/db', '/data/orders', 'first');
    await write('shop/db', '/cache/page', 'cached');
    await write('shop/web', '/data/photo', 'uploaded');
    await site.tepui('backups', 'run', 'shop');
    await site.tepui('backups', 'run', '@cluster');
    await site.until(
      'the registry is saved with the deployed image, unasked',
      async () => {
        const { subjects } = await site.operator.invoke(backupsService.methods.getBackupStatus, {
          name: 'registry',
        });
        return subjects[0]!.last_consistent_at_ms > pushedMs;
      },
      TIMEOUT_MS,
    );
    await write('shop/db', '/data/orders', 'second');
    await site.tepui('backups', 'run', 'shop/db');
    oldLayout = await layout();
    fs.cpSync(path.join(site.hosts[0]!.dir, 'agent-keys'), file('old-agent'), { recursive: true });
    await replaceHosts('host', 11);
    // Move the S3 server to another port, so that the backup's stored address is no longer right.
    const oldStorage = s3;
    s3 = new S3Server(s3.directory, BRIDGE_ADDRESS);
    await s3.start();
    await oldStorage.stop();
  });

  afterEach(async function () {
    hasFailed = this.currentTest?.state === 'failed';
    if (!hasFailed || site.operator === undefined) return;
    for (const command of ['status', 'services', 'volumes', 'doctor'])
      console.log(await site.tepui(command).catch(String));
  });

  after(async () => {
    await site.stop();
    await s3.stop();
    if (hasFailed) console.log(`The logs are in ${dir}`);
    else fs.rmSync(dir, { recursive: true });
  });

  it('is not rebuilt with a wrong password, address or time, and the host stays empty', async () => {
    const init = (...flags: string[]): Promise<string> => site.formCluster('--from-backup', ...flags);
    await assert.rejects(init(s3.location, ...credentials('wrong')), /the password does not open/);
    await assert.rejects(init(`${s3.location}/other`, ...credentials()), /has no backup of a cluster/);
    await assert.rejects(init(s3.location, ...credentials(), '--at', '2020-01-01'), /the oldest backup/);
    assert.deepEqual(fs.readdirSync(site.hosts[0]!.dir), ['lost+found']);
  });

  it('serves its data on new addresses after init --from-backup --take-over and the joins', async () => {
    const printed = await site.formCluster(
      '--from-backup',
      '--take-over',
      '--repository',
      s3.location,
      ...credentials(),
    );
    await assertServed(8081, '/data/orders', 'second');
    await assertServed(8081, '/run/secrets/key', 'the-secret');
    await assertServed(8081, '/cache/page', 404);
    await assertServed(8082, '/data/photo', 'uploaded');
    await assertTakenOver();
    assert.deepEqual(await layout(), oldLayout);
    const { volumes, notes } = (JSON.parse(printed) as { rebuild: RebuildReport }).rebuild;
    assert.deepEqual(volumes.map(({ source }) => source).sort(), ['backup', 'backup', 'backup', 'opted-out']);
    assert.deepEqual(notes, []);
  });

  it("has the old tokens and settings, and refuses an old agent's key", async () => {
    assert.match(await site.tepui('services', '--token', oldToken), /shop\/db/);
    assert.match(fs.readFileSync(path.join(site.hosts[0]!.dir, 'master.yaml'), 'utf8'), /maxChanges: 1234/);
    const files = {
      cert: file('old-agent/cert.pem'),
      key: file('old-agent/key.pem'),
      ca: file('old-agent/ca.pem'),
    };
    await assert.rejects(
      renewAgentCertificate(files, [`${site.hosts[0]!.address}:5060`], 60_000),
      /was revoked/,
    );
  });

  it('is backed up again, and a rehearsal on other names runs and saves nothing', async () => {
    await write('shop/db', '/data/orders', 'third');
    await site.tepui('backups', 'run');
    await replaceHosts('spare', 21);
    const before = storedFiles();
    await site.formCluster('--from-backup', s3.location, ...credentials());
    await site.until(
      'the volumes are back',
      async () => /rehearsal.*all volumes are restored/.test(await warnings()),
      TIMEOUT_MS,
    );
    assert.deepEqual((await site.operator.tasks()).items, []);
    assert.equal(await isPaused('nightly'), true);
    const { findings } = await site.operator.invoke(diagnosticsService.methods.doctor, {});
    assert.ok(findings.some(({ code }) => code === 'rehearsal'));
    await assert.rejects(site.tepui('backups', 'run'), /rehearsal/);
    assert.deepEqual(storedFiles(), before);
  });

  it('can be inspected in the rehearsal, and takes over after backups resume', async () => {
    for (const name of ['registry/server', 'shop/db']) await site.tepui('services', 'start', name);
    assert.equal(await site.tepui('exec', 'shop/db', '--', 'busybox', 'cat', '/data/orders'), 'third\n');
    assert.deepEqual(await site.instances('shop/web'), []);
    await site.tepui('services', 'stop', 'shop/db');
    await site.tepui('backups', 'resume');
    await assertServed(8081, '/data/orders', 'third');
    await assertServed(8082, '/data/photo', 'uploaded');
    await assertTakenOver();
  });
});
