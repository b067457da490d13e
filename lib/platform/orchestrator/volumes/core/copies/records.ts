// The record of a copy set: the volumes that are copied as of one moment, and switch together.
import type { DeclineReason, LeaseRecord } from '../../../../../workloads/leases/index.js';
import type { Write } from '../../../engine/core.js';
import { ownerOf, partKey, type Owner } from '../../../engine/records.js';
import type { World } from '../../../engine/world.js';
import type { Slot } from '../../../services/records.js';
import type { HolderRef } from '../../volume.js';

/** A group of volumes that are replicated and fail over together. Its key is `service/HOME#copies/ID`, with `home` as HOME. */
export interface CopySet {
  readonly id: string;
  /** The service or shared volume under which this record is stored and stepped. It may have left the set, or have been deleted. */
  readonly home: string;
  readonly role: string;
  /** How many agents should have the data, including the primary. */
  readonly count: number;
  readonly epoch: number;
  /** The id of the agent that has the writable volumes. */
  readonly primary: string;
  /** The stateful instances and shared volumes in the set. The primary keeps their files in one subvolume, to snapshot them at once. */
  readonly members: readonly SetMember[];
  readonly copies: readonly CopyRecord[];
  readonly change?: CopySetConversion | Switch | undefined;
  /** Why and when the last `change` was given up. It delays the next attempt, and is absent after a success. */
  readonly failure?: CopySetFailure | undefined;
  /** The ids of the primaries that the last failovers replaced. Their trash may have writes that the copy lacked. */
  readonly failedPrimaries?: readonly string[];
  /**
   * The `World.historyStart` at which `primary` and `epoch` were last confirmed. After a restore of the masters' state it differs
   * from the current one, until the agents confirm them again.
   */
  readonly history: number;
  readonly lease?: LeaseRecord | undefined;
  /** Why there is no automatic failover, although the primary is silent. */
  readonly declined?: DeclineReason | undefined;
  readonly lastFailover?: FailoverRecord;
  /** Set after a failover until the set's services have their resources on the new primary. */
  readonly awaitsUsers?: true | undefined;
}

export interface FailoverRecord {
  readonly id: string;
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
  readonly isAutomatic: boolean;
  /** The longest span of writes that may have been lost. Absent if an earlier release fenced the copy. */
  readonly lossMs?: number | undefined;
}

export interface SetMember extends HolderRef {
  /** The label of the member's reservation on the primary. Once its slot has another label, the member is no longer in the set. */
  readonly reservation: string;
  /** The member's own volumes. Empty for a stateful instance that only mounts shared volumes. */
  readonly volumes: readonly { readonly path: string; readonly id: string }[];
}

export interface CopyRecord {
  readonly agentId: string;
  /** The disk reserved on the copy's agent for each member. When the copy becomes the primary, the members use these reservations. */
  readonly places: readonly CopyPlace[];
  /** Whether the agent's last report showed a recent snapshot of all volumes from the present primary. A planned move needs that. */
  readonly isCurrent?: boolean;
  /** Whether the copy is not current, and its agent reports a fault of its own, such as a full disk. */
  readonly isFaulty?: boolean;
  /** Since when the copy's agent has been silent, draining, faulty, unsuitable or short of disk. If that lasts, the copy is replaced. */
  readonly awayMs?: number | undefined;
  /** Set for a failed primary that has not returned since the failover. Its copy is replaced without waiting for a reboot. */
  readonly hasFailed?: true | undefined;
  /** Since when the copy's agent has lacked the resources to run the volumes' services. If that lasts, a better agent is sought. */
  readonly crampedMs?: number | undefined;
  /** Set once the copy is being removed: `retired` until its agent has deleted it, and then `dropped`. */
  readonly end?: 'retired' | 'dropped';
  /**
   * What happens to a retired copy's files if they may be the only ones left. `true`: they are kept in the copy's reserved volumes.
   * `in-trash`: they go to the trash. If absent, they are deleted.
   */
  readonly keepsFiles?: true | 'in-trash' | undefined;
}

export interface CopyPlace extends Slot {
  readonly name: string;
}

/** A change in which the primary moves volumes into or out of the replicated subvolume. */
export interface CopySetConversion {
  readonly kind: 'conversion';
  readonly id: string;
  readonly phase: 'stopping' | 'converting' | 'done';
  readonly members: readonly SetMember[];
  /** Whether the conversion has failed, and is going back to the set's present members. */
  readonly isUndone?: true;
}

/** A change in which a copy becomes the primary. Every member has a move with this id. */
export interface Switch {
  /** The kind of switch. Only a failover goes on without the primary, and so may lose writes. */
  readonly kind: 'move' | 'failover';
  readonly id: string;
  /**
   * The switch's progress. It waits for a current copy (`filling`), stops the users (`stopping`), sends the last writes
   * (`flushing`), cuts the copy off from the old primary (`fencing`, `fenced`), and makes it writable (`promoting`, `done`). The
   * set's `primary` and `epoch` change when `promoting` begins.
   */
  readonly phase: 'filling' | 'stopping' | 'flushing' | 'fencing' | 'fenced' | 'promoting' | 'done';
  readonly sinceMs: number;
  /** The id of the agent that becomes the primary. Absent until a move has chosen its copy. */
  readonly to?: string | undefined;
  /** The epoch that the set will have after the switch. A copy that is fenced with it refuses the old primary's lower epoch. */
  readonly epoch: number;
  /** The oldest snapshot that may be promoted. */
  readonly snapshot?: SnapshotId | undefined;
  /** While true, an automatic failover waits in `fenced` for the old primary's lease to run out. Absent for other switches. */
  readonly awaitsLease?: boolean | undefined;
  /** The copy's age when it was fenced, which bounds the lost writes. It is 0 if the primary had sent its last writes. */
  readonly lossMs?: number;
  /** Set for a move that follows a failover, because the services did not fit on the new primary. */
  readonly seeksRoom?: true | undefined;
  /** Why the switch is to be given up. */
  readonly abort?: string;
  /** Why the last attempt at the promotion has failed. */
  readonly fault?: string;
}

export interface SnapshotId {
  readonly epoch: number;
  readonly sequence: number;
}

export interface CopySetFailure {
  readonly message: string;
  readonly atMs: number;
  /** The members that the set would have had if the conversion had succeeded. Absent for a failed switch. */
  readonly members?: readonly SetMember[];
  /** Whether the primary was being drained. The drain then no longer waits for these volumes, and the move is retried later. */
  readonly inDrain?: boolean;
  /** Whether the primary's host was shutting down. The failure is then forgotten when the host returns. */
  readonly inShutdown?: boolean;
  /** The agent that the failed switch was to go to. The next switch prefers another. */
  readonly to?: string | undefined;
}

export function setKey({ home, id }: Pick<CopySet, 'home' | 'id'>): string {
  return partKey(ownerOf('service', home), `copies/${id}`);
}

export function setWrite(set: CopySet): Write {
  return { key: setKey(set), value: set };
}

export function setsUnder(world: World, owner: Owner): CopySet[] {
  return world.parts<CopySet>(owner, 'copies/').map(({ value }) => value);
}

/** Returns the copy set's instances and shared volumes, with those that are joining it or have failed to join it. */
export function claimedMembers({ members, change, failure }: CopySet): SetMember[] {
  const all = [
    ...members,
    ...(change?.kind === 'conversion' ? change.members : []),
    ...(failure?.members ?? []),
  ];
  return all.filter((one, i) => all.findIndex(({ reservation }) => reservation === one.reservation) === i);
}

/** Returns the copy set that the slot is a member of, is joining, or has failed to join. Null if there is none. */
export function claimingSet(world: World, slot: Slot | null): CopySet | null {
  const set = slot?.copySet === undefined ? undefined : world.record<CopySet>(slot.copySet)?.value;
  return set && claimedMembers(set).some((one) => one.reservation === slot?.reservation) ? set : null;
}

/** Returns the copy set in which the slot's volumes are replicated now, or null. */
export function copySetOf(world: World, slot: Slot | null): CopySet | null {
  const set = claimingSet(world, slot);
  return set?.members.some((one) => one.reservation === slot?.reservation) ? set : null;
}

export function liveCopies({ copies }: CopySet): CopyRecord[] {
  return copies.filter(({ end }) => end === undefined);
}

export function copyOn(set: CopySet, agentId: string | undefined): CopyRecord | undefined {
  return liveCopies(set).find((one) => one.agentId === agentId);
}

export function withCopy(set: CopySet, agentId: string, change: Partial<CopyRecord>): CopySet {
  return { ...set, copies: set.copies.map((one) => (one.agentId === agentId ? { ...one, ...change } : one)) };
}

export function isSameHolder(a: HolderRef, b: HolderRef): boolean {
  return a.name === b.name && a.ordinal === b.ordinal;
}

export function placeOf(copy: CopyRecord | undefined, holder: HolderRef): CopyPlace | undefined {
  return copy?.places.find((one) => isSameHolder(one, holder));
}

export function switchOf({ change }: CopySet): Switch | undefined {
  return change?.kind === 'conversion' ? undefined : change;
}

/** Whether the set's recorded primary can be trusted. After a restore of the masters' state it cannot, until the agents confirm it. */
export function isConfirmed(world: World, { history }: CopySet): boolean {
  return history === world.historyStart;
}
