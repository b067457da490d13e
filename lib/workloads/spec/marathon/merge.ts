import { instanceHash } from '../canonical.js';
import { checkSpec } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import { merged } from '../three-way-merge.js';
import { isPod } from './from-pod.js';
import { plainApp, plainPod } from './to-marathon.js';
import { asWritten, type Translated } from './translate.js';
import { differences, withoutWritten } from './written.js';

/**
 * Makes in `current` the changes that lead from `shown`, which is what Marathon's format says of it, to `sent`.
 * Whatever that format cannot express is kept, so sending back what was read changes nothing.
 */
export function withChanges(current: ServiceSpec, shown: Translated, sent: Translated): Translated {
  if (sent.spec === undefined || shown.spec === undefined) return sent;
  // A share that was changed replaces the count that was shown as a share.
  const update = { ...current.update };
  for (const key of ['minHealthy', 'maxSurge'] as const)
    if (shown.spec.update[key] !== sent.spec.update[key]) update[`${key}Count`] = 'auto';
  const checked = checkSpec(
    merged({ ...current, update }, withoutWritten(shown.spec), withoutWritten(sent.spec)),
  );
  if (checked.spec === undefined) return checked;
  const spec = checked.spec as ServiceSpec;
  const { written = {}, warnings = [] } = sent;
  // Scaling must not become an update by way of the annotation.
  const isScaling =
    instanceHash(spec) === instanceHash(current) && differences(shown.written, written).length === 0;
  if (isScaling) return { spec, warnings, written };
  return asWritten(spec, (isPod(spec) ? plainPod : plainApp)(spec, 1), written, warnings);
}
