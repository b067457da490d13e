import assert from 'node:assert/strict';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { AgentCheckpoint } from '../../../../lib/agent/tasks/checkpoint/checkpoint.js';
import { diskIo, type FileIo } from '../../../../lib/agent/tasks/checkpoint/file-io.js';
import { EXECUTOR_TIMING } from '../../../../lib/agent/tasks/executors/types.js';
import { AgentTaskTable } from '../../../../lib/agent/tasks/table.js';
import { refOf, taskKey } from '../../../../lib/agent/common/types.js';
import { Outbox } from '../../../../lib/agent/tasks/updates/outbox.js';
import { SeededRandom, type AgentId, type ClusterId } from '../../../../lib/base/primitives/index.js';
import { shellTask } from '../../../support/agent/master-double.js';
import { MemorySupervisor } from '../../../support/agent/memory-supervisor.js';
import { eventually } from '../../../support/eventually.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const LIMIT_MS = 5000;
const NO_SPACE = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });

describe('what an agent does before its disk has answered', () => {
  const task = shellTask('t', 'true');
  let directory: ReturnType<typeof tempDirectory>;
  let disk: 'works' | 'stalls' | 'fails' | 'full';
  let time: VirtualTime;
  let stalled: (() => void)[];
  let checkpoint: AgentCheckpoint;
  let supervisor: MemorySupervisor;
  let table: AgentTaskTable;
  let sent: string[];
  let fatal: Error[];

  beforeEach(async () => {
    directory = tempDirectory();
    disk = 'works';
    stalled = [];
    sent = [];
    fatal = [];
    time = new VirtualTime();
    const io: FileIo = {
      ...diskIo,
      write: (fd, bytes, at, done) => {
        if (disk === 'full') setImmediate(done, NO_SPACE);
        else diskIo.write(fd, bytes, at, done);
      },
      replace: (file, bytes) => (disk === 'full' ? Promise.reject(NO_SPACE) : diskIo.replace(file, bytes)),
      sync: (fd, done) => {
        if (disk === 'fails') setImmediate(done, new Error('EIO'));
        else if (disk === 'stalls') stalled.push(() => diskIo.sync(fd, done));
        else diskIo.sync(fd, done);
      },
    };
    checkpoint = new AgentCheckpoint({
      file: path.join(directory.path, 'log'),
      onFatal: (error) => fatal.push(error),
      timers: time,
      logger: quiet,
      io,
    });
    checkpoint.write({ op: 'identity', agentId: 'A1' as AgentId, clusterId: 'C' as ClusterId });
    const random = new SeededRandom(1);
    const retry = { firstMs: 100, maxMs: 1000, factor: 2 };
    const outbox = new Outbox({ window: 10, maxTasks: 10, retry, clock: time, timers: time, random });
    outbox.connected((update) => sent.push(update.state));
    supervisor = new MemorySupervisor();
    table = new AgentTaskTable({
      sandboxOf: () => assert.fail('no task here has a check'),
      probeTarget: () => assert.fail('no task here has a check'),
      products: {
        collect: (_, status, done) => done(status),
        hurry: () => {},
        close: () => {},
      },
      checkpoint,
      supervisor,
      outbox,
      clock: time,
      random,
      logger: quiet,
      maxTasks: 10,
      maxStarts: 10,
      timers: time,
      executorTiming: EXECUTOR_TIMING,
      executorOrder: () => ({ problem: 'no executors here' }),
      taskOrder: () => ({ ...refOf(task), sandbox: '/x', file: 'x', argv: ['x'], env: {} }),
      confirmationMs: 5000,
      volumeWaitMs: 60_000,
      destroyContainer: () => Promise.resolve(),
      onTaskRemoved: () => {},
      onExecutorRemoved: () => {},
    });
    let connected = false;
    supervisor.start({
      onTasks: (tasks) => {
        table.processes.supervisorTasks(tasks);
        connected = true;
      },
      onStarted: (ref, pid) => table.processes.started(ref, pid),
      onEnded: (ref, outcome) => table.processes.ended(ref, outcome),
      onDown: () => table.processes.supervisorDown(),
      onFatal: () => {},
    });
    table.allowStarts();
    await eventually(() => connected, LIMIT_MS);
  });
  afterEach(async () => {
    disk = 'works';
    for (const go of stalled.splice(0)) go();
    await checkpoint.close();
    directory.remove();
  });

  async function settle(): Promise<void> {
    for (let i = 0; i < 20; i++) await turn();
  }

  async function diskAnswers(): Promise<void> {
    disk = 'works';
    for (const go of stalled.splice(0)) go();
    await new Promise<void>((resolve) => checkpoint.flushed(resolve));
  }

  it('is not to start a task', async () => {
    disk = 'stalls';
    table.launch({ kind: 'launch', task, revision: 1 });
    await settle();
    assert.deepEqual(supervisor.orders, []);
    await diskAnswers();
    assert.equal(supervisor.orders.length, 1);
  });

  it('is not to send an update', async () => {
    supervisor.startsAtOnce = false;
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => supervisor.orders.length === 1, LIMIT_MS);
    disk = 'stalls';
    supervisor.begin(task);
    await settle();
    assert.deepEqual(sent, []);
    await diskAnswers();
    assert.deepEqual(sent, ['RUNNING']);
  });

  for (const [ranMs, updates] of [
    [249, ['FINISHED']],
    [250, ['RUNNING', 'FINISHED']],
  ] as const) {
    it(`has the updates ${updates.join(' and ')} of a scheduler's task that runs for ${ranMs} ms`, async () => {
      const work = { hasInputs: false, outputs: [], largeInputs: [] };
      table.launch({ kind: 'launch', task: { ...task, work }, revision: 1 });
      await eventually(() => supervisor.orders.length === 1, LIMIT_MS);
      await settle();
      time.advance(ranMs);
      supervisor.exit(task, 0);
      await settle();
      time.advance(1);
      const [record] = checkpoint.model.tasks.values();
      assert.deepEqual(
        record!.pending.map(({ state }) => state),
        updates,
      );
    });
  }

  it('is not to forget a task whose last update is committed', async () => {
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length === 1, LIMIT_MS);
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 1, revision: 2 });
    supervisor.exit(task, 0);
    await eventually(() => sent.length === 2, LIMIT_MS);
    await new Promise<void>((resolve) => checkpoint.flushed(resolve));
    disk = 'stalls';
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 2, revision: 3 });
    await settle();
    assert.equal(table.size, 1);
    assert.deepEqual(supervisor.forgotten, []);
    await diskAnswers();
    assert.equal(table.size, 0);
    assert.deepEqual(supervisor.forgotten, [taskKey(task)]);
  });

  it('is not done at all when the disk fails, which is fatal', async () => {
    disk = 'fails';
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => fatal.length > 0, LIMIT_MS);
    assert.match(fatal[0]!.message, /EIO/);
    assert.deepEqual([supervisor.orders, sent], [[], []]);
  });

  /** Lets a second go by, and the disk answer what was asked of it by then. */
  async function aSecondLater(): Promise<void> {
    time.advance(1000);
    await new Promise<void>((resolve) => checkpoint.flushed(resolve));
  }

  it('fails a launch at once while the disk is full, and never starts it', async () => {
    disk = 'full';
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length > 0, LIMIT_MS);
    disk = 'works';
    await aSecondLater();
    table.launch({ kind: 'launch', task, revision: 1 });
    await aSecondLater();
    assert.deepEqual([fatal, supervisor.orders, sent[0]], [[], [], 'FAILED']);
  });

  it('fails a launch when the disk has not answered for 30 s, and does not start it when it does', async () => {
    await aSecondLater();
    disk = 'stalls';
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => stalled.length > 0, LIMIT_MS);
    time.advance(31_000);
    assert.equal(sent[0], 'FAILED');
    assert.match(checkpoint.fault!, /does not respond/);
    await diskAnswers();
    assert.deepEqual([checkpoint.fault, supervisor.orders], [null, []]);
  });

  it("reports an end while the disk is full, and keeps the supervisor's record until it has its own", async () => {
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length === 1, LIMIT_MS);
    disk = 'full';
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 1, revision: 2 });
    supervisor.exit(task, 0);
    await eventually(() => sent.includes('FINISHED'), LIMIT_MS);
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 2, revision: 3 });
    await aSecondLater();
    assert.deepEqual([table.size, supervisor.forgotten], [0, []]);
    disk = 'works';
    await aSecondLater();
    assert.deepEqual(supervisor.forgotten, [taskKey(task)]);
  });

  it('keeps its order when a later change is the first to find free space on the disk', async () => {
    const durable: number[] = [];
    disk = 'full';
    checkpoint.write({ op: 'known', revision: 1 }, () => durable.push(1));
    await aSecondLater();
    disk = 'works';
    checkpoint.write({ op: 'known', revision: 2 }, () => durable.push(2));
    await diskAnswers();
    assert.deepEqual(durable, [1, 2]);
  });

  it('leaves no timer behind when the agent stops on a full disk', async () => {
    disk = 'full';
    checkpoint.barrier();
    await checkpoint.close();
    assert.equal(time.timerCount, 0);
  });

  it('takes the acknowledgement of an update for that of all before it', async () => {
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length === 1, LIMIT_MS);
    supervisor.exit(task, 0);
    await new Promise<void>((resolve) => checkpoint.flushed(resolve));
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 2, revision: 3 });
    await eventually(() => table.size === 0, LIMIT_MS);
    assert.deepEqual(sent, ['RUNNING']);
  });

  it('reports a task as settled only once its last update is committed', async () => {
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length === 1, LIMIT_MS);
    assert.equal(table.reports()[0]!.settled, false);
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 1, revision: 2 });
    assert.equal(table.reports()[0]!.settled, true);
  });

  it('ignores acknowledgements of updates that were never made', async () => {
    table.launch({ kind: 'launch', task, revision: 1 });
    await eventually(() => sent.length === 1, LIMIT_MS);
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 7, revision: 2 });
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 1, revision: 3 });
    table.committed({ kind: 'update-committed', ...refOf(task), sequence: 1, revision: 4 });
    table.committed({ kind: 'update-committed', ...refOf(shellTask('other', '')), sequence: 1, revision: 5 });
    assert.equal(table.reports()[0]!.lastSequence, 1);
  });
});
