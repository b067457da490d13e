// Brings the instances' records in line with their tasks, and keeps the back-off.
import type { ServiceSpec } from '../../spec/index.js';
import type { Member, Pass } from './pass.js';
import type { Failure, Instance, Status } from './records.js';

/** An instance that was ready for this long had started well, so its failure is not part of a crash loop. */
const SETTLED_MS = 60_000;
/** The agent or an operator ended it, not its own code. */
const BLAMELESS: ReadonlySet<string> = new Set(['TASK_GONE', 'TASK_GONE_BY_OPERATOR']);

export interface Failed {
  readonly instance: Instance;
  readonly failure: Failure;
}

/** Returns the instances that have failed since the last step. */
export function observe(pass: Pass): Failed[] {
  const failed: Failed[] = [];
  for (const member of pass.members) {
    if (member.phase !== 'ended') note(pass, member);
    else if (!pass.isFull) {
      const failure = failureOf(member);
      if (failure !== null) failed.push({ instance: member.instance, failure });
      pass.forget(member);
    }
  }
  return failed;
}

function note(pass: Pass, member: Member): void {
  const { readyMs, recoveredMs, evictedMs, killAtMs, agentId } = member.instance;
  const { nowMs } = pass;
  if (killAtMs !== undefined) return;
  if (member.passing && readyMs === undefined) pass.update(member, { readyMs: nowMs });
  else if (readyMs !== undefined && member.passing === (recoveredMs === null))
    pass.update(member, { recoveredMs: member.passing ? nowMs : null });
  if (evictedMs === undefined && pass.world.agent(agentId)?.mode === 'draining')
    pass.update(member, { evictedMs: nowMs });
}

function failureOf({ instance, culprit }: Member): Failure | null {
  if (culprit === null || instance.killAtMs !== undefined || BLAMELESS.has(culprit.state)) return null;
  // Killed by an operator, a drain or a preemption. A failed health check makes no such request.
  if (culprit.killRequested && culprit.state === 'TASK_KILLED' && culprit.healthy !== false) return null;
  const { id: taskId, agentId, state, message, stateMs: timeMs } = culprit;
  return { taskId, agentId, version: instance.version, state, message, timeMs };
}

/** The first failure is made up for at once. Instances that fail together count as one failure. */
export function backOff(
  before: Status['backoff'],
  { instance }: Failed,
  { restart }: ServiceSpec,
  nowMs: number,
): Status['backoff'] {
  if (before !== null && instance.launchedMs < before.sinceMs) return before;
  const settled = nowMs - (instance.readyMs ?? nowMs) >= SETTLED_MS;
  const failures = before === null || settled ? 1 : before.failures + 1;
  const growth = Math.min(restart.factor ** (failures - 2), Number.MAX_SAFE_INTEGER);
  const seconds = failures === 1 ? 0 : Math.min(restart.delay * growth, restart.maxDelay);
  return { failures, sinceMs: nowMs, untilMs: nowMs + Math.round(seconds * 1000) };
}
