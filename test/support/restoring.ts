import type { ClusterId } from '../../lib/base/primitives/index.js';
import {
  encodeRecords,
  type StateMachine,
  type RestoreCommand,
  type StateRecord,
} from '../../lib/consensus/state/index.js';

/** A snapshot that is ready to be staged for a restore: the fields of its `restore-begin` command, and its records. */
export interface StagedSnapshot {
  readonly begin: Omit<Extract<RestoreCommand, { kind: 'restore-begin' }>, 'kind' | 'restore' | 'anyCluster'>;
  readonly records: readonly StateRecord[];
}

/** Returns a snapshot of a state machine that has never been flushed, at the last entry it applied. */
export function snapshotOf(stateMachine: StateMachine): StagedSnapshot {
  const flush = stateMachine.beginFlush(stateMachine.appliedIndex, stateMachine.appliedTerm);
  while (!flush.encodeSlice(1000));
  const { index, revision, digest, records } = flush;
  const clusterId: ClusterId = stateMachine.cluster.clusterId!;
  const facts = { file: 'ab'.repeat(32), clusterId, createdAtMs: 1, index, revision, digest };
  return { begin: { ...facts, records: records.length }, records: Array.from(records) };
}

/** Returns the commands that stage a snapshot: `restore-begin`, and then each `restore-chunk`. */
export function stagingSteps(
  { begin, records }: StagedSnapshot,
  restore: string,
  recordsPerChunk: number,
): RestoreCommand[] {
  const steps: RestoreCommand[] = [{ kind: 'restore-begin', restore, anyCluster: true, ...begin }];
  for (let at = 0; at < records.length; at += recordsPerChunk) {
    const chunk = encodeRecords(records.slice(at, at + recordsPerChunk));
    steps.push({ kind: 'restore-chunk', restore, number: at / recordsPerChunk, records: chunk });
  }
  return steps;
}
