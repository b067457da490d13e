// Checks and indexes the references between specs, such as `dependsOn` and `parents`.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, remembered, appendAt } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import {
  JOB_PREFIX,
  findCycle,
  prerequisitesOf,
  requiredJobs,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { Desired, Write } from '../engine/core.js';
import { ownerOf, splitOwner, type OwnerKind, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { dependenciesOf } from '../jobs/dependencies.js';
import { followedParent, type JobIdentity } from '../jobs/records.js';
import { ServiceRecords } from '../services/records.js';
import { mayWrite } from './rights.js';

const KINDS: readonly OwnerKind[] = ['service', 'job'];

export interface Proposal {
  readonly world: World;
  readonly access: Access;
  readonly given: ReadonlyMap<Owner, Spec>;
  readonly removed: readonly Owner[];
}

/**
 * Returns the missing targets and cycles in services' `dependsOn` and jobs' `parents`. Throws PERMISSION_DENIED for a new reference
 * that the caller may not make.
 */
export function referenceFaults(proposal: Proposal): string[] {
  const specs = [...specsConcerned(proposal).values()];
  return KINDS.flatMap((kind) => {
    const isOfKind = (owner: Owner): boolean => splitOwner(owner).kind === kind;
    const touched = [...proposal.given.keys(), ...proposal.removed].filter(isOfKind);
    if (touched.length === 0) return [];
    const all = new Map(specs.filter((spec) => spec.kind === kind).map((spec) => [spec.name, spec]));
    const given = [...proposal.given.values()].filter((spec) => spec.kind === kind);
    // Check access only to specs outside this apply, since the caller wrote all those in it.
    const others = new Map([...all].filter(([name]) => !proposal.given.has(ownerOf(kind, name))));
    for (const spec of given) checkPrerequisites(proposal, spec, others);
    for (const { name } of kind === 'service' ? given : [])
      if (liveRecord(proposal.world, ownerOf(kind, name)) === null) checkKeptVolumes(proposal, name);
    return graphFaults(proposal, all, new Set(touched.map((owner) => splitOwner(owner).name)));
  });
}

/** Returns the role and creation time that each of a job's parents has after the apply. The job must have passed `referenceFaults`. */
export function parentIdentities({ world, given }: Proposal, spec: Spec, nowMs: number): JobIdentity[] {
  return prerequisitesOf(spec).map((name) => {
    const stored = liveRecord(world, ownerOf('job', name));
    const { role } = given.get(ownerOf('job', name)) ?? stored!.spec;
    return { role, createdMs: stored?.createdMs ?? nowMs };
  });
}

/** Whether the stored spec already refers to the service or job that now has this name. */
export function hasReference(world: World, stored: Desired<Spec> | null, name: string): boolean {
  if (stored === null || !prerequisitesOf(stored.spec).includes(name)) return false;
  const { spec } = stored;
  return spec.kind === 'service' || followedParent(world, { ...stored, spec }, name) !== null;
}

/** For each array of names that `prerequisitesOf` has returned, the same entries as record keys, such as `service/db`. */
const preparedOwners = new WeakMap<readonly string[], readonly Owner[]>();

/**
 * Fills `preparedOwners` before planning, without blocking the event loop. One apply can have 200,000 references, and planning is
 * fast only if equal keys share one string.
 */
export async function prepareReferences(specs: readonly Spec[]): Promise<void> {
  const known = { service: new Map<string, Owner>(), job: new Map<string, Owner>() };
  await mapInSlices(specs, (spec) => {
    const [names, owners] = [prerequisitesOf(spec), known[spec.kind]];
    for (const name of names) if (!owners.has(name)) owners.set(name, ownerOf(spec.kind, name));
    preparedOwners.set(
      names,
      names.map((name) => owners.get(name)!),
    );
  });
}

/** Returns the keys of the services, jobs and shared volumes that a spec refers to and cannot do without. */
function targetsOf(spec: Spec): Owner[] {
  const lender = spec.kind === 'job' ? spec.volumesFrom?.service : undefined;
  const names = prerequisitesOf(spec);
  return [
    ...(preparedOwners.get(names) ?? names.map((name) => ownerOf(spec.kind, name))),
    ...requiredJobs(spec).map((name) => ownerOf('job', name)),
    ...spec.sharedVolumes.map(({ from }) => ownerOf('service', from)),
    ...(spec.kind === 'job' ? dependenciesOf(spec) : []),
    ...(spec.networkOf === undefined ? [] : [ownerOf('service', spec.networkOf)]),
    ...(lender === undefined ? [] : [ownerOf('service', lender)]),
  ];
}

/** Returns a map from each service or job that `specs` refer to, to the members of `specs` that refer to it. */
export function dependentsAmong(specs: readonly Spec[]): Map<Owner, Owner[]> {
  const dependents = new Map<Owner, Owner[]>();
  for (const spec of specs) {
    const owner = ownerOf(spec.kind, spec.name);
    for (const target of targetsOf(spec)) appendAt(dependents, target, owner);
  }
  return dependents;
}

/**
 * Returns the writes, plus an unchanged copy of each record that they newly refer to. A commit checks the versions only of records
 * that it writes, so the copy makes it conflict with a concurrent removal of that record.
 */
export function withTargets(world: World, writes: readonly Write[]): Write[] {
  const targets = new Set<Owner>();
  for (const { key, value } of writes) {
    if (value === null || key.includes('#')) continue;
    const before = liveRecord(world, key as Owner)?.spec;
    const had = new Set(before === undefined ? [] : targetsOf(before));
    for (const target of targetsOf((value as Desired<Spec>).spec)) if (!had.has(target)) targets.add(target);
  }
  for (const { key } of writes) targets.delete(key as Owner);
  const copies = [...targets].map((key) => ({ key, value: liveRecord(world, key) }));
  return [...writes, ...copies.filter(({ value }) => value !== null)];
}

/** Returns the main record of a service or job, or null if it does not exist or is being deleted. */
export function liveRecord(world: World, owner: Owner): Desired<Spec> | null {
  const desired = owner.includes('#') ? undefined : world.record<Desired<Spec>>(owner)?.value;
  return desired === undefined || desired.deleted === true ? null : desired;
}

/**
 * Returns the specs to check for the proposal, as they will be once it is stored: the given specs and all that they need, directly
 * or not. If the proposal removes anything, it returns all specs, since any of them may need what is removed.
 */
export const specsConcerned = remembered(({ world, given, removed }: Proposal): ReadonlyMap<Owner, Spec> => {
  const specs = new Map<Owner, Spec>();
  const gone = new Set(removed);
  const owners = new Set([...(gone.size > 0 ? world.owners() : []), ...given.keys()]);
  for (const owner of owners) {
    const spec = gone.has(owner) ? undefined : (given.get(owner) ?? liveRecord(world, owner)?.spec);
    if (spec === undefined) continue;
    specs.set(owner, spec);
    if (gone.size === 0) for (const target of targetsOf(spec)) owners.add(target);
  }
  return specs;
});

/** Refuses a new service whose name has another team's kept volumes, since that team could then not apply its service again. */
function checkKeptVolumes({ world, access }: Proposal, name: string): void {
  const slots = new ServiceRecords(world, name).slots();
  if (slots.every(({ role }) => access.allows('service.write', { role, name }))) return;
  throw new TepuiError(
    'PERMISSION_DENIED',
    `service ${name}: name: another team's removed service keeps its volumes under it; choose another name`,
  );
}

function checkPrerequisites(
  { world, access }: Proposal,
  spec: Spec,
  others: ReadonlyMap<string, Spec>,
): void {
  const { kind } = spec;
  const stored = liveRecord(world, ownerOf(kind, spec.name));
  for (const name of prerequisitesOf(spec)) {
    const target = others.get(name);
    if (target === undefined || hasReference(world, stored, name)) continue;
    try {
      access.check(`${kind}.read`, { role: target.role, name });
    } catch (cause) {
      if (!(cause instanceof TepuiError)) throw cause;
      throw new TepuiError(cause.code, `${at(spec)}: ${cause.message}`, { cause });
    }
  }
}

/**
 * Returns the faults for missing prerequisites, and for a cycle, that involve a name in `touched`. A dependant that the caller
 * cannot change blocks no removal.
 */
function graphFaults(
  { world, access, given }: Proposal,
  all: ReadonlyMap<string, Spec>,
  touched: ReadonlySet<string>,
): string[] {
  const faults = [...all.values()].flatMap((spec) =>
    prerequisitesOf(spec)
      .filter((name) => !all.has(name))
      .flatMap((name) => {
        if (touched.has(name) && (touched.has(spec.name) || mayWrite(access, spec)))
          return `${at(spec)}: it needs ${name}, which would be deleted; change or delete ${spec.name} too`;
        if (!touched.has(spec.name)) return [];
        const job = ownerOf('job', name);
        const remedy =
          spec.kind === 'service' && (given.has(job) || liveRecord(world, job) !== null)
            ? `to run the job of that name before each version, write ${JOB_PREFIX}${name}`
            : 'apply it first, or together with this one';
        return `${at(spec)}: there is no ${spec.kind} ${name}; ${remedy}`;
      }),
  );
  const cycle = findCycle([...all.values()]);
  const culprit = cycle?.find((name) => touched.has(name));
  if (culprit !== undefined) faults.push(`${at(all.get(culprit)!)}: ${cycle!.join(' → ')} is a cycle`);
  return faults;
}

function at({ kind, name }: Spec): string {
  return `${kind} ${name}: ${kind === 'job' ? 'parents' : 'dependsOn'}`;
}
