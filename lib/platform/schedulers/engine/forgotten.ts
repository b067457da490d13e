import { TepuiError } from '../../../base/primitives/index.js';
import { readNote, type NoteKey } from '../records.js';
import type { CommitDraft } from './draft.js';

const REMEMBERED_IDS = 10_000;

/** Thrown for a request that may be a delayed duplicate. A client that still wants it sends it again on a new stream. */
export class StaleRequest extends TepuiError {}

/**
 * Remembers when clients deleted (forgot) tasks, so that a delayed duplicate of an older request cannot run or cancel such
 * a task. A frozen master may forward a request long after its client has moved on.
 */
export class ForgottenIds {
  /** Maps the most recently forgotten task ids, oldest first, to a revision at or after the commit that forgot each. */
  private readonly revisions: Map<string, number> = new Map();
  /** Every forgotten id that `revisions` lacks was forgotten at or before this revision. Null until it is read from the state. */
  private floor: number | null = null;

  /**
   * Records that a task id was forgotten. The note `missed` is for an unknown id that a client tried to cancel. Unlike
   * `forgotten`, it does not change the Mesos task ids of later attempts.
   */
  add(draft: CommitDraft, id: string, note: 'forgotten' | 'missed' = 'forgotten'): void {
    this.floor ??= lastForgotten(draft);
    draft.setNote(note, new Uint8Array(0));
    draft.whenDecided((outcome) => {
      this.revisions.delete(id);
      if (outcome.kind === 'applied') this.revisions.set(id, outcome.result.revision);
      else this.floor = null;
      for (const [oldest, revision] of this.revisions) {
        if (this.revisions.size <= REMEMBERED_IDS) break;
        this.revisions.delete(oldest);
        if (this.floor !== null) this.floor = Math.max(this.floor, revision);
      }
    });
  }

  /** Throws StaleRequest if the task may have been forgotten after the client's last seen revision, unless that is 0. */
  checkNotSince(draft: CommitDraft, id: string, seenIndex: number): void {
    this.floor ??= lastForgotten(draft);
    if (seenIndex !== 0 && seenIndex < Math.max(this.floor, this.revisions.get(id) ?? 0))
      throw new StaleRequest('STALE_CONNECTION', 'a task was forgotten since this request was sent');
  }
}

function lastForgotten({ state, head }: CommitDraft): number {
  const versionOf = (note: NoteKey): number => readNote(state, head.id, note)?.version ?? 0;
  return Math.max(versionOf('forgotten'), versionOf('missed'));
}
