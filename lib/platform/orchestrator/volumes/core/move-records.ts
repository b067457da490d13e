import type { StoredBackup } from '../../../../workloads/restic/index.js';
import type { ReleaseRecord, Slot } from '../../services/records.js';

/** The last operation on the volumes of a stateful instance, or on a shared volume. It is stored as `#move/ORDINAL`. */
export type VolumeMove = TransferMove | Adoption | RestoreMove | ConversionMove | SwitchMove;

/**
 * The states that all kinds of move share, in order. A move reserves its target (`placing`), waits until its users may stop
 * (`waiting`), stops them (`stopping`), and gets the files (`copying`, `copied`). It ends as `done` or `failed`.
 */
type SharedState = 'placing' | 'waiting' | 'stopping' | 'copying' | 'copied' | 'done' | 'failed';

export interface VolumeOperation<State = SharedState> {
  readonly id: string;
  readonly ordinal: number;
  readonly state: State;
  /** What the move waits for, why it failed, or what its copy has left out. */
  readonly message: string;
  readonly startedMs: number;
  readonly from: ReleaseRecord;
  /** The id of the target agent, as requested or as chosen by the placer. */
  readonly to?: string | undefined;
  /** The reservation that the volumes go to, recorded before it is made. Absent until chosen, and once the move is over. */
  readonly target?: Slot | undefined;
  /** The shared volumes that move together under this id, including this move's own. The first chooses the agent. */
  readonly group?: readonly string[] | undefined;
  /**
   * The stateful instances that mount the volumes of `group`, and move with them. In a restore, it lists every instance and volume
   * that is restored together and is not in `group`.
   */
  readonly groupInstances?: readonly { readonly name: string; readonly ordinal: number }[] | undefined;
  /** Why the move is to be given up. */
  readonly abort?: string;
}

/** A move that reserves new volumes, into which the leader's volume driver then puts the files. */
interface Filling<State = SharedState> extends VolumeOperation<State> {
  /** The agent of `target`, repeated here so that the engine steps the service or volume when that agent changes. */
  readonly agentId?: string | undefined;
  readonly volumes?: readonly MovedVolume[] | undefined;
  readonly copiedBytes?: number;
}

export type FillingMove = TransferMove | Adoption | RestoreMove;

/** A move whose files pass through the leader to another agent. */
export interface TransferMove extends Filling {
  readonly kind: 'transfer';
  /** Whether both agents compared extended attributes and ACLs. Release 0.2.0 neither compares them nor writes this field. */
  readonly xattrsVerified?: boolean;
}

/** A move that copies nothing, because the agent `to` already has the directories as orphans. */
export interface Adoption extends Filling {
  readonly kind: 'adoption';
}

export interface RestoreMove extends Filling<SharedState | 'staging'> {
  readonly kind: 'restore';
  readonly restore: Restore;
}

/** A move in which the volumes join or leave the copy set that has the key `set`. */
export interface ConversionMove extends VolumeOperation {
  readonly kind: 'conversion';
  readonly set: string;
  /** The member's previous move, which is put back afterwards, since clients may still await the result of a restore. */
  readonly previous: VolumeMove | undefined;
}

/** One instance's or shared volume's part in switching to a copy. `set` is the key of the copy set's record. */
export interface SwitchMove extends VolumeOperation {
  readonly kind: 'switch';
  readonly set: string;
  readonly cause: 'move' | 'failover';
}

export interface Restore {
  /**
   * The backup of each volume. A volume that is not listed keeps its files in a restore in
   * place, and is empty in a new reservation.
   */
  readonly sources: readonly RestoreSource[];
  readonly isShared: boolean;
  /** Whether the files are restored into the existing volumes, so that `target` is the present reservation. */
  readonly inPlace: boolean;
  /** Whether the files keep their set-id bits and capabilities. */
  readonly privileged: boolean;
  /** Whether the restore is retried after every failure, as when a cluster is rebuilt. */
  readonly retries: boolean;
  /**
   * Whether the old volumes are kept after the restore. They are if their agent was silent when the restore was requested, since
   * nobody has then chosen to give up their files.
   */
  readonly keepsOld?: boolean;
  /**
   * Set if the instance has lost its host, and its constraints may allow no other. This restore then waits for those of the other
   * instances, but they do not wait for this one.
   */
  readonly isLate?: true;
  /** The CPUs and memory for an instance that will run on volumes recovered under a new name. By default, the original's. */
  readonly demand?: { readonly cpus: number; readonly mem: number };
  readonly totalBytes?: number;
  /** Why the last attempt failed, while the restore is retried. */
  readonly failure?: string | undefined;
  /** Whether a user has cancelled the restore, or has dismissed its failure. */
  readonly cancelled?: true;
  readonly endedMs?: number;
}

export interface RestoreSource {
  readonly path: string;
  readonly backup: StoredBackup;
}

/**
 * The `agentId` of a placeholder `#slot` record, which a restore writes for volumes that do not exist yet. The record keeps
 * services from getting empty volumes meanwhile.
 */
export const NO_AGENT = '';

export interface MovedVolume {
  readonly path: string;
  readonly size: number;
  /** For an adoption from the instance's removed agent: the former volume's id, which the new volume gets too. */
  readonly orphan?: string | undefined;
  /** For an adoption: the directory on the agent that has the orphaned files. */
  readonly directory?: string | undefined;
}

export function isUnderWay(move: VolumeMove | undefined): boolean {
  return move !== undefined && move.state !== 'done' && move.state !== 'failed';
}

/**
 * Whether an adoption can no longer be given up. Its new reservation may hold the only copy,
 * so releasing that would delete the data.
 */
export function isIrreversible({ kind, state }: VolumeMove): boolean {
  return kind === 'adoption' && (state === 'copying' || state === 'copied');
}

export function isRestore(move: VolumeMove | undefined): move is RestoreMove {
  return move?.kind === 'restore';
}

export function isRestoring(move: VolumeMove | undefined): boolean {
  return isRestore(move) && isUnderWay(move);
}

/** Whether the move is a restore with `isLate` that still waits for an agent. It has reserved nothing, and may wait for days. */
export function awaitsHost(move: VolumeMove | undefined): boolean {
  return isRestore(move) && move.restore.isLate === true && move.state === 'placing';
}

/** Whether the move's volumes are joining or leaving a copy set right now. */
export function isConverting(move: VolumeMove | undefined): boolean {
  return move?.kind === 'conversion' && isUnderWay(move);
}

/** Whether the move's users have stopped, so that its files may be replaced, or have been. */
export function hasReachedSwap(move: VolumeMove | undefined): boolean {
  return ['copying', 'copied', 'done'].includes(move?.state ?? '');
}
