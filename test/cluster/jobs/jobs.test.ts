// Tags: slow, ci
import assert from 'node:assert/strict';
import type { JobRun, Jobs } from '../../../lib/client/index.js';
import type { JobInput } from '../../../lib/workloads/spec/index.js';
import { ServiceClient } from '../../unit/platform/orchestrator/support/service-client.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui } from '../../support/tepui-process.js';

const LIMIT_MS = 90_000;

describe('jobs on a cluster', () => {
  let dev: DevCluster;
  let client: ServiceClient;
  let jobs: Jobs;

  before(async () => {
    dev = await DevCluster.start({ masters: 1, agents: 1 });
    client = new ServiceClient(dev.grpcAddresses);
    jobs = client.operator.jobs;
  });
  after(async () => {
    client.operator.close();
    await dev.stop();
  });

  const apply = (...specs: Omit<JobInput, 'kind'>[]) =>
    client.call('apply', {
      specs: specs.map((spec) => ({ json: JSON.stringify({ kind: 'job', ...spec }) })),
    });
  const cli = (line: string) =>
    tepui(['jobs', ...line.split(' '), '--masters', dev.grpcAddresses[0]!, '--timeout', '60']);
  const runOnce = (name: string, number: number, until: (run: JobRun) => boolean): Promise<JobRun> =>
    eventually(async () => {
      const run = await jobs.wait(name, number, until);
      return until(run) && run;
    }, LIMIT_MS);
  const ended = (name: string, number = 1) => runOnce(name, number, ({ endedMs }) => endedMs > 0);
  const running = (name: string) => runOnce(name, 1, ({ tasks }) => tasks.at(-1)?.state === 'running');
  const chronos = async (method: string, path: string, body?: unknown) => {
    const url = `http://${dev.announcement.masters[0]!.http}/v1/scheduler${path}`;
    const response = await fetch(url, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  };

  it('an array job retries its failed task, keeps the logs, and starts its child', async () => {
    const command =
      'echo "index $TEPUI_JOB_INDEX of $TEPUI_JOB_COUNT"; test "$TEPUI_JOB_INDEX$TEPUI_JOB_ATTEMPT" != 11';
    await apply(
      { name: 'etl/load', command, count: 3, retries: 1, retryDelay: 0 },
      { name: 'etl/report', command: 'echo done', parents: ['etl/load'] },
    );
    assert.equal((await ended('etl/report')).state, 'succeeded');
    assert.equal((await cli('logs etl/load 1 --index 1 --attempt 1')).stdout, 'index 1 of 3\n');
    assert.match((await cli('show etl/load 1')).stdout, /1 +1 +failed .* status 1\n/);
    assert.match((await cli('list')).stdout, /etl\/report +idle +after etl\/load +succeeded/);
    const refused = await cli('remove etl/load');
    assert.deepEqual([refused.code, /etl\/report.* needs etl\/load/.test(refused.stderr)], [3, true]);
  });

  it('`run --wait` exits with 1 for a run that reaches its time limit', async () => {
    await apply({ name: 'slow', command: 'sleep 600', manual: true, timeLimit: 0.2 });
    const { code, stdout } = await cli('run slow --wait');
    assert.deepEqual([code, stdout], [1, 'run 1 of slow: failed (it exceeded its time limit)\n']);
  });

  it('a scheduled job skips slots while it runs, and can be paused, stopped and removed', async () => {
    await apply({ name: 'tick', command: 'sleep 600', schedule: '* * * * * *' });
    await eventually(async () => (await jobs.history('tick'))[0]?.state === 'skipped', LIMIT_MS);
    assert.equal((await cli('pause tick')).code, 0);
    assert.match((await cli('stop tick')).stdout, /^stopping run \d+ of tick/);
    await eventually(async () => (await jobs.get('tick')).state === 'paused', LIMIT_MS);
    assert.match((await cli('history tick')).stdout, /skipped .* was still active\n.* stopped /);
    await jobs.remove('tick');
    await eventually(async () => (await jobs.list('tick')).items.length === 0, LIMIT_MS);
    assert.match((await cli('show tick')).stderr, /there is no job "tick"/);
  });

  it('an urgent job preempts a job and a service, which run again after it; a patient one says why it waits', async () => {
    const [agent] = (await client.operator.agents()).items;
    const cpus = agent!.total.find(({ name }) => name === 'cpus')!.value;
    await apply({
      name: 'batch',
      command: 'sleep 600',
      cpus: cpus / 2,
      priority: 10,
      retries: 1,
      retryDelay: 0,
    });
    await client.apply({ name: 'web', command: 'sleep 600', cpus: cpus / 2, priority: 20, drainDelay: 0 });
    const [before] = (await client.healthy('web')).instances;
    await running('batch');
    await apply({ name: 'patient', command: 'true', cpus, priority: 90 });
    await eventually(async () => (await jobs.get('patient')).explanation.length > 1, LIMIT_MS);
    assert.match(
      (await cli('explain patient')).stdout,
      /^A task waits for an agent: not enough cpus \(1 agent\)/,
    );
    await jobs.remove('patient');
    assert.equal((await jobs.getRun('batch')).tasks.length, 1);

    await apply({ name: 'urgent', command: 'true', cpus, priority: 90, preempt: true });
    assert.equal((await ended('urgent')).state, 'succeeded');
    const { tasks } = await running('batch');
    assert.deepEqual(
      tasks.map(({ message }) => message),
      ['the task was preempted by a job of priority 90', ''],
    );
    assert.notEqual((await client.healthy('web')).instances[0]!.id, before!.id);
    await Promise.all([jobs.remove('batch'), client.remove('web')]);
  });

  it("Chronos's API changes a job of another manager without taking it over", async () => {
    const job = { name: 'theirs', command: 'true', schedule: 'R/2999-01-01T00:00:00Z/P1D' };
    await client.operator.services.apply([{ kind: 'job', ...job }], { manager: 'files' });
    const read = await jobs.get('theirs');
    assert.equal((await chronos('POST', '/iso8601', { ...job, disk: 1 })).status, 204);
    const { version, manager } = await jobs.get('theirs');
    assert.deepEqual([version, manager], [2, 'files']);
    await assert.rejects(client.operator.services.apply([read.spec!], { basedOn: [read] }), {
      code: 'BAD_VERSION',
    });
    await jobs.remove('theirs');
  });

  it("Chronos 2's paths take a job without a schedule, whose soft error starts its child", async () => {
    const url = `http://${dev.announcement.masters[0]!.http}/scheduler`;
    const post = (path: string, job: object) =>
      fetch(url + path, { method: 'POST', body: JSON.stringify(job) });
    const job = { name: 'soft', command: 'false', retries: 0, disk: 1, softError: true, 'équipe\n': 'data' };
    const posted = await post('/iso8601', job);
    assert.equal(posted.status, 204);
    assert.match(posted.headers.get('warning')!, /^299 - ".*quipe.*is not a field of Chronos/);
    assert.equal((await ended('soft')).state, 'failed');
    await post('/dependency', { name: 'after-soft', command: 'true', disk: 1, parents: ['soft'] });
    await fetch(`${url}/job/soft`, { method: 'PUT' });
    assert.equal((await ended('soft', 2)).state, 'failed');
    assert.equal((await ended('after-soft')).state, 'succeeded');
    for (const path of ['/iso8601', '/dependency']) {
      const partial = await post(path, { name: 'after-soft', command: 'true', owner: 'new' });
      assert.match(`${partial.status} ${await partial.text()}`, /^400 .*parents: is missing/);
    }
    const listed = (await (await fetch(`${url}/job/soft`)).json()) as object;
    assert.deepEqual(listed, { ...listed, ...job, errorCount: 2, successCount: 0 });
  });

  it("an update through Chronos's API keeps the keys that Chronos lacks", async () => {
    const own = { count: 2, gang: true, overlap: 'queue' as const, files: [{ path: 'a', content: 'b' }] };
    await apply({ name: 'own', command: 'true', manual: true, ...own });
    const before = await jobs.get('own');
    const listed = JSON.parse((await chronos('GET', '/job/own')).text) as object;
    assert.equal((await chronos('POST', '/iso8601', { ...listed, role: '*', mem: 77 })).status, 204);
    assert.deepEqual((await jobs.get('own')).spec, { ...before.spec, mem: 77 });
  });

  it("Chronos's API adds, runs and lists jobs, and refuses by name", async () => {
    const job = {
      name: 'Sum',
      command: 'echo $CHRONOS_JOB_NAME',
      schedule: 'R/2999-01-01T00:00:00Z/P1D',
      disk: 1,
    };
    assert.equal((await chronos('POST', '/iso8601', job)).status, 204);
    await chronos('POST', '/dependency', { ...job, name: 'Mail', schedule: undefined, parents: ['Sum'] });
    assert.equal((await chronos('PUT', '/job/Sum?arguments=by%20hand')).status, 204);
    await ended('Mail');
    assert.equal((await cli('logs Sum')).stdout, 'Sum by hand\n');
    assert.match((await chronos('GET', '/graph/csv')).text, /node,Sum,success,idle\n[^]*link,Sum,Mail\n/);
    assert.match((await chronos('GET', '/job/stat/Sum')).text, /"count":1.*"status":"Success"/);
    await jobs.setPaused('Sum', true);
    const [listed] = JSON.parse((await chronos('GET', '/jobs/search?name=sum')).text) as Record<
      string,
      unknown
    >[];
    assert.deepEqual(listed, { ...listed, ...job, successCount: 1, disabled: true });
    await chronos('POST', '/iso8601', { ...listed, disabled: false });
    const { version, paused } = await jobs.get('Sum');
    assert.deepEqual([version, paused], [1, false]);

    for (const [method, path, body, message] of [
      ['POST', '/iso8601', { ...job, executor: 'x' }, /executor: is not supported/],
      ['POST', '/dependency', job, /goes to \/v1\/scheduler\/iso8601/],
      ['POST', '/dependency', { ...job, schedule: '', parents: ['Mail'] }, /is a cycle/],
      ['POST', '/iso8601', undefined, /not JSON/],
      ['DELETE', '/job/nothing', undefined, /there is no job/],
      ['GET', '/job/%ff', undefined, /percent escape/],
    ] as const) {
      const { status, text } = await chronos(method, path, body);
      assert.deepEqual([status, message.test(text)], [400, true], text);
    }
    assert.equal((await jobs.get('Sum')).version, 1);
  });
});
