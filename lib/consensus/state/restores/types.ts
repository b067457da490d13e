import type { ClusterId } from '../../../base/primitives/index.js';

/** The metadata of a snapshot file. The staged records must match its revision, digest and record count exactly. */
export interface SnapshotFacts {
  /** The SHA-256 hash of the file, as 64 hexadecimal digits. It lets operators identify the snapshot. */
  readonly file: string;
  readonly clusterId: ClusterId;
  /** When the snapshot was taken, by the clock of the master that wrote it. */
  readonly createdAtMs: number;
  readonly index: number;
  readonly revision: number;
  /** The digest of the state at `index`, as 16 hexadecimal digits. */
  readonly digest: string;
  readonly records: number;
}

/**
 * Starts to stage a snapshot next to the live state. A repetition has no effect. Another restore is refused with
 * RESTORING until this one is committed, is abandoned, or makes no progress for `STAGING_SILENCE_MS`.
 */
export interface RestoreBegin extends SnapshotFacts {
  readonly kind: 'restore-begin';
  /**
   * The restore's id: 32 random hexadecimal digits, chosen by the caller. Every later command of the restore carries
   * it.
   */
  readonly restore: string;
  /** Whether to accept a snapshot of another cluster. If false, such a snapshot is refused with FOREIGN_CLUSTER. */
  readonly anyCluster: boolean;
}

/**
 * Stages the next records of the snapshot. A duplicate chunk is ignored, and a chunk that skips a number is refused.
 */
export interface RestoreChunk {
  readonly kind: 'restore-chunk';
  /** Version 2 means that some of the chunk's records need command level 12, version 3 level 16, and version 4 level 18. */
  readonly commandVersion?: 2 | 3 | 4;
  readonly restore: string;
  /** The chunk's sequence number, starting at 0. */
  readonly number: number;
  /** The records, as `encodeRecords` encodes them. */
  readonly records: Uint8Array;
}

/**
 * Runs one step of preparing the staged state: verifying it, rebuilding its derived data, or ending its sessions. The
 * result's `changed` is false once no step is left, and the restore may be committed.
 */
export interface RestoreSettle {
  readonly kind: 'restore-settle';
  readonly restore: string;
}

/** Replaces the live state with the staged state. A repetition has no effect. */
export interface RestoreCommit {
  readonly kind: 'restore-commit';
  readonly commandVersion?: 2;
  readonly restore: string;
  /** From version 2 on: the proposer's `clockRevision`. The restored state continues at this revision or above. */
  readonly revision?: number;
}

/** Drops the staged state. Has no effect if the restore is already committed. */
export interface RestoreAbandon {
  readonly kind: 'restore-abandon';
  readonly restore: string;
}

export type RestoreCommand = RestoreBegin | RestoreChunk | RestoreSettle | RestoreCommit | RestoreAbandon;

/** The progress of the restore that is being staged. */
export interface StagingView extends SnapshotFacts {
  readonly restore: string;
  /** The number of chunks staged so far. */
  readonly chunks: number;
  /** The number of records in the staged chunks. */
  readonly staged: number;
  /** The number of `restore-settle` steps that have run. */
  readonly steps: number;
  /** When the restore last made progress, by the replicated clock. */
  readonly touchedMs: number;
}

/** The last committed restore, from which the current state descends. */
export interface RestoredView extends SnapshotFacts {
  readonly restore: string;
  /** The number of restores so far, including this one. */
  readonly history: number;
  /** When the restore was committed, by the replicated clock. */
  readonly restoredAtMs: number;
  /** The revision that the replaced state had reached. */
  readonly formerRevision: number;
  /** The index of the log entry that committed the restore. The restored state is the state after that entry. */
  readonly atIndex: number;
}

export interface RestoresView {
  /** The number of restores so far. Sub-batches that were made under another number are skipped. */
  readonly history: number;
  readonly last: RestoredView | null;
  readonly staging: StagingView | null;
}
