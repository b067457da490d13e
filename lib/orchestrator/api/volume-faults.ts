// Finds the changes after which a stateful instance would start without the data that it has.
import { posix } from 'node:path';
import { containersOf, type ServiceSpec, type Spec } from '../../spec/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';

const CONSENT =
  "If that is meant, add --abandon-volumes (API: abandon_volumes; Marathon's: ?abandonVolumes=true)";

/** `removed` are the specs that the same request deletes. Each fault reads `KEY: cause`. */
export function volumeFaults(
  world: World,
  spec: Spec,
  before: Spec | null,
  removed: readonly Spec[],
): string[] {
  if (spec.kind === 'job' || !spec.stateful) return [];
  const faults =
    before?.kind === 'service' ? updateFaults(spec, before) : creationFaults(world, spec, removed);
  return faults.map((fault) => `${fault}. ${CONSENT}`);
}

function pathsOf({ volumes }: ServiceSpec): string[] {
  return volumes.map(({ path }) => path);
}

function updateFaults(spec: ServiceSpec, before: ServiceSpec): string[] {
  const faults = pathFaults(spec, pathsOf(before));
  return faults.length > 0 ? faults : mountFaults(spec, before);
}

/** A deleted service keeps its volumes, under its name. For those of another role an instance waits, and says why. */
function creationFaults(world: World, spec: ServiceSpec, removed: readonly Spec[]): string[] {
  const slots = new ServiceRecords(world, spec.name).slots().filter(({ role }) => role === spec.role);
  if (slots.length > 0) return pathFaults(spec, [...new Set(slots.flatMap(({ volumes = [] }) => volumes))]);
  const paths = pathsOf(spec);
  const former = removed.find(
    (one) => one.kind === 'service' && one.volumes.some(({ path }) => paths.includes(path)),
  );
  if (former === undefined) return [];
  return [
    `name: it would start on new, empty volumes, while ${former.name} is deleted; volumes do not move to another name`,
  ];
}

/** A volume is known by its path. */
function pathFaults(spec: ServiceSpec, held: readonly string[]): string[] {
  const paths = pathsOf(spec);
  const left = held.filter((path) => !paths.includes(path)).join(', ');
  if (left === '') return [];
  const added = paths.findIndex((path) => !held.includes(path));
  return [
    added < 0
      ? `volumes: the instances would start without the data in ${left}, which stays on their agents`
      : `volumes.${added}.path: the instances would start on an empty volume ${paths[added]}, without the data in ${left}, which stays on their agents`,
  ];
}

/** A container that stays must find each volume where it found it. */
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
