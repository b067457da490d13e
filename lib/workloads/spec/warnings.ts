import { Unquoted, isRecord, type Problem } from '../../base/documents/index.js';
import { commandWarnings, shellWarnings, variableWarnings } from './commands.js';
import { marathonWarnings } from './marathon/index.js';
import { labelWarnings } from './marathon/haproxy-labels.js';
import { mountWarnings } from './mounts.js';
import { nameWarnings } from './host-names.js';
import type { Spec } from './parse.js';
import { fieldWarnings } from './placement-fields.js';
import { specRefusals } from './refusals.js';
import { routeWarnings } from './route-checks.js';
import { sandboxWarnings } from './sandbox.js';
import { cronDoubts } from './schedules/cron-doubts.js';
import { parseSchedule } from './schedules/schedule.js';
import { normalizeTimeZone, timeZoneDoubts } from './schedules/time-zones.js';

/** Returns the warnings about a normalized spec. For a stored spec, they include what would be refused in a new one. */
export function specWarnings(spec: Spec): Problem[] {
  return [
    // Skip `upload`: a stored spec names no local directory, and `apply` is about to upload a new spec's.
    ...specRefusals(spec).filter(({ path }) => path[0] !== 'upload'),
    ...marathonWarnings(spec),
    ...scheduleWarnings(spec),
    ...commandWarnings(spec),
    ...variableWarnings(spec),
    ...shellWarnings(spec),
    ...routeWarnings(spec.ports),
    ...mountWarnings(spec),
    ...fieldWarnings(spec),
    ...nameWarnings(spec),
    ...sandboxWarnings(spec),
    ...surgeWarnings(spec),
    ...sidecarUserWarnings(spec),
    ...(spec.kind === 'service' ? labelWarnings(spec) : []),
  ];
}

/**
 * Warns of a share in `update` that is written as a bare `1`, which means 100%. It needs the document as it was
 * written, since a normalized spec has the same value for `100%` and for some defaults.
 */
export function shareWarnings({ update }: Record<string, unknown>): Problem[] {
  if (!isRecord(update)) return [];
  return ['minHealthy', 'maxSurge'].flatMap((key) => {
    const value = update[key];
    const written = value instanceof Unquoted ? value.text : value;
    if (written !== 1 && written !== '1') return [];
    const text = `1 means 100% of the instances. Write \`${key}Count: 1\` for one instance, or \`${key}: 100%\``;
    return [{ path: ['update', key], text }];
  });
}

/** Warns of a schedule with no run left. Only files get this warning, since a stored job may already have had its runs. */
export function pastScheduleWarnings(spec: Spec, nowMs: number): Problem[] {
  if (spec.kind !== 'job' || spec.schedule === undefined) return [];
  if (parseSchedule(spec.schedule, spec.timeZone, nowMs)(nowMs - 1) !== null) return [];
  const text = `has no time left in the future (the time zone is ${spec.timeZone}), so it starts no run. Write a later time, or \`manual: true\` in its place to run the job only on request, or remove \`schedule\` to run the job once, now`;
  return [{ path: ['schedule'], text }];
}

/**
 * Warns that a `maxSurge` of 0 is overridden if `minHealthy` lets no instance stop first. It skips stateful and
 * per-agent services, which never surge, and blue-green ones, which always do.
 */
function surgeWarnings(spec: Spec): Problem[] {
  if (spec.kind !== 'service' || spec.stateful || spec.instances === 'per-agent') return [];
  const { strategy, minHealthy, minHealthyCount, maxSurgeCount } = spec.update;
  const key = maxSurgeCount === 'auto' ? 'maxSurge' : 'maxSurgeCount';
  const count = spec.autoscale?.max ?? spec.instances;
  const kept = minHealthyCount === 'auto' ? Math.ceil(minHealthy * count - 1e-9) : minHealthyCount;
  if (strategy === 'blue-green' || spec.update[key] !== 0 || count === 0 || kept < count) return [];
  const other = minHealthyCount === 'auto' ? 'minHealthy' : 'minHealthyCount';
  const text = `is 0, but ${other} lets no instance stop first, so an update still starts one extra instance. To stop one first, write \`minHealthyCount: ${count - 1}\`${other === 'minHealthy' ? ' in place of minHealthy' : ''}; otherwise allow a surge`;
  return [{ path: ['update', key], text }];
}

function sidecarUserWarnings(spec: Spec): Problem[] {
  if (spec.kind !== 'service' || spec.user === undefined) return [];
  const text =
    "has no user of its own, so it runs as the agent's user, which may be root. Add `user` to the sidecar too";
  return spec.sidecars.flatMap(({ user, image }, i) =>
    user === undefined && image === undefined ? { path: ['sidecars', i], text } : [],
  );
}

function scheduleWarnings(spec: Spec): Problem[] {
  if (spec.kind !== 'job' || spec.schedule === undefined) return [];
  const zone = spec.env['CRON_TZ'];
  const isIgnored = zone !== undefined && normalizeTimeZone(zone) !== spec.timeZone;
  const ignored = `does not change the schedule, whose time zone is ${spec.timeZone}. Write the zone in the key \`timeZone\``;
  return [
    ...(isIgnored ? [{ path: ['env', 'CRON_TZ'], text: ignored }] : []),
    ...cronDoubts(spec.schedule).map((text) => ({ path: ['schedule'], text })),
    ...timeZoneDoubts(spec.timeZone).map((text) => ({ path: ['timeZone'], text })),
  ];
}
