import type { Problem } from '../../base/documents/index.js';
import { commandRefusals } from './commands.js';
import { hiddenValueRefusals } from './hidden-values.js';
import { marathonRefusals } from './marathon/index.js';
import { mountRefusals } from './mounts.js';
import type { Spec } from './parse.js';
import { sandboxRefusals } from './sandbox.js';
import { cronAmbiguity } from './schedules/cron-doubts.js';
import { repetitionFault } from './schedules/schedule.js';
import { uploadRefusals } from './upload.js';

/**
 * Returns the reasons to refuse a spec that passes the schema but would not start, or not run as its author meant.
 * These rules are not in the schema, because a stored spec that breaks them must keep working.
 */
export function specRefusals(spec: Spec): Problem[] {
  const ambiguity = spec.kind === 'job' && spec.schedule !== undefined ? cronAmbiguity(spec.schedule) : null;
  return [
    ...(ambiguity === null ? [] : [{ path: ['schedule'], text: ambiguity }]),
    ...backupScheduleRefusals(spec),
    ...commandRefusals(spec),
    ...hiddenValueRefusals(spec),
    ...marathonRefusals(spec),
    ...mountRefusals(spec),
    ...sandboxRefusals(spec),
    ...uploadRefusals(spec),
  ];
}

function backupScheduleRefusals(spec: Spec): Problem[] {
  if (spec.kind !== 'service') return [];
  return spec.volumes.flatMap(({ backup }, i) => {
    const { schedule, timeZone = 'UTC' } = backup || {};
    const text = schedule === undefined ? null : repetitionFault(schedule, timeZone);
    return text === null
      ? []
      : { path: [...(spec.shared ? [] : ['volumes', i]), 'backup', 'schedule'], text };
  });
}
