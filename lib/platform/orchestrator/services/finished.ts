// Instances that have done their work: with `restart.afterSuccess: false`, exit status 0 leaves their place empty.
import type { ServiceMember, Pass } from './pass.js';
import type { DesiredService, ServiceStatusRecord } from './records.js';
import { restartKeysOf } from './restart-limits.js';
import { withVerdict } from './verdicts.js';

/** A server that exits with 0 because it was asked to stop has not finished. */
export function hasFinished(pass: Pass, { instance, phase, culprit }: ServiceMember): boolean {
  if (phase !== 'ended' || culprit?.state !== 'TASK_FINISHED') return false;
  if (culprit.killRequested || instance.killAtMs !== undefined) return false;
  return restartKeysOf(pass, instance)?.afterSuccess === false;
}

/** Counts the instances that this step has found finished, and takes all finished ones off the service's number. */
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

/** Neither a rollback nor a later version that waits may repeat finished work. */
function withoutReturnTo(status: ServiceStatusRecord, hash: string): ServiceStatusRecord {
  const unproven = withVerdict(status, hash, undefined);
  return status.stable?.hash === hash ? { ...unproven, stable: null, watch: undefined } : unproven;
}
