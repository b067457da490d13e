// Decides which grant a spec has after a change. A grant records the limits on what the spec's author may launch.
import { isDeepStrictEqual } from 'node:util';
import { UNRESTRICTED, grantAllows, mayLaunch, type Access } from '../../../protocol/auth/index.js';
import {
  adminOnlyKey,
  encodeSpec,
  kindOf,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import { hashOf } from '../api/digest.js';
import { checkRun, narrowedGrant } from '../api/rights.js';
import type { Desired, RestrictedGrant, SpecGrant } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { findDirectPorts, grantedRights, usedRights } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';
import { mountedHolders, writtenHolders } from '../volumes/holders.js';
import { commandsName, dumpAuthorOf, dumpsOf } from './dumps.js';

type Granted = Pick<Desired<Spec>, 'spec' | 'grant'>;

/** Returns the limits on what the caller may launch, to store with the spec. Throws unless the caller may apply the spec. */
export function callerGrant(
  world: World,
  access: Access,
  spec: Spec,
  appliedWith: readonly Spec[],
): SpecGrant {
  const grant = checkRun(access, spec);
  if (grant === UNRESTRICTED || spec.kind === 'job') return grant;
  const barred = new ServiceRecords(world, spec.name)
    .versions()
    .filter((one) => mountedHolders(one.spec).length > 0 && !mayLaunch(access, grantedRights(one)))
    .map(({ hash }) => hash);
  return {
    ...grant,
    ...(barred.length > 0 && { noRollbackTo: barred }),
    ...(dumpsOf(spec).length > 0 && { dumpAuthor: dumpAuthorOf(world, access, spec, appliedWith) }),
  };
}

/**
 * Returns the caller's grant (`own`), narrowed by the grant inherited through `restricted_like`. A restricted caller becomes the
 * author of the spec's dump command. With an unrestricted caller, the former author stays.
 */
export function withInheritedLimits(inherited: SpecGrant, own: SpecGrant, before: Granted | null): SpecGrant {
  const grant = narrowedGrant(inherited, own);
  const author = own === UNRESTRICTED ? before?.grant : own;
  if (grant === UNRESTRICTED || author === UNRESTRICTED || author?.dumpAuthor === undefined) return grant;
  return { ...grant, dumpAuthor: author.dumpAuthor };
}

/** Whether the specs differ only in the keys that `volumes resize` and `volumes import` set. */
export function isVolumeEdit(before: Spec, after: Spec): boolean {
  if (before.kind === 'job' || after.kind === 'job' || after.volumes.length === 0) return false;
  const unset = { size: 0, unlimited: false, awaitImport: undefined, importDigest: undefined };
  const rest = (spec: ServiceSpec): string =>
    encodeSpec({ ...spec, volumes: spec.volumes.map((one) => ({ ...one, ...unset })) });
  return rest(before) === rest(after);
}

/**
 * Returns the grant for an edited copy of a stored spec. Most of the spec is still its former author's, so that author's limits
 * stay. The editor's grant (`own`) replaces them if the edit needs more rights, or if the editor is that author.
 */
export function editedGrant(world: World, before: Granted, spec: Spec, own: SpecGrant): SpecGrant {
  if (isVolumeEdit(before.spec, spec)) return before.grant;
  const base = restoredVersion(world, spec) ?? before;
  const { grant } = base;
  if (grant === UNRESTRICTED || asksForMore(world, base.spec, grant, spec)) return own;
  if (own === UNRESTRICTED) return grant;
  if (own.principal === grant.principal) return own;
  // Name the editor as the author, since a principal trusts the code that it is said to have written. A volume keeps its grant,
  // since it has no code but its dump.
  return kindOf(spec) === 'volume'
    ? grant
    : { ...(narrowedGrant(grant, own) as RestrictedGrant), principal: own.principal };
}

/** Returns the restricted earlier version that equals the spec, if any. Marathon's clients roll back by sending an earlier version. */
function restoredVersion(world: World, spec: Spec): Granted | undefined {
  if (spec.kind === 'job') return undefined;
  const found = new ServiceRecords(world, spec.name)
    .versions()
    .find((one) => one.hash === hashOf(spec, one.restart) && !hasNewDump(one.spec, spec));
  return found?.grant === UNRESTRICTED ? undefined : found;
}

function asksForMore(world: World, before: Spec, grant: RestrictedGrant, spec: Spec): boolean {
  return (
    hasNewDump(before, spec) ||
    adminOnlyKey(spec) !== undefined ||
    !usedRights(spec, grant.uidOwner).every((one) => grantAllows(grant, one)) ||
    findDirectPorts(world, spec, UNRESTRICTED).some(
      ({ port }) => !before.ports.some((one) => one.hostPort === port),
    )
  );
}

function hasNewDump(before: Spec, after: Spec): boolean {
  const known = dumpsOf(before);
  return dumpsOf(after).some(
    ({ key, dump }) => !known.some((one) => one.key === key && isDeepStrictEqual(one.dump, dump)),
  );
}

/** Returns a warning if the change lifts limits that the spec's former author had, and otherwise an empty object. */
export function grantWarning(before: Granted | null, after: Granted | undefined): { grant_warning?: string } {
  if (before === null || after === undefined || before.grant === UNRESTRICTED) return {};
  if (!isWider(before.grant, after.grant)) return {};
  const { spec } = after;
  const author = JSON.stringify(before.grant.principal);
  const parts = [
    ...(kindOf(spec) === 'volume' ? [] : ['tasks']),
    ...(dumpsOf(spec).length > 0 ? [`${commandsName(spec)} command`] : []),
  ];
  if (parts.length === 0) return {};
  const isReused = (name: string): boolean => mountedHolders(spec).includes(name);
  const files = writtenHolders(before.spec).some(isReused)
    ? `. Its tasks get the files that those of ${author} wrote to its volumes; check them`
    : '';
  return {
    grant_warning: `${kindOf(spec)} ${spec.name}: this widens its grant, so the limits of ${author} no longer hold for its ${parts.join(' and ')}. To keep them, apply the spec as ${author}${files}`,
  };
}

function isWider(before: RestrictedGrant, after: SpecGrant): boolean {
  if (after === UNRESTRICTED || (after.root && !before.root) || (after.privileged && !before.privileged))
    return true;
  if (after.principal === before.principal) return false;
  const [was, now] = [before.dumpAuthor?.rules, after.dumpAuthor?.rules];
  return (
    (before.imageUsers !== undefined && after.imageUsers === undefined) ||
    (was !== undefined &&
      now !== undefined &&
      !now.every(
        (rule) => rule.actions.includes('service.write') || was.some((one) => isDeepStrictEqual(one, rule)),
      ))
  );
}
