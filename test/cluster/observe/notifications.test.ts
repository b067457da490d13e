// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { SMTPServer } from 'smtp-server';
import { main } from '../../../lib/interfaces/cli/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { Harness } from '../../unit/interfaces/cli/harness.js';
import { TIMEOUT_MS, apply, findings, found, gone } from '../../unit/platform/observe/support.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { filesContaining } from '../../support/file-search.js';
import { httpGet } from '../../support/http-get.js';
import { WebhookReceiver } from '../../support/webhook-receiver.js';

const SMALL = { cpus: 0.01, mem: 16 };
const SERVICE = { ...SMALL, command: 'sleep 600', update: { stableFor: 0.1 } };

describe('the notifications of a secure cluster', function () {
  this.timeout(300_000);
  let cluster: DevCluster;
  let ops: WebhookReceiver;
  let flaky: WebhookReceiver;
  let alive: WebhookReceiver;

  before(async () => {
    ops = await WebhookReceiver.start();
    flaky = await WebhookReceiver.start();
    alive = await WebhookReceiver.start();
    cluster = await DevCluster.start({ masters: 3, agents: 1, secure: true });
  });

  after(async () => {
    await cluster.stop();
    await Promise.all([ops, flaky, alive].map((one) => one.stop()));
  });

  async function tepui(line: string, env: Record<string, string> = {}): Promise<string> {
    const harness = new Harness();
    Object.assign(harness.env, { ...cluster.env, TEPUI_TIMEOUT: '60', ...env });
    if ((await main(line.split(' '), { ...harness.io, ports: systemPorts })) !== 0)
      throw new Error(harness.err);
    return harness.out;
  }

  async function hasMetric(line: string): Promise<void> {
    const { masters, token, ca } = cluster.announcement;
    const options = {
      agent: new https.Agent({ ca: fs.readFileSync(ca!) }),
      headers: { authorization: `Bearer ${token}` },
    };
    await eventually(
      async () => (await httpGet(`https://${masters[0]!.http}/metrics`, options)).includes(`\n${line}\n`),
      TIMEOUT_MS,
      line,
    );
  }

  async function isHealthy(name: string): Promise<void> {
    await eventually(
      async () => new RegExp(`^${name} .*healthy`, 'm').test(await tepui('services')),
      TIMEOUT_MS,
    );
  }

  it('bad input and a failed test add no receiver', async () => {
    flaky.status = 404;
    for (const [line, error] of [
      ['add x', /exactly one of --webhook/],
      [`add x/y --webhook ${ops.url}`, /a receiver's name/],
      ['add x --webhook 127.0.0.1/hook', /begins with http:/],
      [`add x --webhook ${ops.url} --ignore typo`, /no finding has the code "typo"/],
      [`add x --webhook ${ops.url} --after 0.1`, /between a second and a day/],
      [`add x --webhook ${ops.url} --password plain`, /write @FILE/],
      [`add x --ntfy ${new URL(ops.url).origin}`, /must end with the topic/],
      [`add x --smtp smtp://${new URL(ops.url).host}`, /needs --from and --to/],
      [`add x --webhook ${flaky.url}`, /HTTP status 404\. Nothing was changed/],
      ['remove x', /there is no receiver "x"/],
    ] as const)
      await assert.rejects(tepui(`notifications ${line}`), error);
    assert.match(await tepui('notifications'), /has no receiver/);
    assert.equal(ops.requests.length, 0);
  });

  it('only an admin adds, tests and removes receivers', async () => {
    await tepui(`notifications add ops --webhook ${ops.url} --after 1s --label shop`);
    assert.equal(ops.messages[0]!.title, '[shop] Test');
    assert.match(await tepui('notifications test ops'), /accepted a test/);
    const token = (await tepui('tokens create op --policy operator')).trim();
    for (const line of [`add x --webhook ${ops.url}`, 'test ops', 'remove ops'])
      await assert.rejects(tepui(`notifications ${line}`, { TEPUI_TOKEN: token }), /notification\.write/);
  });

  it('a master sends mail', async () => {
    let mail = '';
    const server = new SMTPServer({
      authOptional: true,
      disableReverseLookup: true,
      onData: (stream, _session, done) =>
        void stream.on('data', (chunk) => (mail += String(chunk))).on('end', () => done()),
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `smtp://127.0.0.1:${(server.server.address() as AddressInfo).port}`;
    await tepui(`notifications add mail --smtp ${url} --from a@example.test --to b@example.test`);
    await tepui('notifications remove mail');
    await new Promise<void>((resolve) => server.close(() => resolve()));
    assert.match(mail, /^Subject: \[Tepui\] Test/m);
  });

  it('a failed and a missed run, and a rollback, are findings, metrics and messages', async () => {
    await tepui(`notifications add flaky --webhook ${flaky.url} --after 1s --no-test`);
    const job = { kind: 'job', ...SMALL, command: `test -e ${path.join(cluster.dir, 'fixed')}`, retries: 0 };
    await apply(cluster.operator, { ...job, name: 'by-hand', manual: true });
    await apply(cluster.operator, { ...job, name: 'nightly', schedule: 'R/2100-01-01T00:00:00Z/P1D' });
    await apply(cluster.operator, {
      ...job,
      name: 'unplaced',
      constraints: ['rack IS moon'],
      schedule: 'R//PT2S',
      missed: 'skip',
      startDeadline: 1,
    });
    await apply(cluster.operator, { ...SERVICE, name: 'web' });
    for (const name of ['by-hand', 'nightly']) await assert.rejects(tepui(`jobs run ${name} --wait`));
    await isHealthy('web');
    await apply(cluster.operator, {
      ...SERVICE,
      name: 'web',
      command: 'exit 3',
      restart: { delay: 0.1 },
      update: { stableFor: 60 },
    });
    await ops.message(/^WARNING: The last run of job nightly failed \[job-failed\]\n.*status 1/m);
    await ops.message(/^WARNING: Job unplaced missed its last run/m);
    await ops.message(/^WARNING: Version 2 of service web failed, and was rolled back/m);
    assert.ok((await findings(cluster.operator)).every(({ subject }) => subject !== 'by-hand'));
    await hasMetric('tepui_scheduled_jobs{last_run="failed"} 1');
    await hasMetric('tepui_scheduled_jobs{last_run="missed"} 1');
    await hasMetric('tepui_services_rolled_back 1');
    await tepui('jobs pause unplaced');
    await ops.message(/^RESOLVED.*\[job-missed\]/m);
  });

  it('a receiver that keeps failing is reported to the others', async () => {
    await found(cluster.operator, 'receiver-failing');
    await ops.message(/do not reach receiver flaky/);
    await hasMetric('tepui_receivers_failing 1');
    assert.match(await tepui('notifications'), /flaky .*failing: .*404/);
  });

  it('a new leader sends what is owed and the heartbeats, and repeats nothing that was recorded', async () => {
    await tepui(`notifications add alive --heartbeat ${alive.url} --every 1s`);
    await cluster.killLeader();
    const beats = alive.requests.length;
    flaky.status = 200;
    await flaky.message(/^WARNING.*\[job-failed\]/m);
    await gone(cluster.operator, 'receiver-failing');
    await ops.message(/^CRITICAL.*\[thin-quorum\]/m);
    fs.writeFileSync(path.join(cluster.dir, 'fixed'), '');
    await tepui('jobs run nightly --wait');
    await ops.message(/^RESOLVED.*\[job-failed\]/m);
    assert.equal(ops.messages.filter(({ text }) => text.includes('[job-failed]')).length, 2);
    await eventually(() => alive.requests.length > beats + 1, TIMEOUT_MS);
  });

  it('a silent agent and its services are one message', async () => {
    const names = ['one', 'three', 'two'];
    for (const name of names) await apply(cluster.operator, { ...SERVICE, name });
    for (const name of names) await isHealthy(name);
    cluster.signal('a1', 'SIGSTOP');
    const message = await ops.message(/\[agent-unreachable\]/).finally(() => cluster.signal('a1', 'SIGCONT'));
    assert.match(message.title, /^\[shop\] CRITICAL: Agent a1 is unreachable \(and \d+ more\)$/);
    assert.deepEqual(
      message.findings.map(({ subject }) => subject).filter((name) => names.includes(name)),
      names,
    );
    assert.doesNotMatch(message.text, /^RESOLVED.*rolled back/m);
  });

  it('no listing, audit entry, log or data file has an address', async () => {
    const { host } = new URL(flaky.url);
    for (const line of ['notifications', 'secrets', 'audit'])
      assert.doesNotMatch(await tepui(`${line} --json`), new RegExp(`secret-path|@receivers|${host}`));
    assert.deepEqual(filesContaining(cluster.dir, 'secret-path'), []);
    for (const name of ['ops', 'flaky', 'alive']) await tepui(`notifications remove ${name}`);
    assert.match(await tepui('notifications'), /has no receiver/);
  });
});
