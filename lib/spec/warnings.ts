import type { Problem } from '../documents/index.js';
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
  ];
}

function scheduleWarnings(spec: Spec): Problem[] {
  if (spec.kind !== 'job' || spec.schedule === undefined) return [];
  return [
    ...cronDoubts(spec.schedule).map((text) => ({ path: ['schedule'], text })),
    ...timeZoneDoubts(spec.timeZone).map((text) => ({ path: ['timeZone'], text })),
  ];
}
