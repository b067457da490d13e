// Answers questions about a deployment's progress with its `dependsOn`, for the API and for the steps of services and jobs.
import { ownerOf, partKey } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { DesiredService, ServiceStatusRecord } from './records.js';

/** Why a deployment or a run does not start. With `fails` it is failed, and otherwise it waits. */
export interface Obstacle {
  readonly message: string;
  readonly fails: boolean;
  readonly promotionOf?: string | undefined;
}

/** Returns a version's hash without the suffix that a restart adds, so that it depends only on the spec. */
export function codeHash(hash: string): string {
  return hash.split('.')[0]!;
}

/** Whether a version may skip its `dependsOn` jobs: the same spec is deployed now, or they ran for it and this is no new apply. */
export function jobsDone(
  { hash, cause }: Pick<DesiredService, 'hash' | 'cause'>,
  status: ServiceStatusRecord | null,
): boolean {
  if (status === null) return false;
  if (status.stable !== null && codeHash(status.stable.hash) === codeHash(hash)) return true;
  return cause !== 'apply' && status.prepared?.includes(codeHash(hash)) === true;
}

/** Whether the deployment of `service` still waits for this run. */
export function awaitsRun(
  world: Pick<World, 'record'>,
  service: string,
  job: string,
  number: number,
): boolean {
  const key = ownerOf('service', service);
  const desired = world.record<DesiredService>(key)?.value;
  const prerequisites = world.record<ServiceStatusRecord>(partKey(key, 'status'))?.value.prerequisites;
  if (desired === undefined || desired.deleted === true || prerequisites?.hash !== codeHash(desired.hash))
    return false;
  return prerequisites.runs.some((run) => run.job === job && run.number === number && run.state === 'open');
}
