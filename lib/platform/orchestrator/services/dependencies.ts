// What a deployment waits for before it starts an instance: first the services of `dependsOn`, then its jobs.
import { prerequisitesOf, requiredJobs } from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { Pass } from './pass.js';
import { codeHash, jobsDone, type Obstacle } from './prerequisites.js';
import {
  ServiceRecords,
  isHeld,
  isDeploymentOf,
  retriedDeployment,
  type DesiredService,
  type Prerequisites,
  type ServiceStatusRecord,
} from './records.js';
import { runJobs } from './required-jobs.js';
import { hasStartedFor } from './started.js';
import { awaitImports } from './shared-volumes.js';

/** The most entries in the status's `prepared`, the versions whose jobs have run. It exceeds the versions that a service keeps. */
const PREPARED_KEPT = 30;
/**
 * With more pending dependencies than this, a deployment is woken by every change of only one of them. The others wake it only if
 * they fail, stop or await a promotion.
 */
const MOST_FOLLOWED = 8;

/** Starts a blocked deployment once its dependencies are met, and fails it if one cannot be. */
export function stepDependencies(
  pass: Pass,
  desired: DesiredService,
  before: ServiceStatusRecord,
): ServiceStatusRecord {
  const status = resumed(pass, desired, before);
  const { deployment } = status;
  if (!isHeld(deployment)) return cleared(desired, status);
  // Run no jobs for a failed deployment or a stopped service. A stopped service's jobs run when it is started.
  if (deployment.state === 'failed' || desired.stopped !== undefined) return status;
  // Skip all dependencies for a rollback, or for a return to the last deployed version.
  const goesBack = desired.cause === 'rollback' || desired.hash === status.stable?.hash;
  let prerequisites = prerequisitesFor(pass, desired, status.prerequisites);
  let obstacle = goesBack ? null : awaitServices(pass, desired, prerequisites);
  const resumes = obstacle !== null && desired.spec.update.autoResume ? true : undefined;
  if (!goesBack) obstacle ??= awaitImports(pass, desired.spec);
  if (!goesBack && obstacle === null && !jobsDone(desired, status))
    [obstacle, prerequisites] = runJobs(pass, desired, prerequisites);
  if (obstacle === null)
    return cleared(desired, {
      ...status,
      deployment: {
        ...deployment,
        state: 'running',
        message: '',
        awaitsInstances: false,
        progressMs: pass.nowMs,
      },
    });
  const { message, fails, promotionOf } = obstacle;
  if (!fails) pass.notes.push(message);
  const failure = fails && ({ state: 'failed', unmet: true, resumes, finishedMs: pass.nowMs } as const);
  return {
    ...status,
    deployment: { ...deployment, message, ...failure },
    prerequisites: { ...prerequisites, promotionOf },
  };
}

/** Retries a deployment that failed because of a dependency, once no dependency is at fault. Only with `update.autoResume`. */
function resumed(pass: Pass, desired: DesiredService, status: ServiceStatusRecord): ServiceStatusRecord {
  const { deployment, prerequisites } = status;
  if (deployment.resumes !== true || prerequisites === undefined) return status;
  if (awaitServices(pass, desired, prerequisites)?.fails === true) return status;
  return { ...status, deployment: retriedDeployment(deployment, pass.nowMs) };
}

function cleared({ spec, hash }: DesiredService, status: ServiceStatusRecord): ServiceStatusRecord {
  const { prerequisites: _, ...rest } = status;
  const { prepared = [] } = status;
  if (requiredJobs(spec).length === 0 || prepared[0] === codeHash(hash)) return rest;
  return { ...rest, prepared: [...new Set([codeHash(hash), ...prepared])].slice(0, PREPARED_KEPT) };
}

/** Returns the progress of the current version's `dependsOn`, starting anew if `before` is for another version. */
function prerequisitesFor(
  { world }: Pass,
  { spec, version, hash }: DesiredService,
  before: Prerequisites | undefined,
): Prerequisites {
  if (before?.version === version) return before;
  return {
    version,
    hash: codeHash(hash),
    services: prerequisitesOf(spec).map((name) => [
      name,
      new ServiceRecords(world, name).desired()?.version ?? 0,
    ]),
    runs: before?.hash === codeHash(hash) ? before.runs : [],
  };
}

function awaitServices(
  pass: Pass,
  { cause, spec }: DesiredService,
  { services }: Prerequisites,
): Obstacle | null {
  const pending: string[] = [];
  let promotionOf: string | undefined;
  const follow = (name: string): void => void pass.watches.push(ownerOf('service', name));
  for (const [name, sinceVersion] of services) {
    if (hasStartedFor(pass.world, spec, name)) continue;
    const other = new ServiceRecords(pass.world, name);
    const [desired, status] = [other.desired(), other.status()];
    const current = desired !== null && isDeploymentOf(status?.deployment, desired) ? status : null;
    const fault = dependencyFault(name, desired, current, sinceVersion);
    // Ignore a faulty dependency during an undo, since users undo a version to get out of trouble.
    if (fault !== null && cause === 'undo') continue;
    if (fault !== null && spec.update.autoResume) {
      follow(name);
      return { message: `${fault}. It also starts by itself when ${name} recovers`, fails: true };
    }
    if (fault !== null) return { message: fault, fails: true };
    if (current?.deployment.state === 'complete') continue;
    pending.push(name);
    const isGated = current?.deployment.state === 'awaiting-promotion' && desired!.promoted !== true;
    const gate = isGated ? name : current?.prerequisites?.promotionOf;
    if (promotionOf === undefined && gate !== undefined) follow(name);
    promotionOf ??= gate;
  }
  const names = services.map(([name]) => name);
  if (pending.length <= MOST_FOLLOWED) {
    for (const name of names) follow(name);
    if (pending.length === 0) return null;
    return { message: `waiting for ${pending.join(', ')} to be deployed`, fails: false, promotionOf };
  }
  const followed = bisect(names, new Set(pending))!;
  follow(followed);
  for (const name of names) pass.watches.push(`alerts:${ownerOf('service', name)}`);
  return {
    message: `waiting for ${followed} and the rest of dependsOn to be deployed`,
    fails: false,
    promotionOf,
  };
}

/**
 * Chooses the pending dependency to follow: the first in the order of a binary search, which changes only a few times as the
 * services deploy one by one.
 */
function bisect(names: readonly string[], pending: ReadonlySet<string>): string | undefined {
  if (names.length === 0) return undefined;
  const middle = Math.floor(names.length / 2);
  if (pending.has(names[middle]!)) return names[middle];
  return bisect(names.slice(0, middle), pending) ?? bisect(names.slice(middle + 1), pending);
}

/** Whether the services that depend on this one must be woken: it is removed, stopped or failed, went back, or awaits a promotion. */
export function concernsDependants(records: ServiceRecords): boolean {
  const status = records.status();
  return (
    dependencyFault(records.name, records.desired(), status, 0) !== null ||
    status?.deployment.state === 'awaiting-promotion' ||
    status?.prerequisites?.promotionOf !== undefined
  );
}

/** Returns why a dependency fails the deployment, or null. It leaves out the dependency's own error, which may be another team's. */
function dependencyFault(
  name: string,
  desired: DesiredService | null,
  status: ServiceStatusRecord | null,
  sinceVersion: number,
): string | null {
  if (desired === null || desired.deleted === true)
    return `its dependency ${name} was removed; apply both again, or take it out of dependsOn`;
  if (desired.stopped?.byRebuild)
    return `its dependency ${name} waits for the cluster's rebuild; see \`tepui status\`, and apply again`;
  if (desired.stopped !== undefined)
    return `its dependency ${name} is stopped; run \`tepui services start ${name}\`, and apply again`;
  const remedy = `see \`tepui rollout status ${name}\`, repair it, and apply both again`;
  if (status?.deployment.state === 'failed') return `its dependency ${name} failed; ${remedy}`;
  const wentBack = desired.version > sinceVersion && ['rollback', 'undo'].includes(desired.cause);
  return wentBack ? `its dependency ${name} went back to an earlier version; ${remedy}` : null;
}
