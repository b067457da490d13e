import {
  LEVEL_OF,
  TepuiError,
  equalBytes,
  randomHex,
  utf8Encode,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import { commit, currentState } from '../../../consensus/replica/index.js';
import { wasRolledBackSince, type StateMachine } from '../../../consensus/state/index.js';
import { asTepuiError, type ServerStream } from '../../../protocol/net/index.js';
import { retryAdviceOf, type api } from '../../../protocol/wire/index.js';
import { beginAdoption } from '../compat/adopt.js';
import { summarizeZnodes } from '../compat/list.js';
import { readZnodeScheduler } from '../compat/stored.js';
import { headAt, missingScheduler, seesContent, seesScheduler } from '../directory.js';
import { refusedStep } from '../engine/inbox.js';
import { clientFault, lockLostError, removedError, restoredError } from '../engine/steps.js';
import type { RecordGroup, SchedulerHead } from '../records.js';
import { checkedSettings } from '../spec.js';
import { heldCount, summarize } from '../summary.js';
import { masterTransaction, deleteZnodeOp, fencePath, holdsLock } from '../znodes.js';
import { originOf, takeSteps, type CallSource } from './calls.js';
import { openScheduler, commitUntilResult, type SchedulerPlace } from './open.js';
import type { ApiContext } from './ports.js';
import { ReplyQueue } from './reply-queue.js';

const HEARTBEAT_MS = 1_000;
/** Changes that the client does not wait for, such as new task counts, are batched for this long. */
const COUNTS_MS = 100;
/**
 * How long a master may be silent or leaderless before it gives up on a stream. A client leaves after 5 s of silence, so a
 * later close does not show that the client has exited.
 */
const SILENT_MS = 3_000;
/** How long a replica keeps its lock after its stream has closed, so that it can move to another master. */
const RELEASE_GRACE_MS = 500;
/** How long this master retries steps, for example during an election, before it sends the client to another master. */
const RETRY_FOR_MS = 3_000;
const RETRY_MS = 25;

export interface StreamRegistry {
  /** Starts to pass the scheduler's changes to the stream, and returns a function that stops this. */
  follow(place: SchedulerPlace, stream: AttachedStream): () => void;
}

/** Serves one client's `Attach` stream: it takes the client's steps, and sends back answers, results and progress. */
export class AttachedStream {
  private readonly context: ApiContext;
  private readonly registry: StreamRegistry;
  private readonly stream: ServerStream<api.AttachRequest, api.AttachReply>;
  private readonly replies: ReplyQueue;
  private opened: {
    readonly place: SchedulerPlace;
    source: CallSource;
    readonly unfollow: () => void;
  } | null = null;
  /** The znode with which the replica won the scheduler's election. Null until this stream has activated the replica. */
  private contender: api.SchedulerStepActivate | null = null;
  private isHandling = false;
  private isSending = false;
  private isEndedByMaster = false;
  private sentMs: number;
  private leaderSeenMs: number;
  private timer: { readonly handle: TimerHandle; readonly dueMs: number } | null = null;

  constructor(context: ApiContext, registry: StreamRegistry, stream: AttachedStream['stream']) {
    this.context = context;
    this.registry = registry;
    this.stream = stream;
    this.replies = new ReplyQueue(context);
    this.sentMs = this.leaderSeenMs = context.clock.monotonicMs();
  }

  start(): void {
    this.stream.listen({
      message: (request) => void this.handle(request),
      ended: () => this.stream.end(),
      closed: () => this.closed(),
    });
  }

  get isClosed(): boolean {
    return this.stream.closed;
  }

  notify(notices: readonly api.AttachReplyNotice[]): void {
    if (this.replies.addNotices(notices)) this.sendWithin(COUNTS_MS);
  }

  recordChanged(group: RecordGroup, key: string): void {
    this.sendWithin(group !== 'NOTES' && this.replies.taskChanged(group, key) ? 0 : COUNTS_MS);
  }

  headChanged(): void {
    this.sendWithin(0);
  }

  fail(error: TepuiError): void {
    this.isEndedByMaster ||= !this.stream.closed;
    this.stream.fail(error);
  }

  private async handle(request: api.AttachRequest): Promise<void> {
    try {
      if (
        this.isHandling ||
        this.replies.hasAnswers ||
        (request.open === undefined) === (this.opened === null)
      )
        throw new TepuiError(
          'INVALID_ARGUMENT',
          'send `open` first, and each further request after the answers to the last',
        );
      this.isHandling = true;
      if (request.open !== undefined) await this.open(request.open);
      if (request.steps.length > 0 && !this.stream.closed) await this.take(request);
      this.isHandling = false;
      this.sendWithin(0);
    } catch (error) {
      this.fail(asTepuiError(error));
    }
  }

  private async open(open: api.AttachRequestOpen): Promise<void> {
    const { context, stream } = this;
    const { replica_id: replicaId, since_index: sinceIndex, scheduler = { name: '', id: '' } } = open;
    if (replicaId.length > 255)
      throw new TepuiError('INVALID_ARGUMENT', 'replica_id has more than 255 characters');
    if (Buffer.byteLength(open.run) > 255)
      throw new TepuiError('INVALID_ARGUMENT', 'the name of a run may have at most 255 bytes');
    const settings = open.settings && checkedSettings(open.settings);
    const origin = originOf(stream.caller, open.user, open.process_user);
    const place = await openScheduler(context, stream.caller.access, { ...open, scheduler, settings });
    if (stream.closed) return;
    const source: CallSource = {
      origin,
      replica_id: replicaId,
      since_index: sinceIndex === 0 && replicaId === '' ? context.replica.stateMachine.revision : sinceIndex,
      seen_index: 0,
      run: open.run,
      stream: randomHex(context.random, 8),
      ...(settings && { settings }),
    };
    this.opened = { place, source, unfollow: this.registry.follow(place, this) };
  }

  private async take({ steps, seen_index: seenIndex }: api.AttachRequest): Promise<void> {
    const { context, stream } = this;
    const opened = this.opened!;
    const deadlineMs = context.clock.monotonicMs() + RETRY_FOR_MS;
    for (;;) {
      try {
        const answers = await this.decide(steps, Math.max(1, seenIndex));
        const activation = steps.findLast(
          (step, i) => step.activate !== undefined && answers[i]!.refusal === undefined,
        );
        if (activation !== undefined) {
          this.contender = activation.activate!;
          const sinceIndex = opened.source.since_index || context.replica.stateMachine.revision;
          opened.source = { ...opened.source, since_index: sinceIndex };
        }
        return this.replies.addAnswers(steps, answers);
      } catch (cause) {
        const error = asTepuiError(cause);
        if (error.code === 'STALE_CONNECTION')
          throw new TepuiError('OVERLOADED', `${error.message}; send it again`);
        if (retryAdviceOf(error.code) === 'NEVER' || context.clock.monotonicMs() >= deadlineMs) throw error;
      }
      await new Promise<void>((resolve) => context.timers.after(RETRY_MS, resolve));
      if (stream.closed) return;
    }
  }

  private async decide(steps: readonly api.SchedulerStep[], seenIndex: number): Promise<api.StepAnswer[]> {
    const { context, stream } = this;
    const { source } = this.opened!;
    const head = this.currentHead(context.replica.stateMachine) ?? (await this.adopt(steps[0]!.activate));
    if (head instanceof TepuiError) return steps.map((step) => refusedStep(step, head));
    const finish = steps.findIndex((step) => step.finish !== undefined);
    const held = finish < 0 ? 0 : heldCount(context.replica.stateMachine, head.id);
    const answers = await takeSteps(
      context,
      stream.caller,
      head,
      { ...source, seen_index: seenIndex },
      steps,
      this,
    );
    if (held > 0 && answers[finish]!.refusal === undefined) {
      const message = `deleted ${held} waiting ${held === 1 ? 'task' : 'tasks'} that only an earlier replica had asked for`;
      this.notify([{ kind: 'reuse', id: '', message }]);
    }
    return answers;
  }

  /**
   * Begins to convert a scheduler that release 0.5.0 stored in znodes, and returns its new record. Returns an error instead
   * unless the step activates a replica that holds the lock.
   */
  private adopt(activate: api.SchedulerStepActivate | undefined): Promise<SchedulerHead | TepuiError> {
    const { replica, random } = this.context;
    const { access } = this.stream.caller;
    const { place, source } = this.opened!;
    return commitUntilResult<SchedulerHead | TepuiError>(replica, (state) => {
      const head = this.currentHead(state);
      if (head !== null) return head;
      if (activate === undefined) return missingScheduler(state, access, { name: place.name, id: '' });
      const { tree } = state;
      if (!holdsLock(tree, place.path, activate)) return lockLostError(place.name);
      const origin = { ...source.origin!, user: source.origin!.user || source.settings!.user };
      return beginAdoption(state, random, readZnodeScheduler(tree, place.path)!, {
        access,
        origin,
        activate,
        settings: source.settings!,
      });
    });
  }

  /**
   * Returns the scheduler's record, or null while it is still in the format of release 0.5.0. Throws if this client must
   * exit, for example after a removal.
   */
  private currentHead(state: StateMachine): SchedulerHead | null {
    const { place, source } = this.opened!;
    if (source.since_index !== 0 && wasRolledBackSince(source.since_index, state))
      throw restoredError(place.name);
    const head = headAt(state, place.name, place.path);
    if (head === null) {
      const old = readZnodeScheduler(state.tree, place.path);
      if (old?.stat.czxid === place.czxid && !old.head.removing) return null;
    }
    if (head?.czxid !== place.czxid) throw removedError(place.name);
    const fault = clientFault(state, head, source);
    if (fault !== null) throw fault;
    if (seesScheduler(this.stream.caller.access, head)) return head;
    throw new TepuiError(
      'PERMISSION_DENIED',
      `the caller's policies no longer cover scheduler ${place.name}`,
    );
  }

  private sendWithin(delayMs: number): void {
    const { clock, timers, slices } = this.context;
    if (this.opened === null || this.stream.closed) return;
    if (delayMs === 0) return slices.add(this.send, this.stream.caller.access.principal.name);
    const dueMs = clock.monotonicMs() + delayMs;
    if (this.timer !== null && this.timer.dueMs <= dueMs) return;
    this.timer?.handle.cancel();
    const handle = timers.after(delayMs, () => {
      this.timer = null;
      this.sendWithin(0);
    });
    this.timer = { handle, dueMs };
  }

  private readonly send = (): void => {
    if (this.isSending || this.stream.closed) return;
    this.isSending = true;
    this.sendReply().then(
      () => {
        this.isSending = false;
        this.sendWithin(this.replies.isDue ? 0 : this.replies.isStale ? COUNTS_MS : HEARTBEAT_MS);
      },
      (error: unknown) => this.fail(asTepuiError(error)),
    );
  };

  private async sendReply(): Promise<void> {
    const { context, stream, replies } = this;
    const { replica, clock } = context;
    const state = replica.stateMachine;
    if (replica.leadership().kind !== 'none' && (!replica.stale || replica.overloaded))
      this.leaderSeenMs = clock.monotonicMs();
    else if (clock.monotonicMs() - this.leaderSeenMs > SILENT_MS)
      throw new TepuiError('NO_LEADER', 'this master cannot reach a leader');
    const head = this.currentHead(state);
    const index = state.revision;
    const scheduler = head
      ? summarize(state, head, 'program')
      : summarizeZnodes(state, readZnodeScheduler(state.tree, this.opened!.place.path)!);
    const content = await replies.take(
      state,
      head,
      scheduler,
      head !== null && seesContent(stream.caller.access, head),
    );
    this.timer?.handle.cancel();
    this.timer = null;
    this.sentMs = clock.monotonicMs();
    if (!stream.write({ index, scheduler, keeps_runs: replica.allKnow(LEVEL_OF.schedulerRuns), ...content }))
      await new Promise<void>((resolve) => stream.drained(resolve));
  }

  /**
   * Releases the replica's lock when its client closes the stream, so that a standby need not wait for the znode
   * session to expire.
   */
  private closed(): void {
    const { clock, timers, replica } = this.context;
    const { opened, contender } = this;
    this.timer?.handle.cancel();
    opened?.unfollow();
    if (contender === null || this.isEndedByMaster || clock.monotonicMs() - this.sentMs > SILENT_MS) return;
    // Keep the lock if the listener closed the stream for an expired token, since the replica may return with a new
    // one.
    if (!this.stream.caller.access.allows('framework.call')) return;
    const path = fencePath(opened!.place.path);
    const release = async (): Promise<void> => {
      const fence = (await currentState(replica)).tree.get(path);
      if (fence === null || !equalBytes(fence.data, utf8Encode(opened!.source.stream))) return;
      const isSameStream = {
        op: 'check-czxid',
        path,
        czxid: fence.stat.czxid,
        version: fence.stat.version,
      } as const;
      await commit(replica, masterTransaction([isSameStream, deleteZnodeOp(contender.contender)]));
    };
    // If the release fails, the replica keeps its lock until its znode session expires.
    timers.after(RELEASE_GRACE_MS, () => void release().catch(() => undefined));
  }
}
