// When, and how fast, the number of instances follows the load.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { measureLoad, neededInstances } from './load.js';
import type { Pass } from './pass.js';
import type { DesiredService, LowNeed, Scaling, ServiceStatusRecord } from './records.js';

/** As in Kubernetes, one change at most doubles the number of instances or adds four, whichever is more. */
const GROWTH = { factor: 2, instances: 4 } as const;
/** The most entries in `Scaling.low`. While the list is full, a further fall in load is not noted, which only delays scaling down. */
const LOW_NEEDS_KEPT = 64;

/**
 * Returns the next state of autoscaling, or null if it is off. The service grows as soon as `interval` allows, and shrinks to the
 * highest number of instances that was needed during the last `cooldown`.
 */
export function autoscale(pass: Pass, desired: DesiredService, status: ServiceStatusRecord): Scaling | null {
  const { spec } = desired;
  const { autoscale: policy, instances: from } = spec;
  if (policy === undefined || typeof from !== 'number' || from === 0) return null;
  const { world, nowMs } = pass;
  const before = status.autoscale;
  const count = countToResume(desired, pass.records.status());
  if (before?.from !== from || before.count !== count) return { from, count, changedMs: nowMs, low: null };

  // Pause during the update of a stateful service, since a new ordinal that finds no agent would hold up the update.
  const isPaused = spec.stateful && pass.members.some(({ instance }) => instance.hash !== desired.hash);
  const load = isPaused ? null : measureLoad(pass, spec, status.idle);
  if (load === null) return { ...before, low: null };
  const unchangedMs = world.ageMs(before.changedMs, nowMs);
  // Ignore a measurement from before the last change, when another number of instances shared the load.
  if (load.ageMs > unchangedMs) return before;

  const needed = withinLimits(policy, neededInstances(load, spec, count));
  const mayChange = unchangedMs >= policy.interval * 1000;
  if (needed > count && mayChange) {
    const most = Math.max(count * GROWTH.factor, count + GROWTH.instances);
    return { from, count: Math.min(needed, most), changedMs: nowMs, low: null };
  }
  const needs = needed < count ? withNeed(before.low, needed, nowMs) : [];
  const due = needs.findLast(({ sinceMs }) => world.ageMs(sinceMs, nowMs) >= policy.cooldown * 1000);
  if (due === undefined || !mayChange) return { ...before, low: toLow(needs) };
  return {
    from,
    count: due.count,
    changedMs: nowMs,
    low: toLow(needs.filter((one) => one.count < due.count)),
  };
}

/**
 * Returns the number of instances that follows from the spec and the stored status, before
 * any load is measured. 0 for `per-agent`.
 */
export function countToResume(
  { spec, version, scaledFrom }: DesiredService,
  stored: ServiceStatusRecord | null,
): number {
  const { autoscale: policy, instances } = spec;
  if (instances === 'per-agent') return 0;
  if (policy === undefined || instances === 0) return instances;
  // Decide whether the spec's `instances` is a request to scale. It defaults to 1, so it counts only above `min`, or if a
  // conditional apply changed only that number, which is how Marathon's API scales.
  const isExplicit = instances > policy.min || scaledFrom?.length === 0;
  const setsCount = instances !== stored?.autoscale?.from && isExplicit;
  if (stored === null || setsCount) return withinLimits(policy, instances);
  if (stored.autoscale !== null) return withinLimits(policy, stored.autoscale.count);
  // Autoscaling has no stored number. Take the spec's number if `services scale` has set it in this version, and keep the present
  // number if a new version turns autoscaling on.
  return withinLimits(policy, stored.deployment.version === version ? instances : stored.count);
}

function withinLimits({ min, max }: NonNullable<ServiceSpec['autoscale']>, count: number): number {
  return Math.min(max, Math.max(min, count));
}

/** Adds the needed number of instances to the recent needs, listed largest and oldest first. A steady need changes nothing. */
function withNeed(low: Scaling['low'], needed: number, nowMs: number): LowNeed[] {
  const needs = low === null ? [] : [{ sinceMs: low.sinceMs, count: low.count }, ...(low.lower ?? [])];
  const sinceMs = needs.find(({ count }) => count <= needed)?.sinceMs ?? nowMs;
  return [...needs.filter(({ count }) => count > needed), { sinceMs, count: needed }].slice(
    0,
    LOW_NEEDS_KEPT,
  );
}

function toLow([first, ...lower]: readonly LowNeed[]): Scaling['low'] {
  return first === undefined ? null : { ...first, ...(lower.length > 0 && { lower }) };
}
