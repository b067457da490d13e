// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { Operator } from '../../../lib/client/index.js';
import { InitCluster } from '../../support/init-cluster.js';
import { processesMentioning } from '../../support/processes.js';
import { WebhookReceiver } from '../../support/webhook-receiver.js';

const MASTERS = ['m1', 'm2', 'm3'];
/** A busy host must cause no election. */
const TIMING = ['--set', 'timing.electionMs=1000'];
const SMALL = { cpus: 0.01, mem: 32 };

describe('the shutdown of one of several hosts', function () {
  this.timeout(300_000);
  this.bail(true);
  let cluster: InitCluster;
  let operator: Operator;
  let receiver: WebhookReceiver;
  let leader: string;

  const file = (name: string): string => path.join(cluster.dir, name);
  const lines = (name: string): string[] => fs.readFileSync(file(name), 'utf8').trim().split('\n').sort();
  const saving = (name: string): string =>
    `trap 'sleep 1; echo ${name} >> ${file('saved')}; exit' TERM; sleep 600 & wait`;
  const untilHealthy = (name: string) =>
    cluster.waitFor(name, async () => (await operator.services.get(name)).state === 'healthy');
  const untilRanks = (count: number) =>
    cluster.waitFor('the ranks', async () => lines('ranks').length === count);

  before(async () => {
    cluster = new InitCluster();
    receiver = await WebhookReceiver.start();
    await cluster.init(...TIMING);
    cluster.start('master', 'm1');
    await cluster.voters(1);
    for (const id of ['m2', 'm3', 'a1', 'a2']) {
      const role = MASTERS.includes(id) ? 'master' : 'agent';
      await cluster.join(role, id, ...(role === 'master' ? TIMING : []));
      cluster.start(role, id);
    }
    await cluster.voters(3);
    await cluster.json('context', 'refresh', 'default');
    operator = cluster.operator(MASTERS);
    const isWhole = `test ! -e ${file('broken')}`;
    await operator.services.apply([
      {
        ...SMALL,
        name: 'pod',
        command: saving('main'),
        constraints: ['name IS a1'],
        sidecars: [{ ...SMALL, name: 'side', command: saving('side') }],
      },
      {
        ...SMALL,
        name: 'other',
        command: 'exec sleep 600',
        constraints: ['name IS a2'],
        health: { command: isWhole, interval: 1, failures: 0 },
      },
      {
        ...SMALL,
        kind: 'job',
        name: 'gang',
        gang: true,
        count: 2,
        cpus: 3,
        retries: 1,
        // A rank fails as soon as its peer begins to stop.
        command: `trap 'touch ${file('broken')}; sleep 2; exit' TERM; echo >> ${file('ranks')} started; while ${isWhole}; do sleep 0.1; done; exit 1`,
      },
    ]);
    await Promise.all([untilHealthy('pod'), untilHealthy('other'), untilRanks(2)]);
  });

  after(async () => {
    operator?.close();
    await Promise.all([cluster.stop(), receiver.stop()]);
  });

  it("gives each of a pod's containers its signal and grace", async () => {
    cluster.signal('a1', 'SIGUSR2');
    assert.equal(await cluster.processes.get('a1')!.exited, 0);
    assert.deepEqual(lines('saved'), ['main', 'side']);
  });

  it('leaves no process that would keep the data directory mounted', async () => {
    await cluster.waitFor('they have exited', async () => processesMentioning(file('a1')).length === 0);
  });

  it('passes the leadership on, although the master is stopped at once', async () => {
    leader = (await operator.status(5000)).leader!;
    cluster.signal(leader, 'SIGUSR2');
    await cluster.end(leader);
    assert.match(
      fs.readFileSync(file(`${leader}/master/log.jsonl`), 'utf8'),
      /announced the shutdown[^]*it transferred leadership/,
    );
  });

  it('holds only the notifications that it explains', async () => {
    await cluster.json('notifications', 'add', 'ops', '--webhook', receiver.url, '--after', '1s');
    await receiver.message(/Service other .*service-degraded/);
    assert.doesNotMatch(JSON.stringify(receiver.messages), /Service pod|thin-quorum|master-down/);
    const { stdout } = await cluster.cli('doctor', '--json');
    const { findings } = JSON.parse(stdout) as { findings: { subject: string; remedy: string }[] };
    const advisesWaiting = (name: string): boolean =>
      findings.find(({ subject }) => subject === name)!.remedy.includes('If it is rebooting, wait');
    assert.deepEqual(['pod', 'other'].map(advisesWaiting), [true, false]);
  });

  it('counts as no failure of a pod or a gang', async () => {
    fs.rmSync(file('broken'));
    cluster.start('master', leader);
    cluster.start('agent', 'a1');
    await Promise.all([untilHealthy('pod'), untilRanks(4)]);
    assert.ifError((await operator.services.get('pod')).lastFailure);
    assert.ifError((await operator.jobs.get('gang')).lastFailure);
  });

  it('does not excuse a later crash of that master', async () => {
    await cluster.waitFor('the master is back', async () =>
      fs.readFileSync(file(`${leader}/master/log.jsonl`), 'utf8').includes('back from its shutdown'),
    );
    await cluster.kill(leader);
    await receiver.message(/thin-quorum/);
  });
});
