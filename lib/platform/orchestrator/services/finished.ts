// Counts the instances that have finished. With `restart.afterSuccess: false`, one that exits with 0 is not replaced.
import type { ServiceMember, Pass } from './pass.js';
import type { DesiredService, ServiceStatusRecord } from './records.js';
import { restartKeysOf } from './restart-limits.js';
import { withVerdict } from './verdicts.js';

/** Whether the instance has exited with 0 and is not to be restarted. An exit that follows a request to stop does not count. */
export function hasFinished(pass: Pass, { instance, phase, culprit }: ServiceMember): boolean {
  if (phase !== 'ended' || culprit?.state !== 'TASK_FINISHED') return false;
  if (culprit.killRequested || instance.killAtMs !== undefined) return false;
  return restartKeysOf(pass, instance)?.afterSuccess === false;
}

/** Returns the status with this step's finished instances counted, and with all finished instances subtracted from `count`. */
export function withFinished(
  pass: Pass,
  { hash, spec }: DesiredService,
  before: ServiceStatusRecord,
): ServiceStatusRecord {
  const fresh = pass.found
    .filter((one) => hasFinished(pass, one) && !pass.members.includes(one))
    .map(({ instance }) => instance.hash);
  const { finished } = before;
  if (finished === undefined && fresh.length === 0) return before;
  const total = (finished?.hash === hash ? finished.count : 0) + fresh.filter((one) => one === hash).length;
  const count = spec.restart.afterSuccess ? 0 : Math.min(total, before.count);
  const status = {
    ...before,
    count: before.count - count,
    finished: count > 0 ? { hash, count } : undefined,
  };
  return [...fresh, ...(finished ? [finished.hash] : [])]
    .filter((one) => one !== hash || status.count === 0)
    .reduce<ServiceStatusRecord>(withoutReturnTo, status);
}

/** Returns the status with the version no longer marked as good or `stable`, so that no rollback repeats its finished work. */
function withoutReturnTo(status: ServiceStatusRecord, hash: string): ServiceStatusRecord {
  const unproven = withVerdict(status, hash, undefined);
  return status.stable?.hash === hash ? { ...unproven, stable: null, watch: undefined } : unproven;
}
