// Finds the services, jobs and tasks that mount shared volumes. Most of these functions scan every service and job.
import { index } from '../../../../base/primitives/index.js';
import type { Spec } from '../../../../workloads/spec/index.js';
import type { Desired } from '../../engine/core.js';
import { splitOwner, type Owner } from '../../engine/records.js';
import type { World } from '../../engine/world.js';
import type { Share } from './share.js';
import { ServiceRecords, type Slot } from '../../services/records.js';
import type { HolderRef } from '../volume.js';

/** An instance or a job's attempt whose tasks may still have a shared volume mounted. */
export interface Borrower extends Share {
  readonly owner: Owner;
  readonly taskIds: readonly string[];
}

export function borrowersIn(world: World): Borrower[] {
  return world
    .owners()
    .flatMap((owner) =>
      world
        .parts<{ shares?: readonly Share[]; taskIds: readonly string[] }>(
          owner,
          splitOwner(owner).kind === 'job' ? 'task/' : 'instance/',
        )
        .flatMap(({ value: { shares = [], taskIds } }) =>
          taskIds.length === 0 ? [] : shares.map((share) => ({ ...share, owner, taskIds })),
        ),
    );
}

export function borrowersOf(world: World, reservation: string): Borrower[] {
  return borrowersIn(world).filter((one) => one.reservation === reservation);
}

export function liveSpec(world: World, owner: Owner): Spec | null {
  const desired = world.record<Desired<Spec>>(owner)?.value;
  return desired === undefined || desired.deleted === true ? null : desired.spec;
}

/** Returns the specs of all services and jobs that mount a shared volume. */
export function sharersIn(world: World): Spec[] {
  return world.owners().flatMap((owner) => {
    const spec = liveSpec(world, owner);
    return spec !== null && spec.sharedVolumes.length > 0 ? spec : [];
  });
}

export function mounts({ sharedVolumes }: Spec, name: string): boolean {
  return sharedVolumes.some(({ from }) => from === name);
}

/** Returns the shared volumes that must be on one agent with `name`, itself first, and the specs whose mounts tie them together. */
export function companionsOf(world: World, name: string, role: string): { volumes: string[]; users: Spec[] } {
  const sharers = new Map<string, Set<Spec>>();
  for (const spec of sharersIn(world))
    if (spec.role === role) for (const { from } of spec.sharedVolumes) index(sharers, from, spec);
  const [volumes, users] = [new Set([name]), new Set<Spec>()];
  for (const volume of volumes)
    for (const spec of sharers.get(volume) ?? []) {
      if (users.has(spec)) continue;
      users.add(spec);
      for (const { from } of spec.sharedVolumes) volumes.add(from);
    }
  return { volumes: [...volumes], users: [...users] };
}

/** Returns the placed instances of the stateful services among `specs`, without those whose reservation is in another role. */
export function instancesAmong(world: World, specs: readonly Spec[]): { holder: HolderRef; slot: Slot }[] {
  return specs.flatMap((spec) => {
    const { name, role } = spec;
    const slots = spec.kind === 'service' && spec.stateful ? new ServiceRecords(world, name).slots() : [];
    return slots.flatMap((slot) =>
      slot.role === role ? { holder: { name, ordinal: slot.ordinal }, slot } : [],
    );
  });
}

export function nameSome(names: readonly string[]): string {
  const all = [...new Set(names)].sort();
  return `${all.slice(0, 3).join(', ')}${all.length > 3 ? ` and ${all.length - 3} more` : ''}`;
}
