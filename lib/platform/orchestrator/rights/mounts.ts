import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { isScaling } from '../api/conflicts.js';
import { jsonOf } from '../api/digest.js';
import { liveRecord, type Proposal } from '../api/references.js';
import { ownerOf } from '../engine/records.js';
import { grantCovers, usedRights } from '../launch/index.js';
import { mountedHolders, writtenHolders } from '../volumes/holders.js';
import { isVolumeEdit } from './grants.js';
import { checkReach, reachFinder, type VolumeHolder } from './reach.js';

/** Throws if a changed spec writes to a volume, and the caller may not launch the other tasks that mount that volume. */
export function checkWritableMounts({ world, access, given, removed }: Proposal): void {
  let find: ReturnType<typeof reachFinder> | undefined;
  const replaced = new Set([...given.keys(), ...removed]);
  const checked = new Set<string>();
  for (const [owner, spec] of given) {
    const { kind, role } = spec;
    const written = newlyWritten({ world, access }, spec);
    for (const { name } of written) {
      if (checked.has(`${role} ${name}`)) continue;
      checked.add(`${role} ${name}`);
      const others = (find ??= reachFinder(world))({ name, role }).filter((one) =>
        // Skip the service's own tasks, since an ordinal's old instance ends before its new one starts.
        one.source === 'task'
          ? !(kind === 'service' && name === spec.name && one.owner === owner)
          : !replaced.has(one.owner),
      );
      checkReach(access, others, `${kind} ${spec.name}: what it writes to the volume of ${name}`);
    }
  }
}

/** Returns the volumes that the spec's tasks write to. None if their program is unchanged, or the caller is an admin. */
export function newlyWritten(
  { world, access }: Pick<Proposal, 'world' | 'access'>,
  spec: Spec,
): VolumeHolder[] {
  const { kind, role } = spec;
  const written = writtenHolders(spec);
  // Skip a caller who may be root on the hosts, since that caller can reach every task anyway.
  if (written.length === 0 || access.allows('task.launch', { role, user: 'root', privileged: true }))
    return [];
  const before = liveRecord(world, ownerOf(kind, spec.name))?.spec;
  return before !== undefined && hasSameCode(before, spec) ? [] : written.map((name) => ({ name, role }));
}

/**
 * Returns a warning if the spec newly mounts a volume that another author's spec writes to, and uses rights that this author lacks.
 * `checkWritableMounts` would then refuse that author's changes.
 */
export function lockoutWarning(
  { world, access, given }: Proposal,
  spec: Spec,
  before: Spec | undefined,
): { grant_warning?: string } {
  const known = before === undefined ? [] : mountedHolders(before);
  const added = mountedHolders(spec).filter(
    (name) => !known.includes(name) && (spec.kind === 'job' || name !== spec.name),
  );
  for (const owner of added.length === 0 ? [] : world.owners()) {
    const other = given.has(owner) ? null : liveRecord(world, owner);
    if (other === null || other.grant === UNRESTRICTED || other.grant.principal === access.principal.name)
      continue;
    const { grant } = other;
    const { kind, name, role } = other.spec;
    const volume = writtenHolders(other.spec).find((one) => added.includes(one));
    if (
      volume === undefined ||
      grantCovers(grant, usedRights(spec, access.uidOwnerIn(spec.role))) ||
      !access.allows(`${kind}.read`, { role, name })
    )
      continue;
    const author = JSON.stringify(grant.principal);
    return {
      grant_warning: `${spec.kind} ${spec.name}: it mounts the volume of ${volume}, so only those who could launch it can deploy or roll back the ${kind} ${name}, which writes there. To keep ${author} able to, use only rights that ${author} has`,
    };
  }
  return {};
}

function hasSameCode(before: Spec, spec: Spec): boolean {
  return jsonOf(before) === jsonOf(spec) || isScaling(before, spec) || isVolumeEdit(before, spec);
}
