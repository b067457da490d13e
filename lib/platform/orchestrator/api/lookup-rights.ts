// Checks lookups. The author of a spec must be allowed to read the services that it looks up.
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import type { ServiceSpec, Spec } from '../../../workloads/spec/index.js';
import type { Readable } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { SpecByName } from '../services/lookup-cycles.js';
import { ServiceRecords } from '../services/records.js';
import { cycleFaultFinder, portFaults } from './lookup-faults.js';
import { liveRecord, type Proposal } from './references.js';

const asSet = remembered((owners: Proposal['removed']) => new Set(owners));

function servicesAfter({ world, given, removed }: Proposal): SpecByName {
  return (name) => {
    const owner = ownerOf('service', name);
    const spec = asSet(removed).has(owner) ? undefined : (given.get(owner) ?? liveRecord(world, owner)?.spec);
    return spec as ServiceSpec | undefined;
  };
}

function storedReadable(world: World, { kind, name }: Spec): readonly Readable[] {
  return liveRecord(world, ownerOf(kind, name))?.readable ?? [];
}

/** Returns the faults in the specs' `lookups`. Throws PERMISSION_DENIED for a service that the caller may not read. */
export function lookupFaults(proposal: Proposal): string[] {
  const specOf = servicesAfter(proposal);
  const cycleFaults = cycleFaultFinder(specOf);
  return [...proposal.given.values()].flatMap((spec) =>
    [...targetFaults(proposal, spec, specOf), ...cycleFaults(spec)].map(
      (fault) => `${spec.kind} ${spec.name}: ${fault}`,
    ),
  );
}

function targetFaults({ world, access, given }: Proposal, spec: Spec, specOf: SpecByName): string[] {
  return Object.entries(spec.lookups ?? {}).flatMap(([key, { service, port }]) => {
    const at = `lookups.${key}`;
    const target = specOf(service);
    // Accept a stored lookup whose target was removed, so that the spec can still be changed.
    if (target === undefined && storedReadable(world, spec).some(({ name }) => name === service)) return [];
    if (target === undefined)
      return `${at}: there is no service ${service}; write its full name, and apply it first or together with this one`;
    try {
      if (!given.has(ownerOf('service', service)))
        access.check('service.read', { role: target.role, name: service });
    } catch (cause) {
      if (!(cause instanceof TepuiError)) throw cause;
      throw new TepuiError(cause.code, `${spec.kind} ${spec.name}: ${at}: ${cause.message}`, { cause });
    }
    return portFaults(at, target, port);
  });
}

/**
 * Returns the services that a spec may look up, including those of its earlier versions. Each entry has the service's role, so that
 * the lookup does not follow another team's later service of the same name. The spec must have passed `lookupFaults`.
 */
export function readableAfter(proposal: Proposal, spec: Spec): Readable[] | undefined {
  const { world } = proposal;
  const specOf = servicesAfter(proposal);
  const targetsOf = ({ lookups = {} }: Spec): string[] =>
    Object.values(lookups).map(({ service }) => service);
  const stored = storedReadable(world, spec);
  const own = targetsOf(spec);
  const versions =
    spec.kind === 'service' && stored.length > 0 ? new ServiceRecords(world, spec.name).versions() : [];
  const names = new Set([...own, ...versions.flatMap((one) => targetsOf(one.spec))]);
  const readable = [...names].sort().flatMap((name) => {
    const checked = own.includes(name) ? specOf(name) : undefined;
    return checked === undefined
      ? (stored.find((one) => one.name === name) ?? [])
      : { name, role: checked.role };
  });
  return readable.length === 0 ? undefined : readable;
}
