// Plans the API calls that change an existing service, such as scale, restart and undo. Each plan is a list of record writes.
import { checkIfVisible, checkLaunch } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { encodeSpec, kindOf, mostInstances, rebalanceObstacle } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Write } from '../engine/core.js';
import { grantedRights } from '../launch/index.js';
import { callerGrant } from '../rights/grants.js';
import { newlyWritten } from '../rights/mounts.js';
import { checkNotExposed, volumeExposureWrites } from '../rights/old-versions.js';
import { jobsDone } from '../services/prerequisites.js';
import {
  ServiceRecords,
  isDeploymentOf,
  type DesiredService,
  type Slot,
  type VersionRecord,
} from '../services/records.js';
import { goodVersions } from '../services/verdicts.js';
import { changeIdOf, rescaled, revertedTo, versionWrites } from '../services/versions.js';
import { releaseWrite } from '../compat/stored-volumes.js';
import { FAULTS_SHOWN } from './apply-limits.js';
import { planApply, type ApplyContext } from './apply.js';
import { hashOf, jsonOf } from './digest.js';
import { authorizeJobs } from './job-dependencies.js';
import { findService, undoneGrant, unknownService } from './rights.js';
import { checkNoSharers } from './sharing-faults.js';
import { secretWarnings } from './warnings.js';

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

export function deleteWrites(situation: ApplyContext, request: api.DeleteServiceRequest): Write[] {
  const { world, access } = situation;
  const name = request.name.replace(/^\//, '');
  const records = new ServiceRecords(world, name);
  const slots = request.delete_volumes ? records.slots() : [];
  const held = request.delete_volumes ? records.releases().filter(({ hold }) => hold !== undefined) : [];
  const desired = name.includes('#') ? null : records.desired();
  if (desired === null && slots.length + held.length === 0) throw unknownService(name);
  for (const { role } of [...slots, ...held, ...(desired === null ? [] : [desired.spec])])
    if (!checkIfVisible(access, 'service.write', { role, name })) throw unknownService(name);
  if (request.delete_volumes) checkNoSharers(world, name);
  const removal = planApply(situation, {
    specs: [],
    remove: [{ kind: 'service', name }],
    prune: false,
    manager: '',
  });
  return [
    ...removal.flatMap(({ writes }) => writes),
    ...slots.flatMap((slot) => releaseWrites(records, slot)),
    ...held.map((one) => ({
      key: records.keyOf('release', one.reservation),
      value: { ...one, hold: undefined },
    })),
  ];
}

export function scaleWrites(
  { world, access, nowMs }: ApplyContext,
  { name, instances }: api.ScaleServiceRequest,
): Write[] {
  const { records, desired } = findService(world, access, 'service.write', name);
  return scaled(records, desired, instances, nowMs);
}

function refuseIfStopped({ spec: { name }, stopped }: DesiredService): void {
  if (stopped?.byRebuild) invalid(`service ${name} waits for the cluster's rebuild; see \`tepui status\``);
  if (stopped !== undefined)
    invalid(`service ${name} is stopped; run \`tepui services start ${name}\` first`);
}

function scaled(records: ServiceRecords, desired: DesiredService, instances: number, nowMs: number): Write[] {
  refuseIfStopped(desired);
  const { autoscale, name } = desired.spec;
  if (kindOf(desired.spec) === 'volume') invalid(`${name} is a shared volume, and has no instances`);
  if (desired.spec.instances === 'per-agent')
    invalid(`service ${name} runs one instance per agent, and cannot be scaled`);
  if (autoscale !== undefined && instances !== 0 && (instances < autoscale.min || instances > autoscale.max))
    invalid(
      `service ${name} scales itself from ${autoscale.min} to ${autoscale.max} instances; change autoscale in its spec`,
    );
  // Validate only the number, since the rest of the spec may be one that only an earlier release accepted.
  const most = mostInstances(desired.spec);
  if (instances > most) invalid(`service ${name}: instances: must be at most ${most}`);
  const spec = { ...desired.spec, instances };
  const status = records.status();
  const overruled = status !== null && status.autoscale !== null && status.autoscale.count !== instances;
  return [
    ...(instances === desired.spec.instances
      ? []
      : [{ key: records.key, value: rescaled(desired, spec, nowMs) }]),
    ...(overruled ? [{ key: records.statusKey, value: { ...status, autoscale: null } }] : []),
  ];
}

/** Returns the `dependsOn` jobs that a restart or an undo runs again, if any. Throws unless the caller may run them. */
function jobsFor(
  { world, access, nowMs }: ApplyContext,
  records: ServiceRecords,
  { spec, hash }: Pick<VersionRecord, 'spec' | 'hash'>,
): DesiredService['jobs'] {
  if (jobsDone({ hash, cause: 'undo' }, records.status())) return undefined;
  return authorizeJobs({ world, access, given: new Map(), removed: [] }, spec, nowMs);
}

export function restartWrites(situation: ApplyContext, { name }: api.ServiceName): Write[] {
  const { world, access, nowMs } = situation;
  const { records, desired } = findService(world, access, 'service.write', name);
  const { spec, grant } = desired;
  refuseIfStopped(desired);
  checkSecretsExist(situation, desired);
  const restart = desired.version + 1;
  return versionWrites(
    records,
    {
      spec,
      grant,
      mayGainPrivileges: desired.mayGainPrivileges,
      requiresVolumes: desired.requiresVolumes,
      installation: desired.installation,
      adminsUser: desired.adminsUser,
      restart,
      hash: hashOf(spec, restart),
      cause: 'restart',
      jobs: jobsFor(situation, records, desired),
    },
    nowMs,
  );
}

/** Returns the version to which an undo goes back: `version`, or for 0 the last good version that differs from the current one. */
export function undoTarget(records: ServiceRecords, desired: DesiredService, version: number): VersionRecord {
  const versions = records.versions();
  const target = version === 0 ? lastGood(records, desired) : records.version(version);
  if (target !== null) return target;
  const kept = versions.map((one) => one.version).join(', ');
  if (version === 0 && versions.length > 1)
    invalid(
      `service ${records.name} has no earlier version that ran well and differs from the current one; choose one of its versions: ${kept}`,
    );
  invalid(
    `service ${records.name} has no ${version === 0 ? 'earlier version' : `version ${version}`}; it has ${kept}`,
  );
}

export function undoWrites(situation: ApplyContext, request: api.UndoServiceRequest): Write[] {
  const { name, version, abandon_volumes: abandonVolumes } = request;
  const { records, desired } = findService(situation.world, situation.access, 'service.write', name);
  const target = undoTarget(records, desired, version);
  const next = revertedTo(target, desired);
  const grant = undoneGrant(
    next.grant,
    callerGrant(situation.world, situation.access, next.spec, [next.spec]),
  );
  // If the version runs as the agent's own user, require the caller's right to that user, since the version would not work under
  // the caller's uid.
  for (const one of grantedRights(target))
    if (one.user === '' && one.uidOwner === undefined) checkLaunch(situation.access, one);
  checkNotExposed(situation.access, records, target);
  planApply(situation, {
    specs: [{ spec: next.spec }],
    remove: [],
    prune: false,
    manager: desired.manager,
    abandonVolumes,
    undoTo: target.version,
  });
  if (target.version !== desired.version && !runsInFull(records, target))
    checkSecretsExist(situation, target);
  const writes = versionWrites(
    records,
    { ...next, grant, cause: 'undo', jobs: jobsFor(situation, records, target) },
    situation.nowMs,
  );
  const marks = volumeExposureWrites(
    situation.world,
    situation.access,
    newlyWritten(situation, next.spec),
    writes,
  );
  return [...writes.filter(({ key }) => !marks.some((one) => one.key === key)), ...marks];
}

/** Whether all of the service's instances already run this version, so that going back to it starts no task. */
function runsInFull(records: ServiceRecords, { hash }: VersionRecord): boolean {
  const running = records
    .instances()
    .filter((one) => one.hash === hash && one.readyMs !== undefined && one.killAtMs === undefined);
  return running.length >= Math.max(1, records.status()?.count ?? 0);
}

function checkSecretsExist(situation: ApplyContext, { spec, version }: VersionRecord): void {
  const lines = secretWarnings(spec, situation)
    .filter(({ path }) => path[0] !== 'ports')
    .slice(0, FAULTS_SHOWN)
    .map(({ path, text }) => `service ${spec.name}: version ${version}: ${path.join('.')}: ${text}`);
  if (lines.length > 0) invalid(lines.join('\n'));
}

/** Returns the last version that ran well and differs from the current one in its spec or images. A mere restart does not count. */
function lastGood(records: ServiceRecords, desired: DesiredService): VersionRecord | null {
  const status = records.status();
  const builds = status?.pins?.[desired.hash] ?? {};
  const isDeployed = isDeploymentOf(status?.deployment, desired) && status?.deployment.state === 'complete';
  const differs = (one: VersionRecord): boolean =>
    encodeSpec(revertedTo(one, desired).spec) !== jsonOf(desired.spec) ||
    Object.entries(status?.pins?.[one.hash] ?? {}).some(
      ([tag, digest]) => digest !== (builds[tag] ?? digest),
    ) ||
    (!isDeployed && one.hash === status?.stable?.hash && one.hash !== desired.hash);
  return goodVersions(records, status).find(differs) ?? null;
}

export function promoteWrites({ world, access }: ApplyContext, { name }: api.ServiceName): Write[] {
  const { records, desired } = findService(world, access, 'service.write', name);
  if (desired.promoted === true) return [];
  const deployment = records.status()?.deployment;
  const over = isDeploymentOf(deployment, desired) && deployment?.finishedMs !== 0;
  if (desired.spec.update.strategy === 'rolling' || over)
    invalid(`service ${records.name} has no canary or blue/green deployment under way`);
  return [{ key: records.key, value: { ...desired, promoted: true } }];
}

export function rebalanceWrites({ world, access }: ApplyContext, { name }: api.ServiceName): Write[] {
  const { records, desired } = findService(world, access, 'service.write', name);
  const obstacle = rebalanceObstacle(desired.spec);
  if (obstacle !== null) invalid(`service ${records.name} cannot be rebalanced: ${obstacle}`);
  const status = records.status();
  if (status === null || status.rebalancing?.requested) return [];
  return [{ key: records.statusKey, value: { ...status, rebalancing: { requested: true } } }];
}

export function cancelWrites(
  { world, access }: ApplyContext,
  { names, change_id: cancelled }: api.CancelDeploymentRequest,
): Write[] {
  return [...new Set(names.map((name) => name.replace(/^\//, '')))].flatMap((name) => {
    const { records, desired } = findService(world, access, 'service.write', name);
    if (changeIdOf(desired) !== cancelled || desired.cancelled === cancelled) return [];
    return { key: records.key, value: { ...desired, cancelled } };
  });
}

export function killWrites(
  { world, access, nowMs }: ApplyContext,
  request: api.KillInstanceRequest,
): Write[] {
  const { records, desired } = findService(world, access, 'service.write', request.name);
  const { spec } = desired;
  const wanted = request.instance;
  const instance = records
    .instances()
    .find(({ id, taskIds, ordinal }) => [id, ...taskIds, ordinal?.toString()].includes(wanted));
  const slot = records
    .slots()
    .find(({ ordinal }) => ordinal === instance?.ordinal || String(ordinal) === wanted);
  if (request.scale && spec.stateful)
    invalid('a stateful service shrinks from its highest ordinal; scale it instead');
  if (request.replace && slot !== undefined) {
    // Check the volumes' role too, since they may be those of an earlier service of this name.
    access.check('service.write', { role: slot.role, name: records.name });
    return releaseWrites(records, slot);
  }
  if (instance === undefined)
    throw new TepuiError(
      'UNKNOWN_TASK',
      `service ${records.name} has no instance ${JSON.stringify(wanted.slice(0, 200))}`,
    );
  if (instance.killAtMs !== undefined) return [];
  const killAtMs = nowMs + (instance.readyMs === undefined ? 0 : Math.round(spec.drainDelay * 1000));
  const count = records.status()?.autoscale?.count ?? Number(spec.instances);
  return [
    { key: records.keyOf('instance', instance.id), value: { ...instance, killAtMs, stoppedMs: nowMs } },
    ...(request.scale ? scaled(records, desired, Math.max(0, count - 1), nowMs) : []),
  ];
}

export function releaseWrites(records: ServiceRecords, slot: Slot): Write[] {
  return [{ key: records.keyOf('slot', slot.ordinal), value: null }, releaseWrite(records.name, slot)];
}
