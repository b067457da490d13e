// Plans a client's `submit`, which stores a task, joins it, takes its stored result, or runs it again.
import { isDeepStrictEqual } from 'node:util';
import { TepuiError } from '../../../base/primitives/index.js';
import type { TreeTransaction } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { OPEN_PHASES, isPaused, taskCodec, withDefaults } from '../records.js';
import type { SchedulerHead, StoredTask, TaskRecord } from '../records.js';
import { isInRun, runNumber } from '../runs.js';
import { differingField, hasOtherLimits, identityDigest } from '../spec.js';
import { hasTag } from './image-tags.js';
import { checkLaunchable } from './launch-info.js';
import { resumed, write, type PlanningContext } from './planning.js';
import { checkReuse, secretsUsed } from './reuse.js';

export interface Submission extends api.SchedulerStepSubmit {
  readonly prepared: api.SchedulerCallStep;
  readonly transaction: TreeTransaction | null;
}

/** Returns false if the step must wait. */
export function planSubmission(
  context: PlanningContext,
  task: StoredTask | null,
  submission: Submission,
): boolean {
  if (task === null) return planNewTask(context, null, submission, false);
  const { phase, record } = task;
  const isWritten = record.result_written === true;
  if (!submission.client_derived) checkSameWork(context.draft.head, task, submission.spec!);
  if (OPEN_PHASES.includes(phase)) return planJoin(context, task, submission);
  const isDerived = submission.prepared.derived && record.derived;
  if (phase === 'FAILED' && isDerived && hasOtherLimits(record.spec, submission.spec!))
    return planNewTask(context, task, submission, isWritten);
  const verdict = checkReuse(context, task, submission.prepared);
  if (verdict.kind === 'outdated')
    return planNewTask(context, task, submission, isWritten || record.with_result);
  if (verdict.kind === 'holds') planStoredResult(context, task, verdict.record, submission);
  else context.remarks.isPostponed = true;
  return verdict.kind === 'holds';
}

function checkSameWork(
  { salt }: SchedulerHead,
  { phase, record }: StoredTask,
  spec: api.ScheduledTask,
): void {
  if (phase === 'EXPIRED') {
    if (record.identity === identityDigest(salt, spec)) return;
    const message =
      'it was already given for other work, whose result has expired; use a new id, or forget the task';
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  const field = differingField(record.spec, spec);
  if (field === null) return;
  const message = `it was already given with another value for ${field}; use a new id for other work, or forget the task`;
  throw new TepuiError('INVALID_ARGUMENT', message);
}

/** Returns the `asked_by` for a submission. A later replica may hold back a task only if nothing but its result matters. */
function askedBy({ draft, call }: PlanningContext, submission: Submission): number {
  const { prepared, client_derived: clientDerived, watch, transaction, with_result: withResult } = submission;
  const isOnlyAwaited = (prepared.derived || clientDerived) && watch && transaction === null && !withResult;
  return isOnlyAwaited && call.replica_id !== '' ? draft.head.replica_number : 0;
}

/**
 * Queues a task, in place of the ended task `earlier` if there is one. `isWritten` says that the writes of `withResult` have
 * been committed, and must not be again.
 */
function planNewTask(
  context: PlanningContext,
  earlier: StoredTask | null,
  submission: Submission,
  isWritten: boolean,
): boolean {
  const { draft, call, ports } = context;
  const { state, head } = draft;
  const spec = submission.spec!;
  const { derived, versions } = submission.prepared;
  const reopensRun = call.replica_id !== '' && head.run !== undefined && !isInRun(head);
  const resumes = head.finished_ms > 0 || isPaused(state, head) || reopensRun;
  if (resumes && !draft.isEmpty) return false;
  const record = withDefaults(taskCodec, {
    spec,
    origin: { ...call.origin!, user: call.origin!.user || head.settings.user },
    derived,
    with_result: submission.with_result && !isWritten,
    ...(isWritten && { result_written: true }),
    submitted_ms: draft.nowMs,
    run: runNumber(head),
    asked_by: askedBy(context, submission),
    used: {
      ...secretsUsed(state, spec),
      ...(hasTag(spec) && { image_digest: '' }),
      ...(versions !== undefined && { versions }),
    },
  });
  checkLaunchable(ports, head, record);
  context.quota.checkSpace(draft);
  // Leave out the program's writes for a repeated task, since they committed with its first submission.
  write(context, earlier === null ? submission.transaction : null, () => {
    if (earlier !== null) context.forgotten.add(draft, earlier.id);
    if (resumes) draft.setHead(resumed(context));
    draft.enqueue(earlier, record);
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
  // A client that derives ids may have encoded the same work in other bytes.
  const isOtherForm = submission.client_derived && differingField(record.spec, submission.spec!) !== null;
  const spec = phase === 'UNCOMMITTED' || isOtherForm ? record.spec : submission.spec!;
  const origin = { ...call.origin!, user: record.origin.user, process_user: record.origin.process_user };
  // A program's tasks move to its new token, so that revoking the old token does not fail them.
  const isOwn = origin.principal === record.origin.principal;
  let next: TaskRecord = {
    ...record,
    with_result: record.with_result || (submission.with_result && record.result_written !== true),
    run: runNumber(head),
    asked_by: record.asked_by === 0 ? 0 : askedBy(context, submission),
  };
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
 * Handles a repeated submission of a task whose result holds, and stores `record` if that is new. If the submission is the
 * first with `withResult`, and the scheduler is not finished, the task becomes UNCOMMITTED, so that those writes commit too.
 */
function planStoredResult(
  context: PlanningContext,
  task: StoredTask,
  record: TaskRecord,
  submission: Submission,
): void {
  const { draft } = context;
  const hasNoWrites = task.phase !== 'EXPIRED' && !record.with_result && record.result_written !== true;
  if (submission.with_result && hasNoWrites && draft.head.finished_ms === 0)
    write(context, null, () => draft.put(task, 'UNCOMMITTED', { ...record, with_result: true, order: 0 }));
  else if (record !== task.record) write(context, null, () => draft.put(task, task.phase, record));
}
