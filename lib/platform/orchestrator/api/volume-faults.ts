// Finds the changes after which a stateful instance would start without the data that it has.
import { posix } from 'node:path';
import { quantityOf } from '../../../base/resources/index.js';
import { containersOf, kindOf, type ServiceSpec, type Spec } from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import { usableBy } from '../engine/capacities.js';
import type { World } from '../engine/world.js';
import { copiesIn } from '../launch/demand.js';
import { ServiceRecords, type Slot } from '../services/records.js';
import { agentTest, diskMbOf } from '../volumes/core/copies/places.js';
import { copyOn, copySetOf, liveCopies } from '../volumes/core/copies/records.js';
import { holdingOf, volumeSizes } from '../volumes/core/reservations.js';
import { liveRecord, type Proposal } from './references.js';

export const CONSENT =
  "If that is meant, use the command line with `--abandon-volumes` (API: abandon_volumes; Marathon's: ?abandonVolumes=true)";

/**
 * Returns the faults, as `KEY: cause`, of a spec whose instances would start without their data. `removed` has the specs that the
 * same request deletes. For an undo, `undoTo` is the version that it goes back to.
 */
export function volumeFaults(
  world: World,
  spec: Spec,
  before: Spec | null,
  removed: readonly Spec[],
  undoTo?: number,
): string[] {
  if (spec.kind === 'job' || !spec.stateful) return [];
  const faults =
    before?.kind === 'service' ? updateFaults(world, spec, before) : creationFaults(world, spec, removed);
  const consent =
    undoTo === undefined
      ? CONSENT
      : `To go back all the same, run \`tepui rollout undo ${spec.name} --to ${undoTo} --abandon-volumes\` (API: abandon_volumes)`;
  return faults.map((fault) => `${fault}. ${consent}`);
}

/**
 * Returns the faults of changed volume sizes: a volume would shrink, or its copies would fit on no agent. An undo may bring back a
 * smaller size, and the volume then stays larger.
 */
export function resizeFaults(world: World, spec: Spec, before: Spec | null, isUndo: boolean): string[] {
  if (spec.kind === 'job') return [];
  const current = before?.kind === 'service' ? before.volumes : [];
  const isResized = ({ path, size }: ServiceSpec['volumes'][number]): boolean =>
    current.find((one) => one.path === path)?.size !== size;
  if (!spec.volumes.some(isResized)) return [];
  const [outgrown] = isUndo
    ? []
    : slotsOf(world, spec).flatMap((slot) => copyFault(world, spec, before, slot) ?? []);
  if (outgrown !== undefined) return [`volumes.${spec.volumes.findIndex(isResized)}.size: ${outgrown}`];
  const held = volumeSizes(world, slotsOf(world, spec));
  const isVolume = kindOf(spec) === 'volume';
  const remedy =
    before === null
      ? `delete all its kept volumes and their data with \`tepui services remove ${spec.name} --volumes\``
      : `use another ${isVolume ? 'name' : 'path'}`;
  return spec.volumes.flatMap((volume, i) => {
    const { path, size } = volume;
    // Accept the size of any ordinal. Sizes can differ after a growth that was rolled back, and under earlier releases.
    const sizes = held.get(path);
    if (sizes === undefined || sizes.includes(size) || !isResized(volume)) return [];
    const least = Math.min(...sizes);
    return size >= least || isUndo || volume.unlimited
      ? []
      : `volumes.${i}.size: the volume ${isVolume ? spec.name : path} has ${least} MB, and cannot shrink; use at least that size, or ${remedy}`;
  });
}

/**
 * Returns why the other agents lack the disk for the copies of the grown volumes, or null. Agents that are away, and the disk that
 * tasks use, count as available.
 */
function copyFault(world: World, spec: ServiceSpec, before: Spec | null, slot: Slot): string | null {
  const [set, holder] = [copySetOf(world, slot), { name: spec.name, ordinal: slot.ordinal }];
  const growthMb = set === null ? 0 : diskMbOf(world, holder, spec) - diskMbOf(world, holder, undefined);
  if (set === null || growthMb === 0) return null;
  const neededMb = set.members.reduce((sum, one) => sum + diskMbOf(world, one, undefined), growthMb);
  const suits = agentTest(world, set);
  const spacesMb = world.agents().flatMap(({ id, resources }) => {
    if (id === set.primary || suits(id) !== null) return [];
    const held = copyOn(set, id)?.places.flatMap((place) => holdingOf(world, place).all) ?? [];
    return quantityOf([...usableBy('*', resources), ...held], 'disk') / 1000;
  });
  const count = copiesIn(spec) < copiesIn(before) ? copiesIn(spec) : set.count;
  const mostMb = spacesMb.sort((a, b) => b - a)[Math.min(count - 1, liveCopies(set).length) - 1] ?? Infinity;
  if (mostMb >= neededMb) return null;
  return `each copy would need ${neededMb} MB, and the other agents have the disk for copies of ${Math.floor(mostMb)} MB; use a smaller size, add an agent with more disk, or lower \`copies\``;
}

/**
 * Returns the faults of the jobs' `volumesFrom`. Throws PERMISSION_DENIED unless the caller
 * could read those volumes in another way.
 */
export function borrowFaults({ world, access, given }: Proposal): string[] {
  return [...given.values()].flatMap((spec) => {
    if (spec.kind !== 'job' || spec.volumesFrom === undefined) return [];
    const { role } = spec;
    const { service: name, ordinal = 0 } = spec.volumesFrom;
    if (!access.allows('volume.export', { role })) access.check('service.write', { role, name });
    const service = given.get(ownerOf('service', name)) ?? liveRecord(world, ownerOf('service', name))?.spec;
    const isKept = new ServiceRecords(world, name)
      .slots()
      .some((one) => one.ordinal === ordinal && one.role === role);
    const at = `job ${spec.name}: volumesFrom`;
    if (isKept && (service === undefined || (service.kind === 'service' && service.volumes.length > 0)))
      return [];
    if (service?.kind !== 'service' || service.role !== role)
      return `${at}.service: there is no service ${name} in the job's role ${role}; give both the same role`;
    if (service.volumes.length === 0) return `${at}.service: ${name} has no volumes`;
    const count = Math.max(1, Number(service.instances), service.autoscale?.max ?? 0);
    return ordinal < count ? [] : `${at}.ordinal: the ordinals of ${name} are 0 to ${count - 1}`;
  });
}

function slotsOf(world: World, spec: ServiceSpec): Slot[] {
  return new ServiceRecords(world, spec.name).slots().filter(({ role }) => role === spec.role);
}

function pathsOf({ volumes }: ServiceSpec): string[] {
  return volumes.map(({ path }) => path);
}

function updateFaults(world: World, spec: ServiceSpec, before: ServiceSpec): string[] {
  const faults = pathFaults(world, spec, pathsOf(before));
  return faults.length > 0 ? faults : mountFaults(spec, before);
}

/** Returns the faults of a new service that would abandon the volumes of a deleted namesake, or of a service that it replaces. */
function creationFaults(world: World, spec: ServiceSpec, removed: readonly Spec[]): string[] {
  const slots = slotsOf(world, spec);
  if (slots.length > 0)
    return pathFaults(world, spec, [...new Set(slots.flatMap(({ volumes = [] }) => volumes))]);
  const paths = pathsOf(spec);
  const former = removed.find(
    (one) => one.kind === 'service' && one.volumes.some(({ path }) => paths.includes(path)),
  );
  if (former === undefined) return [];
  return [
    `name: it would start on new, empty volumes, while ${former.name} is deleted; volumes do not move to another name`,
  ];
}

/** Returns a fault if the spec drops the path of an existing volume (`held`), since a volume is identified by its path. */
function pathFaults(world: World, spec: ServiceSpec, held: readonly string[]): string[] {
  const paths = pathsOf(spec);
  const left = held.filter((path) => !paths.includes(path)).join(', ');
  if (left === '') return [];
  const added = paths.findIndex((path) => !held.includes(path));
  return [
    added < 0
      ? `volumes: the instances would start without the data in ${left}, which stays on their agents`
      : `volumes.${added}.path: the instances would ${describeStart(world, spec, paths[added]!)}, without the data in ${left}, which stays on their agents`,
  ];
}

function describeStart(world: World, spec: ServiceSpec, path: string): string {
  const slots = slotsOf(world, spec);
  const kept = volumeSizes(world, slots).get(path)?.length ?? 0;
  if (kept === 0) return `start on an empty volume ${path}`;
  const others = kept < slots.length ? ` (${slots.length - kept} of ${slots.length} to an empty one)` : '';
  return `return to the earlier data in the volume ${path}${others}`;
}

/** Returns a fault for each mount that moves or goes, since a container that stays must find each volume where it found it before. */
function mountFaults(spec: ServiceSpec, before: ServiceSpec): string[] {
  if (before.volumes.length === 0) return [];
  const plain = (path: string): string => posix.join(path, '.');
  const held = pathsOf(before);
  const holdsData = (source: string): boolean =>
    held.some((path) => `${source}/`.startsWith(`${path}/`) || path.startsWith(`${source}/`));
  const [main, ...sidecars] = containersOf(before);
  return containersOf(spec).flatMap(({ name, mounts }, index) => {
    const former = index === 0 ? main : sidecars.find((one) => one.name === name);
    const key = index === 0 ? 'mounts' : `sidecars.${index - 1}.mounts`;
    const now = new Map(mounts.map(({ source, path }) => [plain(path), plain(source)]));
    return (former?.mounts ?? []).flatMap(({ source, path }) => {
      if (now.get(plain(path)) === plain(source) || !holdsData(plain(source))) return [];
      return `${key}: the instances would no longer find the data of the volume ${source} at ${path}`;
    });
  });
}
