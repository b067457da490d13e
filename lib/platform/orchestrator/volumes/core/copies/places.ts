// Which agents may have a copy, and the disk that a copy reserves.
import { quantityOf } from '../../../../../base/resources/index.js';
import { kindOf, type Spec } from '../../../../../workloads/spec/index.js';
import type { PlacementGrant, Want } from '../../../engine/core.js';
import { whyUnsuitable } from '../../../engine/capacities.js';
import { takesTasks, whyNoCopies, type EngineAgent, type World } from '../../../engine/world.js';
import { demandOf, requestOf, storedGrant } from '../../../launch/index.js';
import { constraintTest } from '../../../services/constraints.js';
import { ServiceRecords, flatName, type Slot } from '../../../services/records.js';
import { volumesOf } from '../../../compat/stored-volumes.js';
import type { HolderRef } from '../../volume.js';
import type { ReservedSizes } from '../growth.js';
import {
  diskNeeds,
  growthWant,
  holdingOf,
  releaseWant,
  reserveWant,
  volumePath,
  type ReservationNeeds,
} from '../reservations.js';
import { presentMembers, specsOf } from './members.js';
import {
  liveCopies,
  placeOf,
  setWrite,
  withCopy,
  type CopyRecord,
  type CopyPlace,
  type CopySet,
  type SetMember,
} from './records.js';

/** Returns a test that says why an agent could not hold a copy set's volumes and run their services, or null if it could. */
export function agentTest(world: World, set: CopySet): (agentId: string) => string | null {
  const tests = specsOf(world, set).map((spec) => specTest(world, spec));
  return (agentId) => {
    const agent = world.agent(agentId);
    return whyNoCopies(agent) ?? tests.map((test) => test(agent!)).find((why) => why !== null) ?? null;
  };
}

function specTest(world: World, spec: Spec): (agent: EngineAgent) => string | null {
  const request = requestOf(spec, storedGrant(world, spec));
  const demand = kindOf(spec) === 'volume' ? [] : demandOf(spec);
  const meetsConstraints = constraintTest(spec);
  return (agent) => {
    if (!meetsConstraints(agent)) return `the constraints of ${spec.name} rule it out`;
    const scarce = demand.find(({ name }) => quantityOf(agent.resources, name) < quantityOf(demand, name));
    return scarce === undefined
      ? whyUnsuitable(request, agent)
      : `it has too little ${scarce.name} for ${spec.name}`;
  };
}

/** Returns the agents that have neither the copy set's writable volumes nor a copy of them. */
export function otherAgents(world: World, { primary, copies }: CopySet): EngineAgent[] {
  return world.agents().filter(({ id }) => id !== primary && !copies.some(({ agentId }) => agentId === id));
}

export function toPlace(
  { name }: HolderRef,
  { ordinal, reservation, role, agentId, host, ip, ports }: Slot,
): CopyPlace {
  return { name, ordinal, reservation, role, agentId, host, ip, ports };
}

/** Whether the copy's agent has reserved a volume for every volume that the copy set still has. */
export function hasPlaces(world: World, set: CopySet, copy: CopyRecord | undefined): boolean {
  return presentMembers(world, set.members).every((member) => {
    const place = placeOf(copy, member);
    const paths = place && holdingOf(world, place).volumes.map(volumePath);
    return paths !== undefined && member.volumes.every(({ path }) => paths.includes(path));
  });
}

/** Returns the copies that could become the primary, without checking how current their data is. */
export function promotableCopies(world: World, set: CopySet): CopyRecord[] {
  const suits = agentTest(world, set);
  return liveCopies(set).filter(
    (one) => hasPlaces(world, set, one) && takesTasks(world.agent(one.agentId)) && !suits(one.agentId),
  );
}

/** Returns the agents that could take a further copy of the volumes. Their free disk is not checked. */
export function candidatesFor(world: World, set: CopySet): EngineAgent[] {
  const suits = agentTest(world, set);
  return otherAgents(world, set).filter((one) => takesTasks(one) && suits(one.id) === null);
}

/** Returns the total size of an instance's volumes, or a shared volume's, once they have grown as the spec asks. */
export function diskMbOf(world: World, holder: HolderRef, spec: ReservedSizes | undefined): number {
  const sizes = new Map(volumesOf(world, holder).map(({ path, sizeMb }) => [path, sizeMb]));
  for (const { path, size } of spec?.volumes ?? []) sizes.set(path, Math.max(size, sizes.get(path) ?? 0));
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}

/**
 * Returns a request that brings a copy's reservations in line: it adds or grows volumes, or releases the CPUs, memory and ports
 * left from when its agent was the primary. Null if nothing is needed.
 */
export function adjustmentWant(world: World, set: CopySet, copy: CopyRecord): Want | null {
  const [want] = [
    diskWant(world, set, copy),
    ...presentMembers(world, set.members).map((member) => {
      const place = placeOf(copy, member);
      return place === undefined
        ? null
        : (growthWant(world, needsOf(world, set, member), place) ?? releaseWant(world, place, false));
    }),
  ].filter((one) => one !== null);
  return want === undefined ? null : { ...want, optionalOn: new Set([copy.agentId]) };
}

function needsOf(world: World, { role }: CopySet, member: SetMember): ReservationNeeds {
  const volumes = volumesOf(world, member).filter(({ path }) =>
    member.volumes.some((one) => one.path === path),
  );
  const sizes = volumes.map(({ path, sizeMb }) => ({ path, size: sizeMb }));
  return diskNeeds(role, sizes, volumes[0]?.isShared === true);
}

/** Returns one request for all the disk that a copy lacks, or null if it lacks none. Without `copy`, it is for a new copy. */
export function diskWant(world: World, set: CopySet, copy: CopyRecord | undefined): Want | null {
  const parts = presentMembers(world, set.members).map((member) => {
    const place = placeOf(copy, member);
    const records = new ServiceRecords(world, member.name);
    return {
      member,
      place,
      want: reserveWant(world, records, needsOf(world, set, member), member.ordinal, place ?? null),
    };
  });
  if (parts.every(({ place, want }) => place !== undefined && want === null)) return null;
  const disk = parts.reduce((sum, { want }) => sum + (want?.request.scalars?.['disk'] ?? 0), 0);
  return {
    // Ask for at least 1 MB, since the allocator grants no empty request.
    request: { role: set.role, agentId: copy?.agentId, cpus: 0, memMb: 0, scalars: { disk: disk || 1 } },
    reserved: [],
    grant(grant) {
      const granted = parts.map(({ want }) => want?.grant(grant));
      const places = parts.map(({ member, place }, i) =>
        toPlace(
          member,
          (granted[i]?.writes[0]!.value as Slot | undefined) ?? place ?? emptySlot(member, grant),
        ),
      );
      const agentId = grant.agent.id;
      const next =
        copy === undefined
          ? { ...set, copies: [...set.copies, { agentId, places }] }
          : withCopy(set, agentId, {
              places: [...places, ...copy.places.filter((one) => !parts.some(({ place }) => place === one))],
            });
      return { writes: [setWrite(next)], operations: granted.flatMap((one) => one?.operations ?? []) };
    },
  };
}

function emptySlot({ name, ordinal }: HolderRef, { agent, role, unique }: PlacementGrant): Slot {
  return {
    ordinal,
    reservation: `${flatName(name)}-${ordinal}.${unique}`,
    role,
    agentId: agent.id,
    host: agent.hostname,
    ip: agent.ip,
    ports: {},
  };
}
