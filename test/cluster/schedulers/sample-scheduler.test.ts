// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Operator, type SchedulerSummary, type TaskSummary } from '../../../lib/client/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { Context } from '../../../lib/interfaces/cli/context.js';
import { SampleScheduler } from '../../../lib/interfaces/cli/sample-scheduler.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS } from '../../support/program.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';
import { Harness } from '../../unit/interfaces/cli/harness.js';

function sampleOnce(
  operator: Operator,
  holds: (sample: SchedulerSummary) => boolean,
): Promise<SchedulerSummary> {
  return eventually(
    async () => (await operator.schedulers({ name: 'sample' })).items.find(holds),
    TIMEOUT_MS,
  );
}

describe('the sample of dev, without a terminal', function () {
  this.timeout(120_000);
  const offset = suiteOffset(1);
  const directory = tempDirectory();
  let dev: TepuiProcess;
  let operator: Operator;

  function start(...more: string[]): void {
    const flags = ['--masters', '1', '--agents', '1', '--port-offset', String(offset())];
    dev = new TepuiProcess(['dev', '--dir', directory.path, ...flags, ...more]);
  }

  /** Resolves with the pid of the replica that was the nth to become active. */
  async function active(n: number): Promise<number> {
    const lines = () => [...dev.stdout.matchAll(/^scheduler sample-\d \(pid (\d+)\) is active/gm)];
    return Number((await eventually(() => lines()[n - 1], TIMEOUT_MS))[1]);
  }

  const longTasks = async (): Promise<TaskSummary[]> =>
    (await operator.tasks()).items.filter(
      ({ id, state }) => id.startsWith('long-') && state === 'TASK_RUNNING',
    );

  before(() => {
    start();
    operator = new Operator({ addresses: [`127.0.0.1:${5060 + offset()}`], timeoutMs: TIMEOUT_MS });
  });

  after(async () => {
    operator.close();
    await dev.end('SIGINT');
    directory.remove();
  });

  it('goes on after each kill of its active replica, and repeats no task', async () => {
    await active(1);
    await eventually(async () => (await longTasks()).length === 4, TIMEOUT_MS);
    const long = await longTasks();
    let succeeded = 0;
    for (const n of [1, 2, 3]) {
      const { progress } = await sampleOnce(
        operator,
        (one) => one.replicas.length === 2 && one.progress.succeeded > succeeded + 2,
      );
      ({ succeeded } = progress);
      if (n < 3) process.kill(await active(n), 'SIGKILL');
    }
    await active(3);
    const launches = (tasks: TaskSummary[]) => tasks.map(({ id, launchedIndex }) => [id, launchedIndex]);
    assert.deepEqual(launches(await longTasks()), launches(long));
    const { items } = await operator.tasks({ completed: true });
    const short = items.map(({ id }) => id).filter((id) => id.startsWith('short-'));
    assert.deepEqual(short.sort(), short.map((_, i) => `short-${i}.1`).sort());
  });

  it('prints and logs no line for a short task that succeeds', () => {
    assert.match(dev.stdout, /^task long-0\.0\.1: TASK_RUNNING/m);
    assert.doesNotMatch(dev.stdout, /short-/);
    assert.doesNotMatch(
      readFileSync(path.join(directory.path, 'sample', 'output.log'), 'utf8'),
      /short-\d+\.1/,
    );
  });

  it('goes on from its records when dev starts again in the same directory', async () => {
    const before = await sampleOnce(operator, () => true);
    await dev.end('SIGINT');
    start();
    await active(1);
    await sampleOnce(
      operator,
      ({ czxid, progress }) => czxid === before.czxid && progress.succeeded > before.progress.succeeded + 3,
    );
    await eventually(
      async () => (await longTasks()).filter(({ id }) => id.endsWith('.1.1')).length === 4,
      TIMEOUT_MS,
    );
  });

  it('starts afresh when that directory is started with --secure', async () => {
    await dev.end('SIGINT');
    start('--secure');
    await active(1);
  });
});

describe("the sample's scheduler", function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let operator: Operator;
  let harness: Harness;
  let running: Promise<number>;

  function start(maxTasks?: number): void {
    harness = new Harness();
    const io = { ...harness.io, ports: systemPorts };
    running = new SampleScheduler(
      new Context(io, { masters: cluster.grpcAddresses.join(',') }),
      maxTasks,
    ).start();
  }

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ ...cluster.connection, timeoutMs: TIMEOUT_MS });
  });

  afterEach(async () => {
    harness.interrupt();
    assert.equal(await running, 130);
  });

  after(async () => {
    operator?.close();
    await cluster?.stop();
  });

  it('deletes its records and starts afresh at its limit of tasks', async () => {
    start(7);
    const first = await sampleOnce(operator, () => true);
    await sampleOnce(operator, ({ czxid, progress }) => czxid !== first.czxid && progress.running > 0);
    assert.match(harness.out, /^reset {2}the sample has run 7 tasks/m);
  });

  it('goes on with a new framework after an operator has removed its framework', async () => {
    start();
    await eventually(() => harness.out.includes('started'), TIMEOUT_MS);
    const first = await sampleOnce(operator, ({ state }) => state === 'running');
    await operator.teardownFramework(first.frameworkId);
    await sampleOnce(
      operator,
      (one) => one.frameworkId !== first.frameworkId && one.progress.succeeded > first.progress.succeeded + 2,
    );
  });
});
