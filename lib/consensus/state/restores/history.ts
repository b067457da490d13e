// A restore or recovery begins a new history of the state. Its revisions must be above those of every earlier history,
// including histories of which no data is left. It therefore begins at the wall clock in microseconds, which advances
// faster than a cluster can write.
import { ANY_VERSION, TepuiError, utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import type { RecordsView, RecordWrite } from '../records/types.js';

const NAMESPACE = 'restores';
const START = 'start';
const GAP = 'gap';

/**
 * How much the revision is raised if the clock cannot be used, and by version 1 of `restore-commit`. No history has
 * this many revisions.
 */
export const REVISION_RAISE: number = 2 ** 40;

/** The largest amount by which one `revision-raise` command may raise the revision. */
export const LARGEST_RAISE: number = 2 ** 44;

/**
 * The highest value that a counter may have in a restored or imported state. Counters are exact only up to 2^53, and
 * the cluster cannot continue once one reaches that value.
 */
export const MAX_RESTORED_COUNTER: number = 2 ** 52;

/** The first write of a history. The record's version is the revision at which the history began. */
export const HISTORY_START: RecordWrite = {
  namespace: NAMESPACE,
  key: START,
  expectedVersion: ANY_VERSION,
  value: new Uint8Array(0),
};

interface RevisedState {
  readonly revision: number;
  readonly store: RecordsView;
}

/** Revisions that the cluster may have used, but whose changes were not known to an offline restore or recovery. */
export interface HistoryGap {
  readonly after: number;
  readonly before: number;
}

/** Returns the lowest revision at which a history may begin now. */
export function clockRevision(wallMs: number): number {
  const revision = Math.floor(wallMs) * 1000;
  if (revision < MAX_RESTORED_COUNTER) return revision;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    'the clock shows a year after 2111, and a restore takes its revision from the clock: set the clock',
  );
}

/** Returns the revision at which the present history began, or 0 if the cluster was never restored or recovered. */
export function historyStart({ revision, store }: RevisedState): number {
  const start = store.get(NAMESPACE, START)?.version ?? 0;
  // Releases up to 0.5.0 only add REVISION_RAISE, and write no record.
  return revision - start < REVISION_RAISE ? start : revision - (revision % REVISION_RAISE);
}

/**
 * Returns whether a restore or a recovery has rolled the cluster back since `revision`. If so, changes after that
 * revision may be lost.
 */
export function wasRolledBackSince(revision: number, state: RevisedState): boolean {
  return revision < historyStart(state);
}

/** Returns the write that records a gap between `knownRevision` and the history that begins. */
export function gapWrite(knownRevision: number): RecordWrite {
  return { ...HISTORY_START, key: GAP, value: utf8Encode(String(knownRevision)) };
}

/** Returns the gap that the last offline restore or recovery left. */
export function lastGap({ store }: RevisedState): HistoryGap | null {
  const record = store.get(NAMESPACE, GAP);
  return record && { after: Number(utf8Decode(record.value)), before: record.version };
}
