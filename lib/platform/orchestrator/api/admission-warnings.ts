// Warns of entries in `allowFrom.services` that match no client. Health checks come from the host, so they would pass anyway.
import {
  JOB_PREFIX,
  groupOf,
  withDefaultRoles,
  type Problem,
  type Spec,
} from '../../../workloads/spec/index.js';
import { ownerOf, type OwnerKind } from '../engine/records.js';
import { liveRecord, type Proposal } from './references.js';

/** Returns a warning for each entry that lets no client connect. The warnings reveal nothing that the caller may not read. */
export function admissionWarnings(proposal: Proposal, spec: Spec): Problem[] {
  if (spec.kind !== 'service' || spec.allowFrom === undefined) return [];
  const { services = [], roles = [], anyRole = false } = spec.allowFrom;
  const admitted = withDefaultRoles([spec.role, ...roles]);
  const faultOf = (entry: string): string | undefined => {
    const [kind, name] = entry.startsWith(JOB_PREFIX)
      ? (['job', entry.slice(JOB_PREFIX.length)] as const)
      : (['service', entry] as const);
    const client = readable(proposal, kind, name);
    if (client !== undefined)
      return anyRole || admitted.includes(client.role)
        ? undefined
        : `${entry} has the role ${client.role}, and cannot connect; add that to allowFrom.roles`;
    const inGroup = readable(proposal, kind, `${groupOf(spec.name)}/${name}`);
    if (inGroup !== undefined) return `there is no ${kind} ${name}; write the whole name, ${inGroup.name}`;
    // Do not warn of a missing job, since a job may exist only while it runs.
    return kind === 'job' ? undefined : `there is no service ${name} that you may read; check its spelling`;
  };
  return services.flatMap((entry, i) => {
    const text = faultOf(entry);
    return text === undefined ? [] : { path: ['allowFrom', 'services', i], text };
  });
}

function readable({ world, access, given }: Proposal, kind: OwnerKind, name: string): Spec | undefined {
  const owner = ownerOf(kind, name);
  const stored = liveRecord(world, owner)?.spec;
  return (
    given.get(owner) ??
    (stored && access.allows(`${kind}.read`, { role: stored.role, name }) ? stored : undefined)
  );
}
