// Implements the watch: the period after a deployment in which the version can still fail and be rolled back.
import { tooManyFailures } from './blame.js';
import { isActive } from './pass.js';
import type { ServiceStatusRecord } from './records.js';
import type { Rollout } from './rollout.js';
import { withVerdict } from './verdicts.js';

/** Returns the status with the deployed version as `stable`, and begins its watch period if it needs one. */
export function beginWatch(
  { pass, desired, count }: Rollout,
  status: ServiceStatusRecord,
): ServiceStatusRecord {
  const { version, hash } = desired;
  const isKnown = status.stable?.hash === hash;
  if (isKnown && (count === 0 || status.watch !== undefined || status.verdicts?.[hash] === 'proven'))
    return { ...status, stable: { version, hash } };
  if (count === 0) return status;
  // Do not mark a version that failed its last watch period as deployed, since a crash loop looks deployed between crashes. It must
  // pass a whole new watch period first.
  const hasFailedWatch = isKnown && status.verdicts?.[hash] === 'failed';
  return {
    ...withVerdict(status, hash, hasFailedWatch ? undefined : 'deployed'),
    stable: { version, hash },
    watch: { sinceMs: pass.nowMs, failures: 0 },
  };
}

/** Ends the watch if its version has passed or failed it. Returns the new status, and the reason for a failure or null. */
export function stepWatch(
  rollout: Rollout,
  status: ServiceStatusRecord,
): { readonly status: ServiceStatusRecord; readonly fault: string | null } {
  const { pass, desired } = rollout;
  const { watch, stable } = status;
  if (watch === undefined || stable === null) return { status, fault: null };
  const ended = { ...status, watch: undefined, blamedMs: {} };
  const { watchFor, deadline } = desired.spec.update;
  const forMs = watchFor * 1000;
  const own = pass.members.filter(
    (one) => one.instance.hash === stable.hash && isActive(one) && pass.isHeardFrom(one),
  );
  const isDown =
    own.some(({ phase, instance }) => phase === 'running' && instance.readyMs !== undefined) &&
    !own.some(({ passing }) => passing);
  const downMs = isDown ? (watch.downMs ?? pass.nowMs) : undefined;
  const staysDown = downMs !== undefined && deadline > 0 && pass.hasLasted(downMs, forMs);
  const fault =
    tooManyFailures(desired, status, watch.failures) ??
    (staysDown ? `no instance has been ready for ${watchFor} s` : null);
  if (fault !== null) return { status: withVerdict(ended, stable.hash, 'failed'), fault };
  const passed =
    own.every((one) => rollout.isAvailable(one)) &&
    own.length > 0 &&
    pass.hasLasted(watch.sinceMs, forMs) &&
    own.some(({ instance }) => pass.hasLasted(instance.steadyMs!, forMs));
  if (passed) return { status: withVerdict(ended, stable.hash, 'proven'), fault: null };
  const doubted = isDown ? withVerdict(status, stable.hash, undefined) : status;
  return { status: { ...doubted, watch: { ...watch, downMs } }, fault: null };
}
