// The volumes that the masters know, and the stateful instances that they belong to.
import type { Access, Target } from '../../../protocol/auth/index.js';
import { quantityOf, type ParsedResource } from '../../../base/resources/index.js';
import { resourceTarget } from '../../../cluster/master/index.js';
import { isVolume, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import type { VolumeDirectory } from '../../../protocol/wire/index.js';
import type { World } from '../engine/world.js';
import { isOfPackage } from '../rights/packages.js';
import type { VolumeHolder } from '../rights/reach.js';
import { ServiceRecords, type Slot } from '../services/records.js';
import type { VolumeParts } from './agent-calls.js';
import { reservationLabel, volumePath } from './core/reservations.js';
import { holderNames, volumeOwner, volumesOf } from '../compat/stored-volumes.js';
import type { WorkloadVolume } from './volume.js';

/** The limit that stands for an unlimited volume. It is the largest size that a spec can give. */
const UNLIMITED_MB = 1e9;

export interface KnownVolume {
  readonly agent: AgentView;
  readonly name: VolumeDirectory;
  readonly role: string;
  readonly resource: ParsedResource;
  readonly path: string;
  readonly sizeMb: number;
  /** The label of the volume's reservation, if the orchestrator made that reservation. */
  readonly reservation: string | undefined;
}

export function volumesOn(agent: AgentView): KnownVolume[] {
  return agent.volumes.flatMap((volume) => {
    const resource = agent.resources.find((one) => isVolume(one, volume));
    if (resource === undefined) return [];
    const { id, instance, root, role } = volume;
    return {
      agent,
      name: { id, instance, root },
      role,
      resource,
      path: volumePath(resource) ?? '',
      sizeMb: quantityOf([resource], 'disk') / 1000,
      reservation: reservationLabel(resource),
    };
  });
}

export function volumeTarget(state: StateMachine, access: Access, { agent, resource }: KnownVolume): Target {
  return resourceTarget(state, access, agent.agentId, resource);
}

/** Returns the records of all services and shared volumes, including deleted services that have kept their volumes. */
export function allServiceRecords(world: World): ServiceRecords[] {
  return holderNames(world).map((name) => new ServiceRecords(world, name));
}

/** Returns how many MB an import or a move may put into the volume, on an agent that enforces limits. */
export function limitMbOf(volume: WorkloadVolume | undefined, { sizeMb }: KnownVolume): number {
  return volume !== undefined && volume.limitMb === undefined ? UNLIMITED_MB : sizeMb;
}

/** Returns the instance's volume or shared volume whose files are now in this persistent volume, if any. */
export function volumeAt(
  world: World,
  tenant: VolumeTenant | undefined,
  { path }: KnownVolume,
): WorkloadVolume | undefined {
  if (!tenant?.slot) return undefined;
  return volumesOf(world, { name: tenant.service, ordinal: tenant.slot.ordinal }).find(
    (one) => one.path === path,
  );
}

export interface VolumeTenant {
  readonly service: string;
  /** The record of the instance or shared volume that has the reservation, or null once the reservation is released. */
  readonly slot: Slot | null;
}

/** Returns the service and slot that each reservation belongs to, by the reservation's label. */
export function tenantsIn(world: World): Map<string | undefined, VolumeTenant> {
  return new Map(
    allServiceRecords(world).flatMap((records): [string, VolumeTenant][] => [
      ...records
        .releases()
        .map(({ reservation }): [string, VolumeTenant] => [
          reservation,
          { service: records.name, slot: null },
        ]),
      ...records
        .slots()
        .map((slot): [string, VolumeTenant] => [slot.reservation, { service: records.name, slot }]),
    ]),
  );
}

/** Returns the target for the access check of an import, which also says whether the volume belongs to a package. */
export function importTarget({ view, replica }: VolumeParts, access: Access, volume: KnownVolume): Target {
  const world = view.world();
  const ofPackage = holdersOf(world, volume).some(({ name }) => isOfPackage(world, volumeOwner(name)));
  return { ...volumeTarget(replica.stateMachine, access, volume), ...(ofPackage && { ofPackage }) };
}

/** Returns the service or shared volume that the volume belongs to. Empty for a framework's volume. */
export function holdersOf(world: World, { reservation, role }: KnownVolume): VolumeHolder[] {
  const tenant = tenantsIn(world).get(reservation);
  return tenant === undefined ? [] : [{ name: tenant.service, role }];
}
