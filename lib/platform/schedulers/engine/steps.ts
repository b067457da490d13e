// Plans the steps that a scheduler's clients send, such as submit, cancel and forget. Each step is safe to repeat.
import { isDeepStrictEqual } from 'node:util';
import { TepuiError, randomHex, utf8Encode } from '../../../base/primitives/index.js';
import {
  decodeCommand,
  historyStart,
  wasRolledBackSince,
  type StateMachine,
  type TreeTransaction,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  OPEN_PHASES,
  countIn,
  hasLostFramework,
  idsIn,
  isPaused,
  taskCodec,
  withDefaults,
} from '../records.js';
import type { SchedulerHead, StoredTask, TaskRecord } from '../records.js';
import { differingField, hasOtherLimits, identityDigest } from '../spec.js';
import { unknownTask } from '../task-info.js';
import { masterTransaction, createZnodeOp, deleteZnodeOp, fencePath, holdsLock } from '../znodes.js';
import type { CommitDraft, Decided } from './draft.js';
import { StaleRequest, type ForgottenIds } from './forgotten.js';
import { checkLaunchable } from './launch-info.js';
import type { SchedulerPorts } from './ports.js';
import type { QueueQuota } from './quota.js';

export interface PlanningContext {
  readonly ports: SchedulerPorts;
  readonly draft: CommitDraft;
  readonly call: api.SchedulerCall;
  readonly quota: QueueQuota;
  readonly forgotten: ForgottenIds;
  /** Returns a listener that turns the outcome of the step's command into the step's answer. A step calls it at most once. */
  readonly listener: () => Decided;
}

type Caller = Pick<api.SchedulerCall, 'replica_id' | 'since_index'>;

/** Returns the error that ends a client after a restore, a removal, a teardown or another replica's takeover, or null. */
export function clientFault(state: StateMachine, head: SchedulerHead, caller: Caller): TepuiError | null {
  const { name } = head;
  if (caller.since_index !== 0 && wasRolledBackSince(caller.since_index, state)) return restoredError(name);
  if (head.removing) return removedError(name);
  if (caller.replica_id === '' || caller.since_index === 0) return null;
  if (head.replica_id !== caller.replica_id) {
    const message = `another replica of scheduler ${name} has been active meanwhile, so what this one has read may be stale; start the program again`;
    return new TepuiError('FENCED', message);
  }
  if (!hasLostFramework(state, head)) return null;
  const message = `the framework of scheduler ${name} was torn down; start the program again to go on with its tasks`;
  return new TepuiError('FRAMEWORK_REMOVED', message);
}

export function restoredError(name: string): TepuiError {
  const message = `the cluster was restored, so scheduler ${name} may have lost tasks, results and writes that this program has seen; start the program again`;
  return new TepuiError('RESTORED', message);
}

export function lockLostError(name: string): TepuiError {
  return new TepuiError('LOCK_LOST', `this replica does not have the lock of scheduler ${name}`);
}

export function removedError(name: string): TepuiError {
  return new TepuiError('FRAMEWORK_REMOVED', `scheduler ${name} has been removed`);
}

export function taskIdOf({ submit, watch, cancel, forget, commit }: api.SchedulerStep): string {
  return submit?.spec?.id ?? watch ?? cancel ?? forget ?? commit?.id ?? '';
}

/** Plans a step, or returns false if it must wait for the next commit. Throws a TepuiError to refuse it. */
export function planStep(context: PlanningContext, prepared: api.SchedulerCallStep): boolean {
  const { draft, call } = context;
  const step = prepared.step!;
  const { submit, activate, finish } = step;
  if (activate !== undefined) return draft.isEmpty && planActivation(context, activate);
  if (call.replica_id !== '' && call.replica_id !== draft.head.replica_id)
    throw new TepuiError('FENCED', `this replica of scheduler ${draft.head.name} is not the active one`);
  if (finish !== undefined) return draft.isEmpty && planFinish(context, finish);
  const id = taskIdOf(step);
  if (draft.touched.has(id)) return false;
  const task = draft.read(id);
  const transaction =
    prepared.transaction.length === 0 ? null : (decodeCommand(prepared.transaction) as TreeTransaction);
  if (step.forget !== undefined && task === null) return true;
  context.forgotten.checkNotSince(draft, id, call.seen_index);
  if (submit !== undefined)
    return planSubmission(context, task, { ...submit, derived: prepared.derived, transaction });
  if (step.commit !== undefined) {
    // Reset `ended_ms`, since the retention counts from it, and must not have run out while the result was uncommitted.
    if (task?.phase === 'UNCOMMITTED')
      write(context, transaction, () => draft.storeResult(task, { ...task.record, ended_ms: draft.nowMs }));
  } else if (task === null) {
    // Record the id, so that a delayed duplicate of this request cannot cancel a task that is submitted later.
    if (call.seen_index !== 0) write(context, null, () => context.forgotten.add(draft, id, 'missed'));
    throw unknownTask(draft.head, id);
  } else if (step.cancel !== undefined) planCancellation(context, task);
  else planForgetting(context, task);
  return true;
}

function write(
  { draft, listener }: PlanningContext,
  transaction: TreeTransaction | null,
  plan: () => void,
): void {
  const planAndListen = (): void => {
    plan();
    draft.whenDecided(listener());
  };
  if (transaction === null) planAndListen();
  else draft.transact(() => transaction, planAndListen);
}

/** Returns the record of a finished or paused scheduler that resumes, with a new framework if the old one has ended. */
function resumed({ draft: { state, head }, ports }: PlanningContext): SchedulerHead {
  const needsFramework = head.finished_ms > 0 || hasLostFramework(state, head);
  const frameworkId = needsFramework ? randomHex(ports.random, 16) : head.framework_id;
  const open = { finished_ms: 0, retention_ms: 0, paused: false, history_start: historyStart(state) };
  return { ...head, ...open, framework_id: frameworkId };
}

function planActivation(context: PlanningContext, { contender, token }: api.SchedulerStepActivate): boolean {
  const { draft, call } = context;
  const { state, head } = draft;
  const { tree } = state;
  if (!holdsLock(tree, head.path, { contender, token })) throw lockLostError(head.name);
  const [fence, data, stream] = [fencePath(head.path), `${head.path}/data`, utf8Encode(call.stream)];
  const hasFence = tree.exists(fence) !== null;
  const isSame = head.replica_id === call.replica_id;
  const transaction = masterTransaction([
    { op: 'check-czxid', path: contender, czxid: token, version: -1 },
    ...(hasFence && !isSame ? [deleteZnodeOp(fence)] : []),
    hasFence && isSame ? { op: 'set', path: fence, data: stream, version: -1 } : createZnodeOp(fence, stream),
    ...(tree.exists(data) === null ? [createZnodeOp(data)] : []),
  ]);
  const base = isPaused(state, head) ? resumed(context) : head;
  write(context, transaction, () =>
    draft.setHead({ ...base, replica_id: call.replica_id, settings: call.settings! }),
  );
  return true;
}

function planFinish(
  context: PlanningContext,
  { retention_ms: retentionMs }: api.SchedulerStepFinish,
): boolean {
  const { draft, call } = context;
  const { state, head } = draft;
  if (head.finished_ms > 0) return true;
  const open = countIn(state, head.id, OPEN_PHASES);
  const uncommitted = idsIn(state, head.id, 'UNCOMMITTED');
  if (open > 0 && open === uncommitted.size && call.replica_id !== '') {
    const [id] = uncommitted;
    const which = `task ${JSON.stringify(id)}${open === 1 ? '' : ` and ${open - 1} more`}`;
    const message = `scheduler ${head.name} cannot finish, because the writes of withResult have not been committed for ${which}; run it again with withResult, or forget it`;
    throw new TepuiError('RESULT_PENDING', message);
  }
  if (open > 0)
    throw new TepuiError('NOT_EMPTY', `scheduler ${head.name} has ${open} tasks without a result`);
  write(context, null, () =>
    draft.setHead({ ...head, finished_ms: Math.max(1, draft.nowMs), retention_ms: retentionMs }),
  );
  return true;
}

interface Submission extends api.SchedulerStepSubmit {
  readonly derived: boolean;
  readonly transaction: TreeTransaction | null;
}

function planSubmission(context: PlanningContext, task: StoredTask | null, submission: Submission): boolean {
  const { draft, call, ports } = context;
  const { state, head } = draft;
  const spec = submission.spec!;
  if (task?.phase === 'EXPIRED') {
    if (task.record.identity === identityDigest(head.salt, spec)) return true;
    const message =
      'it was already given for other work, whose result has expired; use a new id, or forget the task';
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  const field = task && differingField(task.record.spec, spec);
  if (field !== null) {
    const message = `it was already given with another value for ${field}; use a new id for other work, or forget the task`;
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  const runsAgain =
    task?.phase === 'FAILED' &&
    submission.derived &&
    task.record.derived &&
    hasOtherLimits(task.record.spec, spec);
  if (task !== null && !runsAgain)
    return (OPEN_PHASES.includes(task.phase) ? planJoin : planLateWrites)(context, task, submission);
  const resumes = head.finished_ms > 0 || isPaused(state, head);
  if (resumes && !draft.isEmpty) return false;
  const origin = { ...call.origin!, user: call.origin!.user || head.settings.user };
  const { derived, with_result: withResult } = submission;
  const fresh = withDefaults(taskCodec, {
    spec,
    origin,
    derived,
    with_result: withResult,
    submitted_ms: draft.nowMs,
  });
  const record = { ...fresh, agent_protocol: checkLaunchable(ports, head, fresh) };
  context.quota.checkSpace(draft);
  // Leave out the program's writes for a repeated task, since they committed with its first submission.
  write(context, task === null ? submission.transaction : null, () => {
    if (task !== null) context.forgotten.add(draft, task.id);
    if (resumes) draft.setHead(resumed(context));
    draft.enqueue(task, record);
  });
  return true;
}

/**
 * Handles a repeated submission of a task that has no result yet. Later attempts get the new spec's limits, provided that
 * the caller could launch the task.
 */
function planJoin(context: PlanningContext, task: StoredTask, submission: Submission): boolean {
  const { draft, call, ports } = context;
  const { state, head } = draft;
  const { phase, record } = task;
  if (record.with_result && !submission.with_result && submission.watch && call.replica_id !== '')
    throw new TepuiError(
      'RESULT_PENDING',
      'it was submitted with withResult; give that again, or forget the task',
    );
  const resumes = isPaused(state, head);
  if (resumes && !draft.isEmpty) return false;
  const spec = phase === 'UNCOMMITTED' ? record.spec : submission.spec!;
  const origin = { ...call.origin!, user: record.origin.user, process_user: record.origin.process_user };
  // A program's tasks move to its new token, so that revoking the old token does not fail them.
  const isOwn = origin.principal === record.origin.principal;
  let next: TaskRecord = { ...record, with_result: record.with_result || submission.with_result };
  if (
    !isDeepStrictEqual(spec, record.spec) ||
    (isOwn && phase !== 'UNCOMMITTED' && !isDeepStrictEqual(origin, record.origin))
  ) {
    next = { ...next, spec, ...(isOwn && { origin }) };
    checkLaunchable(ports, head, { ...next, origin });
  }
  if (!resumes && isDeepStrictEqual(next, record)) return true;
  write(context, null, () => {
    if (resumes) draft.setHead(resumed(context));
    draft.put(task, phase, next);
  });
  return true;
}

/**
 * Handles a repeated submission of a task that has a result. If it is the first with `withResult`, and the scheduler is not
 * finished, the task becomes UNCOMMITTED, so that those writes commit too.
 */
function planLateWrites(context: PlanningContext, task: StoredTask, submission: Submission): boolean {
  const { draft } = context;
  if (submission.with_result && !task.record.with_result && draft.head.finished_ms === 0)
    write(context, null, () =>
      draft.put(task, 'UNCOMMITTED', { ...task.record, with_result: true, order: 0 }),
    );
  return true;
}

function planCancellation(context: PlanningContext, task: StoredTask): void {
  const { draft } = context;
  const { produced: _ofEarlierAttempt, ...record } = { ...task.record, cancelled: true };
  const outcome = { state: 'TASK_KILLED', reason: '', message: 'cancelled while it waited' };
  if (task.phase === 'WAITING') write(context, null, () => draft.end(task, { ...record, outcome }));
  else if (task.phase === 'RUNNING' && !task.record.cancelled)
    write(context, null, () => draft.put(task, 'RUNNING', record));
}

function planForgetting(context: PlanningContext, task: StoredTask): void {
  const { draft, call } = context;
  if (task.phase === 'WAITING' || task.phase === 'RUNNING')
    throw new TepuiError(
      'NOT_EMPTY',
      `task ${JSON.stringify(task.id)} has not ended; cancel it, and wait for its result`,
    );
  // Forgetting an unknown id leaves no trace, so only this check keeps a delayed duplicate of that step from deleting a
  // later result.
  if (call.seen_index !== 0 && call.seen_index < task.version)
    throw new StaleRequest('STALE_CONNECTION', 'the task has ended since this request was sent');
  write(context, null, () => {
    context.forgotten.add(draft, task.id);
    draft.delete(task);
  });
}
