import {
  TepuiError,
  equalBytes,
  exactBackoffMs,
  type FrameworkId,
  type SliceQueue,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import { answerWrite, inverseOffers } from '../../../cluster/master/hosted/index.js';
import { inThisTerm, encodeCharged, type ProposalOutcome } from '../../../consensus/replica/index.js';
import { isHosted, type PlainCommand } from '../../../consensus/state/index.js';
import { NOBODY, accountNamed, schedulerOwnerAt } from '../../../protocol/auth/index.js';
import { ZnodeImport } from '../compat/adopt.js';
import { countIn, expiryOf, frameworkOf, hasLostFramework, headById, idsIn, isPaused } from '../records.js';
import type { RecordGroup, SchedulerHead } from '../records.js';
import { contenderCount } from '../summary.js';
import { RunningAttempts } from './attempts.js';
import { CommitDraft } from './draft.js';
import { HeldTasks } from './held-tasks.js';
import { ImageTags } from './image-tags.js';
import { Inbox, errorOfOutcome } from './inbox.js';
import { frameworkInfo } from './launch-info.js';
import { Launcher, launchCapacity } from './launcher.js';
import { timeLimit, type SchedulerPorts } from './ports.js';
import type { QueueQuota } from './quota.js';
import { ResultSweep, planRemovalStep, planTeardown } from './retention.js';
import { removedError } from './steps.js';
import { planWaits } from './waits.js';

const TICK_MS = 1_000;
/** How often the reasons why tasks wait are recomputed while neither the scheduler nor an agent changes. */
const SETTLED_WAITS_MS = 15_000;
const SLICE_MS = 4;
/** A new leader launches after this long even if it has not read all waiting tasks, and so may miss a higher priority. */
const LOADING_MS = 300;
const FAILURE_BACKOFF = { firstMs: 5, maxMs: 1_000 };
/** The longest timer. A longer wait is split into parts, since the wall clock can jump. */
const LONGEST_WAIT_MS = 60_000;
const INVERSE_OFFER_MS = 30_000;

/** What all schedulers' queues share during one leader's term. */
export interface QueueContext {
  readonly ports: SchedulerPorts;
  readonly term: number;
  readonly slices: SliceQueue;
  readonly quota: QueueQuota;
  /** Returns the cluster's time, in ms since the Unix epoch. */
  nowMs(): number;
  /** Returns a number that changes whenever an agent changes. */
  agentEpoch(): number;
}

/**
 * Runs one scheduler on the leader. It works in steps, each of which plans one commit from the state and waits for its
 * outcome. In memory it keeps only an index of the waiting and running tasks, which it builds from their records.
 */
export class SchedulerQueue {
  readonly id: string;
  readonly name: string;
  readonly inbox: Inbox;
  private readonly context: QueueContext;
  private readonly attempts: RunningAttempts;
  private readonly launcher: Launcher;
  private readonly images: ImageTags;
  private readonly held = new HeldTasks();
  private readonly sweep = new ResultSweep();
  /** The team or principal that this queue's CPU time is charged to, so that teams take turns however many schedulers each has. */
  private readonly source: string;
  private readonly account: number;
  private readonly startedMs: number;
  /** The ids of the tasks whose records have changed since they were indexed. */
  private readonly unread: Set<string> = new Set();
  /** The running and the waiting tasks that this leader has yet to index. */
  private readonly unloaded: { running: Iterator<string> | null; waiting: Iterator<string> | null };
  private adoption: ZnodeImport | null = null;
  /** The scheduler's record as of the last check that its framework matches it. Null if a check is due. */
  private reconciled: SchedulerHead | null = null;
  private timer: { readonly handle: TimerHandle; readonly dueMs: number } | null = null;
  private tickMs = 0;
  private waitsDueMs = 0;
  private agentEpoch: number;
  /** The `replica_number` for which the waiting tasks are indexed. */
  private replicaNumber: number;
  private attendedMs: number;
  private hasInverseOffers = true;
  private failures = 0;
  private isCommitting = false;
  private isStopped = false;

  constructor(context: QueueContext, head: SchedulerHead) {
    const { ports } = context;
    const state = ports.replica.stateMachine;
    this.context = context;
    this.id = head.id;
    this.name = head.name;
    this.source = head.team || head.principal;
    this.account = accountNamed(schedulerOwnerAt(head.path));
    this.replicaNumber = head.replica_number;
    this.images = new ImageTags(ports, {
      reread: (ids) => {
        for (const id of ids) this.unread.add(id);
        this.waitsDueMs = 0;
        this.wake();
      },
    });
    this.inbox = new Inbox({ ports, quota: context.quota, held: this.held, images: this.images });
    this.attempts = new RunningAttempts(ports, this.wake);
    this.launcher = new Launcher(
      ports,
      { wake: this.wake, reread: (id) => this.unread.add(id) },
      this.attempts,
      this.images,
    );
    const ids = (group: RecordGroup): Iterator<string> => idsIn(state, head.id, group).values();
    this.unloaded = { running: ids('RUNNING'), waiting: ids('WAITING') };
    this.startedMs = this.attendedMs = ports.clock.monotonicMs();
    this.agentEpoch = context.agentEpoch();
  }

  readonly wake = (): void => {
    if (!this.isCommitting && !this.isStopped) this.context.slices.add(this.step, this.source);
  };

  recordChanged(group: RecordGroup, id: string, head: SchedulerHead | null): void {
    if (group === 'WAITING' || group === 'RUNNING') this.unread.add(id);
    else if (head !== null && (group === 'SUCCEEDED' || group === 'FAILED'))
      this.sweep.resultAdded(this.context.nowMs(), head.settings.task_retention_ms || Infinity);
  }

  taskChanged(taskId: string): void {
    this.attempts.touch(taskId);
    this.wake();
  }

  frameworkChanged(): void {
    this.reconciled = null;
    this.wake();
  }

  inverseOfferChanged(): void {
    this.hasInverseOffers = true;
    this.wake();
  }

  stop(error: TepuiError): void {
    this.isStopped = true;
    this.context.slices.remove(this.step, this.source);
    this.timer?.handle.cancel();
    this.attempts.stop();
    this.launcher.stop();
    this.images.clear();
    this.inbox.failAll(error);
  }

  private readonly step = (): void => {
    const { ports, term, quota } = this.context;
    const state = ports.replica.stateMachine;
    const head = headById(state, this.id);
    if (head === null || this.isCommitting) return;
    quota.update(state, this.id, head);
    const draft = new CommitDraft(state, head, term, this.context.nowMs());
    const hasMore =
      head.removing || head.adoption !== undefined ? this.planTransition(draft) : this.plan(draft);
    this.images.startLookups(draft);
    if (!draft.isEmpty) return this.commit(draft);
    this.inbox.settle();
    if (hasMore || !this.inbox.isEmpty) this.wake();
  };

  /**
   * Plans one commit of a removal, or of a conversion from release 0.5.0's format. A conversion first takes over the
   * framework, so that no old replica acts for it.
   */
  private planTransition(draft: CommitDraft): boolean {
    const { ports } = this.context;
    const { head } = draft;
    this.launcher.request(null);
    if (head.removing) this.inbox.failAll(removedError(head.name));
    if (head.adoption !== undefined && head.finished_ms === 0 && this.subscribe(draft)) return true;
    if (head.removing) planRemovalStep(draft, timeLimit(ports, SLICE_MS));
    else
      (this.adoption ??= new ZnodeImport()).step(draft, (path) =>
        ports.logger.warn({ path }, "a znode of an adopted scheduler is no task's record, and is dropped"),
      );
    return true;
  }

  /** Plans one commit, and returns whether work is left over. */
  private plan(draft: CommitDraft): boolean {
    const { attempts, launcher, unloaded } = this;
    const { ports } = this.context;
    const { state, head } = draft;
    if (this.reconcile(draft)) return true;
    if (head.replica_number !== this.replicaNumber) this.replicaChanged(head);
    const isIndexed = this.index(draft);
    this.held.isComplete = isIndexed && unloaded.waiting === null;
    this.inbox.plan(draft);
    if (!isIndexed) return true;
    this.held.plan(draft);
    attempts.plan(draft);
    const isLoading = unloaded.waiting !== null && ports.clock.monotonicMs() - this.startedMs < LOADING_MS;
    const mayLaunch = !isLoading && head.finished_ms === 0 && !isPaused(state, head);
    if (mayLaunch) launcher.plan(draft, launchCapacity(draft));
    if (!draft.isFull) this.planPeriodic(draft);
    // Ask for offers only if `max_running` leaves room. Those that arrive during a commit wait for the next step.
    const hasSpace = launchCapacity(draft) > 0;
    launcher.request(mayLaunch && hasSpace ? (head.framework_id as FrameworkId) : null);
    this.setTimer(draft);
    return (
      unloaded.waiting !== null ||
      attempts.hasChanges ||
      this.unread.size > 0 ||
      this.sweep.dueMs <= draft.nowMs
    );
  }

  /** No task is launched until those of the earlier replica have been read again, and so are held back. */
  private replicaChanged(head: SchedulerHead): void {
    this.replicaNumber = head.replica_number;
    for (const id of this.held.candidates) this.unread.add(id);
    this.images.clear();
  }

  /** Creates, updates or tears down the framework to match the scheduler's record. Returns whether that needs a commit. */
  private reconcile(draft: CommitDraft): boolean {
    const { state, head } = draft;
    if (this.reconciled === head) return false;
    if (head.finished_ms > 0) planTeardown(draft);
    else if (!hasLostFramework(state, head)) this.subscribe(draft);
    // Store the pause in the scheduler's record, since the masters forget a framework some time after its teardown.
    else if (!head.paused) draft.setHead({ ...head, paused: true });
    if (!draft.isEmpty) return true;
    this.reconciled = head;
    this.sweep.restart();
    this.attempts.touchAll();
    for (const { taskId } of state.tasks.namesOf(head.framework_id as FrameworkId, () => true))
      this.attempts.touch(taskId);
    return false;
  }

  private subscribe(draft: CommitDraft): boolean {
    const { state, head, term } = draft;
    const framework = frameworkOf(state, head);
    if (hasLostFramework(state, head)) return false;
    // A framework from release 0.5.0 keeps its user, since its tasks that have yet to start will run as that user.
    const info = frameworkInfo(head, framework?.user ?? (head.settings.user || NOBODY));
    const kept = { ...info, ...(framework?.principal && { principal: framework.principal }) };
    const command = this.context.ports.master.hosted.subscription(
      head.framework_id as FrameworkId,
      kept,
      term,
    );
    if (isHosted(framework) && equalBytes(framework!.spec, command.spec)) return false;
    draft.propose(command);
    return true;
  }

  /** Indexes changed task records, and more of those not read yet. Returns whether every running task is indexed. */
  private index(draft: CommitDraft): boolean {
    const { unread, unloaded } = this;
    const hasTime = timeLimit(this.context.ports, SLICE_MS);
    for (const id of unread) {
      unread.delete(id);
      this.indexTask(draft, id);
      if (!hasTime()) break;
    }
    for (const group of ['running', 'waiting'] as const) {
      while (unloaded[group] !== null && unread.size === 0) {
        const next = unloaded[group].next();
        if (next.done === true) unloaded[group] = null;
        else this.indexTask(draft, next.value);
        if (!hasTime()) return unloaded.running === null;
      }
    }
    return unread.size === 0;
  }

  private indexTask(draft: CommitDraft, id: string): void {
    const { attempts, launcher } = this;
    const task = draft.read(id, ['WAITING', 'RUNNING']);
    launcher.delete(id);
    if (attempts.delete(id) || task?.phase === 'RUNNING') launcher.runningChanged();
    const isHeld = this.held.sort(draft.head, id, task);
    const awaitsImage = this.images.sort(draft, id, isHeld ? null : task);
    if (task?.phase === 'RUNNING') attempts.add(task);
    else if (task !== null && !isHeld && !awaitsImage) launcher.add(task, draft.nowMs);
  }

  private planPeriodic(draft: CommitDraft): void {
    const { ports } = this.context;
    const { state, head } = draft;
    const nowMs = ports.clock.monotonicMs();
    if (this.hasInverseOffers) this.declineInverseOffers(draft);
    if (nowMs >= this.tickMs) {
      this.tickMs = nowMs + TICK_MS;
      const epoch = this.context.agentEpoch();
      const haveAgentsChanged = epoch !== this.agentEpoch;
      this.launcher.unpark(haveAgentsChanged);
      this.agentEpoch = epoch;
      this.attempts.acknowledgeRunning(state, head.framework_id);
      if (haveAgentsChanged || nowMs >= this.waitsDueMs)
        this.waitsDueMs = planWaits(ports, draft, this.launcher, this.images) ? nowMs + SETTLED_WAITS_MS : 0;
      if (contenderCount(state.tree, head.path) > 0) this.attendedMs = nowMs;
    }
    const { abandoned_after_ms: abandonedMs } = head.settings;
    const isAbandoned = abandonedMs > 0 && nowMs - this.attendedMs > abandonedMs + TICK_MS;
    const isExpired = expiryOf(head) > 0 && expiryOf(head) <= draft.nowMs;
    if (isAbandoned || isExpired) draft.setHead({ ...head, removing: true });
    else this.sweep.plan(draft, timeLimit(ports, SLICE_MS));
  }

  /**
   * Declines all inverse offers for now. An inverse offer exists only while an attempt runs on its agent, so it can
   * never be accepted.
   */
  private declineInverseOffers(draft: CommitDraft): void {
    const { state, head, nowMs } = draft;
    const frameworkId = head.framework_id as FrameworkId;
    this.hasInverseOffers = false;
    const ids = inverseOffers(state, frameworkId).map(({ agentId, version }) => ({
      value: `${agentId}-I${version}`,
    }));
    const command = answerWrite(state, frameworkId, {
      status: 'DECLINE',
      ids,
      nowMs,
      refuseMs: INVERSE_OFFER_MS,
    });
    if (command.writes.length > 0) draft.propose({ ...command, term: draft.term });
  }

  /** Schedules a step for when something is next due. An idle scheduler has no timer. */
  private setTimer({ state, head, nowMs }: CommitDraft): void {
    const { clock, timers } = this.context.ports;
    const hasWork =
      countIn(state, head.id, ['WAITING', 'RUNNING']) +
        state.tasks.countOfFramework(head.framework_id as FrameworkId) >
      this.held.ids.size;
    const ticks = hasWork || head.settings.abandoned_after_ms > 0;
    const monotonicMs = clock.monotonicMs();
    const waitMs = Math.min(
      ticks ? this.tickMs - monotonicMs : Infinity,
      (expiryOf(head) || Infinity) - nowMs,
      this.sweep.dueMs - nowMs,
    );
    const delayMs = Math.max(1, Math.min(Math.ceil(waitMs), LONGEST_WAIT_MS));
    if (waitMs === Infinity || (this.timer?.dueMs ?? Infinity) <= monotonicMs + delayMs + 1) return;
    this.timer?.handle.cancel();
    const handle = timers.after(delayMs, () => {
      this.timer = null;
      this.wake();
    });
    this.timer = { handle, dueMs: monotonicMs + delayMs };
  }

  private commit(draft: CommitDraft): void {
    const commands = draft.finish();
    let [left, isUnknown, hasFailed] = [commands.length, false, false];
    this.isCommitting = true;
    this.waitsDueMs = 0;
    this.attempts.acknowledgeEnded(draft.state, draft.head.framework_id);
    for (const { command, listeners } of commands) {
      this.propose(command, (outcome) => {
        for (const listener of listeners) listener(outcome);
        isUnknown ||= outcome.kind === 'unknown';
        // A refusal of one of the program's own operations is reported to the program, and is no failure of the queue.
        const isOwn =
          outcome.kind === 'applied' && !outcome.result.ok && outcome.result.operation !== undefined;
        hasFailed ||= errorOfOutcome(outcome) !== null && !(isOwn && listeners.length > 0);
        if (--left > 0) return;
        if (isUnknown) this.awaitEarlierCommands(() => this.committed(draft, true));
        else this.committed(draft, hasFailed);
      });
    }
  }

  /**
   * Calls `done` once no earlier command can still be applied. It commits an empty write to find out, since commands are
   * applied in order or never.
   */
  private awaitEarlierCommands(done: () => void): void {
    const { ports, term } = this.context;
    this.propose({ kind: 'records-write', term, writes: [] }, (outcome) => {
      if (outcome.kind === 'applied') done();
      else
        ports.timers.after(
          FAILURE_BACKOFF.maxMs,
          () => void (this.isStopped || this.awaitEarlierCommands(done)),
        );
    });
  }

  private propose(command: PlainCommand, done: (outcome: ProposalOutcome) => void): void {
    const { replica } = this.context.ports;
    replica.proposeWhile(
      inThisTerm(replica),
      encodeCharged(replica, command, this.account),
      (outcome) => void (this.isStopped || done(outcome)),
    );
  }

  private committed(draft: CommitDraft, hasFailed: boolean): void {
    this.inbox.settle();
    const resume = (): void => {
      this.isCommitting = false;
      this.wake();
    };
    this.failures = hasFailed ? this.failures + 1 : 0;
    if (!hasFailed) return resume();
    for (const id of draft.touched) this.unread.add(id);
    this.sweep.restart();
    this.adoption = null;
    this.hasInverseOffers = true;
    this.context.ports.timers.after(exactBackoffMs(FAILURE_BACKOFF, this.failures - 1), resume);
  }
}
