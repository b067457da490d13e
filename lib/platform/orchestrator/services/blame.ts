// Decides which failures count against a version, during its deployment and during the watch period that follows.
import { takesTasks } from '../engine/world.js';
import type { FailedInstance } from './observe.js';
import type { Pass } from './pass.js';
import type { DesiredService, ServiceStatusRecord } from './records.js';
import { keepsItsTask } from './restart-limits.js';
import { withVerdict } from './verdicts.js';

/** Task states that do not count against a version, since the cluster kept its program from running. */
const NOT_ITS_FAULT: ReadonlySet<string> = new Set(['TASK_DROPPED', 'TASK_LOST', 'TASK_UNKNOWN']);

/** An instance that fails after being ready for this long had started well, so its agent is not suspected. */
const STARTED_MS = 5_000;

export function withFailures(
  pass: Pass,
  desired: DesiredService,
  before: ServiceStatusRecord,
  failed: readonly FailedInstance[],
): ServiceStatusRecord {
  let status = before;
  for (const one of failed) {
    const { deployment, stable, watch, restarts = 0 } = status;
    const { hash, agentId } = one.instance;
    const isDeploying = hash === desired.hash && deployment.finishedMs === 0;
    const isWatched = hash === stable?.hash && watch !== undefined;
    status = {
      ...status,
      lastFailure: one.failure,
      restarts: restarts + (hash === desired.hash ? one.times : 0),
    };
    const times = isDeploying || isWatched ? timesBlamed(pass, desired, status, one) : 0;
    if (times === 0) continue;
    if (desired.spec.update.maxFailures > 0)
      status = { ...status, blamedMs: { ...status.blamedMs, [agentId]: pass.nowMs } };
    if (isDeploying)
      status = { ...status, deployment: { ...deployment, failures: deployment.failures + times } };
    if (isWatched)
      status = {
        ...withVerdict(status, hash, undefined),
        watch: { sinceMs: pass.nowMs, failures: watch.failures + times },
      };
  }
  return status;
}

/**
 * Returns how many times a failure counts against the version: usually `times`, and 0 if the cluster or the host was at fault. If
 * the instance could run elsewhere, its agent may be what is broken. So first launches that fail together on one agent count once,
 * and a first retry that fails on an agent which was already blamed does not count.
 */
function timesBlamed(
  pass: Pass,
  { spec }: DesiredService,
  { blamedMs }: ServiceStatusRecord,
  { instance, failure, times, member, lostWithHost }: FailedInstance,
): number {
  const { world, nowMs } = pass;
  if (NOT_ITS_FAULT.has(failure.state) || lostWithHost === true) return 0;
  const { agentId, launchedMs, retried, streak, lastUpMs = 0 } = instance;
  const staysOnAgent = failure.final === true || (member !== null && keepsItsTask(pass, instance));
  if (lastUpMs >= STARTED_MS || staysOnAgent) return times;
  const canMove =
    !spec.stateful &&
    spec.sharedVolumes.length === 0 &&
    spec.instances !== 'per-agent' &&
    world.agents().some((agent) => agent.id !== agentId && takesTasks(agent));
  if (!canMove) return times;
  const lastMs = blamedMs?.[agentId];
  if (retried === true) return streak === 2 && lastMs !== undefined ? 0 : times;
  return lastMs !== undefined && world.ageMs(launchedMs, nowMs) >= world.ageMs(lastMs, nowMs) ? 0 : 1;
}

/** Returns a message if `failures` has reached `update.maxFailures`, or an instance has no restarts left. Otherwise null. */
export function tooManyFailures(
  { spec }: DesiredService,
  status: ServiceStatusRecord,
  failures: number,
): string | null {
  const { maxFailures } = spec.update;
  const isFinal = failures > 0 && status.lastFailure?.final === true;
  if (maxFailures === 0 || (failures < maxFailures && !isFinal)) return null;
  const last = status.lastFailure?.message ?? '';
  return `${failures} new instance${failures === 1 ? '' : 's'} failed, the last with: ${last}`;
}
