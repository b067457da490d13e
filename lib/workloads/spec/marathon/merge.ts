import { instanceHash } from '../canonical.js';
import { checkSpec } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import { threeWayMerge } from '../three-way-merge.js';
import { isPod } from './from-pod.js';
import { plainApp, plainPod } from './to-marathon.js';
import { annotateTranslation, type Translated } from './translate.js';
import { findDifferences, withoutWritten } from './written.js';

/**
 * Applies a Marathon update to the spec `current`. `shown` is what a client reads of that spec, and `sent` is the
 * update. Only their differences are applied, so keys that Marathon's format cannot express are kept.
 */
export function mergeMarathonUpdate(current: ServiceSpec, shown: Translated, sent: Translated): Translated {
  if (sent.spec === undefined || shown.spec === undefined) return sent;
  // Marathon's API shows a count in `update` as a share. A share that the client has changed replaces the count.
  const update = { ...current.update };
  for (const key of ['minHealthy', 'maxSurge'] as const)
    if (shown.spec.update[key] !== sent.spec.update[key]) update[`${key}Count`] = 'auto';
  const checked = checkSpec(
    threeWayMerge({ ...current, update }, withoutWritten(shown.spec), withoutWritten(sent.spec)),
  );
  if (checked.spec === undefined) return checked;
  const spec = checked.spec as ServiceSpec;
  const { written = {}, warnings = [] } = sent;
  // If the change only scales, leave the annotation of the client's JSON as it is. Rewriting it would make this an
  // update.
  const isScaling =
    instanceHash(spec) === instanceHash(current) && findDifferences(shown.written, written).length === 0;
  if (isScaling) return { spec, warnings, written };
  return annotateTranslation(spec, (isPod(spec) ? plainPod : plainApp)(spec, 1), written, warnings);
}
