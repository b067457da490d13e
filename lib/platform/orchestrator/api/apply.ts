import { isDeepStrictEqual } from 'node:util';
import { UNRESTRICTED, checkIfVisible, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Desired, SpecGrant, Write } from '../engine/core.js';
import { ownerOf, splitOwner, type Owner } from '../engine/records.js';
import type { EngineAgent, World } from '../engine/world.js';
import type { DesiredJob } from '../jobs/records.js';
import { checkApiRights, withApiGeneration, withVerifiedApi } from '../rights/api-access.js';
import { checkDumpRights } from '../rights/dumps.js';
import {
  callerGrant,
  editedGrant,
  grantWarning,
  isVolumeEdit,
  withInheritedLimits,
} from '../rights/grants.js';
import { inAuthorsNetwork, inOwnNetwork } from '../rights/host-network.js';
import { checkWritableMounts, lockoutWarning, newlyWritten } from '../rights/mounts.js';
import { checkNotExposed, volumeExposureWrites } from '../rights/old-versions.js';
import { installationOf, isPackageManager } from '../rights/packages.js';
import { ServiceRecords } from '../services/records.js';
import { rescaled, versionWrites } from '../services/versions.js';
import { faultLine, keyed, kindOf, type Problem, type Spec } from '../../../workloads/spec/index.js';
import { takesAdminsUser } from './admins-user.js';
import { admissionWarnings } from './admission-warnings.js';
import { FAULTS_SHOWN } from './apply-limits.js';
import { checkExpected, isScaling, type ExpectedVersion } from './conflicts.js';
import { hashOf, jsonOf, launchFaultsOf, newRefusals } from './digest.js';
import { faultsOf } from './faults.js';
import { gangFaultFinder } from './gang-faults.js';
import { hostAccessFaults } from './host-access-faults.js';
import { jobEffects, leftToService, lostTriggerFaults } from './job-changes.js';
import { authorizeJobs, jobDependencyFaults, jobsRunFor, retryWrites } from './job-dependencies.js';
import { jobWaitFaults } from './job-waits.js';
import { withKeptPrivileges } from '../compat/kept-privileges.js';
import { withKeptTiming } from '../compat/kept-timing.js';
import { checkKeysKnown, type MastersBelow } from './levels.js';
import { lookupFaults, readableAfter } from './lookup-rights.js';
import { takeoverWarning } from './managers.js';
import { downgradeWarnings } from './package-downgrade.js';
import { affinityAdvice } from './placement-warnings.js';
import {
  dependentsAmong,
  hasReference,
  parentIdentities,
  referenceFaults,
  liveRecord,
  type Proposal,
} from './references.js';
import { checkWrite, inheritedGrant, mayWrite, renewedGrant } from './rights.js';
import { requiresVolumes } from './required-volumes.js';
import { servicePortFaults, withoutEchoedPorts } from './service-ports.js';
import { sharingFaults } from './sharing-faults.js';
import { borrowFaults, resizeFaults, volumeFaults } from './volume-faults.js';

interface Submitted extends ExpectedVersion {
  readonly spec: Spec;
  /** Whether an existing service or job keeps its manager (the tool that maintains it), instead of taking this apply's. */
  readonly keepManager?: boolean;
}

export interface ApplyInput {
  readonly specs: readonly Submitted[];
  readonly remove: readonly api.SpecName[];
  readonly prune: boolean;
  readonly manager: string;
  readonly abandonVolumes?: boolean;
  readonly restrictedLike?: string | undefined;
  /** The id that the client repeats in each attempt of the call, so that a retry can be told from a new apply. */
  readonly requestId?: string | undefined;
  /** The version that an undo goes back to. Set only when an undo runs this apply to check the spec. */
  readonly undoTo?: number;
}

export interface PlannedChange {
  readonly change: api.SpecChange;
  readonly writes: readonly Write[];
  /** Warnings about the change, as opposed to those about the spec itself. */
  readonly warnings: readonly Problem[];
  /** Hints about the change. Unlike warnings, they do not fail an apply with `strict`. */
  readonly advice?: readonly Problem[];
}

export interface ApplyContext {
  readonly world: World;
  readonly agents: readonly EngineAgent[];
  readonly access: Access;
  readonly nowMs: number;
  readonly mastersBelow: MastersBelow;
  readonly hasSecret: (name: string) => boolean;
  readonly apiGeneration?: (principal: string) => number;
  /** Returns a role's quota limit for a resource, in thousandths. */
  readonly quotaLimit?: (role: string, resource: string) => number | undefined;
}

/** Returns the change and the writes for each spec and removal of an apply. Throws if any part is not allowed or cannot work. */
export function planApply(situation: ApplyContext, sent: ApplyInput): PlannedChange[] {
  const { world, agents, access } = situation;
  const specs = sent.specs.map((one) => ({ ...one, spec: specToStore(situation, one) }));
  const application = { ...sent, specs };
  const allSpecs = specs.map(({ spec }) => spec);
  const given = new Map<Owner, Spec>();
  const grants = new Map<Spec, SpecGrant>();
  const inherited =
    sent.restrictedLike === undefined ? UNRESTRICTED : inheritedGrant(world, access, sent.restrictedLike);
  const faults: string[] = [];
  const gangFaults = gangFaultFinder(situation);
  for (const { spec, ...expectation } of application.specs) {
    const owner = ownerOf(spec.kind, spec.name);
    const before = liveRecord(world, owner);
    if (given.has(owner)) faults.push(`${spec.kind} ${spec.name}: name: it is given twice`);
    given.set(owner, spec);
    const stored = world.record<Desired<Spec>>(owner)?.value;
    if (stored !== undefined) checkWrite(access, stored.spec);
    if (before !== null) checkApiRights(access, before.spec);
    if (isPackageManager(sent.manager))
      access.check(`${spec.kind}.write`, { role: spec.role, name: spec.name, ofPackage: true });
    const grant = withInheritedLimits(inherited, callerGrant(world, access, spec, allSpecs), before);
    const isSame = jsonOf(spec) === (before && jsonOf(before.spec));
    const isEdit = before !== null && isDerived(expectation) && !isSame && !isScaling(before.spec, spec);
    grants.set(spec, isEdit ? editedGrant(world, before, spec, grant) : grant);
    if (isEdit && expectation.keepManager === true) checkRestoredVersion(situation, before.spec, spec);
    const isRepeated = isSame && sent.requestId !== undefined && before?.requestId === sent.requestId;
    if (!isRepeated) checkExpected(spec, before, expectation);
    if (isSame) continue;
    checkKeysKnown(spec, situation.mastersBelow);
    const refusals = newRefusals(spec, () => storedVersions(world, before)).map(keyed);
    const taskFaults = faultsOf(spec, stored?.spec ?? null, agents);
    const own = [
      ...refusals,
      ...(taskFaults.length > 0 ? taskFaults : gangFaults(spec, before?.spec ?? null)),
      ...resizeFaults(world, spec, stored?.spec ?? null, application.undoTo !== undefined),
      ...launchFaultsOf(spec),
    ];
    faults.push(...own.slice(0, FAULTS_SHOWN).map((fault) => faultLine(spec, fault)));
    if (faults.length >= FAULTS_SHOWN) break;
  }
  const removed = removals(situation, application, given);
  if (application.abandonVolumes !== true)
    faults.push(...abandonments(world, given, removed, application.undoTo));
  const proposal = { world, access, given, removed };
  checkDumpRights(proposal);
  const runForServices = new Set(
    [...given.values()].flatMap((spec) => (spec.kind === 'service' ? jobsRunFor(world, spec) : [])),
  );
  faults.push(
    // Skip the check of host access for jobs from the Chronos API, since Chronos stores a job whatever its agents allow.
    ...(sent.manager === 'chronos' ? [] : hostAccessFaults(world, agents, grants)),
    ...referenceFaults(proposal),
    ...borrowFaults(proposal),
    ...sharingFaults(proposal, application),
    ...jobDependencyFaults(proposal),
    ...jobWaitFaults(proposal),
    ...[...given].flatMap(([owner, spec]) =>
      spec.kind === 'job' && !runForServices.has(spec.name)
        ? lostTriggerFaults(world, spec, liveRecord(world, owner))
        : [],
    ),
    ...lookupFaults(proposal),
    ...servicePortFaults(proposal),
  );
  checkWritableMounts(proposal);
  if (faults.length > 0) throw new TepuiError('INVALID_ARGUMENT', faults.slice(0, FAULTS_SHOWN).join('\n'));
  const dependents = dependentsAmong(removed.map((owner) => liveRecord(world, owner)!.spec));
  const planned = [
    ...application.specs.map((one) =>
      planSpec(situation, { ...proposal, runForServices }, one, application, grants.get(one.spec)!),
    ),
    ...removed.map((owner) => planRemoval(situation, owner, dependents.get(owner))),
  ];
  return withExposures(situation, allSpecs, planned);
}

/** Returns the submitted spec with the values that the masters decide. */
function specToStore(situation: ApplyContext, submitted: Submitted): Spec {
  const { world, access, apiGeneration = (): number => 0 } = situation;
  const before = liveRecord(world, ownerOf(submitted.spec.kind, submitted.spec.name));
  const stored = before?.spec;
  const verified = withVerifiedApi(access, submitted.spec);
  const spec = withApiGeneration(apiGeneration, verified, isDerived(submitted) ? stored : undefined);
  const kept = withKeptPrivileges(world, withoutEchoedPorts(world, withKeptTiming(world, spec)));
  return inOwnNetwork(
    situation,
    isDerived(submitted) ? kept : inAuthorsNetwork(access, kept, before),
    stored,
  );
}

function withExposures(
  situation: ApplyContext,
  specs: readonly Spec[],
  planned: PlannedChange[],
): PlannedChange[] {
  const marks = volumeExposureWrites(
    situation.world,
    situation.access,
    specs.flatMap((spec) => newlyWritten(situation, spec)),
    planned.flatMap(({ writes }) => writes),
  );
  const keys = new Set(marks.map(({ key }) => key));
  return planned.map((one, i) => ({
    ...one,
    writes: [...one.writes.filter(({ key }) => !keys.has(key)), ...(i === 0 ? marks : [])],
  }));
}

/**
 * Throws if the spec equals an earlier version whose volumes or secrets another principal may have tampered with. Marathon's clients
 * roll back by sending such a spec.
 */
function checkRestoredVersion({ world, access }: ApplyContext, before: Spec, spec: Spec): void {
  if (spec.kind === 'job' || isVolumeEdit(before, spec)) return;
  const records = new ServiceRecords(world, spec.name);
  const restored = records.versions().find((one) => one.hash === hashOf(spec, one.restart));
  if (restored !== undefined) checkNotExposed(access, records, restored);
}

/** Whether the client has edited the stored spec, as the web UI, Marathon's API and `volumes resize` do, and not sent its own. */
function isDerived({ keepManager, expectedVersion, expectedChangeId }: Omit<Submitted, 'spec'>): boolean {
  return keepManager === true || (expectedVersion ?? expectedChangeId) !== undefined;
}

function storedVersions(world: World, desired: Desired<Spec> | null): Spec[] {
  if (desired === null) return [];
  const { spec } = desired;
  const earlier = spec.kind === 'service' ? new ServiceRecords(world, spec.name).versions() : [];
  return [spec, ...earlier.map((one) => one.spec)];
}

/** Returns the services and jobs that the apply removes, by name or by pruning. Pruning skips those that the caller may not write. */
function removals(
  { world, access }: ApplyContext,
  { remove, prune, manager }: ApplyInput,
  given: ReadonlyMap<Owner, Spec>,
): Owner[] {
  const named = remove.map(({ kind, name }) => {
    if (kind !== 'service' && kind !== 'job')
      throw new TepuiError('INVALID_ARGUMENT', 'remove: kind must be service or job');
    const owner = ownerOf(kind, name);
    if (given.has(owner))
      throw new TepuiError('INVALID_ARGUMENT', `${kind} ${name}: name: it is both applied and removed`);
    return owner;
  });
  const pruned = (prune ? world.owners().sort() : []).filter((owner) => {
    const desired = liveRecord(world, owner);
    if (desired?.manager !== manager || given.has(owner)) return false;
    return mayWrite(access, desired.spec);
  });
  return [...new Set([...named, ...pruned])].filter((owner) => {
    const { spec } = liveRecord(world, owner) ?? {};
    return (
      spec !== undefined && checkIfVisible(access, `${spec.kind}.write`, { role: spec.role, name: spec.name })
    );
  });
}

function abandonments(
  world: World,
  given: ReadonlyMap<Owner, Spec>,
  removed: readonly Owner[],
  undoTo?: number,
): string[] {
  const leaving = removed
    .map((owner) => liveRecord(world, owner)!.spec)
    .filter((spec) => spec.kind === 'service' && spec.volumes.length > 0);
  return [...given].flatMap(([owner, spec]) =>
    volumeFaults(world, spec, liveRecord(world, owner)?.spec ?? null, leaving, undoTo).map(
      (fault) => `service ${spec.name}: ${fault}`,
    ),
  );
}

function planSpec(
  { world, access, nowMs, mastersBelow }: ApplyContext,
  proposal: Proposal & { readonly runForServices: ReadonlySet<string> },
  { spec, keepManager, expectedVersion, expectedChangeId }: Submitted,
  { manager: applier, undoTo }: ApplyInput,
  grant: SpecGrant,
): PlannedChange {
  const { kind, name } = spec;
  const key = ownerOf(kind, name);
  const stored = world.record<Desired<Spec>>(key)?.value;
  const before = liveRecord(world, key);
  const manager = keepManager === true && before !== null ? before.manager : applier;
  const [before_json, after_json] = [before === null ? '' : jsonOf(before.spec), jsonOf(spec)];
  const job =
    spec.kind === 'job'
      ? jobEffects(world, spec, before_json === after_json ? null : before, proposal.runForServices.has(name))
      : null;
  const records = new ServiceRecords(world, name);
  const isSameVersion = before !== null && (before_json === after_json || isScaling(before.spec, spec));
  const retry = spec.kind === 'service' && isSameVersion ? retryWrites(records, nowMs) : [];
  // Authorize the `dependsOn` jobs only if this apply may run them. An undo authorizes its jobs separately.
  const mayRunJobs = spec.kind === 'service' && undoTo === undefined && (!isSameVersion || retry.length > 0);
  const jobs = mayRunJobs ? authorizeJobs(proposal, spec, nowMs) : undefined;
  const isTakeover = before !== null && before.manager !== manager;
  const isStopped = kind === 'service' && before !== null && records.desired()?.stopped !== undefined;
  const effects = {
    runs: job?.runs ?? false,
    retries: retry.length > 0,
    ...(job && { paused: job.paused }),
    ...(isStopped && { stopped: true }),
    ...(isTakeover && { manager_before: before.manager, manager_after: manager }),
  };
  const warnings = [
    // Warn of a change of manager, except for a shared volume: several projects may apply it in turn, and a prune keeps its data.
    ...(isTakeover && kindOf(spec) !== 'volume' ? [takeoverWarning(before.manager, manager)] : []),
    ...(job?.warnings ?? []),
    ...admissionWarnings(proposal, spec),
    ...downgradeWarnings(spec, before?.spec),
  ];
  const planned = (
    action: string,
    version: number,
    writes: readonly Write[],
    restarts = false,
  ): PlannedChange => ({
    change: {
      kind,
      name,
      action,
      version,
      before_json,
      after_json,
      restarts,
      ...effects,
      ...lockoutWarning(proposal, spec, before?.spec),
      ...grantWarning(before, writes[0]?.value as Desired<Spec> | undefined),
    },
    writes: [...writes, ...retry],
    warnings,
    advice: affinityAdvice(proposal, spec),
  });
  const parents = spec.kind === 'job' ? spec.parents : [];
  const identities = parents.length > 0 && { parents: parentIdentities(proposal, spec, nowMs) };
  const isKept =
    before !== null && (keepManager === true || (!isSameVersion && isVolumeEdit(before.spec, spec)));
  const installation = isKept ? before.installation : installationOf(manager);
  const wanted = before === null ? grant : renewedGrant(access, before.grant, grant);
  const adminsUser = isKept
    ? before.adminsUser
    : takesAdminsUser(
        access,
        (level) => mastersBelow(level) === null,
        spec,
        isSameVersion ? wanted : grant,
        before,
      );
  const renewed = { grant: wanted, installation, ...(adminsUser && { adminsUser }) };
  const readable = readableAfter(proposal, spec);
  // If the current version came from a rollback, mark that rollback as accepted, so that the status stops reporting it.
  const rollback = kind === 'service' ? records.desired()?.rollback : undefined;
  const accepted = rollback !== undefined &&
    rollback.accepted !== true && { rollback: { ...rollback, accepted: true } };
  if (before_json === after_json) {
    const isCurrent =
      accepted === false &&
      !isTakeover &&
      jobs === undefined &&
      isDeepStrictEqual(before!.grant, renewed.grant) &&
      before!.installation === renewed.installation &&
      (before!.adminsUser === true || adminsUser === undefined) &&
      isDeepStrictEqual(before!.readable, readable) &&
      parents.every((one) => hasReference(world, before, one));
    return planned(
      'none',
      before!.version,
      isCurrent
        ? []
        : [
            {
              key,
              value: {
                ...before,
                manager,
                ...renewed,
                readable,
                ...accepted,
                ...identities,
                ...(jobs && { jobs }),
              },
            },
          ],
    );
  }
  const [action, version] = [before === null ? 'create' : 'update', (stored?.version ?? 0) + 1];
  if (spec.kind === 'job') {
    const createdMs = before?.createdMs ?? nowMs;
    const value: DesiredJob = {
      spec,
      grant,
      mayGainPrivileges: true,
      installation,
      ...(adminsUser && { adminsUser }),
      readable,
      version,
      manager,
      createdMs,
      updatedMs: nowMs,
      ...identities,
      leftToService: leftToService(world, spec, createdMs, proposal.runForServices.has(name)),
    };
    return planned(action, version, [{ key, value }]);
  }
  const isConditional = (expectedVersion ?? expectedChangeId) !== undefined;
  if (before !== null && isScaling(before.spec, spec))
    return planned('scale', before.version, [
      {
        key,
        value: {
          ...rescaled(records.desired()!, spec, nowMs, isConditional),
          ...(!isConditional && accepted),
          manager,
          ...renewed,
          readable,
          ...(jobs && { jobs }),
        },
      },
    ]);
  const restart = records.desired()?.restart ?? 0;
  const hash = hashOf(spec, restart);
  const writes = versionWrites(
    records,
    {
      spec,
      grant,
      mayGainPrivileges: true,
      ...(requiresVolumes(world, spec, manager) && { requiresVolumes: true }),
      installation,
      ...(adminsUser && { adminsUser }),
      hash,
      restart,
      cause: 'apply',
      manager,
      jobs,
      readable,
    },
    nowMs,
  );
  return planned(action, version, writes, before !== null && !isStopped && hash !== records.desired()?.hash);
}

function planRemoval(
  { world, nowMs }: ApplyContext,
  owner: Owner,
  dependents?: readonly Owner[],
): PlannedChange {
  const before = liveRecord(world, owner)!;
  const { version, spec } = before;
  const after = spec.kind === 'service' ? dependents : undefined;
  return {
    change: {
      ...splitOwner(owner),
      action: 'delete',
      version,
      before_json: jsonOf(spec),
      after_json: '',
      restarts: false,
      runs: false,
      retries: false,
    },
    warnings: [],
    writes: [{ key: owner, value: { ...before, deleted: true, updatedMs: nowMs, after } }],
  };
}
