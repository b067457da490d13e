// Plans the steps that a scheduler's clients send, such as submit, cancel and forget. Each step is safe to repeat.
import { LEVEL_OF, TepuiError, utf8Encode } from '../../../base/primitives/index.js';
import {
  decodeCommand,
  wasRolledBackSince,
  type StateMachine,
  type TreeTransaction,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { OPEN_PHASES, countIn, hasLostFramework, idsIn, isPaused } from '../records.js';
import type { SchedulerHead, StoredTask } from '../records.js';
import { askedByAfterWatch, describeContinuation, isInRun, runFields, withRunEnded } from '../runs.js';
import { unknownTask } from '../task-info.js';
import { masterTransaction, createZnodeOp, deleteZnodeOp, fencePath, holdsLock } from '../znodes.js';
import { StaleRequest } from './forgotten.js';
import { resumed, write, type PlanningContext } from './planning.js';
import { timeLimit } from './ports.js';
import { planSubmission } from './submissions.js';

const SLICE_MS = 4;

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
  if (step.watch !== undefined) return planRelease(context, task);
  if (step.forget !== undefined && task === null) return true;
  context.forgotten.checkNotSince(draft, id, call.seen_index);
  if (submit !== undefined) return planSubmission(context, task, { ...submit, prepared, transaction });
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

function planActivation(context: PlanningContext, { contender, token }: api.SchedulerStepActivate): boolean {
  const { ports, draft, call, remarks } = context;
  const { state, head, nowMs } = draft;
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
  const replica = { ...call, token };
  // A leader of release 0.6.0 would drop the run from the record.
  const run = ports.replica.allKnow(LEVEL_OF.schedulerRuns) ? runFields(head, replica, nowMs) : null;
  const continuation = run && describeContinuation(head, replica, nowMs);
  if (continuation !== null) remarks.notify('reuse', continuation);
  write(context, transaction, () =>
    draft.setHead({ ...base, ...run, replica_id: call.replica_id, settings: call.settings! }),
  );
  return true;
}

function planFinish(context: PlanningContext, finish: api.SchedulerStepFinish): boolean {
  const { draft, call, held } = context;
  const { state, head } = draft;
  const ended = withRunEnded(head, state.revision);
  const endRun = (): boolean => {
    if (isInRun(head)) write(context, null, () => draft.setHead(ended));
    return true;
  };
  if (head.finished_ms > 0) return endRun();
  if (!held.isComplete) return false;
  const open = countIn(state, head.id, OPEN_PHASES) - held.ids.size;
  const uncommitted = idsIn(state, head.id, 'UNCOMMITTED');
  if (held.ids.size > 0 && (open === 0 || finish.leave_open_tasks)) {
    deleteHeldTasks(context);
    return false;
  }
  if (open > 0 && finish.leave_open_tasks) return endRun();
  if (open > 0 && open === uncommitted.size && call.replica_id !== '') {
    const [id] = uncommitted;
    const which = `task ${JSON.stringify(id)}${open === 1 ? '' : ` and ${open - 1} more`}`;
    const message = `scheduler ${head.name} cannot finish, because the writes of withResult have not been committed for ${which}; run it again with withResult, or forget it`;
    throw new TepuiError('RESULT_PENDING', message);
  }
  if (open > 0)
    throw new TepuiError('NOT_EMPTY', `scheduler ${head.name} has ${open} tasks without a result`);
  write(context, null, () =>
    draft.setHead({ ...ended, finished_ms: Math.max(1, draft.nowMs), retention_ms: finish.retention_ms }),
  );
  return true;
}

/** Deletes as many of the tasks that are held back as fit into the commit and into a slice of time. */
function deleteHeldTasks({ ports, draft, held, forgotten }: PlanningContext): void {
  const hasTime = timeLimit(ports, SLICE_MS);
  for (const id of held.ids) {
    forgotten.add(draft, id);
    draft.delete(draft.read(id, ['WAITING'])!);
    if (draft.isFull || !hasTime()) return;
  }
}

/** Releases an open task that a client now waits for, if a replica holds it back or could later. */
function planRelease(context: PlanningContext, task: StoredTask | null): boolean {
  const { draft, call } = context;
  if (task?.phase !== 'WAITING' && task?.phase !== 'RUNNING') return true;
  const askedBy = askedByAfterWatch(draft.head, task, call.replica_id);
  if (askedBy !== task.record.asked_by)
    write(context, null, () => draft.put(task, task.phase, { ...task.record, asked_by: askedBy }));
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
