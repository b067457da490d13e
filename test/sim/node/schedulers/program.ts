import { TepuiError, between, chance, pick, type Random } from '../../../../lib/base/primitives/index.js';
import type { ClientPorts } from '../../../../lib/client/connection/connection.js';
import { Deferred } from '../../../../lib/client/connection/deferred.js';
import {
  Scheduler,
  type RunOptions,
  type RunSpec,
  type SchedulerOptions,
  type TaskResult,
  type TransactionOperation,
} from '../../../../lib/client/index.js';
import { isRepeatable } from '../../../../lib/client/connection/refusals.js';
import { check } from '../../violation.js';
import type { Host } from '../host.js';
import type { AnswerRules, SeenResult } from './answer-rules.js';
import type { CallLog, ProgramCall, ProgramRun } from './call-log.js';
import type { CountCase } from './counts.js';
import { PLAIN_TEXT, launchText, resultText, signed } from './fence-rules.js';
import { commandOf, forgottenTask, plainTask, type GraphTask, type Race, type TaskPlan } from './graph.js';
import type { SchedulerHistory } from './history.js';

const RETENTION_MS = 2000;
const UNIQUE = { group: 'unique', constraints: [{ field: 'hostname', operator: 'UNIQUE' }] } as const;

/**
 * A `replica` runs the graph, and a `finisher` is a replica that calls only `finish`. The others use `connect`: a `reader`
 * asks for the graph's results and submits a task of its own, and a `forgetter` runs and forgets one task.
 */
export type ProgramRole = 'replica' | 'finisher' | 'reader' | 'forgetter';

export interface ProgramPorts {
  readonly history: SchedulerHistory;
  readonly log: CallLog;
  readonly answers: AnswerRules;
  readonly count: CountCase;
  readonly fail: (error: unknown) => void;
}

/** One run of a program that uses the SDK's `Scheduler`, from its first line. */
export class GraphProgram {
  private readonly run: ProgramRun;
  private readonly host: Host;
  private readonly random: Random;
  private readonly ports: ProgramPorts;
  private readonly exiting = new Deferred<void>();
  private client: Scheduler | null = null;
  private isClosing = false;
  private isExiting = false;

  constructor(run: ProgramRun, host: Host, random: Random, ports: ProgramPorts) {
    this.run = run;
    this.host = host;
    this.random = random;
    this.ports = ports;
  }

  /** Resolves when the process would exit. */
  async main(role: ProgramRole, options: SchedulerOptions, clientPorts: ClientPorts): Promise<void> {
    this.work(role, options, clientPorts).then(() => this.exit(), this.ports.fail);
    await this.exiting.promise;
    await this.client?.close();
  }

  /** Closes the client as on SIGTERM. Returns false if it has not started. */
  close(): boolean {
    if (this.client === null) return false;
    this.host.soon(() => this.exit());
    return true;
  }

  private get scheduler(): Scheduler {
    return this.client!;
  }

  private async work(role: ProgramRole, options: SchedulerOptions, clientPorts: ClientPorts): Promise<void> {
    const { run, ports } = this;
    const opening = run.isReplica
      ? Scheduler.start({ ...options, replicaName: run.name }, clientPorts)
      : Scheduler.connect(options, clientPorts);
    this.client = await opening.catch((error: unknown) => this.failed(error));
    ports.answers.started(run, this.client.frameworkId);
    if (this.client.isFinished) ports.count('starts after finish');
    if (role === 'replica') await this.runGraph();
    else if (role === 'finisher') await this.finish();
    else if (role === 'reader') await this.read();
    else await this.runAndForget(forgottenTask(run.name, { withLaunch: chance(this.random, 0.5) }));
  }

  private async runGraph(): Promise<void> {
    const { tasks, races, forgotten, ending } = this.run.graph;
    const results: Promise<void>[] = [];
    this.keepWriting().catch(this.ports.fail);
    for (const task of tasks) {
      const earlier = Promise.all(task.after.map((position) => results[position]!));
      results.push(earlier.then(() => this.runGraphTask(task)));
    }
    results.push(...races.map((race) => this.race(race)));
    // On a replay, that task would open the scheduler again.
    if (forgotten !== null && !this.scheduler.isFinished) results.push(this.runAndForget(forgotten));
    const all = Promise.all(results);
    all.catch(this.ports.fail);
    await (ending === 'remove' ? results[0] : all);
    if (ending !== 'remove') await this.finish();
    if (ending === 'remove' || ending === 'finish and remove') await this.remove();
  }

  private async runGraphTask(task: GraphTask): Promise<void> {
    await this.think(task.thinkMs);
    if (task.cancelMs !== null) this.host.after(task.cancelMs, () => void this.cancel(task));
    await this.runTask(task);
    // A second call for a result that the program has got must also keep its place in the order.
    if (!task.isDerived && chance(this.random, 0.2)) await this.runTask(task, true);
  }

  private async race({ name, thinkMs, chains }: Race): Promise<void> {
    await this.think(thinkMs);
    const ends = chains.map(async (chain) => {
      for (const [i, task] of chain.entries()) await this.runTask(task, i > 0);
      return chain.at(-1)!.label;
    });
    const winner = await Promise.race(ends);
    this.ports.answers.raceWon(this.run, name, winner);
    await Promise.all([...ends, this.runTask(plainTask(`publish-${winner}`), true)]);
  }

  /** The pauses leave time for a late copy of a request to arrive. */
  private async runAndForget(task: TaskPlan): Promise<void> {
    const forget = (): Promise<void> => this.call('forget', task, () => this.scheduler.forget(task.label));
    // In a replica, an earlier run may have left the task open.
    if (!this.run.isReplica && chance(this.random, 0.4)) await forget();
    for (let rounds = between(this.random, 1, 2); rounds > 0; rounds--) {
      await this.runTask(task);
      await this.think(pick(this.random, [0, 1500]));
      await forget();
      await this.think(pick(this.random, [0, 1500]));
    }
  }

  private async read(): Promise<void> {
    const { run, scheduler, random } = this;
    const result = (task: TaskPlan): Promise<void> =>
      this.awaitResult(this.ports.log.begin(run, 'result', task), scheduler.result(task.label));
    const submit = async (task: TaskPlan): Promise<void> => {
      await this.call('submit', task, () => scheduler.submit(specOf(task), this.ownWrites(task)));
      if (chance(random, 0.5)) await result(task);
    };
    const own = plainTask(`of-${run.name}`, {
      withLaunch: chance(random, 0.5),
      retries: between(random, 0, 1),
    });
    const { tasks, races } = run.graph;
    await Promise.all([
      ...tasks.filter(({ isDerived }) => !isDerived).map(result),
      // Only a replica can give `withResult`.
      ...races
        .filter(({ chains }) => !chains.flat().some(({ withResult }) => withResult))
        .map((race) => this.race(race)),
      submit(own),
    ]);
  }

  private runTask(task: TaskPlan, isReaction: boolean = false): Promise<void> {
    const call = Object.assign(this.ports.log.begin(this.run, 'run', task), { isReaction });
    return this.awaitResult(call, this.scheduler.run(specOf(task), this.ownWrites(task)));
  }

  private async awaitResult(call: ProgramCall, settling: Promise<TaskResult>): Promise<void> {
    let seen: SeenResult;
    try {
      seen = { kind: 'resolved', result: await settling };
    } catch (error) {
      const kind = codeOf(error);
      if (kind === 'TASK_FAILED')
        seen = { kind, result: (error as TepuiError).fields as unknown as TaskResult };
      else if (kind === 'RESULT_EXPIRED' || kind === 'UNKNOWN_TASK') seen = { kind };
      else return this.failed(error, call);
    }
    this.ports.answers.resultSeen(call, seen);
  }

  /** The znodes are sequential, so that nothing but the scheduler keeps a write from taking effect twice. */
  private ownWrites({ label, withLaunch, withResult }: TaskPlan): RunOptions {
    const path = `${this.scheduler.dataPath}/${label}-`;
    const create = (text: string): TransactionOperation[] => [
      { op: 'create', path, data: signed(this.run, text), sequential: true },
    ];
    const commit: RunOptions['withResult'] = async ({ state, attempts }) => {
      await this.think(pick(this.random, [0, 0, 20, 500]));
      if (!chance(this.random, 0.1)) return create(resultText(label, state, attempts));
      this.ports.count('failures of withResult');
      throw new Error('the program cannot read its output yet');
    };
    return {
      ...(withLaunch && { withLaunch: create(launchText(label)) }),
      ...(withResult && { withResult: commit }),
    };
  }

  /** Writes through `scheduler.tree` without an explicit fence, until the process exits. */
  private async keepWriting(): Promise<void> {
    const { run, random } = this;
    const { log, answers, history, count } = this.ports;
    const { tree, dataPath } = this.scheduler;
    const [path, data] = [`${dataPath}/owner`, signed(run, PLAIN_TEXT)];
    const writes: (() => Promise<unknown>)[] = [
      () => tree.put(path, data),
      () => tree.set(path, data),
      () => tree.create(`${path}-`, data, { sequential: true }),
      () => tree.transaction([{ op: 'set', path, data }]),
    ];
    for (;;) {
      await this.think(between(random, 100, 1200));
      const call = log.begin(run, 'write');
      const error = await pick(random, writes)().then(
        () => answers.answered(call),
        (cause: unknown) => cause,
      );
      if (codeOf(error) !== 'FENCED') continue;
      const isDue = run.wasDeposed || run.scheduler!.head.removing || run.spawnedAt < history.restoredAt;
      check(isDue, 'scheduler-fence', () => `a write of ${run.name} is fenced, but no other was active`);
      count('plain writes fenced');
    }
  }

  private cancel(task: TaskPlan): Promise<void> {
    return this.call('cancel', task, () => this.scheduler.cancel(task.label));
  }

  private async finish(): Promise<void> {
    const { run, scheduler } = this;
    const call = this.ports.log.begin(run, 'finish');
    // A timer may still cancel a task after `finish` has closed the client.
    this.isClosing = true;
    try {
      await scheduler.finish(run.graph.ending === 'retention' ? { retentionMs: RETENTION_MS } : {});
    } catch (error) {
      // A replica that has asked for every task has committed every result.
      if (codeOf(error) !== 'RESULT_PENDING' || run.calls.length > 1) return this.failed(error, call);
      return this.ports.count('finish refused for an open result');
    }
    this.ports.answers.answered(call);
  }

  private async remove(): Promise<void> {
    const { run, scheduler, ports } = this;
    const call = Object.assign(ports.log.begin(run, 'remove'), { isFenced: !scheduler.isFinished });
    // The removal ends the program's other calls, perhaps before `remove` resolves.
    this.isClosing = true;
    try {
      await scheduler.remove();
    } catch (error) {
      if (!(error instanceof TepuiError && (isRepeatable(error) || error.code === 'FENCED')))
        return this.failed(error, call);
      return ports.count('excused: remove failed');
    }
    ports.answers.answered(call);
  }

  private async call(kind: ProgramCall['kind'], task: TaskPlan, make: () => Promise<unknown>): Promise<void> {
    const call = this.ports.log.begin(this.run, kind, task);
    await make().catch((error: unknown) => this.failed(error, call));
    this.ports.answers.answered(call);
  }

  /** Lets the process exit, as an uncaught error would. The promise never settles. */
  private failed(error: unknown, call?: ProgramCall): Promise<never> {
    const { answers, history } = this.ports;
    if (call !== undefined) call.settledAt = history.revision;
    if (!this.isExiting && !(this.isClosing && codeOf(error) === 'SHUTTING_DOWN')) {
      answers.ended(this.run, error);
      this.exit();
    }
    return new Promise(() => {});
  }

  private exit(): void {
    this.isExiting = true;
    this.exiting.resolve();
  }

  private async think(ms: number): Promise<void> {
    if (ms > 0) await new Promise<void>((resolve) => this.host.after(ms, resolve));
  }
}

function specOf(task: TaskPlan): RunSpec {
  const { label, isDerived, cpus, retries, isUnique } = task;
  const spec = { command: commandOf(task), cpus, memMb: 16, retries };
  return { ...spec, ...(!isDerived && { id: label }), ...(isUnique && UNIQUE) };
}

function codeOf(error: unknown): TepuiError['code'] | null {
  return error instanceof TepuiError ? error.code : null;
}
