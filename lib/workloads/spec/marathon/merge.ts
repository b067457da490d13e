import { instanceHash } from '../canonical.js';
import { checkSpec } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import { threeWayMerge } from '../three-way-merge.js';
import { isPod } from './from-pod.js';
import { plainApp, plainPod } from './to-marathon.js';
import { annotateTranslation, type Translated } from './translate.js';
import { findDifferences, withoutWritten } from './written.js';

/**
 * Applies a Marathon update to the spec `current`, as the changes from `shown`, which is how the spec reads back, to
 * `sent`. What Marathon's format cannot express is kept, so sending back what was read changes nothing.
 */
export function mergeMarathonUpdate(current: ServiceSpec, shown: Translated, sent: Translated): Translated {
  if (sent.spec === undefined || shown.spec === undefined) return sent;
  // A count in `update` is shown as a share. If the client has changed that share, it replaces the count.
  const update = { ...current.update };
  for (const key of ['minHealthy', 'maxSurge'] as const)
    if (shown.spec.update[key] !== sent.spec.update[key]) update[`${key}Count`] = 'auto';
  const checked = checkSpec(
    threeWayMerge({ ...current, update }, withoutWritten(shown.spec), withoutWritten(sent.spec)),
  );
  if (checked.spec === undefined) return checked;
  const spec = checked.spec as ServiceSpec;
  const { written = {}, warnings = [] } = sent;
  // If the change replaces no instance, as in scaling, keep the annotation, so that it does not turn this into an
  // update.
  const isScaling =
    instanceHash(spec) === instanceHash(current) && findDifferences(shown.written, written).length === 0;
  if (isScaling) return { spec, warnings, written };
  return annotateTranslation(spec, (isPod(spec) ? plainPod : plainApp)(spec, 1), written, warnings);
}
