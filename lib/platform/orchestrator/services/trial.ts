// Decides when an instance counts as available: once it has been ready for a certain time, called its trial.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { Inputs } from './inputs.js';
import { SETTLED_MS, upSince } from './observe.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import type { ServiceStatusRecord } from './records.js';
import { ranWell } from './verdicts.js';

/** How long an instance must be ready, with and without a check. Without one, only time shows that a program has started. */
const TRIAL_MS = { checked: 1_000, unchecked: 5_000 } as const;
/** The shorter trial for an instance of a version that ran well. It applies unless another instance is to stop in its favour. */
const SHORT_TRIAL_MS = { checked: 0, unchecked: 1_000 } as const;

/** Sets `steadyMs` on the instances that have been ready for long enough to count as available. */
export function markSteady(
  pass: Pass,
  spec: ServiceSpec,
  { deployment, verdicts }: ServiceStatusRecord,
  inputs: Inputs,
): void {
  const active = pass.members.filter(isActive);
  const isMoving = active.some(
    ({ instance }) => (instance.evictedMs ?? instance.yieldsMs ?? instance.relieves) !== undefined,
  );
  const hasOld = active.some((one) => one.instance.hash !== deployment.hash || inputs.isStale(one));
  // Do not rely on an image check without a command: if the image has no HEALTHCHECK, that check passes at once.
  const mayPassAtOnce = spec.imageCheck !== undefined && spec.imageCheck.command === undefined;
  const trialMs = ({ instance }: ServiceMember): number => {
    const { hash, checks, recoveredMs, streak = 0, lastUpMs = 0 } = instance;
    // Do not count a mere port check as a check, since an open port says too little about a program.
    const isChecked =
      instance.portCheck === undefined &&
      checks.some(({ health, ready }) => (health && !mayPassAtOnce) || ready !== false);
    const kind = isChecked ? 'checked' : 'unchecked';
    const isCurrent = hash === deployment.hash;
    // Give an instance that has failed or recovered the full trial. An agent that returns shows its tasks' last known state at
    // first, which may be outdated.
    const isUnbroken = streak === 0 && recoveredMs === undefined;
    const isShort = ranWell(verdicts?.[hash]) && isUnbroken && !isMoving && !(isCurrent && hasOld);
    const usualMs = (isShort ? SHORT_TRIAL_MS : TRIAL_MS)[kind];
    const setMs = spec.update.stableFor * 1000;
    const isDeploying = isCurrent && deployment.state !== 'complete';
    const ms = setMs === 0 ? usualMs : isDeploying ? setMs : Math.min(setMs, usualMs);
    // In a crash loop, require the instance to stay up twice as long as its last run did, up to `SETTLED_MS`.
    return streak < 2 ? ms : Math.max(ms, Math.min(2 * lastUpMs, SETTLED_MS));
  };
  for (const member of active) {
    const { steadyMs, agentId } = member.instance;
    const sinceMs = upSince(member.instance);
    if (steadyMs !== undefined || sinceMs === null || !member.passing || !pass.isHeardFrom(member)) continue;
    if (!pass.hasLasted(sinceMs, trialMs(member)) || pass.isFull) continue;
    pass.update(member, { steadyMs: pass.nowMs });
    pass.outcomes.push({ agentId, ok: true });
  }
}
