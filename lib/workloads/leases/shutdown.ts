// The rules for a writer whose host shuts down, and for what its copies remember of that.
import type { LeaseTerms } from './writer.js';

/**
 * How far a writer's shutdown has got. The writer saves each stage before it tells a copy. It saves `sealed` after the
 * tasks that use the volume have stopped, and before its last snapshot.
 */
export type ShutdownStage = 'announced' | 'sealed';

export interface WriterShutdown {
  readonly stage: ShutdownStage | undefined;
  /** Whether this agent process is shutting down. It is false if the stage was saved by an earlier process. */
  readonly isUnderWay: boolean;
}

/** A writer's notice to a copy that the writer's host shuts down. It is void once the leader deletes the lease record. */
export interface ShutdownNotice {
  /** The version of the writer's lease terms. */
  readonly version: number;
  /** Whether this copy has the writer's last snapshot, and so every write. */
  readonly isSealed: boolean;
}

/** Returns the stage to save when a shutdown is announced: `announced`, or an earlier `sealed`, which may still be valid. */
export function stageAtAnnouncement(stage: ShutdownStage | undefined): ShutdownStage {
  return stage ?? 'announced';
}

/**
 * Returns whether the writer has restarted after a shutdown and must void its notices. It then names no copy in its
 * requests, which makes the leader delete the lease's record.
 */
export function asksToUnseal({ stage, isUnderWay }: WriterShutdown): boolean {
  return stage !== undefined && !isUnderWay;
}

/**
 * Returns the shutdown stage that still holds under these terms. After a restart, terms without grantors end the stage,
 * because they show that the leader has deleted the lease's record.
 */
export function remainingShutdownStage(
  { grantors }: LeaseTerms,
  shutdown: WriterShutdown,
): ShutdownStage | undefined {
  return grantors.length === 0 && !shutdown.isUnderWay ? undefined : shutdown.stage;
}

export function mayStartUser(terms: LeaseTerms, shutdown: WriterShutdown): boolean {
  return remainingShutdownStage(terms, shutdown) !== 'sealed';
}

/** Returns the newer of two notices, which may arrive out of order. */
export function newerNotice(kept: ShutdownNotice | undefined, heard: ShutdownNotice): ShutdownNotice {
  if (kept === undefined || heard.version > kept.version) return heard;
  return heard.version === kept.version && heard.isSealed ? heard : kept;
}
