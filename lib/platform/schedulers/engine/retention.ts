// Expires the results of a scheduler, and removes schedulers.
import type { FrameworkId } from '../../../base/primitives/index.js';
import { isHosted } from '../../../consensus/state/index.js';
import {
  PHASES,
  frameworkOf,
  idsIn,
  taskCodec,
  withDefaults,
  type NoteKey,
  type TaskPhase,
} from '../records.js';
import { identityDigest } from '../spec.js';
import { masterTransaction, deleteZnodeOp, fencePath, firstToDelete } from '../znodes.js';
import type { CommitDraft } from './draft.js';

const RESULT_PHASES: readonly TaskPhase[] = ['SUCCEEDED', 'FAILED'];
/** A result expires late by at most this share of its retention, so the sweep reads each result about ten times. */
const LATENESS = 0.1;
const SHORTEST_INTERVAL_MS = 100;
const RECORDS_PER_STEP = 500;

/** Turns the results that have outlived `task_retention_ms` into tombstones, in passes over all results. */
export class ResultSweep {
  /** When the next pass over the results is due, by the cluster's time. */
  dueMs: number = 0;
  private pass: Iterator<string> | null = null;
  private earliestMs = Infinity;

  /** Makes the next `plan` begin a pass, because the retention has changed or a commit has failed. */
  restart(): void {
    this.pass = null;
    this.dueMs = 0;
  }

  /** Notes that a result has been stored, so that a pass is due when that result expires. */
  resultAdded(nowMs: number, retentionMs: number): void {
    this.earliestMs = Math.min(this.earliestMs, nowMs);
    if (this.pass === null) this.dueMs = Math.min(this.dueMs, nowMs + retentionMs);
  }

  plan(draft: CommitDraft, hasTime: () => boolean): void {
    const { state, head, nowMs } = draft;
    const retentionMs = head.settings.task_retention_ms;
    if (retentionMs === 0) this.dueMs = Infinity;
    if (nowMs < this.dueMs) return;
    if (this.pass === null) this.earliestMs = Infinity;
    this.pass ??= (function* () {
      for (const phase of RESULT_PHASES) yield* idsIn(state, head.id, phase);
    })();
    for (let left = RECORDS_PER_STEP; left > 0 && !draft.isFull; left--) {
      const next = this.pass.next();
      if (next.done === true) {
        this.pass = null;
        const restMs = Math.max(LATENESS * retentionMs, SHORTEST_INTERVAL_MS);
        this.dueMs = Math.max(this.earliestMs + retentionMs, nowMs + restMs);
        return;
      }
      const task = draft.touched.has(next.value) ? null : draft.read(next.value, RESULT_PHASES);
      const { order = 0, ended_ms: endedMs = nowMs } = task?.record ?? {};
      if (task === null || endedMs + retentionMs > nowMs)
        this.earliestMs = Math.min(this.earliestMs, endedMs);
      else {
        const identity = identityDigest(head.salt, task.record.spec);
        const { run, with_result: withResult, result_written: isWritten = withResult } = task.record;
        const kept = { order, ended_ms: endedMs, identity, run, ...(isWritten && { result_written: true }) };
        draft.put(task, 'EXPIRED', withDefaults(taskCodec, kept));
      }
      if (!hasTime()) return;
    }
  }
}

export function planTeardown(draft: CommitDraft): boolean {
  if (!isHosted(frameworkOf(draft.state, draft.head))) return false;
  const frameworkId = draft.head.framework_id as FrameworkId;
  draft.propose({ kind: 'framework-teardown', frameworkId, cause: 'asked', subscription: 0 });
  return true;
}

/** Plans the next commit of a scheduler's removal. It fences the replicas first, and deletes the scheduler's main record last. */
export function planRemovalStep(draft: CommitDraft, hasTime: () => boolean): void {
  const { state, head } = draft;
  const deletes = (top: string): boolean => {
    if (state.tree.exists(top) === null) return false;
    const doomed = firstToDelete(state.tree, top).map(deleteZnodeOp);
    // Use `transact` for its empty write, which ties the deletion to this term, so that a late one cannot touch a new
    // scheduler of the same name.
    draft.transact(
      () => masterTransaction(doomed),
      () => {},
    );
    return true;
  };
  if (deletes(fencePath(head.path)) || planTeardown(draft)) return;
  for (const phase of PHASES) {
    for (const id of idsIn(state, head.id, phase)) {
      draft.delete(draft.read(id, [phase])!);
      if (draft.isFull || !hasTime()) return;
    }
  }
  if (!draft.isEmpty || deletes(head.path)) return;
  for (const key of idsIn(state, head.id, 'NOTES')) draft.setNote(key as NoteKey, null);
  draft.setHead(null);
}
