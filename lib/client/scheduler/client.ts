import { hostname } from 'node:os';
import { TepuiError, randomHex } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import type { ClientPorts } from '../connection/connection.js';
import { Deferred } from '../connection/deferred.js';
import type { FileClient } from '../files/index.js';
import { ownUser } from '../framework/options.js';
import { Tree, fenceWrites } from '../tree/tree.js';
import type { CheckOperation } from '../tree/types.js';
import { ReplicaElection } from './election.js';
import { withEndingError } from './ending-tree.js';
import { jobRunName, settingsOf } from './options.js';
import { SchedulerReporter } from './reporter.js';
import { SchedulerUnaryCalls } from './requests.js';
import { AwaitedResults } from './results.js';
import { SchedulerStream, newStep, type Step } from './stream.js';
import type { SchedulerConnectOptions, SchedulerNotice, SchedulerOptions } from './types.js';

/** How long `finish` waits for others' tasks before it says so. */
const LEFTOVERS_NOTICE_MS = 2_000;
const IDLE_NOTICE_MS = 10_000;

export interface SchedulerClientMode {
  readonly isReplica: boolean;
  /** Whether the client may read the process's variables, draw on its terminal, and listen for Ctrl-C. */
  readonly usesProcess: boolean;
}

/** The life of one `Scheduler`: it attaches to the masters, follows the scheduler's state, and ends. */
export class SchedulerClient {
  private readonly tree: Tree;
  readonly reporter: SchedulerReporter;
  readonly results: AwaitedResults;
  readonly requests: SchedulerUnaryCalls;
  /** Null for a program that is no replica. */
  readonly election: ReplicaElection | null;
  /** Resolves at a replica's first activation, and at the first reply for any other program. */
  readonly started: Deferred<void> = new Deferred();
  readonly ended: Deferred<TepuiError | null> = new Deferred();
  /** The scheduler's state in the latest reply. */
  summary: api.SchedulerSummary | null = null;
  fence: CheckOperation | null = null;
  private readonly options: SchedulerOptions & SchedulerConnectOptions;
  private readonly ports: ClientPorts;
  private readonly stream: SchedulerStream;
  private readonly closing: AbortController = new AbortController();
  /** The calls of `send` that wait for their answers. */
  private readonly calls: Set<Pick<Deferred<unknown>, 'promise' | 'reject'>> = new Set();
  /** Resolves at the next reply, or at the client's end. */
  private replied: Deferred<void> = new Deferred();
  /** Wakes `finish` when the program has got its last result. */
  private settled: Deferred<void> | null = null;
  private sinceIndex = 0;
  private finishing: Promise<void> | null = null;
  /** When the scheduler was last seen busy. Infinity once no `idle` notice is due any more. */
  private busyAt = 0;
  private isInOutage = false;
  private keepsRuns = false;
  /** The calls of `remove` that wait for their reply. */
  private removals = 0;
  /** Why this client has ended, or null. */
  private failure: TepuiError | null = null;

  constructor(
    options: SchedulerOptions & SchedulerConnectOptions,
    ports: ClientPorts,
    { isReplica, usesProcess }: SchedulerClientMode,
  ) {
    const { timers, random } = ports.world;
    const caller = {
      settings: settingsOf(options),
      replica_id: isReplica ? randomHex(random, 16) : '',
      user: options.user,
      process_user: ownUser(),
      run: isReplica ? (options.run ?? (usesProcess ? jobRunName(process.env) : undefined)) : undefined,
    };
    this.options = options;
    this.ports = ports;
    const tree = (this.tree = new Tree(options, ports));
    const reporter = (this.reporter = new SchedulerReporter(options, {
      timers,
      usesProcess,
      openTasks: () => this.openTasks(),
    }));
    const stream = (this.stream = new SchedulerStream(options.addresses, ports, {
      open: () => ({ ...caller, scheduler: this.name, since_index: this.sinceIndex }),
      resume: () => [...(this.election?.activateSteps() ?? []), ...this.results.watchSteps()],
      reply: (reply) => this.receive(reply),
      outage: (error) => {
        this.isInOutage = true;
        reporter.trouble(`the masters do not answer, and the program keeps trying: ${error.message}`, error);
      },
      // This client's own removal can end the stream before `remove` has its reply.
      ended: (error) => this.end(error.code === 'FRAMEWORK_REMOVED' && this.removals > 0 ? 'removed' : error),
    }));
    this.requests = new SchedulerUnaryCalls(options, ports);
    this.results = new AwaitedResults({
      stream,
      timers,
      notify: (notice) => reporter.notify(notice),
      settling: () => {
        reporter.eraseLine();
        if (this.results.size === 0) this.settled?.resolve();
      },
    });
    this.election = !isReplica
      ? null
      : new ReplicaElection({
          tree,
          stream,
          reporter,
          replicaName: options.replicaName ?? `${hostname()}:${process.pid}`,
          signal: this.closing.signal,
          nextReply: () => this.replied.promise,
          activated: (fence, index) => this.activated(fence, index),
          end: (error) => this.end(error),
        });
  }

  /** With the id of the first reply, it never names a later scheduler with the same name. */
  get name(): Given<api.SchedulerName> {
    const { name, principal } = this.options;
    return { name, principal: this.summary?.principal ?? principal, id: this.summary?.id };
  }

  programTree(): Tree {
    return withEndingError(this.tree, () => this.failure);
  }

  get isFinished(): boolean {
    return this.summary!.state === 'finished';
  }

  start(): void {
    this.stream.start();
  }

  /** Throws the error that has ended this client, if any. */
  checkOpen(): void {
    if (this.failure !== null) throw inDoubt(this.failure);
  }

  /** Returns the error for an option that the masters would ignore, or null if they all know it. */
  runsFault(option: string): TepuiError | null {
    const message = `${option} needs masters of release 0.7.0 or later; upgrade all masters first`;
    return this.keepsRuns ? null : new TepuiError('UNSUPPORTED', message);
  }

  /** Sends a step that waits for no result, and resolves with what `done` makes of its task's id. */
  send<T>(wire: Step['wire'], done: (id: string) => T): Promise<T> {
    this.checkOpen();
    const call = new Deferred<T>();
    this.stream.send(
      newStep(wire, ({ id }, error) => {
        this.calls.delete(call);
        this.reporter.eraseLine();
        if (error === null) call.resolve(done(id));
        else call.reject(error);
      }),
    );
    this.calls.add(call);
    return call.promise;
  }

  /** Only a replica replays, so only its results wait for its transfers. */
  transfer<T>(work: (files: FileClient) => Promise<T>): Promise<T> {
    const transfer = this.requests.transfer(work);
    return this.election === null ? transfer : this.results.order.holdDuring(transfer);
  }

  finish(retentionMs: number | undefined): Promise<void> {
    this.busyAt = Infinity;
    return (this.finishing ??= this.finishAndClose(retentionMs));
  }

  async remove(): Promise<void> {
    const { isFinished } = this;
    if (this.failure !== null && !isFinished) throw this.failure;
    const { name, principal, czxid } = this.summary!;
    const grant = isFinished ? null : (this.election?.grant ?? null);
    const fence = grant === null ? undefined : { contender: grant.path, token: grant.token };
    this.removals++;
    try {
      await this.requests.remove({ name, principal, czxid, fence });
    } finally {
      this.removals--;
    }
    this.end('removed');
    await this.ended.promise;
  }

  async close(): Promise<void> {
    this.end('closed');
    await this.ended.promise;
  }

  private receive({
    index,
    scheduler,
    tasks,
    answers,
    notices,
    keeps_runs: keepsRuns,
  }: api.AttachReply): void {
    const isFirst = this.summary === null;
    this.summary = scheduler!;
    this.keepsRuns ||= keepsRuns;
    const fault = this.options.run === undefined ? null : this.runsFault('the option run');
    if (fault !== null) return this.end(fault);
    for (const answer of answers) if (answer.earlier_run === true) this.reporter.earlierResults++;
    if (isFirst && this.election !== null) void this.election.run(`${scheduler!.path}/lock`);
    if (isFirst && this.election === null) this.begin(index);
    // A replica says so when it is activated again.
    if (this.isInOutage && this.election === null) this.reporter.active('the masters answer again');
    this.isInOutage = false;
    for (const { kind, id, message } of notices)
      this.reporter.notify({ kind: kind as SchedulerNotice['kind'], message, ...(id !== '' && { id }) });
    if (this.sinceIndex > 0) {
      this.reporter.progress(scheduler!.progress!);
      this.reportIdleness();
    }
    for (const task of tasks) this.results.ended(task);
    this.results.order.proceed();
    this.replied.resolve();
    this.replied = new Deferred();
  }

  private activated(fence: api.Operation, index: number): void {
    const { czxid, version, unrestored } = fence.check!;
    this.fence = {
      op: 'check',
      path: fence.path,
      czxid,
      unrestored,
      ...(version !== undefined && { version }),
    };
    fenceWrites(this.tree, fence);
    this.reporter.active('this replica is now the active one');
    if (this.sinceIndex === 0) this.begin(index);
  }

  private begin(index: number): void {
    this.sinceIndex = index;
    this.busyAt = this.election === null ? Infinity : this.ports.world.clock.monotonicMs();
    this.reporter.progress(this.summary!.progress!);
    this.started.resolve();
  }

  /** A program that is no replica shares the scheduler with others, so only the results that it awaits count. */
  private openTasks(): number {
    const { waiting, running } = this.reporter.counts;
    return this.election === null ? Math.min(this.results.size, waiting + running) : waiting + running;
  }

  /** A program that has forgotten `finish` would otherwise hang in silence. */
  private reportIdleness(): void {
    if (this.busyAt === Infinity) return;
    const now = this.ports.world.clock.monotonicMs();
    if (this.openTasks() + this.results.size > 0 || this.requests.isBusy) this.busyAt = now;
    if (now - this.busyAt < IDLE_NOTICE_MS) return;
    this.busyAt = Infinity;
    const message =
      'no task is waiting or running; the program stays the active replica until it calls finish or close';
    this.reporter.notify({ kind: 'idle', message });
  }

  private async finishAndClose(retentionMs: number | undefined): Promise<void> {
    try {
      await this.finishWhenDone(retentionMs);
    } finally {
      await this.close();
    }
  }

  private async finishWhenDone(retentionMs: number | undefined): Promise<void> {
    const { clock, timers } = this.ports.world;
    let leftoversAt = clock.monotonicMs() + LEFTOVERS_NOTICE_MS;
    for (;;) {
      // The program first gets its turn, in which a result may make it run another task.
      await new Promise<void>((resolve) => timers.soon(resolve));
      this.checkOpen();
      const { waiting, running, uncommitted } = this.summary!.progress!;
      const open = waiting + running - uncommitted;
      if (this.results.size > 0)
        leftoversAt = Math.max(leftoversAt, clock.monotonicMs() + LEFTOVERS_NOTICE_MS);
      else if (open === 0 && (await this.tryFinish(retentionMs)) && this.results.size === 0) return;
      else if (open > 0 && clock.monotonicMs() >= leftoversAt) {
        leftoversAt = Infinity;
        const message = `finish waits for ${open} ${open === 1 ? 'task' : 'tasks'} that this program has not asked for; to cancel them, run: ${this.reporter.cancelCommand}`;
        this.reporter.notify({ kind: 'waiting', message });
      }
      this.settled = new Deferred();
      await Promise.race([this.replied.promise, this.settled.promise]);
    }
  }

  /** Resolves with false if the scheduler still has open tasks. */
  private async tryFinish(retentionMs: number | undefined): Promise<boolean> {
    try {
      return await this.send({ finish: { retention_ms: retentionMs } }, () => true);
    } catch (error) {
      if ((error as TepuiError).code === 'NOT_EMPTY') return false;
      throw error;
    }
  }

  private end(cause: TepuiError | 'closed' | 'removed'): void {
    if (this.failure !== null) return;
    const error = cause instanceof TepuiError ? cause : null;
    const failure = (this.failure = error ?? new TepuiError('SHUTTING_DOWN', 'the scheduler was closed'));
    this.reporter.close(cause === 'closed');
    this.results.rejectAll(inDoubt(failure), error === null);
    for (const call of this.calls) {
      if (error === null) call.promise.catch(() => undefined);
      call.reject(inDoubt(failure));
    }
    this.started.reject(failure);
    this.closing.abort(failure);
    this.replied.resolve();
    this.stream.close();
    this.requests.close();
    void this.tree.close().then(() => this.ended.resolve(error));
  }
}

/** Copies the error that ended a client, with the certainty `unknown`, because its tasks outlive it. */
function inDoubt(cause: TepuiError): TepuiError {
  return new TepuiError(cause.code, cause.message, { fields: cause.fields, cause, inDoubt: true });
}
