import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { Journal } from '../../../../../lib/agent/tasks/supervisor/journal.js';
import type { ProcessOutcome, SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import type { SpawnEvents } from '../../../../../lib/agent/tasks/supervisor/spawn.js';
import { Sweeper } from '../../../../../lib/agent/tasks/supervisor/sweeper.js';
import { TaskSupervisor } from '../../../../../lib/agent/tasks/supervisor/task-supervisor.js';
import { thisPlatform, type TaskMark } from '../../../../../lib/agent/common/platform/index.js';
import { refOf } from '../../../../../lib/agent/common/types.js';
import { SeededRandom, TepuiError, type TaskId } from '../../../../../lib/base/primitives/index.js';
import { shellTask } from '../../../../support/agent/master-double.js';
import { eventually } from '../../../../support/eventually.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

const LIMIT_MS = 5000;

describe('the task supervisor’s tasks', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let journal: Journal;
  let time: VirtualTime;
  let supervisor: TaskSupervisor;
  let spawned: { order: SpawnOrder; events: SpawnEvents; journalled: boolean }[];
  let reports: string[];
  let outcomes: ProcessOutcome[];
  let swept: TaskMark[];
  const ref = refOf(shellTask('t', ''));
  const order = (): SpawnOrder => ({
    ...ref,
    sandbox: directory.path,
    file: 'x',
    argv: ['x'],
    env: { A: 'b' },
  });
  const journalFile = (): string => path.join(directory.path, 'journal');

  beforeEach(() => {
    directory = tempDirectory();
    journal = new Journal(journalFile());
    time = new VirtualTime();
    spawned = [];
    reports = [];
    outcomes = [];
    swept = [];
    // No real process is looked for or signalled: pids of this test are beyond what systems hand out.
    const membersOf = (marks: readonly TaskMark[]): number[] => {
      swept.push(...marks);
      return [];
    };
    const platform = { ...thisPlatform(), membersOf, startTime: () => '1' };
    supervisor = new TaskSupervisor({
      journal,
      platform,
      sweeper: new Sweeper(platform, time, time, quiet),
      spawn: (made, events) => {
        const journalled = fs.readFileSync(journalFile(), 'utf8').includes(made.env['TEPUI_RUN_ID']!);
        spawned.push({ order: made, events, journalled });
      },
      pipes: directory.path,
      clock: time,
      timers: time,
      random: new SeededRandom(1),
      logger: quiet,
      hasAgent: () => true,
      reports: {
        onStarted: (_, pid) => reports.push(`started ${pid}`),
        onEnded: (_, outcome) => {
          reports.push(`ended ${outcome.kind}`);
          outcomes.push(outcome);
        },
      },
    });
  });
  afterEach(async () => {
    await journal.close();
    directory.remove();
  });

  const PID = 2 ** 30;
  const start = async (): Promise<SpawnEvents> => {
    supervisor.run(order());
    const { events } = await eventually(() => spawned[0], LIMIT_MS);
    return events;
  };
  const ended = (): Promise<ProcessOutcome> =>
    eventually(() => {
      time.advance(10);
      return outcomes[0];
    }, LIMIT_MS);

  it('have their clean-up commands run in order before a failed start is reported, though one fails', async () => {
    const file = path.join(directory.path, 'cleaned');
    const hook = (line: string, input: string) => ({
      file: '/bin/sh',
      argv: ['sh', '-c', line, file],
      env: {},
      input,
    });
    const afterExit = [
      hook('read a; echo $a >> "$0"; exit 1', 'one\n'),
      hook('read a; echo $a >> "$0"', 'two\n'),
    ];
    supervisor.run({ ...order(), afterExit });
    (await eventually(() => spawned[0], LIMIT_MS)).events.onFailed('ENOENT', 'missing');
    await ended();
    assert.equal(fs.readFileSync(file, 'utf8'), 'one\ntwo\n');
  });

  it('are started only when the intent is on the disk, and once however often they are ordered', async () => {
    supervisor.run(order());
    supervisor.run(order());
    assert.equal(spawned.length, 0);
    await eventually(() => spawned.length > 0, LIMIT_MS);
    supervisor.run(order());
    await turn();
    assert.equal(spawned.length, 1);
    assert.equal(spawned[0]!.journalled, true);
    assert.equal(spawned[0]!.order.env['A'], 'b');
  });

  it('are not started again after they ended, not even by a later supervisor that finds their record', async () => {
    const events = await start();
    events.onStarted(PID);
    events.onExited(0, null);
    await ended();
    supervisor.run(order());
    await journal.close();
    journal = new Journal(journalFile());
    assert.equal(journal.tasks.size, 1);
    assert.equal(spawned.length, 1);
  });

  it('are not started at all when they are killed while their intent is being written', async () => {
    supervisor.run(order());
    supervisor.kill(ref, 1000);
    assert.equal((await ended()).kind, 'cancelled');
    assert.deepEqual(spawned, []);
  });

  it('are reported ended only when exit.json is there', async () => {
    const events = await start();
    events.onStarted(PID);
    events.onExited(null, 'SIGSEGV');
    assert.deepEqual(reports, [`started ${PID}`]);
    const outcome = await ended();
    assert.equal(outcome.kind === 'exited' && 'signal' in outcome.exit && outcome.exit.signal, 'SIGSEGV');
    assert.match(fs.readFileSync(path.join(directory.path, 'exit.json'), 'utf8'), /"SIGSEGV"/);
  });

  it('that end after a kill was asked for are marked so, whatever their exit', async () => {
    const events = await start();
    events.onStarted(PID);
    supervisor.kill(ref, 1000);
    events.onExited(0, null);
    const outcome = await ended();
    assert.equal(outcome.kind === 'exited' && outcome.killed, true);
  });

  it('that cannot be executed end with the system’s code', async () => {
    const events = await start();
    events.onFailed('ENOENT', 'no such file');
    assert.deepEqual(await ended(), { kind: 'not-started', code: 'ENOENT', message: 'no such file' });
    assert.deepEqual(reports, ['ended not-started']);
  });

  it('are reported with their exit even if the sandbox is gone', async () => {
    const events = await start();
    events.onStarted(PID);
    fs.renameSync(directory.path, `${directory.path}.away`);
    events.onExited(5, null);
    const outcome = await ended();
    fs.renameSync(`${directory.path}.away`, directory.path);
    assert.deepEqual(outcome.kind === 'exited' && { ...outcome.exit, atMs: 0 }, { exitCode: 5, atMs: 0 });
  });

  it('are reported as ended while the disk refuses to record that, which is tried again without another sweep', async () => {
    const write = journal.write.bind(journal);
    let full = true;
    journal.note = (task, done) =>
      full && task.outcome !== undefined
        ? write(task, () => done(new TepuiError('STORAGE', 'the disk is full')))
        : write(task, done);
    const events = await start();
    events.onStarted(PID);
    events.onExited(0, null);
    assert.equal((await ended()).kind, 'exited');
    await new Promise((written) => write(journal.tasks.values().next().value!, written));
    let recorded = false;
    full = false;
    journal.write = (task, done) => {
      recorded = task.outcome !== undefined;
      write(task, done);
    };
    time.advance(1000);
    assert.deepEqual([recorded, swept.length], [true, 1]);
  });

  for (const [ranMs, isRecent] of [
    [0, true],
    [500, false],
  ] as const) {
    it(`that ran for ${ranMs} ms are swept among ${isRecent ? 'the latest' : 'all'} processes`, async () => {
      const events = await start();
      events.onStarted(PID);
      time.advance(ranMs);
      events.onExited(0, null);
      // The clock stands still, so the task's age does not depend on the disk's speed.
      await eventually(() => {
        time.advance(0);
        return swept[0];
      }, LIMIT_MS);
      assert.equal(swept[0]!.isRecent, isRecent);
    });
  }

  it('that end together do not take all the files that a process may open', async () => {
    if (process.platform !== 'linux') return;
    const openFiles = (): number => fs.readdirSync('/proc/self/fd').length;
    for (let i = 0; i < 200; i++) supervisor.run({ ...order(), taskId: `t${i}` as TaskId });
    await eventually(() => spawned.length === 200, LIMIT_MS);
    for (const { events } of spawned) events.onStarted(PID);
    const before = openFiles();
    for (const { events } of spawned) events.onExited(0, null);
    let most = 0;
    await eventually(() => {
      time.advance(10);
      most = Math.max(most, openFiles());
      return outcomes.length === 200;
    }, LIMIT_MS);
    assert.ok(most < before + 20, `${most - before} files were open for the ends of 200 tasks`);
  });

  it('are forgotten when asked, but not while they live', async () => {
    const events = await start();
    supervisor.forget(ref);
    assert.equal(supervisor.tasks().length, 1);
    events.onStarted(PID);
    supervisor.forget(ref);
    assert.deepEqual(supervisor.tasks(), [{ ...ref, state: { kind: 'running', pid: PID } }]);
    events.onExited(0, null);
    await ended();
    supervisor.forget(ref);
    assert.deepEqual(supervisor.tasks(), []);
  });

  it('are no longer accepted once the supervisor is shutting down', async () => {
    supervisor.stopStarting();
    supervisor.run(order());
    assert.deepEqual(supervisor.tasks(), []);
    let empty = false;
    supervisor.empty(() => (empty = true));
    assert.equal(empty, true);
  });
});
