// Reads and writes volumes in the form that records have had since release 0.2.0. An instance's volumes are in its slot (the record
// of its ordinal's agent and reservation), and a shared volume is stored as a service with one slot and no instance.
import { remembered } from '../../../base/primitives/index.js';
import { quantityOf, volumeId } from '../../../base/resources/index.js';
import { volumeSpecOf, type WorkloadVolumeSpec } from '../../../workloads/spec/index.js';
import type { Write } from '../engine/core.js';
import { ownerOf, partKey, splitOwner, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { requestOf } from '../launch/index.js';
import { ServiceRecords, type DesiredService, type ReleaseRecord, type Slot } from '../services/records.js';
import type { VolumeMove, Restore } from '../volumes/core/move-records.js';
import { diskNeeds, holdingOf, volumePath, type ReservationNeeds } from '../volumes/core/reservations.js';
import { instanceVolumeName, type HolderRef, type WorkloadVolume } from '../volumes/volume.js';

/** What the spec of a shared volume asks for. */
export interface Declaration extends WorkloadVolumeSpec {
  readonly path: string;
  readonly needs: ReservationNeeds;
}

/** Returns the key, `service/NAME`, under which the records of the shared volume or stateful service `name` are stored. */
export function volumeOwner(name: string): Owner {
  return ownerOf('service', name);
}

/** Returns what the spec of a shared volume asks for, or null unless a shared volume of this name is applied. */
export function declarationOf(world: World, name: string): Declaration | null {
  const desired = liveService(world, name);
  const volume = desired && volumeSpecOf(desired.spec);
  if (desired === null || volume === null) return null;
  const { spec, grant } = desired;
  const needs: ReservationNeeds = {
    ...diskNeeds(spec.role, spec.volumes, true),
    request: () => requestOf(spec, grant),
  };
  return { ...volume, path: spec.volumes[0]!.path, needs };
}

/** Returns the shared volume of this name, even if its spec was deleted and only its files remain. Null if there is none. */
export function sharedVolume(world: World, name: string): WorkloadVolume | null {
  const declared = declarationOf(world, name);
  if (declared === null && liveService(world, name) !== null) return null;
  const holder = { name, ordinal: 0 };
  const slot = slotOf(world, holder);
  const common = { name, isShared: true, isDeclared: declared !== null, backup: declared?.backup };
  if (slot?.shared !== undefined) {
    const { limitMb } = slot.shared;
    const placed = placedVolume(world, holder, slot, slot.volumes![0]!, declared?.size);
    return { ...placed, ...common, limitMb, wasUsed: slot.used !== undefined };
  }
  if (declared === null) return null;
  const { role, path, size, unlimited } = declared;
  return { ...unplacedVolume(holder, role, path, size), ...common, limitMb: unlimited ? undefined : size };
}

/**
 * Whether the volume waits for its first import. `awaitImport` has no effect on a volume
 * that was used, so applying it again stops nothing.
 */
export function awaitsImport(world: World, name: string): boolean {
  return declarationOf(world, name)?.awaitImport === true && !sharedVolume(world, name)!.wasUsed;
}

/** Returns the volumes of a stateful instance, or a shared volume. An instance that is not placed yet gets those of its spec. */
export function volumesOf(world: World, holder: HolderRef): WorkloadVolume[] {
  const shared = holder.ordinal === 0 ? sharedVolume(world, holder.name) : null;
  if (shared !== null) return [shared];
  const spec = declarationOf(world, holder.name) === null ? liveService(world, holder.name)?.spec : undefined;
  const slot = slotOf(world, holder);
  const held = slot === null ? [] : holdingOf(world, slot).volumes.map((one) => volumePath(one)!);
  const paths = [...new Set([...held, ...(slot?.volumes ?? [])])].sort();
  if (slot === null || paths.length === 0)
    return (
      spec?.volumes.map(({ path, size, backup }) => ({
        ...unplacedVolume(holder, spec.role, path, size),
        backup,
      })) ?? []
    );
  const declared = spec?.role === slot.role ? spec.volumes : [];
  return paths.map((path) => {
    const volume = declared.find((one) => one.path === path);
    return { ...placedVolume(world, holder, slot, path, volume?.size), backup: volume?.backup };
  });
}

/** Returns the shared volume of this name, or the volumes of all placed instances of the service with this name. */
export function volumesUnder(world: World, name: string): WorkloadVolume[] {
  const ordinals = new Set(declarationOf(world, name) === null ? [] : [0]);
  for (const { ordinal } of new ServiceRecords(world, name).slots()) ordinals.add(ordinal);
  return [...ordinals].flatMap((ordinal) => volumesOf(world, { name, ordinal }));
}

/** Returns the names of all services and shared volumes, under which volumes may be stored, sorted. */
export function holderNames(world: World): string[] {
  return world
    .owners()
    .map(splitOwner)
    .flatMap(({ kind, name }) => (kind === 'service' ? name : []))
    .sort();
}

export function allVolumes(world: World): WorkloadVolume[] {
  return holderNames(world).flatMap((name) => volumesUnder(world, name));
}

export function slotOf(world: World, { name, ordinal }: HolderRef): Slot | null {
  return world.record<Slot>(new ServiceRecords(world, name).keyOf('slot', ordinal))?.value ?? null;
}

export function slotWrite(name: string, slot: Slot): Write {
  return { key: partKey(volumeOwner(name), `slot/${slot.ordinal}`), value: slot };
}

export function releaseWrite(name: string, place: ReleaseRecord, hold?: ReleaseRecord['hold']): Write {
  const { reservation, role, agentId } = place;
  const value: ReleaseRecord = { reservation, role, agentId, ...(hold && { hold }) };
  return { key: partKey(volumeOwner(name), `release/${reservation}`), value };
}

/** The fields of a stored `#move/ORDINAL` record from which the move's `kind` is derived. */
interface StoredMove {
  readonly adoption?: true;
  readonly restore?: Restore;
  readonly copies?: { readonly set: string; readonly kind: 'conversion' | 'move' | 'failover' };
  readonly previous?: StoredMove | undefined;
}

export const readMove: (stored: StoredMove) => VolumeMove = remembered(
  ({ adoption, copies, previous, ...rest }: StoredMove): VolumeMove => {
    if (copies?.kind === 'conversion')
      return {
        ...rest,
        kind: 'conversion',
        set: copies.set,
        previous: previous && readMove(previous),
      } as VolumeMove;
    if (copies !== undefined)
      return { ...rest, kind: 'switch', set: copies.set, cause: copies.kind } as VolumeMove;
    return { ...rest, kind: rest.restore ? 'restore' : adoption ? 'adoption' : 'transfer' } as VolumeMove;
  },
);

function storedMove(move: VolumeMove): StoredMove {
  const common = { ...move, kind: undefined, set: undefined, cause: undefined, previous: undefined };
  if (move.kind === 'adoption') return { ...common, adoption: true };
  if (move.kind === 'switch') return { ...common, copies: { set: move.set, kind: move.cause } };
  if (move.kind !== 'conversion') return common;
  const { set, kind, previous } = move;
  return { ...common, copies: { set, kind }, previous: previous && storedMove(previous) };
}

export function moveKey({ name, ordinal }: HolderRef): string {
  return partKey(volumeOwner(name), `move/${ordinal}`);
}

export function moveWrite(name: string, move: VolumeMove): Write {
  return { key: moveKey({ name, ordinal: move.ordinal }), value: storedMove(move) };
}

export function lastMoveOf(world: World, holder: HolderRef): VolumeMove | undefined {
  const stored = world.record<StoredMove>(moveKey(holder))?.value;
  return stored && readMove(stored);
}

/** Returns the last move of each ordinal, the oldest first. */
export function movesOf(world: World, records: ServiceRecords): VolumeMove[] {
  const moves = world.parts<StoredMove>(records.key, 'move/').map(({ value }) => readMove(value));
  return moves.sort((a, b) => a.startedMs - b.startedMs || a.ordinal - b.ordinal);
}

/** Returns the moves to show to clients. A conversion to or from copies is hidden, and the move before it is shown instead. */
export function shownMoves(world: World, records: ServiceRecords): VolumeMove[] {
  return movesOf(world, records).flatMap((one) => (one.kind === 'conversion' ? (one.previous ?? []) : one));
}

/** Whether the move was last written before a restore or recovery of the state, which may have erased its end. */
export function isStaleMove(world: World, name: string, { ordinal }: VolumeMove): boolean {
  return world.record(moveKey({ name, ordinal }))!.version < world.historyStart;
}

/** Returns a shared volume's slot with the fields that tell its users that the volume is ready. */
export function readySlot(
  records: ServiceRecords,
  slot: Slot,
  { path, wasUsed, limitMb }: Pick<WorkloadVolume, 'path' | 'wasUsed' | 'limitMb'>,
): Slot {
  const { version, hash } = records.desired()!;
  return {
    ...slot,
    target: { version, hash },
    volumes: [path],
    used: wasUsed ? [path] : undefined,
    shared: { limitMb },
  };
}

function liveService(world: World, name: string): DesiredService | null {
  const desired = name.includes('#') ? null : new ServiceRecords(world, name).desired();
  return desired?.deleted === true ? null : desired;
}

function unplacedVolume(holder: HolderRef, role: string, path: string, sizeMb: number): WorkloadVolume {
  return {
    name: instanceVolumeName(holder, path),
    role,
    holder,
    path,
    isShared: false,
    isDeclared: true,
    sizeMb,
    limitMb: sizeMb,
    place: null,
    wasUsed: false,
    backup: undefined,
    lastMove: undefined,
  };
}

function placedVolume(
  world: World,
  holder: HolderRef,
  slot: Slot,
  path: string,
  declaredMb: number | undefined,
): WorkloadVolume {
  const { reservation, role, agentId, host } = slot;
  const resource = holdingOf(world, slot).volumes.find((one) => volumePath(one) === path);
  const sizeMb = resource === undefined ? (declaredMb ?? 0) : quantityOf([resource], 'disk') / 1000;
  return {
    ...unplacedVolume(holder, role, path, sizeMb),
    isDeclared: declaredMb !== undefined,
    place: { reservation, role, agentId, host, id: resource === undefined ? null : volumeId(resource) },
    wasUsed: slot.volumes?.includes(path) === true,
    lastMove: lastMoveOf(world, holder),
  };
}
