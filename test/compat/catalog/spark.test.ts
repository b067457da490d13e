import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { JOB, SUMS } from '../frameworks/spark/spark.js';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { blocksOf, shellOn } from './pages.js';

describe('spark on a secure cluster', function () {
  let cluster: PackageCluster;
  let submission: string;
  this.bail(true);
  before(async () => {
    cluster = await PackageCluster.start({ agents: 2, secure: true });
    chmodSync(cluster.dir, 0o755);
    mkdirSync(file('.'));
    chmodSync(file('.'), 0o777);
    copyFileSync(JOB, file('job.py'));
  });
  after(() => cluster.stop());

  const file = (name: string) => path.join(cluster.dir, 'job', name);
  async function appears(name: string): Promise<void> {
    const failed = async () =>
      (await cluster.tasks()).find(({ id, state }) => id === submission && state === 'TASK_FAILED');
    await eventually(async () => existsSync(file(name)) || failed(), TIMEOUT_MS, name, 1000);
    if (!existsSync(file(name)))
      assert.fail(
        (await cluster.tepui('logs', submission)) + (await cluster.tepui('logs', submission, '--stderr')),
      );
  }

  async function submit(): Promise<string> {
    const conf = [
      // A version manager's Python may be out of that user's reach.
      'spark.pyspark.python=/usr/bin/python3',
      'spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1',
      'spark.executor.extraJavaOptions=-XX:TieredStopAtLevel=1',
    ].flatMap((one) => ['--conf', one]);
    return /"submissionId" : "(.+?)"/.exec(
      await cluster.run('spark', 'submit', ...conf, file('job.py'), file('.')),
    )![1]!;
  }

  it('installs, and starts a job in cluster mode', async () => {
    await shellOn(cluster)(blocksOf('../catalog/spark/README.md', 'sh', 'On a secure cluster')[0]!);
    const output = await cluster.install('spark', 'maxCores=1', `eventLogs=${file('events')}`);
    assert.match(output, /^master +mesos:\/\/127\.0\.0\.1:\d+$/m);
    submission = await submit();
    await appears('map-0');
  });

  it('takes no request on the submission port without the password', async () => {
    const base = (await cluster.endpoints('spark'))['master']!.replace('mesos:', 'http:');
    for (const headers of [{}, { authorization: `Basic ${btoa('spark:')}` }] as Record<string, string>[])
      for (const action of ['create', `kill/${submission}`]) {
        const { status } = await fetch(`${base}/v1/submissions/${action}`, {
          method: 'POST',
          headers,
          body: '{}',
        });
        assert.equal(status, 401, action);
      }
  });

  it('shows no web page without the password', async () => {
    const { web, history } = await cluster.endpoints('spark');
    const headers = { authorization: `Basic ${btoa(`spark:${await cluster.password('spark')}`)}` };
    for (const url of [web!, history!, `${history}/api/v1/applications`])
      assert.deepEqual([(await fetch(url)).status, (await fetch(url, { headers })).status], [401, 200], url);
    assert.doesNotMatch(await cluster.tepui('logs', submission, '--stderr'), /service 'SparkUI'/);
  });

  it('authenticates the connections within a job', async () => {
    assert.match(
      await cluster.tepui('logs', submission, '--stderr'),
      /SecurityManager: authentication enabled/,
    );
  });

  it('brings the dispatcher back with its address and submission after the leader is killed', async () => {
    const { before, after } = await cluster.killLeaderAndInstance('spark/dispatcher');
    assert.deepEqual(after.ports, before.ports);
    assert.match(await cluster.run('spark', 'status', submission), /RUNNING/);
  });

  it('finishes the job, and lists it in the history server', async () => {
    for (const stage of ['map', 'reduce']) writeFileSync(file(`${stage}-go`), '');
    await appears('result.json');
    assert.deepEqual(JSON.parse(readFileSync(file('result.json'), 'utf8')), SUMS);
    const headers = { authorization: `Basic ${btoa(`spark:${await cluster.password('spark')}`)}` };
    const url = `${(await cluster.endpoints('spark'))['history']}/api/v1/applications?status=completed`;
    await eventually(
      async () => (await (await fetch(url, { headers })).text()).includes('"sums"'),
      TIMEOUT_MS,
      'the history',
      2000,
    );
  });

  it('kills a submission', async () => {
    const id = await submit();
    const state = async () => (await cluster.tasks()).find((one) => one.id === id)?.state;
    await eventually(async () => (await state()) === 'TASK_RUNNING', TIMEOUT_MS, 'the driver', 500);
    assert.match(await cluster.run('spark', 'kill', id), /"success" : true/);
    await eventually(async () => (await state()) === 'TASK_KILLED', 60_000, 'its end', 500);
  });

  it('leaves no process, reservation or framework when it is uninstalled', async () => {
    await cluster.uninstallAll('spark');
    const { items } = await cluster.operator.frameworks();
    assert.deepEqual(
      items.filter(({ name }) => name === 'package-spark').map(({ state }) => state),
      ['removed'],
    );
  });
});
