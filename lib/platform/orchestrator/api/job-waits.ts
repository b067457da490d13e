// Checks the `dependsOn` of jobs.
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import { findWaitCycle, type Spec } from '../../../workloads/spec/index.js';
import { ownerOf, splitOwner, type Owner } from '../engine/records.js';
import { dependenciesOf } from '../jobs/dependencies.js';
import { specsConcerned, liveRecord, type Proposal } from './references.js';
import { mayWrite } from './rights.js';

function waitsOf(spec: Spec): Owner[] {
  return spec.kind === 'job' ? dependenciesOf(spec) : [];
}

const waitSetOf = remembered((spec: Spec) => new Set(waitsOf(spec)));

/** Returns the faults in jobs' `dependsOn`: missing targets and cycles. Throws PERMISSION_DENIED for a new, unreadable target. */
export function jobWaitFaults(proposal: Proposal): string[] {
  const { world, access, given, removed } = proposal;
  const refers = (spec: Spec): boolean => (spec.dependsOn?.length ?? 0) > 0;
  if (removed.length === 0 && ![...given.values()].some(refers)) return [];
  const gone = new Set(removed);
  const all = specsConcerned(proposal);
  const jobs = [...all].filter(([, spec]) => waitsOf(spec).length > 0);
  const faults = jobs.flatMap(([owner, spec]) =>
    waitsOf(spec).flatMap((target) => {
      const [{ kind, name }, at] = [splitOwner(target), `job ${spec.name}: dependsOn`];
      if (gone.has(target) && mayWrite(access, spec))
        return `${at}: it needs ${kind} ${name}, which would be deleted; change or delete ${spec.name} too`;
      if (!given.has(owner) || given.has(target)) return [];
      const role = all.get(target)?.role;
      if (role === undefined)
        return `${at}: there is no ${kind} ${name}; apply it first, or together with this one`;
      try {
        const stored = liveRecord(world, owner);
        if (stored === null || !waitSetOf(stored.spec).has(target))
          access.check(`${kind}.read`, { role, name });
      } catch (cause) {
        if (!(cause instanceof TepuiError)) throw cause;
        throw new TepuiError(cause.code, `${at}: ${cause.message}`, { cause });
      }
      return [];
    }),
  );
  const cycle = jobs.length === 0 ? undefined : findWaitCycle([...all.values()]);
  const culprit = cycle?.specs.find(({ kind, name }) => given.has(ownerOf(kind, name)));
  if (culprit !== undefined)
    faults.push(`${culprit.kind} ${culprit.name}: dependsOn: ${cycle!.text} is a cycle`);
  return faults;
}
