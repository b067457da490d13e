import { Unquoted, isRecord, type Problem } from '../documents/index.js';
import { commandWarnings, variableWarnings } from './commands.js';
import { mountWarnings } from './mounts.js';
import type { Spec } from './parse.js';
import { specRefusals } from './refusals.js';
import { cronDoubts } from './schedules/cron-doubts.js';
import { timeZoneDoubts } from './schedules/time-zones.js';

/** What is doubtful in a normalized spec. For a stored one that includes what would be refused in a new one. */
export function specWarnings(spec: Spec): Problem[] {
  return [
    ...specRefusals(spec),
    ...scheduleWarnings(spec),
    ...commandWarnings(spec),
    ...variableWarnings(spec),
    ...mountWarnings(spec),
    ...sidecarUserWarnings(spec),
  ];
}

/**
 * Shares of `update` that a file gives as a bare `1`. It takes the document as it was written: a normalized spec has the
 * same value for `100%`, and for the defaults of `minHealthy` and of Marathon's apps.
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
  return [
    ...cronDoubts(spec.schedule).map((text) => ({ path: ['schedule'], text })),
    ...timeZoneDoubts(spec.timeZone).map((text) => ({ path: ['timeZone'], text })),
  ];
}
