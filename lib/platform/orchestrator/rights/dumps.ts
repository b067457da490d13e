// Checks who may set and run a volume's dump command. It runs inside instances that someone
// else may have specified, and changing it restarts none of them.
import { isDeepStrictEqual } from 'node:util';
import {
  Permissions,
  SELF,
  UNRESTRICTED,
  combinedGrant,
  launchGrant,
  mayLaunch,
  rulesAllowing,
  toLaunchGrant,
  type Access,
  type LaunchGrant,
  type LaunchRights,
  type AuthorizationRule,
  type Target,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { mayExecAsRoot } from '../../../cluster/master/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { hashOf } from '../api/digest.js';
import { liveRecord, type Proposal } from '../api/references.js';
import type { DumpAuthor, RestrictedGrant } from '../engine/core.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { usedRights } from '../launch/index.js';
import { ServiceRecords, type Instance, type VersionRecord } from '../services/records.js';
import { mountedHolders } from '../volumes/holders.js';
import { isOfPackage } from './packages.js';
import { checkReach, instanceRights, launchedVersion, reachFinder, type Reached } from './reach.js';
import { plannedRights, serviceTaskTarget, type TaskRights } from './task-targets.js';

/** Whether a dump command may run in a task. `without-root` allows it unless the agent finds that the task runs as root. */
export type DumpVerdict = 'allowed' | 'without-root' | 'refused';

/** Throws unless a caller who sets a dump may write and launch the services in which it may run, and may run commands there. */
export function checkDumpRights(proposal: Proposal): void {
  const { world, access, given } = proposal;
  let find: ReturnType<typeof reachFinder> | undefined;
  for (const [owner, spec] of given) {
    const dumps = dumpsOf(spec);
    if (dumps.length === 0 || isDeepStrictEqual(dumps, dumpsOf(liveRecord(world, owner)?.spec))) continue;
    const reached = (find ??= reachFinder(world))(spec);
    const hostsOf = (commands: typeof dumps): Reached[] =>
      reached.filter((one) => {
        const { kind, name } = splitOwner(one.owner);
        return kind === 'service' && commands.some(({ service = name }) => service === name);
      });
    const hosts = hostsOf(dumps);
    checkReach(access, hosts, `the ${commandsName(spec)} of ${spec.name}`);
    for (const host of new Set(hosts.map((one) => one.owner)))
      access.check('service.write', { role: spec.role, name: splitOwner(host).name });
    // Check the right to exec only for dumps. A drill runs as a job of its own, with the limits of its author.
    for (const host of hostsOf(dumps.filter(({ key }) => key === 'dump'))) checkMayExec(proposal, spec, host);
  }
}

/**
 * Throws unless the caller may run the dump command in a service's tasks. It skips tasks that this apply replaces, and tasks that
 * only a rollback would start. `checkDump` checks those before each dump.
 */
function checkMayExec({ access, given, removed }: Proposal, volume: Spec, host: Reached): void {
  const { owner, source, version, uses } = host;
  if (version === undefined || source === 'rollback' || removed.includes(owner)) return;
  const next = given.get(owner);
  if (next?.kind === 'service' && (source === 'spec' || hashOf(next, version.restart) !== version.hash))
    return;
  const task = plannedRights(uses[0]!, version.grant);
  if (isWithin(task, uses[0]!, ownGrant(access, uses))) return;
  const { name } = version.spec;
  try {
    access.check('task.exec', { ...serviceTaskTarget(task), id: name });
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    throw new TepuiError(
      cause.code,
      `the dump of ${volume.name} would run in the service ${name}, whose tasks do not have your limits: ${cause.message}. Have someone with that right set the dump, or first apply and restart ${name} yourself`,
      { cause, fields: cause.fields },
    );
  }
}

function ownGrant(author: Pick<Access, 'allows' | 'uidOwnerIn'>, uses: readonly LaunchRights[]): LaunchGrant {
  return combinedGrant(uses.map((use) => launchGrant(author, use)));
}

/** Whether a command run inside the task gains no rights beyond `own`, the limits on what the command's author may launch. */
function isWithin(
  { imageOnly, grant }: TaskRights,
  { user, uidOwner }: LaunchRights,
  own: LaunchGrant,
): boolean {
  if (imageOnly === true) return true;
  if (uidOwner === undefined && own.imageUsers?.includes(user) === true) return false;
  return own.root || (!grant.root && (own.privileged || !grant.privileged));
}

/**
 * Returns the caller's rights, to be stored with a dump command and checked before each dump. A custom authorizer has no rules to
 * store, so rules are derived by asking it about each task that mounts the volume.
 */
export function dumpAuthorOf(
  world: World,
  access: Access,
  spec: Spec,
  appliedWith: readonly Spec[],
): DumpAuthor {
  const launchable = (): LaunchRights[] =>
    [
      ...reachFinder(world)(spec).flatMap((one) => one.uses),
      ...appliedWith
        .filter((one) => mountedHolders(one).includes(spec.name))
        .flatMap((one) => usedRights(one, SELF)),
    ].filter((one) => mayLaunch(access, [one]));
  const verdicts = (): AuthorizationRule[] => {
    const uses = launchable();
    const entered = uses
      .filter((one) => access.allows('task.exec', serviceTaskTarget(plannedRights(one, UNRESTRICTED))))
      .map((one) => ({ ...one, imageOnly: false, secrets: [] }));
    return [
      ...rulesAllowing(uses),
      ...rulesAllowing(entered).map((rule) => ({ ...rule, actions: ['task.exec'] })),
    ];
  };
  const { name: principal } = access.principal;
  const uidOwner = access.uidOwnerIn(spec.role) ?? `principal:${principal}`;
  // Collect the API tokens of the tasks that mount the volume. Skip that if no spec has `api`, since it reads every service.
  const hasTokens = appliedWith.some(({ api }) => api) || hasApiUsers(world);
  const apis = hasTokens ? launchable().flatMap(({ api }) => api ?? []) : [];
  const distinct = [...new Map(apis.map((api) => [JSON.stringify(api), api])).values()];
  return {
    principal,
    rules: access.launchRules() ?? verdicts(),
    uidOwner,
    ...(distinct.length > 0 && { apis: distinct }),
  };
}

function hasApiUsers(world: World): boolean {
  return world.owners().some((owner) => liveRecord(world, owner)?.spec.api !== undefined);
}

/** Returns the permissions of a dump's author. They cover a task with an API token only if `author.apis` lists that token. */
export function authorPermissions(author: DumpAuthor): Pick<Access, 'allows' | 'uidOwnerIn'> {
  const permissions = storedPermissions(author);
  const holds = ({ api }: Target = {}): boolean =>
    api === undefined || (author.apis ?? []).some((one) => isDeepStrictEqual(one, api));
  return {
    allows: (action, target) => permissions.allows(action, target) && holds(target),
    uidOwnerIn: (role) => permissions.uidOwnerIn(role),
  };
}

/**
 * Returns the permissions that the stored rules give. In rules from release 0.5.0 or
 * earlier, a missing `users` stands for every user but root.
 */
function storedPermissions({ principal, rules, uidOwner }: DumpAuthor): Permissions {
  if (uidOwner !== undefined)
    return new Permissions(rules, principal, [{ team: /^team:(.*)/.exec(uidOwner)?.[1], rules }]);
  const widened = (rule: AuthorizationRule): AuthorizationRule =>
    rule.users?.length || !rule.actions.some((action) => action.startsWith('task.'))
      ? rule
      : { ...rule, users: ['*', '-root'] };
  return new Permissions(rules.map(widened), principal);
}

/**
 * Returns whether a dump command may run in an instance. Its author must be able to launch the instance. The author also needs
 * `task.exec`, unless writing the command into the service's spec would give the same rights. Call it before each dump, since the
 * service may have changed since the dump was set.
 */
export function checkDump(
  world: World,
  holder: string,
  service: string,
  instance: Instance,
  task: TaskRights,
): DumpVerdict {
  const grant = new ServiceRecords(world, holder).desired()?.grant;
  if (grant === undefined) return 'refused';
  if (grant === UNRESTRICTED) return 'allowed';
  const records = new ServiceRecords(world, service);
  const launched = launchedVersion(records, instance);
  const uses = instanceRights(records, instance);
  const hasLimitsOf = (own: LaunchGrant): boolean => isWithin(task, uses[0]!, own);
  if (grant.dumpAuthor === undefined)
    return releasedGrantCovers(grant, launched) && hasLimitsOf(toLaunchGrant(launched!.grant))
      ? 'allowed'
      : 'refused';
  const { principal } = grant.dumpAuthor;
  const author = authorPermissions(grant.dumpAuthor);
  if (!mayLaunch(author, uses)) return 'refused';
  const applied = launched?.grant ?? UNRESTRICTED;
  if (applied !== UNRESTRICTED && applied.principal === principal && hasLimitsOf(applied)) return 'allowed';
  // If the stored rules have none for `service.write`, as with release 0.4.0 or a custom authorizer, assume it is allowed.
  const mayWrite =
    !author.allows('service.write') ||
    author.allows('service.write', {
      role: task.role,
      name: service,
      ofPackage: isOfPackage(world, records.key),
    });
  if (mayWrite && hasLimitsOf(ownGrant(author, uses))) return 'allowed';
  const target = serviceTaskTarget(task);
  if (!author.allows('task.exec', target)) return 'refused';
  return mayExecAsRoot(author, target) ? 'allowed' : 'without-root';
}

/** Whether a dump stored by release 0.3.0 may run in the `launched` version. It has no rules, so the two grants are compared. */
function releasedGrantCovers(author: RestrictedGrant, launched: VersionRecord | undefined): boolean {
  if (launched === undefined || launched.grant === UNRESTRICTED) return false;
  const { principal, root, privileged } = launched.grant;
  if (launched.spec.api?.principal !== undefined) return false;
  if (author.principal === principal) return true;
  if (author.imageUsers !== undefined && !usedRights(launched.spec).every(({ imageOnly }) => imageOnly))
    return false;
  return (author.root || !root) && (author.privileged || !privileged);
}

/** Returns the commands of the spec's dumps, and those of its drills. */
export function dumpsOf(
  spec: Spec | undefined,
): { key: 'dump' | 'verify'; dump: string | readonly string[]; service: string | undefined }[] {
  return (spec?.kind === 'service' ? spec.volumes : []).flatMap(({ backup }) =>
    backup
      ? (['dump', 'verify'] as const).flatMap((key) => {
          const dump = backup[key];
          return dump === undefined ? [] : { key, dump, service: backup.service };
        })
      : [],
  );
}

/** Returns the word for the spec's backup commands in messages: `dump` if the spec has a dump command, and otherwise `drill`. */
export function commandsName(spec: Spec): string {
  const volumes = spec.kind === 'service' ? spec.volumes : [];
  return volumes.some(({ backup }) => backup && backup.dump !== undefined) ? 'dump' : 'drill';
}
