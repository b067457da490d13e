// Gives Marathon's apps their service ports.
import { isDeepStrictEqual } from 'node:util';
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import {
  assignedServicePort,
  hasServicePorts,
  namedServicePort,
  withoutAssignedPorts,
  type AssignedPorts,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import { listenerPorts } from '../claims/cluster-ports.js';
import { claimingVersions } from '../claims/lifetime.js';
import type { Write } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords, type DesiredService } from '../services/records.js';
import { labelRoutesOf } from './digest.js';
import type { Proposal } from './references.js';

/** The range of assigned service ports. It ends where the agents' default ports begin. */
const RANGE = { first: 10_000, last: 30_999 } as const;
/** A record that serves as a lock: each commit that takes a service port rewrites it, so one of two such commits is planned again. */
const GUARD = { namespace: 'service-ports', key: 'last' } as const;

function isInRange(port: number): boolean {
  return port >= RANGE.first && port <= RANGE.last;
}

function storedService(world: World, name: string): DesiredService | undefined {
  return world.record<DesiredService>(ownerOf('service', name))?.value;
}

function storedServices(world: World): DesiredService[] {
  return world
    .owners()
    .flatMap((owner) => (owner.startsWith('service/') && world.record<DesiredService>(owner)?.value) || []);
}

/** The names of the ports that need an assigned number. */
function unnumbered(spec: ServiceSpec): string[] {
  if (!hasServicePorts(spec)) return [];
  return spec.ports.flatMap((port) => (namedServicePort(spec, port) === undefined ? port.name : []));
}

const named = new WeakMap<ServiceSpec, number[]>();

/** Returns the ports in the range of service ports that the spec itself names for the load balancer. */
const namedPorts = remembered((spec: ServiceSpec): number[] => {
  const hasOwn = hasServicePorts(spec);
  return [
    ...spec.ports.map((port) => (hasOwn ? namedServicePort(spec, port) : port.lb?.port)),
    ...labelRoutesOf(spec).map(({ port }) => port),
  ].filter((port): port is number => port !== undefined && isInRange(port));
}, named);

/** Caches the service ports that specs name, without blocking the event loop, since planning compares all of them in one turn. */
export async function prepareLabels(world: World, given: readonly Spec[]): Promise<void> {
  const services = given.filter((spec) => spec.kind === 'service');
  const read = (specs: readonly ServiceSpec[]): Promise<unknown> =>
    mapInSlices(
      specs.filter((spec) => !named.has(spec)),
      namedPorts,
    );
  await read([...services, ...services.flatMap(({ name }) => storedService(world, name)?.spec ?? [])]);
  const mayTakePort = (spec: ServiceSpec): boolean =>
    storedService(world, spec.name)?.deleted === true ||
    lacksServicePorts(world, spec) ||
    newlyNamedPorts(world, spec).length > 0;
  if (services.some(mayTakePort)) await read(storedServices(world).map(({ spec }) => spec));
}

function newlyNamedPorts(world: World, spec: ServiceSpec): number[] {
  const stored = storedService(world, spec.name)?.spec;
  const had = stored === undefined ? [] : namedPorts(stored);
  return [...new Set(namedPorts(spec))].filter((port) => !had.includes(port));
}

export function lacksServicePorts(world: World, spec: Spec): boolean {
  if (spec.kind !== 'service') return false;
  const assigned = storedService(world, spec.name)?.servicePorts;
  return unnumbered(spec).some((name) => assignedServicePort(assigned, name) === undefined);
}

/** Returns the spec without the service ports that the masters assigned and a client has merely sent back. */
export function withoutEchoedPorts(world: World, spec: Spec): Spec {
  const stored = spec.kind === 'service' ? storedService(world, spec.name) : undefined;
  if (spec.kind !== 'service' || stored?.servicePorts === undefined || stored.deleted === true) return spec;
  const own = new Set(stored.spec.ports.map(({ lb }) => lb?.port));
  const assigned = Object.entries(stored.servicePorts).filter(([, port]) => !own.has(port));
  return withoutAssignedPorts(spec, Object.fromEntries(assigned));
}

/** Returns a fault for each port that a spec newly names, and that is assigned to another service. */
export function servicePortFaults({ world, access, given, removed }: Proposal): string[] {
  const claims = [...given.values()].flatMap((spec) =>
    spec.kind === 'service' ? newlyNamedPorts(world, spec).map((port) => ({ spec, port })) : [],
  );
  if (claims.length === 0) return [];
  const gone = new Set(removed);
  const holders = new Map<number, ServiceSpec>();
  for (const { spec, servicePorts = {}, deleted } of storedServices(world)) {
    if (deleted === true || gone.has(ownerOf('service', spec.name))) continue;
    for (const port of Object.values(servicePorts)) holders.set(port, spec);
  }
  return claims.flatMap(({ spec, port }) => {
    const { name = spec.name, role } = holders.get(port) ?? {};
    if (name === spec.name) return [];
    const holder = access.allows('service.read', { role: role!, name }) ? name : 'another service';
    return `service ${spec.name}: ports: ${port} is the service port of ${holder}; choose another, or 0 in Marathon's JSON for a free one`;
  });
}

/** Returns `writes` with service ports in each main record that needs any, and the guard that must be committed with them. */
export function withServicePorts(
  stateMachine: StateMachine,
  world: World,
  writes: readonly Write[],
): { writes: readonly Write[]; guard: RecordWrite[] } {
  const assigned = assignServicePorts(world, writes, () => listenerPorts(stateMachine));
  const takesPort = assigned.some((write) => {
    const after = serviceIn(write);
    if (after === null) return false;
    const before = storedService(world, after.spec.name);
    const had = new Set(before === undefined || before.deleted === true ? [] : heldPorts(before));
    return heldPorts(after).some((port) => !had.has(port));
  });
  const expectedVersion = stateMachine.store.get(GUARD.namespace, GUARD.key)?.version ?? 0;
  return {
    writes: assigned,
    guard: takesPort ? [{ ...GUARD, expectedVersion, value: Uint8Array.of(1) }] : [],
  };
}

function heldPorts({ spec, servicePorts = {} }: DesiredService): number[] {
  return [...namedPorts(spec), ...Object.values(servicePorts)];
}

/**
 * Returns `writes` with their service ports assigned. A port keeps its number. A new port
 * gets one that the service has just given up, as in Marathon, or else the lowest free one.
 * The numbers of earlier versions' ports stay with the service, for a rollback.
 */
export function assignServicePorts(
  world: World,
  writes: readonly Write[],
  reserved: () => Iterable<number> = () => [],
): Write[] {
  let ledger: Ledger | undefined;
  const ledgerNow = (): Ledger => (ledger ??= new Ledger(world, writes, reserved()));
  return writes.map((write) => {
    const desired = serviceIn(write);
    if (desired === null) return write;
    const servicePorts = portsFor(world, desired, ledgerNow);
    return isDeepStrictEqual(servicePorts, desired.servicePorts)
      ? write
      : { key: write.key, value: { ...desired, servicePorts } };
  });
}

function portsFor(world: World, desired: DesiredService, ledger: () => Ledger): AssignedPorts | undefined {
  const { spec, servicePorts: held } = desired;
  const wanted = unnumbered(spec);
  if (wanted.length === 0 && held === undefined) return undefined;
  // Count only the ports' own numbers as used, and not those in labels, since a label may name a port's assigned number.
  const used = new Set(spec.ports.map((port) => namedServicePort(spec, port)));
  const ports = new Map<string, number>();
  const give = (name: string, port: number): unknown => used.add(ports.set(name, port).get(name));
  for (const name of wanted) {
    const port = assignedServicePort(held, name);
    if (port !== undefined && !used.has(port)) give(name, port);
  }
  const before = storedService(world, spec.name);
  const spare = before === undefined ? [] : sparePorts(before);
  for (const name of wanted.filter((one) => !ports.has(one))) {
    const own = spare.find((port) => !used.has(port) && ledger().isOnlyOf(port, spec.name));
    give(name, own ?? ledger().take(spec.name));
  }
  const former = Object.entries(held ?? {}).filter(([name]) => !ports.has(name));
  if (former.length > 0) {
    const versions = new ServiceRecords(world, spec.name).versions();
    const needed = new Set(versions.flatMap((one) => unnumbered(one.spec)));
    for (const [name, port] of former) if (needed.has(name)) ports.set(name, port);
  }
  return ports.size === 0 ? undefined : Object.fromEntries(ports);
}

/** Returns the service ports that the stored service has, in the order of its ports. A new port of the service may reuse one. */
function sparePorts({ spec, servicePorts }: DesiredService): number[] {
  return spec.ports
    .flatMap(({ name, lb }) => lb?.port ?? assignedServicePort(servicePorts, name) ?? [])
    .filter(isInRange);
}

/** Tracks which service has each port, counting both the stored records and those of the commit. */
class Ledger {
  /** The service that has each port. Null for a port that several services name, or on which Tepui listens. */
  private readonly holders: Map<number, string | null> = new Map();
  private next: number = RANGE.first;

  constructor(world: World, writes: readonly Write[], reserved: Iterable<number>) {
    for (const port of reserved) this.holders.set(port, null);
    for (const desired of [...storedServices(world), ...writes.flatMap((one) => serviceIn(one) ?? [])]) {
      const { name, ports } = desired.spec;
      const earlier = desired.version === 1 ? [] : claimingVersions(new ServiceRecords(world, name));
      const claimed = [...heldPorts(desired), ...earlier.flatMap(({ spec }) => namedPorts(spec))];
      // Count host ports as taken too, since a load balancer may run on the agents.
      for (const port of [...claimed, ...ports.flatMap(({ hostPort }) => hostPort ?? [])])
        this.holders.set(port, this.holders.has(port) && !this.isOnlyOf(port, name) ? null : name);
    }
  }

  isOnlyOf(port: number, service: string): boolean {
    return this.holders.get(port) === service;
  }

  take(service: string): number {
    while (this.holders.has(this.next)) this.next++;
    if (!isInRange(this.next))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `service ${service}: ports: all service ports from ${RANGE.first} to ${RANGE.last} are in use; name another port, or delete an app`,
      );
    this.holders.set(this.next, service);
    return this.next;
  }
}

function serviceIn({ key, value }: Write): DesiredService | null {
  if (value === null || !key.startsWith('service/') || key.includes('#')) return null;
  const desired = value as DesiredService;
  return desired.deleted === true ? null : desired;
}
