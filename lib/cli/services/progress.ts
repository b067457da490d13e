/** Where a deployment stands, in one line. */
import type { Service } from '../../client/index.js';

/** A change to wait for. */
export interface Awaited {
  readonly name: string;
  /** The version that is deployed, or null if the service is being removed. */
  readonly version: number | null;
}

export interface Progress {
  readonly name: string;
  readonly outcome: 'pending' | 'complete' | 'awaiting-promotion' | 'failed' | 'rolled-back' | 'removed';
  readonly version: number;
  readonly ready: number;
  readonly desired: number;
  readonly message: string;
  /** The last task that failed, if the deployment did. */
  readonly failedTaskId?: string;
}

export function instances(count: number): string {
  return `${count} instance${count === 1 ? '' : 's'}`;
}

function obstacles({ waiting, lastFailure, deployment, version }: Service): string[] {
  const failed = lastFailure?.version === version && lastFailure.timeMs >= (deployment?.startedMs ?? 0);
  return [
    ...waiting.map(({ reason }) => reason),
    ...(failed ? [`${lastFailure.taskId} failed: ${lastFailure.message || lastFailure.state}`] : []),
  ];
}

function failedTask({ version }: Awaited, service: Service | undefined): Pick<Progress, 'failedTaskId'> {
  const failure = service?.lastFailure;
  return failure !== undefined && failure.version >= (version ?? 0) ? { failedTaskId: failure.taskId } : {};
}

export function progressOf(awaited: Awaited, service: Service | undefined): Progress {
  const { name } = awaited;
  const numbers = {
    version: service?.version ?? 0,
    ready: service?.updated ?? 0,
    desired: service?.desired ?? 0,
  };
  const is = (outcome: Progress['outcome'], message: string): Progress => ({
    name,
    outcome,
    ...numbers,
    message,
    ...(outcome === 'failed' || outcome === 'rolled-back' ? failedTask(awaited, service) : {}),
  });
  if (service === undefined)
    return awaited.version === null ? is('removed', 'removed') : is('failed', 'it was removed');
  if (awaited.version === null || service.state === 'deleting')
    return is('pending', `stopping ${instances(service.running)}`);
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
  if (state === 'complete') return is('complete', `version ${version} is deployed, ${counts}`);
  if (state === 'failed') return is('failed', `version ${version} failed: ${deployment?.message}`);
  if (state === 'awaiting-promotion')
    return is(
      'awaiting-promotion',
      `version ${version} has ${instances(updated)} ready. Go on with \`tepui rollout promote ${name}\`, or back with \`tepui rollout undo ${name}\``,
    );
  return is(
    'pending',
    [`version ${version}, ${counts}, ${running} running`, ...obstacles(service)].join('; '),
  );
}
