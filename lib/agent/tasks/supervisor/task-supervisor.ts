import path from 'node:path';
import {
  must,
  randomHex,
  type Clock,
  type Logger,
  type Random,
  type Timers,
} from '../../../base/primitives/index.js';
import { Semaphore } from '../../../base/tools/index.js';
import { RUN_VARIABLE, runVariable } from '../../common/environment.js';
import { oomMessage } from '../../common/platform/cgroup-files.js';
import type { Platform } from '../../common/platform/index.js';
import { refOf, taskKey, type Exit, type TaskRef } from '../../common/types.js';
import { Adopted } from './adopted.js';
import { writeExitFile } from './exit-file.js';
import { Groups } from './groups.js';
import type { Journal, JournalTask, LeaderProcess } from './journal.js';
import { LiveTask } from './live-task.js';
import { closeOutput, ownerOf, resumeOutput } from './output.js';
import type { HeldState, HeldTask, Limitation, ProcessOutcome, SpawnOrder } from './port.js';
import { splitWaitStatus } from './reaper.js';
import type { SpawnTask } from './spawn.js';
import { Strays } from './strays.js';
import type { Sweeper } from './sweeper.js';
import { tearDown } from './teardown.js';

export interface SupervisorReports {
  onStarted(ref: TaskRef, pid: number): void;
  onEnded(ref: TaskRef, outcome: ProcessOutcome): void;
}

export interface TaskSupervisorOptions {
  readonly journal: Journal;
  readonly platform: Platform;
  readonly sweeper: Sweeper;
  readonly spawn: SpawnTask;
  /** The directory for the pipes of rotated output. */
  readonly pipes: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly reports: SupervisorReports;
  readonly hasAgent: () => boolean;
}

/** Pause before another attempt to record an end, when the disk is full or broken. */
const RECORD_RETRY_MS = 1000;
/** The most exit files written at once. Thousands of tasks may end together, and open files are limited. */
const EXIT_FILES_AT_ONCE = 8;

/**
 * Owns the processes of all tasks of one agent. A task goes from a synced intent through spawn and exit to `exit.json`,
 * the kill of its leftovers, and the report. A repeated order is ignored until the task's record is forgotten.
 */
export class TaskSupervisor {
  private readonly options: TaskSupervisorOptions;
  /** The tasks between their order and their end, by `taskKey`. Every other task in the journal has an outcome. */
  private readonly live: Map<string, LiveTask> = new Map<string, LiveTask>();
  private readonly groups: Groups;
  private readonly strays: Strays;
  private readonly adopted: Adopted;
  private readonly exitFiles: Semaphore = new Semaphore(EXIT_FILES_AT_ONCE);
  private whenEmpty: (() => void)[] = [];
  private starting = true;
  private teardowns = 0;

  constructor(options: TaskSupervisorOptions) {
    this.options = options;
    this.groups = new Groups(options.platform, options.clock);
    this.strays = new Strays(options.platform, options.clock);
    this.adopted = new Adopted(options.platform, options.clock, options.timers);
  }

  get liveCount(): number {
    return this.live.size;
  }

  get isTearingDown(): boolean {
    return this.teardowns > 0;
  }

  tasks(): HeldTask[] {
    return [...this.options.journal.tasks.entries()].map(([key, task]) => ({
      ...task.ref,
      state: this.stateOf(key, task),
    }));
  }

  /** Starts watching the tasks of the previous supervisor that still run. */
  adopt(): void {
    for (const [key, record] of this.options.journal.tasks)
      if (record.outcome === undefined)
        this.adoptOne(key, record, must(record.started, 'a task that runs has a leader'));
  }

  run(order: SpawnOrder): void {
    const { journal, platform, random, clock, pipes } = this.options;
    const key = taskKey(order);
    if (!this.starting || journal.tasks.has(key)) return;
    const run = randomHex(random, 16);
    const { rotation, relaysSignals, maxRunMs } = order;
    const intent: JournalTask = {
      ref: refOf(order),
      run,
      sandbox: order.sandbox,
      bootId: platform.bootId,
      orderedMs: clock.wallMs(),
      ...(rotation && { piping: { pipes: path.join(pipes, run), rotation, owner: ownerOf(order) } }),
      ...(relaysSignals === undefined ? {} : { relaysSignals }),
      ...(order.stop === undefined ? {} : { stop: order.stop }),
      ...(maxRunMs === undefined ? {} : { maxRunMs }),
      ...(order.mark === undefined ? {} : { mark: order.mark }),
      ...(order.cgroups === undefined ? {} : { cgroups: order.cgroups.map(({ path }) => path) }),
      ...(order.afterExit === undefined ? {} : { afterExit: order.afterExit }),
      ...(order.afterStop === undefined ? {} : { afterStop: order.afterStop }),
    };
    const task = new LiveTask(this.options.clock, this.options.timers, this.groups, this.strays);
    this.live.set(key, task);
    journal.write(intent, (error) => {
      if (error !== null) this.release(key, { kind: 'not-started', code: 'STORAGE', message: error.message });
      else if (!task.begin()) this.release(key, { kind: 'cancelled' });
      else this.spawn(key, order, task);
    });
  }

  /** Drops all later orders to start a task, because the supervisor is exiting. The agent repeats them to the next supervisor. */
  stopStarting(): void {
    this.starting = false;
  }

  kill(ref: TaskRef, graceMs: number, limitation?: Limitation): void {
    this.live.get(taskKey(ref))?.kill(graceMs, limitation);
  }

  killAll(graceMs: number): void {
    for (const task of this.live.values()) task.kill(graceMs);
  }

  forget(ref: TaskRef): void {
    const key = taskKey(ref);
    if (this.options.journal.tasks.has(key) && !this.live.has(key)) this.options.journal.forget(ref);
  }

  /** Calls back when every task has ended. */
  empty(callback: () => void): void {
    if (this.live.size === 0) callback();
    else this.whenEmpty.push(callback);
  }

  private adoptOne(key: string, record: JournalTask, leader: LeaderProcess): void {
    const { clock, timers, logger } = this.options;
    const { sandbox, piping, maxRunMs, orderedMs } = record;
    const task = new LiveTask(clock, timers, this.groups, this.strays);
    this.live.set(key, task);
    task.relaysSignals = record.relaysSignals === true;
    task.stop = record.stop;
    task.isReplaced = () => this.adopted.isReplaced(leader);
    task.begin();
    task.running(leader.pid);
    if (maxRunMs !== undefined && orderedMs !== undefined)
      task.limitRunTime(maxRunMs, Math.max(0, orderedMs + maxRunMs - clock.wallMs()));
    this.adopted.watch(leader, (status) =>
      this.exited(key, task, status === undefined ? undefined : exitOf(...splitWaitStatus(status), clock)),
    );
    try {
      if (piping !== undefined) resumeOutput(sandbox, piping);
    } catch (error) {
      logger.error({ error: String(error), ...record.ref }, 'cannot copy the output of an adopted task');
    }
  }

  private spawn(key: string, order: SpawnOrder, task: LiveTask): void {
    const env = { ...order.env, [RUN_VARIABLE]: this.record(key).run };
    const { maxRunMs } = order;
    task.relaysSignals = order.relaysSignals === true;
    task.stop = order.stop;
    task.spawnedMs = this.options.clock.monotonicMs();
    this.options.spawn(
      { ...order, env },
      {
        onStarted: (pid) => {
          if (maxRunMs !== undefined) task.limitRunTime(maxRunMs);
          this.started(key, task, pid);
        },
        onFailed: (code, message) => this.release(key, { kind: 'not-started', code, message }),
        onExited: (exitCode, signal) => this.exited(key, task, exitOf(exitCode, signal, this.options.clock)),
      },
      this.record(key).piping,
    );
  }

  private started(key: string, task: LiveTask, pid: number): void {
    const { journal, platform, reports } = this.options;
    const record = this.record(key);
    const startTime = platform.startTime(pid) ?? 'unknown';
    // If the supervisor dies before this is written, the task's processes can still be found by their environment.
    journal.note({ ...record, started: { pid, startTime } }, () => {});
    task.running(pid);
    reports.onStarted(record.ref, pid);
  }

  /** Handles the end of a task's leader. `exit` is undefined if the host cannot tell how an adopted process ended. */
  private exited(key: string, task: LiveTask, exit: Exit | undefined): void {
    task.ended((killed) => {
      const limitation = killed ? task.limitation : memoryLimitation(this.record(key));
      const cause = { killed, ...(limitation === undefined ? {} : { limitation }) };
      if (exit === undefined) this.sweep(key, { kind: 'lost', reason: 'holder-died', ...cause });
      else this.recordExit(key, { kind: 'exited', exit, ...cause });
    });
  }

  private recordExit(key: string, outcome: ProcessOutcome & { readonly kind: 'exited' }): void {
    const record = this.record(key);
    // Sync `exit.json` only if clean-up commands delay the journal's record of the exit. Otherwise that follows at once.
    const isSynced = (record.afterExit ?? record.afterStop) !== undefined;
    this.exitFiles
      .run(() => writeExitFile(record.sandbox, record.run, outcome, isSynced))
      .then(
        () => this.sweep(key, outcome),
        (error: unknown) => {
          this.options.logger.error({ error: String(error), ...record.ref }, 'cannot write exit.json');
          // Continue, since the journal also records the exit, and may have space where a new file does not.
          this.sweep(key, outcome);
        },
      );
  }

  private sweep(key: string, outcome: ProcessOutcome): void {
    const { started, run, mark, cgroups = [] } = this.record(key);
    // Cgroups list their processes, so no scan of the host's processes is needed.
    if (cgroups.length > 0) return this.release(key, outcome);
    const leader = started === undefined ? {} : { leader: started };
    const { spawnedMs, endedMs } = must(
      this.live.get(key),
      () => `task ${key} is swept after its end was recorded`,
    );
    this.options.sweeper.sweep({ ...leader, variable: runVariable(run), mark, spawnedMs, endedMs }, () =>
      this.release(key, outcome),
    );
  }

  private release(key: string, outcome: ProcessOutcome): void {
    this.teardowns++;
    const { cgroups = [], afterExit = [], afterStop = [] } = this.record(key);
    const stopped = 'killed' in outcome && outcome.killed && outcome.limitation === undefined;
    // Leave `afterStop` to the agent only with cgroups. Without them, only the runtime surely kills all processes.
    const isLeftToAgent = cgroups.length > 0 && this.starting && this.options.hasAgent();
    const remains = {
      cgroups,
      afterExit: stopped && !isLeftToAgent ? [...afterExit, ...afterStop] : afterExit,
    };
    void tearDown(remains, this.options.logger).then(() => {
      this.teardowns--;
      return this.conclude(key, outcome);
    });
  }

  private conclude(key: string, outcome: ProcessOutcome): void {
    const record = this.record(key);
    if (record.piping !== undefined) closeOutput(record.piping);
    // The report need not wait for this record. The synced intent keeps the task from starting again, and the agent
    // syncs the end before it tells the masters.
    this.options.journal.note({ ...record, outcome }, (error) => {
      if (error === null) return;
      this.options.logger.error({ error: error.message, ...record.ref }, 'cannot record the end of a task');
      this.recordLater(key);
    });
    this.live.delete(key);
    this.options.reports.onEnded(record.ref, outcome);
    if (this.live.size === 0) for (const callback of this.whenEmpty.splice(0)) callback();
  }

  private recordLater(key: string): void {
    this.options.timers.after(RECORD_RETRY_MS, () => {
      const record = this.options.journal.tasks.get(key);
      if (record !== undefined) this.options.journal.write(record, (error) => error && this.recordLater(key));
    });
  }

  private record(key: string): JournalTask {
    return must(this.options.journal.tasks.get(key), () => `no record of live task ${key}`);
  }

  private stateOf(key: string, task: JournalTask): HeldState {
    const live = this.live.get(key);
    if (live !== undefined)
      return live.pid === undefined ? { kind: 'starting' } : { kind: 'running', pid: live.pid };
    const outcome = must(task.outcome, () => `task ${key} is neither live nor ended`);
    return { kind: 'ended', outcome };
  }
}

function memoryLimitation({ cgroups = [] }: JournalTask): Limitation | undefined {
  const message = cgroups.map(oomMessage).find((one) => one !== undefined);
  return message === undefined ? undefined : { reason: 'CONTAINER_LIMITATION_MEMORY', message };
}

function exitOf(exitCode: number | null, signal: string | null, clock: Clock): Exit {
  const atMs = clock.wallMs();
  if (signal !== null) return { signal, atMs };
  return { exitCode: must(exitCode, 'a process exits with a code or a signal'), atMs };
}
