// Reserves, grows and releases the labelled reservations on agents. Each holds a shared volume, or a stateful instance's volumes,
// CPUs, memory and ports.
import { appendAt } from '../../../../base/primitives/index.js';
import {
  add,
  makeResource,
  normalize,
  quantityOf,
  scalars,
  subtract,
  toMesos,
  volumeId,
  withTraits,
  type ParsedResource,
  type Resources,
} from '../../../../base/resources/index.js';
import type { ServiceSpec } from '../../../../workloads/spec/index.js';
import { SHARED_VOLUME_SUFFIX, type mesos } from '../../../../protocol/wire/index.js';
import { footprintOf } from '../../engine/amounts.js';
import type { Want } from '../../engine/core.js';
import { PRINCIPAL, RESERVATION_LABEL } from '../../engine/placement.js';
import type { World } from '../../engine/world.js';
import { portResources } from '../../launch/index.js';
import { flatName, type ReleaseRecord, type ServiceRecords, type Slot } from '../../services/records.js';
import { growVolumes, spaceToGrow, type ReservedSizes } from './growth.js';

/** The resources, ports and volumes that a reservation should have. */
export interface ReservationNeeds extends ReservedSizes {
  readonly role: string;
  /** The resources to reserve besides the ports and volumes. */
  readonly demand: Resources;
  readonly ports: ServiceSpec['ports'];
  /** The suffix of a new volume's id, in place of the volume's index. */
  readonly idSuffix?: string;
  /** Returns the placement request for the reservation. `ports` are those that it still has to get. */
  request(ports: ServiceSpec['ports']): Want['request'];
}

/** Returns the needs of a reservation that has only volumes, on any agent. */
export function diskNeeds(
  role: string,
  volumes: ReservedSizes['volumes'],
  isShared: boolean,
): ReservationNeeds {
  const suffix = isShared && { idSuffix: SHARED_VOLUME_SUFFIX };
  return { role, demand: [], ports: [], volumes, ...suffix, request: () => ({ role, cpus: 0, memMb: 0 }) };
}

export interface ReservedResources {
  readonly all: Resources;
  readonly volumes: Resources;
  /** All resources but the volumes, with the reservation removed from them. */
  readonly plain: Resources;
}

/** Returns the resources that the agent has under the reservation's label. Empty if the agent was removed. */
export function holdingOf(world: World, { agentId, reservation }: ReleaseRecord): ReservedResources {
  const all = (world.agent(agentId)?.resources ?? []).filter((one) => reservationLabel(one) === reservation);
  const rest = all.filter((one) => volumeId(one) === null);
  return {
    all,
    volumes: all.filter((one) => volumeId(one) !== null),
    plain: normalize(rest.map(({ name, amount }) => makeResource(name, amount))),
  };
}

/** Returns, by path, the size in MB of the volume in each of these reservations, whether or not an instance uses it. */
export function volumeSizes(world: World, slots: readonly Slot[]): Map<string, number[]> {
  const labels = new Set(slots.map(({ reservation }) => reservation));
  const sizes = new Map<string, number[]>();
  for (const agentId of new Set(slots.map((slot) => slot.agentId)))
    for (const resource of world.agent(agentId)?.resources ?? []) {
      const path = volumePath(resource);
      if (path === undefined || !labels.has(reservationLabel(resource) ?? '')) continue;
      appendAt(sizes, path, quantityOf([resource], 'disk') / 1000);
    }
  return sizes;
}

/**
 * Returns the label of a reservation that the orchestrator made. It checks the principal,
 * since anyone who reserves can set any label.
 */
export function reservationLabel({ traits }: ParsedResource): string | undefined {
  const last = traits?.reservations.at(-1);
  if (last?.principal !== PRINCIPAL) return undefined;
  return last.labels.find(({ key }) => key === RESERVATION_LABEL)?.value ?? undefined;
}

export function withReservation(resources: Resources, { role, reservation }: ReleaseRecord): Resources {
  const labels = [{ key: RESERVATION_LABEL, value: reservation }];
  const reservations = [{ type: 'DYNAMIC', role, principal: PRINCIPAL, labels }] as const;
  return normalize(resources.map((one) => withTraits(one, { reservations })));
}

export function volumePath({ traits }: ParsedResource): string | undefined {
  return traits?.disk?.volume?.containerPath;
}

/** Returns, by name, the host port of each of the spec's ports that the slot has reserved already. */
export function portsOf(
  spec: Pick<ReservationNeeds, 'ports'>,
  slot: Slot | null,
  holding: ReservedResources,
): Record<string, number> {
  const fixed = new Set(spec.ports.map(({ hostPort }) => hostPort));
  const entries = spec.ports.flatMap(({ name, hostPort }) => {
    const port = hostPort ?? slot?.ports[name];
    if (port === undefined || (hostPort === undefined && fixed.has(port))) return [];
    return subtract(portResources([port]), holding.plain).length === 0 ? [[name, port] as const] : [];
  });
  return Object.fromEntries(entries);
}

/**
 * Returns a request that reserves what an ordinal still lacks, or null if it lacks nothing. When granted, the request writes the
 * ordinal's `#slot` record, which is a new one if `before` is null.
 */
export function reserveWant(
  world: World,
  records: ServiceRecords,
  needs: ReservationNeeds,
  ordinal: number,
  before: Slot | null,
): Want | null {
  const holding = before === null ? { all: [], volumes: [], plain: [] } : holdingOf(world, before);
  const kept = portsOf(needs, before, holding);
  const portless = needs.ports.filter(({ name }) => !Object.hasOwn(kept, name));
  const volumes = needs.volumes.filter(
    ({ path }) => !holding.volumes.some((one) => volumePath(one) === path),
  );
  const space = scalars({ disk: volumes.reduce((sum, { size }) => sum + size, 0) });
  const missing = add(subtract(add(needs.demand, spaceToGrow(needs, holding.volumes)), holding.plain), space);
  if (missing.length + portless.length === 0) return null;
  const isAdded = before === null && Boolean(records.status()?.stable);
  const asked = needs.request(portless);
  const { priority = 0, preempt = false } = asked;
  const where = before === null ? asked : { role: before.role, agentId: before.agentId, priority, preempt };
  return {
    request: { ...where, ...footprintOf(missing), ports: asked.ports },
    reserved: [],
    grant({ agent, ports, unique, nowMs }) {
      const free = ports.filter((port) => !portless.some(({ hostPort }) => hostPort === port));
      const added = Object.fromEntries(
        portless.map(({ name, hostPort }) => [name, hostPort ?? free.shift()!]),
      );
      const reservation = `${flatName(records.name)}-${ordinal}.${unique}`;
      const place = before ?? { ordinal, reservation, role: needs.role, agentId: agent.id, ports: {} };
      const slot: Slot = {
        ...place,
        ...(isAdded && { addedMs: nowMs }),
        host: agent.hostname,
        ip: agent.ip,
        ports: { ...place.ports, ...kept, ...added },
      };
      const form = { allocatedTo: slot.role };
      const created = volumes.flatMap(({ path, size }, i) =>
        volumeOf(slot, `${unique}-${needs.idSuffix ?? i}`, path, size),
      );
      const operations: mesos.OfferOperation[] = [
        {
          type: 'RESERVE',
          reserve: { resources: toMesos(withReservation(add(missing, portResources(ports)), slot), form) },
        },
      ];
      if (created.length > 0)
        operations.push({ type: 'CREATE', create: { volumes: toMesos(created, form) } });
      return { writes: [{ key: records.keyOf('slot', ordinal), value: slot }], operations };
    },
  };
}

/**
 * Returns a request that grows volumes into their reserved space, for volumes that no launch will grow. Null if they have their
 * sizes.
 */
export function growthWant(world: World, sizes: ReservedSizes, place: ReleaseRecord): Want | null {
  const { all, volumes } = holdingOf(world, place);
  const { operations } = growVolumes(sizes, volumes, place.role);
  return operations.length === 0 ? null : operationsWant(place, all, operations);
}

/** Returns a request to the engine that runs offer operations on resources which are already reserved. */
export function operationsWant(
  { role, agentId }: ReleaseRecord,
  held: Resources,
  operations: mesos.OfferOperation[],
): Want {
  const request = { role, agentId, cpus: 0, memMb: 0 };
  return { request, reserved: held, grant: () => ({ writes: [], operations }) };
}

/** Returns a request that unreserves a reservation, and with `withVolumes` destroys its volumes. Null if there is nothing to do. */
export function releaseWant(world: World, slot: ReleaseRecord, withVolumes: boolean): Want | null {
  const { volumes: all, plain } = holdingOf(world, slot);
  const volumes = withVolumes ? all : [];
  if (plain.length + volumes.length === 0) return null;
  const space = volumes.map(({ name, amount }) => makeResource(name, amount));
  const operations = unreserve(normalize([...plain, ...space]), slot);
  if (volumes.length > 0)
    operations.unshift({
      type: 'DESTROY',
      destroy: { volumes: toMesos(volumes, { allocatedTo: slot.role }) },
    });
  return operationsWant(slot, add(withReservation(plain, slot), volumes), operations);
}

export function unreserve(plain: Resources, slot: ReleaseRecord): mesos.OfferOperation[] {
  const resources = toMesos(withReservation(plain, slot), { allocatedTo: slot.role });
  return resources.length === 0 ? [] : [{ type: 'UNRESERVE', unreserve: { resources } }];
}

function volumeOf(slot: Slot, suffix: string, containerPath: string, sizeMb: number): ParsedResource[] {
  const persistence = { id: `${slot.reservation.replace(/\.\w+$/, '')}.${suffix}`, principal: PRINCIPAL };
  const disk = { persistence, volume: { containerPath, mode: 'RW' }, source: null } as const;
  return withReservation(scalars({ disk: sizeMb }), slot).map((one) => withTraits(one, { disk }));
}
