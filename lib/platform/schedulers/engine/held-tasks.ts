import { equalBytes } from '../../../base/primitives/index.js';
import { progressCodec, readNote, withDefaults, type SchedulerHead, type StoredTask } from '../records.js';
import { isHeldBack } from '../runs.js';
import type { CommitDraft } from './draft.js';

const REASON = 'held back, because only an earlier replica has asked for it; finish deletes such tasks';

/** Sorts out the waiting tasks that only an earlier replica has asked for. Like the index of waiting tasks, it is a cache. */
export class HeldTasks {
  readonly ids: Set<string> = new Set();
  /** The waiting tasks that the next replica will hold back. */
  readonly candidates: Set<string> = new Set();
  /** Whether every waiting task has been sorted. */
  isComplete: boolean = false;

  /** Notes the present record of a task, and returns whether the task is held back. */
  sort(head: SchedulerHead, id: string, task: StoredTask | null): boolean {
    this.ids.delete(id);
    this.candidates.delete(id);
    if (task?.phase !== 'WAITING' || task.record.asked_by === 0) return false;
    const isHeld = isHeldBack(head, task);
    (isHeld ? this.ids : this.candidates).add(id);
    return isHeld;
  }

  /** Stores how many tasks are held back, since the other masters report the scheduler's counts. */
  plan(draft: CommitDraft): void {
    if (!this.isComplete) return;
    const before = readNote(draft.state, draft.head.id, 'held')?.value;
    const [id] = this.ids;
    if (id === undefined) return before && draft.setNote('held', null);
    const waits = [{ id, tasks: this.ids.size, reason: REASON }];
    const value = progressCodec.encode(withDefaults(progressCodec, { waits }));
    if (before === undefined || !equalBytes(before, value)) draft.setNote('held', value);
  }
}
