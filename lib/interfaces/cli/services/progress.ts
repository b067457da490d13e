/** Where a deployment stands, in one line. */
import type { Service } from '../../../client/index.js';
import { STALL_LIMIT_SECONDS, StallTimer } from './stall-timer.js';

/** A service that was deployed earlier may be between two starts of its process. */
const RECOVERY_SECONDS = 15;
const NAMED_FAILURES = 10;

/** A change to wait for. */
export interface Awaited {
  readonly name: string;
  /** The version that is deployed, or null if the service is being removed. */
  readonly version: number | null;
  /** Follows later versions too, instead of reporting that they have superseded this one. */
  readonly orLater?: boolean;
}

export interface DeploymentProgress {
  /** Absent for a service. */
  readonly kind?: 'job';
  readonly name: string;
  /** `stalled`: it is not over, and is no longer waited for. */
  readonly outcome:
    | 'pending'
    | 'complete'
    | 'awaiting-promotion'
    | 'failed'
    | 'rolled-back'
    | 'removed'
    | 'superseded'
    | 'stalled';
  readonly version: number;
  readonly ready: number;
  readonly desired: number;
  readonly message: string;
  /** The last task that failed, if the deployment did. */
  readonly failedTaskId?: string;
  /** Lines that say why an instance fails its checks, for a caller who may read its logs. */
  readonly failedChecks?: readonly string[];
  /** The number of a job's run. */
  readonly run?: number;
}

export function endedBadly({ outcome }: DeploymentProgress): boolean {
  return ['failed', 'rolled-back', 'superseded', 'stalled'].includes(outcome);
}

export function titleOf({ kind, name }: DeploymentProgress): string {
  return kind === 'job' ? `job ${name}` : name;
}

/** A closing line, since the progress of the others hides a failure. Null if there is no failure, or no other. */
export function summarizeFailures(all: readonly DeploymentProgress[]): string | null {
  const failed = all.filter(endedBadly);
  if (failed.length === 0 || all.length === 1) return null;
  const named = failed.slice(0, NAMED_FAILURES).map((one) => `${titleOf(one)} (${one.outcome})`);
  if (failed.length > NAMED_FAILURES) named.push(`and ${failed.length - NAMED_FAILURES} more`);
  return `${failed.length} of ${all.length} did not succeed: ${named.join(', ')}`;
}

export function instances(count: number): string {
  return `${count} instance${count === 1 ? '' : 's'}`;
}

/** For a stopped service. */
export function startHint({ name, stop }: Service): string {
  if (stop?.byRebuild === true) return "it waits for the cluster's rebuild; see `tepui status`";
  const what = stop?.instances === undefined ? 'one instance per agent' : instances(stop.instances);
  return `\`tepui services start ${name}\` starts ${what}`;
}

function failureInDeployment({ lastFailure, deployment, version }: Service): Service['lastFailure'] {
  const isRecent = lastFailure?.version === version && lastFailure.timeMs >= (deployment?.startedMs ?? 0);
  return isRecent ? lastFailure : undefined;
}

/** Without a check, a program that exits at once is ready for a moment after each start. That is no progress. */
function hasOnlyFailures(service: Service): boolean {
  const startedMs = service.deployment?.startedMs ?? 0;
  const hasFailed = ({ failuresInARow, restarts, launchedMs }: Service['instances'][number]): boolean =>
    failuresInARow > 0 || (restarts > 0 && launchedMs >= startedMs);
  const current = service.instances.filter((one) => one.current);
  if (current.some((one) => one.ready && !hasFailed(one))) return false;
  return failureInDeployment(service) !== undefined || current.some(hasFailed);
}

/** All instances have started, and no check shows that they work. */
function isUnproven({ instances: all, updated, desired, spec }: Service): boolean {
  const isChecked = spec?.ready !== undefined || all.some(({ healthy }) => healthy !== undefined);
  return !isChecked && desired > 0 && updated === desired && all.length === desired;
}

function obstacles(service: Service): string[] {
  const { waiting, problems } = service;
  const failure = failureInDeployment(service);
  return [
    ...waiting.map(({ reason }) => reason),
    ...problems.flatMap(({ kind, message }) =>
      kind === 'unhealthy' || kind === 'pulling' || (kind === 'replaced-variables' && !failure)
        ? message
        : [],
    ),
    ...(failure ? [`${failure.taskId} failed: ${failure.message || failure.state}`] : []),
  ];
}

function failedTask(
  { version }: Awaited,
  service: Service | undefined,
): Pick<DeploymentProgress, 'failedTaskId'> {
  const failure = service?.lastFailure;
  return failure !== undefined && failure.version >= (version ?? 0) ? { failedTaskId: failure.taskId } : {};
}

/** Follows one change of a service. */
export class DeploymentTracker {
  readonly name: string;
  private readonly awaited: Awaited;
  private readonly applied: ReadonlySet<string>;
  private readonly stall: StallTimer = new StallTimer();
  private createdMs: number | undefined;
  private wasStopped: boolean | undefined;
  private last: DeploymentProgress | undefined;
  /** The count of restarts at the first look, if that found a crash loop. */
  private restartsInLoop: number | undefined;

  /** `applied`: the services that the same command has changed. */
  constructor(awaited: Awaited, applied: ReadonlySet<string>) {
    this.name = awaited.name;
    this.awaited = awaited;
    this.applied = applied;
  }

  next(service: Service | undefined, nowMs: number): DeploymentProgress {
    this.createdMs ??= service?.createdMs;
    this.wasStopped ??= service?.stop !== undefined;
    const progress = progressOf(this.awaited, service);
    const overtaken = this.overtaken(service);
    if (overtaken === null) return (this.last = this.bounded(progress, service, nowMs));
    // What others do to a service afterwards does not change the result.
    if (this.last !== undefined && this.last.outcome !== 'pending') return this.last;
    const { failedTaskId: _, ...rest } = progress;
    return (this.last = { ...rest, ...overtaken });
  }

  /** What another command has made of the change. */
  private overtaken(service: Service | undefined): Pick<DeploymentProgress, 'outcome' | 'message'> | null {
    const { version, orLater } = this.awaited;
    const stands = service !== undefined && service.state !== 'deleting';
    if (version === null)
      return stands
        ? { outcome: 'superseded', message: 'it was applied again while it was being removed' }
        : null;
    if (!stands || service.createdMs !== this.createdMs || service.version < version)
      return { outcome: 'failed', message: 'it was removed' };
    if (this.wasStopped !== (service.stop !== undefined) && orLater !== true)
      return {
        outcome: 'superseded',
        message: this.wasStopped
          ? 'it was started again while it was being stopped'
          : `it was stopped before version ${version} was deployed; ${startHint(service)}`,
      };
    if (service.version === version || service.deployment?.rollbackOf === version || orLater === true)
      return null;
    return {
      outcome: 'superseded',
      message: `version ${version} was superseded by version ${service.version}; \`tepui rollout status ${this.name}\` follows that`,
    };
  }

  /** Ends the waits that no deadline in the cluster ends. */
  private bounded(
    progress: DeploymentProgress,
    service: Service | undefined,
    nowMs: number,
  ): DeploymentProgress {
    if (service === undefined) return progress;
    // The mark stays until the next deployment, so it fails only a command that has waited for this one.
    const hasWaited = this.last !== undefined && this.last.outcome !== 'complete';
    if (progress.outcome === 'complete' && hasWaited && service.deployment?.unconfirmedOn !== undefined)
      return { ...progress, outcome: 'stalled' };
    if (progress.outcome === 'complete') return this.confirmed(progress, service, nowMs);
    const isRemoval = this.awaited.version === null;
    this.stall.note(isRemoval || service.stop !== undefined ? String(service.running) : null, nowMs);
    if (this.stall.hasLasted(STALL_LIMIT_SECONDS, nowMs))
      return {
        ...progress,
        outcome: 'stalled',
        message: `no progress for ${STALL_LIMIT_SECONDS} s, and still ${progress.message}`,
      };
    const gate = service.deployment?.awaitsPromotionOf ?? '';
    if (isRemoval || gate === '') return progress;
    return {
      ...progress,
      outcome: this.applied.has(gate) ? 'awaiting-promotion' : 'stalled',
      message: `version ${service.version} has not started: it waits for \`tepui rollout promote ${gate}\``,
    };
  }

  /** A deployment that completed earlier is a success only if the service still runs. */
  private confirmed(progress: DeploymentProgress, service: Service, nowMs: number): DeploymentProgress {
    const { version, desired, updated, restarts, lastFailure, waiting } = service;
    if (this.last === undefined && service.state === 'crash-looping') this.restartsInLoop = restarts;
    const isDown = desired > 0 && updated === 0;
    const loops = this.restartsInLoop !== undefined && service.state === 'crash-looping';
    this.stall.note(isDown || loops ? 'doubtful' : null, nowMs);
    const hasCrashed = loops && restarts > this.restartsInLoop!;
    const isOver = hasCrashed || this.stall.hasLasted(RECOVERY_SECONDS, nowMs);
    if (!isDown && !hasCrashed && (isOver || !loops)) return progress;
    const message = [
      `version ${version} was deployed, but ${loops ? 'it is in a crash loop' : 'no instance is ready now'}`,
      ...waiting.map(({ reason }) => reason),
      ...(lastFailure?.version === version
        ? [`the last failure: ${lastFailure.message || lastFailure.state}`]
        : []),
    ].join('; ');
    return isOver
      ? { ...progress, outcome: 'failed', message, ...failedTask(this.awaited, service) }
      : { ...progress, outcome: 'pending', message };
  }
}

function progressOf(awaited: Awaited, service: Service | undefined): DeploymentProgress {
  const { name } = awaited;
  const numbers = {
    version: service?.version ?? 0,
    ready: service?.updated ?? 0,
    desired: service?.desired ?? 0,
  };
  const is = (outcome: DeploymentProgress['outcome'], message: string): DeploymentProgress => ({
    name,
    outcome,
    ...numbers,
    message,
    ...(outcome === 'failed' || outcome === 'rolled-back' ? failedTask(awaited, service) : {}),
  });
  if (service === undefined)
    return awaited.version === null ? is('removed', 'removed') : is('failed', 'it was removed');
  const isRemoval = awaited.version === null || service.state === 'deleting';
  if (!isRemoval && service.stop !== undefined && service.deployment?.state === 'complete')
    return is(
      'complete',
      ['stopped', ...service.problems.map(({ message }) => message), startHint(service)].join('; '),
    );
  if (isRemoval || service.stop !== undefined) {
    const stopping = service.running === 0 ? 'stopping' : `stopping ${instances(service.running)}`;
    return is('pending', [stopping, ...service.waiting.map(({ reason }) => reason)].join('; '));
  }
  const { deployment, version, updated, desired, running } = service;
  const state = deployment?.version === version ? deployment.state : 'running';
  const counts = `${updated} of ${instances(desired)} ready`;
  if (deployment !== undefined && deployment.rollbackOf >= awaited.version) {
    const failure = `version ${deployment.rollbackOf} failed: ${deployment.rollbackReason}`;
    if (state === 'complete')
      return is('rolled-back', `${failure}; rolled back as version ${version}, ${counts}`);
    return state === 'failed'
      ? is('failed', `${failure}; the rollback failed too: ${deployment.message}`)
      : is('pending', `${failure}; rolling back`);
  }
  // Only a volume is healthy without instances.
  if (desired === 0 && service.state === 'healthy') return is('complete', 'the volume is ready');
  if (state === 'complete' && desired === 0 && service.finished !== undefined)
    return is(
      'complete',
      `version ${version} has finished with status 0; \`tepui services restart ${name}\` runs it again`,
    );
  const notes = service.problems
    .filter(({ kind }) => kind === 'unkept-data' || kind === 'architecture' || kind === 'replaced-variables')
    .map(({ message }) => `; ${message}`);
  if (state === 'complete' && deployment?.unconfirmedOn !== undefined)
    return is(
      'complete',
      `version ${version} has ${counts}, but the load balancer on ${deployment.unconfirmedOn} did not confirm the new routes in time, and may answer 503; see its log${notes.join('')}`,
    );
  if (state === 'complete')
    return is(
      'complete',
      `version ${version} is deployed, ${counts}${notes.join('')}${updated < desired && deployment?.message ? `; ${deployment.message}` : ''}`,
    );
  if (state === 'failed') return is('failed', `version ${version} failed: ${deployment?.message}`);
  // The idle side of a blue/green deployment gets no traffic, so it is not counted as `updated`.
  const candidates = Math.max(
    updated,
    service.instances.filter((one) => one.current && one.state === 'running').length,
  );
  // A new leader has yet to hear from the agents of the instances that passed.
  if (state === 'awaiting-promotion' && candidates > 0)
    return is(
      'awaiting-promotion',
      `version ${version} has ${instances(candidates)} ready. Go on with \`tepui rollout promote ${name}\`, or back with \`tepui rollout undo ${name}\``,
    );
  if (desired + running === 0)
    return is(
      'pending',
      [
        `version ${version}`,
        ...(deployment?.message && service.waiting.length === 0 ? [deployment.message] : []),
        ...obstacles(service),
      ].join('; '),
    );
  const status =
    hasOnlyFailures(service) || isUnproven(service)
      ? `waiting for ${instances(desired)} to stay up`
      : `${counts}, ${running} running`;
  return is('pending', [`version ${version}, ${status}`, ...obstacles(service)].join('; '));
}
