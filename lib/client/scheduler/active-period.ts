import { NO_FAILOVER_TIMEOUT_MS, TepuiError, type TimerHandle } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { schedulerHeadCodec, schedulerProgressCodec, type api } from '../../protocol/wire/index.js';
import type { ClientPorts } from '../connection.js';
import { Deferred } from '../deferred.js';
import { Framework } from '../framework.js';
import type { Tree } from '../tree/tree.js';
import type { Grant, TransactionOperation } from '../tree/types.js';
import { AttemptTracker } from './attempts.js';
import { PeriodTimers, type ActiveContext } from './context.js';
import { Launcher } from './launcher.js';
import { LaunchSender } from './launches.js';
import type { OpenTask, SchedulerTasks } from './tasks.js';
import type { FinishOptions, SchedulerCounts, SchedulerNotice, SchedulerOptions } from './types.js';
import { WaitReporter, type ListCapacities } from './waits.js';

const PROGRESS_INTERVAL_MS = 1_000;
/** How long `finish` waits for an earlier run's tasks before it says so. */
const LEFTOVERS_NOTICE_MS = 2_000;
const IDLE_NOTICE_MS = 10_000;

export interface ActivePeriodOptions {
  readonly options: SchedulerOptions;
  readonly ports: ClientPorts;
  readonly tree: Tree;
  readonly tasks: SchedulerTasks;
  readonly opened: api.OpenSchedulerReply;
  readonly grant: Grant;
  readonly listCapacities: ListCapacities;
  readonly notify: (notice: SchedulerNotice) => void;
}

/** One period in which this replica is the active one. Each of its calls is fenced by the same grant. */
export class ActivePeriod {
  private readonly opened: api.OpenSchedulerReply;
  private readonly grant: Grant;
  private readonly context: ActiveContext;
  private readonly launcher: Launcher;
  private readonly attempts: AttemptTracker;
  private readonly waits: WaitReporter;
  private readonly ending: Deferred<TepuiError | null> = new Deferred();
  private isProgressDue = false;
  private finishing: FinishOptions | null = null;
  private isTearingDown = false;
  private idleTimer: TimerHandle | null = null;
  private hasReportedIdle = false;

  constructor({ options, ports, tree, tasks, opened, grant, listCapacities, notify }: ActivePeriodOptions) {
    this.opened = opened;
    this.grant = grant;
    const { replicaName, signal: _signal, ...shared } = options;
    const framework = new Framework(
      {
        ...shared,
        ...(replicaName !== undefined && { hostname: replicaName }),
        id: opened.head!.framework_id,
        failoverTimeoutMs: NO_FAILOVER_TIMEOUT_MS,
        fence: grant,
        releaseFenceOnDisconnect: true,
        acknowledge: 'manual',
        handlers: {
          subscribed: () => this.attempts.reconcile(),
          offers: (offers) => this.launcher.offered(offers),
          rescind: (id) => this.launcher.rescinded(id),
          inverseOffers: (offers) => this.launcher.answerInverseOffers(offers),
          update: (status) => this.attempts.update(status),
        },
      },
      ports,
    );
    const context: ActiveContext = {
      options,
      path: opened.path,
      tasks,
      framework,
      tree,
      fence: grant.fence,
      timers: new PeriodTimers(ports.world.timers),
      wallMs: () => ports.world.clock.wallMs(),
      notify,
      progressed: () => this.progressed(),
      progressWrite: (counts) => this.progressWrite(counts),
      stepDown: (error) => this.end(error),
    };
    this.context = context;
    this.attempts = new AttemptTracker(context, {
      add: (task) => {
        this.launcher.add(task);
        this.waits.watch();
      },
      withdraw: (task) => this.launcher.withdraw(task),
      attemptEnded: () => this.launcher.attemptEnded(),
    });
    const launches = new LaunchSender(context, this.attempts);
    this.launcher = new Launcher(context, this.attempts, (assignment) => void launches.launch(assignment));
    this.waits = new WaitReporter(context, this.launcher.queue, listCapacities);
  }

  /** Resolves when the period is over: with null if the scheduler has finished, and otherwise with the cause. */
  get ended(): Promise<TepuiError | null> {
    return this.ending.promise;
  }

  /** Resolves once the framework is subscribed. Rejects with the cause if the period ends before that. */
  async start(): Promise<void> {
    const { framework, tasks } = this.context;
    const { signal } = this.grant;
    signal.throwIfAborted();
    signal.addEventListener('abort', () => this.end(asTepuiError(signal.reason)));
    void framework.whenEnded().then((error) => error !== null && this.end(error));
    for (const task of tasks.open.values()) this.adopt(task);
    await framework.start().catch(async (error: unknown) => {
      this.end(asTepuiError(error));
      throw await this.ended;
    });
    this.launcher.scheduleRound();
    this.progressed();
  }

  adopt(task: OpenTask): void {
    if (this.isTearingDown || this.context.timers.isOver) return;
    this.attempts.adopt(task);
    this.progressed();
  }

  /** Finishes the scheduler as soon as every task has a result. */
  finish(options: FinishOptions): void {
    this.finishing = options;
    this.attempts.stopAwaitingCallers();
    this.context.timers.after(LEFTOVERS_NOTICE_MS, () => this.reportLeftovers());
    this.progressed();
  }

  /** Ends the period, and resolves once its connections are closed. */
  close(): Promise<void> {
    this.end(new TepuiError('SHUTTING_DOWN', 'the scheduler was closed'));
    return this.context.framework.close();
  }

  private end(error: TepuiError | null): void {
    this.context.timers.end();
    this.ending.resolve(error);
    void this.context.framework.close();
  }

  private progressed(): void {
    const { timers, tasks } = this.context;
    // The program first gets its turn, in which a result may make it run another task.
    if (this.finishing !== null && tasks.open.size === 0) timers.after(0, () => void this.tearDown());
    this.watchIdleness();
    if (this.isProgressDue) return;
    this.isProgressDue = true;
    timers.after(PROGRESS_INTERVAL_MS, () => {
      this.isProgressDue = false;
      // The counts are only for operators, and the next change writes them again.
      this.context.tree.transaction([this.grant.fence, this.progressWrite()]).catch(() => undefined);
    });
  }

  /** A program that has forgotten `finish` would otherwise hang in silence. */
  private watchIdleness(): void {
    const { timers, tasks, notify } = this.context;
    this.idleTimer?.cancel();
    this.idleTimer = null;
    if (this.hasReportedIdle || this.finishing !== null || tasks.open.size > 0) return;
    this.idleTimer = timers.after(IDLE_NOTICE_MS, () => {
      this.hasReportedIdle = true;
      const message =
        'no task is waiting or running; the program stays the active replica until it calls finish or close';
      notify({ kind: 'idle', message });
    });
  }

  private reportLeftovers(): void {
    const { tasks, notify } = this.context;
    const leftovers = [...tasks.open.values()].filter(({ caller }) => caller === null);
    if (leftovers.length === 0) return;
    const { id } = leftovers[0]!.spec;
    const others = leftovers.length === 1 ? '' : ` and ${leftovers.length - 1} more`;
    const message = `finish waits for task ${JSON.stringify(id)}${others}, which an earlier run launched and this run has not asked for; if that is the same work, give it the same id in every run`;
    notify({ kind: 'waiting', id, message });
  }

  private progressWrite(counts: SchedulerCounts = this.context.tasks.counts): TransactionOperation {
    const { path } = this.context;
    const data = schedulerProgressCodec.encode({
      ...counts,
      uncommitted: 0,
      expired: 0,
      waits: counts.waiting === 0 ? [] : this.waits.waits,
    });
    return { op: 'set', path: `${path}/status`, data };
  }

  private async tearDown(): Promise<void> {
    const { framework, tasks, path } = this.context;
    if (this.isTearingDown || tasks.open.size > 0) return;
    this.isTearingDown = true;
    const { head, version } = this.opened;
    const data = schedulerHeadCodec.encode({
      ...head!,
      finished: true,
      retention_ms: this.finishing!.retentionMs ?? 0,
    });
    try {
      await framework.teardown({ transaction: [{ op: 'set', path, data, version }, this.progressWrite()] });
      this.end(null);
    } catch (error) {
      this.end(asTepuiError(error));
    }
  }
}
