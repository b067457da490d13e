import type { ZnodeCaller } from '../caller.js';
import type { ChangeHistory } from './change-history.js';
import type { HistoryRecord } from './history-chunk.js';
import type { WatchLimits } from './limits.js';
import type { WatchedScope, RecordedChange } from './types.js';
import { isVisible } from './visibility.js';

/** The approximate size of a change in a reply, besides its path and data. */
const CHANGE_BYTES = 64;

/** The history's records for one watched scope, from position `from` up to `next`. They fit into one reply. */
export class ChangeBatch {
  readonly group: WatchedScope;
  readonly from: number;
  /** The position at which the next batch starts. */
  next: number;
  /** The revision of the last record in the range. */
  revision = 0;
  /** False if the next batch may have further changes of `revision`. */
  complete = true;
  bytes = 0;
  private readonly records: HistoryRecord[] = [];
  /** The visible changes, keyed by the list of hidden records, so that callers with the same rights share one array. */
  private readonly views = new Map<string, readonly RecordedChange[]>();

  /** Reads the batch that starts at `from`, which must still be in the history and below the group's `end`. */
  constructor(history: ChangeHistory, group: WatchedScope, from: number, limits: WatchLimits) {
    this.group = group;
    this.from = this.next = from;
    const { records } = this;
    let chunk = history.chunkAt(from);
    let boundary = null;
    for (; this.next < group.end; this.next++) {
      if (this.next === chunk.end) chunk = history.chunkAt(this.next);
      const revision = chunk.revisionAt(this.next);
      if (this.next > from && revision !== this.revision)
        boundary = { next: this.next, revision: this.revision, bytes: this.bytes, count: records.length };
      if (this.isFull(limits)) break;
      this.revision = revision;
      if (!chunk.isWithin(this.next, group.pathBytes, group.recursive)) continue;
      const record = chunk.read(this.next);
      records.push(record);
      this.bytes += CHANGE_BYTES + record.path.length + (record.kind === 'acl' ? 0 : record.data.length);
    }
    if (this.next === group.end) return;
    // End the batch between two revisions. Only a revision that is too large for one reply is split.
    if (boundary === null) this.complete = false;
    else ({ next: this.next, revision: this.revision, bytes: this.bytes, count: records.length } = boundary);
  }

  /** Returns the changes that the caller sees, or null if the watched znode itself is hidden. */
  visibleTo(caller: ZnodeCaller): readonly RecordedChange[] | null {
    const changes: RecordedChange[] = [];
    let hidden = '';
    for (const [number, record] of this.records.entries()) {
      if (record.kind === 'acl') continue;
      if (isVisible(caller, record.path, record.acl)) changes.push(record);
      else if (record.path === this.group.path) return null;
      else hidden += `${number},`;
    }
    const shared = this.views.get(hidden);
    if (shared === undefined) this.views.set(hidden, changes);
    return shared ?? changes;
  }

  private isFull({ replyZnodes, replyBytes, scannedChanges }: WatchLimits): boolean {
    return (
      this.records.length >= replyZnodes ||
      this.bytes >= replyBytes ||
      this.next - this.from >= scannedChanges
    );
  }
}
