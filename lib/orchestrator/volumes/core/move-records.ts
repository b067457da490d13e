import type { StoredBackup } from '../../../restic/index.js';
import { partKey } from '../../engine/records.js';
import type { World } from '../../engine/world.js';
import type { Release, ServiceRecords, Slot } from '../../services/records.js';

/** Agents know the calls that copy volumes from this protocol on. */
export const PROTOCOL_OF_COPIES = 2;

/**
 * `#move/ORDINAL`: the last move of a stateful instance or a shared volume. The API begins and cancels it, the leader's copier takes it from
 * `copying` to `copied` or sets `abort`, and the core does the rest.
 */
export interface Move {
  readonly id: string;
  readonly ordinal: number;
  /** Only a restore has `staging`. */
  readonly state: 'placing' | 'staging' | 'waiting' | 'stopping' | 'copying' | 'copied' | 'done' | 'failed';
  /** What it waits for, why it failed, or what its copy has left out. */
  readonly message: string;
  readonly startedMs: number;
  readonly from: Release;
  /** The agent that was asked for, or chosen. */
  readonly to?: string | undefined;
  /** The new reservation, which is written here before it is made. Absent once the move is over. */
  readonly target?: Slot | undefined;
  /** That of `target`, for the engine. */
  readonly agentId?: string | undefined;
  /** The volumes of `target`. */
  readonly volumes?: readonly MovedVolume[] | undefined;
  /** Nothing is copied: `to` has the directories as orphans. */
  readonly adoption?: true;
  /** The files come from backups. Needs command level 14. */
  readonly restore?: Restore;
  /** It is part of a change of the copy set with this key, which also ends it. Needs command level 14. */
  readonly copies?: { readonly set: string; readonly kind: 'conversion' | 'move' | 'failover' };
  /** Of a conversion: the move that had ended before. A conversion follows a restore at once, while clients await its result. */
  readonly previous?: Move | undefined;
  /** The shared volumes that move together under this id, itself included. The first chooses the agent. */
  readonly group?: readonly string[];
  /** The stateful instances that mount the volumes of `group`, and move with them. For a restore: all other holders that it covers. */
  readonly groupInstances?: readonly { readonly name: string; readonly ordinal: number }[];
  /** Why it is to be given up. */
  readonly abort?: string;
  readonly copiedBytes?: number;
  /** Both agents compared extended attributes and ACLs. Release 0.2.0 neither does that nor writes this. */
  readonly xattrsVerified?: boolean;
}

export interface Restore {
  /** A volume that is not listed keeps its files in place, and is empty in a new reservation. */
  readonly sources: readonly RestoreSource[];
  readonly isShared: boolean;
  /** `target` is the slot itself. */
  readonly inPlace: boolean;
  /** The files keep their set-id bits and capabilities. */
  readonly privileged: boolean;
  /** It is tried again after every failure, as when a cluster is rebuilt. */
  readonly retries: boolean;
  readonly totalBytes?: number;
  /** Why the last attempt failed, while it is tried again. */
  readonly failure?: string | undefined;
  /** A user has cancelled it, or has dismissed its failure. */
  readonly cancelled?: true;
  readonly endedMs?: number;
}

export interface RestoreSource {
  readonly path: string;
  readonly backup: StoredBackup;
}

export type RestoreMove = Move & { readonly restore: Restore };

/** The `agentId` of a slot that a restore has made for volumes that did not exist. It keeps users from getting empty ones. */
export const NO_AGENT = '';

export interface MovedVolume {
  readonly path: string;
  readonly size: number;
  /** For an adoption from the instance's removed agent: the id of the orphan, which the new volume gets too. */
  readonly orphan?: string | undefined;
  /** For an adoption: where the orphan is. */
  readonly directory?: string | undefined;
}

export function moveKey(records: ServiceRecords, ordinal: number): string {
  return partKey(records.key, `move/${ordinal}`);
}

/** Oldest first. */
export function movesOf(world: World, records: ServiceRecords): Move[] {
  return world
    .parts<Move>(records.key, 'move/')
    .map(({ value }) => value)
    .sort((a, b) => a.startedMs - b.startedMs || a.ordinal - b.ordinal);
}

/** Those that clients follow, which leaves out conversions. */
export function shownMoves(world: World, records: ServiceRecords): Move[] {
  return movesOf(world, records).flatMap((move) =>
    move.copies?.kind === 'conversion' ? (move.previous ?? []) : move,
  );
}

export function isUnderWay({ state }: Move): boolean {
  return state !== 'done' && state !== 'failed';
}

/** From here on the new reservation may hold the only copy, so giving it up would delete the data. */
export function isPastReturn({ adoption, state }: Move): boolean {
  return adoption === true && (state === 'copying' || state === 'copied');
}

export function isRestore(move: Move | undefined): move is RestoreMove {
  return move?.restore !== undefined;
}

export function isRestoring(move: Move | undefined): boolean {
  return isRestore(move) && isUnderWay(move);
}

/** Its volumes are joining or leaving a copy set. */
export function isConverting(move: Move | undefined): boolean {
  return move?.copies?.kind === 'conversion' && isUnderWay(move);
}

/** Its users have stopped, so its files may be replaced, or have been. */
export function hasReachedSwap(move: Move | undefined): boolean {
  return ['copying', 'copied', 'done'].includes(move?.state ?? '');
}
