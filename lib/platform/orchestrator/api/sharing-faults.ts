// What an apply or a deletion may not do to shared volumes.
import { posix } from 'node:path';
import { TepuiError, imageReferenceOf, remembered } from '../../../base/primitives/index.js';
import { kindOf, volumeSpecOf, type Spec } from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { describeSplit } from '../volumes/core/lookup.js';
import { instancesAmong, mounts, nameSome, sharersIn, liveSpec } from '../volumes/core/users.js';
import { liveRecord, type Proposal } from './references.js';
import { CONSENT } from './volume-faults.js';
import { sharedVolume, volumeOwner } from '../compat/stored-volumes.js';
import { instanceVolumeName } from '../volumes/volume.js';

/** Returns an apply's faults that concern shared volumes. Throws PERMISSION_DENIED if the caller may not mount one of them. */
export function sharingFaults(
  proposal: Proposal,
  { abandonVolumes, manager }: { readonly abandonVolumes?: boolean; readonly manager: string },
): string[] {
  const { world, given, removed } = proposal;
  const hasPart = (spec: Spec | null): boolean => spec !== null && spec.sharedVolumes.length > 0;
  const concerned = [...given].filter(
    ([owner, spec]) => hasPart(spec) || hasPart(liveSpec(world, owner)) || takesOver(world, spec),
  );
  if (concerned.length === 0) return [];
  const gone = new Set(removed);
  const concernsOthers = concerned.some(([owner, spec]) => {
    const before = liveSpec(world, owner);
    return (
      before === null ||
      takesOver(world, spec) ||
      before.sharedVolumes.some(({ from }) => !mounts(spec, from))
    );
  });
  const untouched = (concernsOthers ? sharersIn(world) : []).filter(({ kind, name }) => {
    const owner = ownerOf(kind, name);
    return !given.has(owner) && !gone.has(owner);
  });
  const mounted = new Set(
    [...untouched, ...given.values()].flatMap(({ sharedVolumes }) => sharedVolumes.map(({ from }) => from)),
  );
  const findTwin = twinFinder(world, untouched, manager);
  const reported = new Set<string>();
  return concerned.flatMap(([owner, spec]) => {
    const before = liveSpec(world, owner);
    const faults = [
      ...takeoverFaults(world, spec, mounted),
      ...useFaults(proposal, spec, reported),
      ...(before === null ? renameFaults(findTwin(spec)) : []),
      ...(before === null || abandonVolumes === true ? [] : abandonments(spec, before, mounted)),
    ];
    return faults.map((fault) => `${spec.kind} ${spec.name}: ${fault}`);
  });
}

/** Throws VOLUME_IN_USE while a service or job lists the volume. */
export function checkNoSharers(world: World, name: string): void {
  const role = sharedVolume(world, name)?.place?.role;
  const users =
    role === undefined ? [] : sharersIn(world).filter((one) => one.role === role && mounts(one, name));
  if (users.length > 0)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the volume ${name} is used by ${nameSome(users.map((one) => one.name))}; delete or change ${users.length === 1 ? 'that' : 'those'} first`,
    );
}

function takesOver(world: World, spec: Spec): boolean {
  return kindOf(spec) === 'service' && sharedVolume(world, spec.name) !== null;
}

function takeoverFaults(world: World, spec: Spec, mounted: ReadonlySet<string>): string[] {
  return takesOver(world, spec) && mounted.has(spec.name)
    ? ['name: it is that of a shared volume which is still in use; choose another name']
    : [];
}

/** Returns the faults of a spec's `sharedVolumes`. It reports each missing volume only once, and notes it in `reported`. */
function useFaults({ world, access, given }: Proposal, spec: Spec, reported: Set<string>): string[] {
  const { sharedVolumes, role } = spec;
  if (sharedVolumes.length === 0) return [];
  const faults = sharedVolumes.flatMap(({ from: name, readOnly }, i) => {
    const actions = readOnly ? (['volume.export'] as const) : (['volume.export', 'volume.import'] as const);
    if (!actions.every((action) => access.allows(action, { role })))
      access.check('service.write', { role, name });
    const applied = given.get(volumeOwner(name));
    const volume = applied === undefined ? sharedVolume(world, name) : volumeSpecOf(applied);
    if (volume?.role === role || reported.has(name)) return [];
    reported.add(name);
    return `sharedVolumes.${i}.from: there is no shared volume ${name} in the role ${role}; apply one with \`kind: volume\`, or run \`tepui volumes create ${name} --role ${role}\``;
  });
  if (sharedVolumes.some(({ from }) => reported.has(from))) return faults;
  const placed = [
    ...sharedVolumes.map(({ from }) => ({ from, agentId: sharedVolume(world, from)?.place?.agentId ?? '' })),
    ...instancesAmong(world, [spec]).map(({ holder, slot }) => ({
      from: instanceVolumeName(holder),
      agentId: slot.agentId,
    })),
  ].filter(({ agentId }) => world.agent(agentId) !== null);
  const apart = placed.find(({ agentId }) => agentId !== placed[0]!.agentId);
  return apart === undefined
    ? []
    : [`sharedVolumes: ${describeSplit(placed[0]!.from, apart.from, placed[0]!.agentId)}, and apply again`];
}

/** Maps each path at which the containers find a shared volume to that volume's name. */
function volumesByTarget(spec: Spec): Map<string, string> {
  const sidecars = spec.kind === 'service' ? spec.sidecars : [];
  return new Map(
    spec.sharedVolumes.flatMap(({ from, path }): [string, string][] => {
      const targetsIn = (container: Pick<Spec, 'mounts'>): string[] =>
        container.mounts
          .filter(({ source }) => `${source}/`.startsWith(`${path}/`))
          .map((mount) => posix.join(mount.path, '.'));
      const own = targetsIn(spec);
      const ofSidecars = sidecars.flatMap((one) =>
        targetsIn(one).map((target) => `${target} of ${one.name}`),
      );
      return [...(own.length === 0 ? [path] : own), ...ofSidecars].map((target) => [target, from]);
    }),
  );
}

/**
 * Returns a key for each shared volume that a service writes to, made of the role, the path and the volume's name. A service with
 * `idle` has none, since it is meant to run beside the one that it was copied from.
 */
const writtenPlaces = remembered((spec: Spec): string[] =>
  (spec.kind === 'service' && spec.idle !== true ? [...volumesByTarget(spec)] : [])
    .filter(([, name]) => spec.sharedVolumes.some(({ from, readOnly }) => from === name && !readOnly))
    .map((entry) => JSON.stringify([spec.role, ...entry])),
);

const programOf = remembered((spec: Spec): string => {
  const image = imageReferenceOf(spec.image ?? '');
  return JSON.stringify([image && { ...image, tag: null, digest: null }, spec.command, spec.args]);
});

/** Returns a function that finds the stored service of which a new one seems to be a renamed copy. */
function twinFinder(
  world: World,
  untouched: readonly Spec[],
  manager: string,
): (spec: Spec) => Spec | undefined {
  // Index the stored services by the keys from `writtenPlaces`. A service that its own manager's apply leaves out matches whatever
  // its program, since a built image's name changes with the service's. Any other must also have the same program.
  const leftOut = new Map<string, Spec>();
  const byProgram = new Map<string, Map<string, Spec>>();
  for (const one of untouched) {
    const isLeftOut = manager !== '' && liveRecord(world, ownerOf(one.kind, one.name))?.manager === manager;
    if (!byProgram.has(programOf(one))) byProgram.set(programOf(one), new Map());
    const writers = isLeftOut ? leftOut : byProgram.get(programOf(one))!;
    for (const place of writtenPlaces(one)) if (!writers.has(place)) writers.set(place, one);
  }
  return (spec) => {
    const alike = byProgram.get(programOf(spec));
    return writtenPlaces(spec).flatMap((place) => leftOut.get(place) ?? alike?.get(place) ?? [])[0];
  };
}

/** Returns a fault if the new service seems to be `twin` under a new name, since both would then write to one directory. */
function renameFaults(twin: Spec | undefined): string[] {
  if (twin === undefined) return [];
  return [
    `name: ${twin.name} writes to the same volume at the same path. If this is its new name, run \`tepui delete ${twin.name}\` first; the data stays. If both are to run, apply them together, or mount the volume read-only or at another path`,
  ];
}

/**
 * Returns a fault for each shared volume whose data the update would abandon. A service may
 * leave a volume to its other users, or mount it elsewhere.
 */
function abandonments(spec: Spec, before: Spec, mounted: ReadonlySet<string>): string[] {
  const now = volumesByTarget(spec);
  return [...volumesByTarget(before)].flatMap(([target, name]) => {
    if (mounts(spec, name)) return [];
    const successor = now.get(target);
    if (successor !== undefined)
      return `sharedVolumes: ${target} would be the volume ${successor}, without the data in ${name}, which stays on its agent. ${CONSENT}`;
    return mounted.has(name)
      ? []
      : `sharedVolumes: nothing would use the data in ${name}, which stays on its agent. ${CONSENT}`;
  });
}
