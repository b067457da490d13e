// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { Operator } from '../../../lib/client/index.js';
import { InitCluster } from '../../support/init-cluster.js';
import { WebhookReceiver } from '../../support/webhook-receiver.js';

describe('an agent whose host shuts down', function () {
  this.timeout(300_000);
  this.bail(true);
  let cluster: InitCluster;
  let operator: Operator;
  let receiver: WebhookReceiver;

  const file = (name: string): string => path.join(cluster.dir, name);
  const lines = (name: string): string[] => fs.readFileSync(file(name), 'utf8').trim().split('\n');
  const agent = async () => (await operator.agents()).items[0]!;
  const task = (name: string, onStop: string = ':') => ({
    name,
    cpus: 0.01,
    mem: 16,
    command: `trap '${onStop}; echo ${name} >> ${file('stops')}; exit' TERM; echo ${name} >> ${file('starts')}; sleep 600 & wait`,
  });

  async function shutDown(): Promise<void> {
    for (const name of ['starts', 'stops']) fs.writeFileSync(file(name), '');
    cluster.signal('a1', 'SIGUSR2');
    assert.equal(await cluster.processes.get('a1')!.exited, 0);
  }

  async function untilRunning(...names: string[]): Promise<void> {
    await cluster.waitFor(`${names.join()} run`, async () =>
      names.every((one) => lines('starts').includes(one)),
    );
    await cluster.waitFor(
      'web is healthy',
      async () => (await operator.services.get('web')).state === 'healthy',
    );
  }

  before(async () => {
    cluster = new InitCluster();
    receiver = await WebhookReceiver.start();
    await cluster.init('--set', 'timing.agentTimeoutMs=5000');
    cluster.start('master', 'm1');
    await cluster.voters(1);
    await cluster.join('agent', 'a1');
    cluster.start('agent', 'a1');
    operator = cluster.operator();
    await operator.services.apply([
      { ...task('web', 'sleep 1'), dependsOn: ['db'] },
      task('db'),
      { ...task('again'), kind: 'job', retries: 1 },
      { ...task('once'), kind: 'job' },
    ]);
    await untilRunning('web', 'db', 'again', 'once');
  });

  after(async () => {
    operator?.close();
    await Promise.all([cluster.stop(), receiver.stop()]);
  });

  it('is rebooted only after a wait for a job without retries, which is then named', async () => {
    const { stderr } = await cluster.cli(
      'reboot-host',
      '--dir',
      file('a1'),
      '--run',
      'false',
      '--wait',
      '20s',
    );
    assert.match(
      stderr,
      /waiting: job once [^]*job again .* run again\n.*job once .* fail, [^]*`false` failed/,
    );
    assert.doesNotMatch(stderr, /waiting: job again/);
  });

  it('stops dependents first, and is shown as shutting down', async () => {
    await shutDown();
    assert.deepEqual(lines('stops').slice(2), ['web', 'db']);
    assert.equal((await agent()).mode, 'shutting-down');
  });

  it('is left out of notifications, while other problems are sent', async () => {
    await cluster.agentState('a1', 'unreachable');
    await cluster.json('notifications', 'add', 'ops', '--webhook', receiver.url, '--after', '1s');
    await receiver.message(/no-backup/);
    const sent = JSON.stringify(receiver.messages);
    assert.doesNotMatch(sent, /agent-unreachable|service-degraded/);
  });

  it('returns to service, and neither a service nor a job with retries has failed', async () => {
    cluster.start('agent', 'a1');
    await untilRunning('web', 'db', 'again');
    assert.equal((await agent()).mode, 'active');
    assert.ifError((await operator.jobs.get('again')).lastFailure);
    assert.ifError((await operator.services.get('web')).lastFailure);
    assert.match(
      (await operator.jobs.get('once')).lastFailure!.message,
      /its host \S+ shut down, and a job without `retries`/,
    );
    assert.ok(!lines('starts').includes('once'));
  });

  it('keeps the order without any master', async () => {
    await cluster.kill('m1');
    await shutDown();
    assert.deepEqual(lines('stops'), ['again', 'web', 'db']);
    cluster.start('master', 'm1');
    cluster.start('agent', 'a1');
    await untilRunning('web', 'db', 'again');
    assert.ifError((await operator.jobs.get('again')).lastFailure);
  });

  it("keeps an operator's drain", async () => {
    await operator.drainAgent((await agent()).id, {});
    await shutDown();
    await cluster.waitFor('a1 is away', async () => (await agent()).state !== 'registered');
    cluster.start('agent', 'a1');
    await cluster.agentState('a1', 'registered');
    await cluster.waitFor('a1 is drained', async () => (await agent()).mode === 'drained');
  });
});
