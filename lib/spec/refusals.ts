import type { Problem } from '../documents/index.js';
import { commandRefusals } from './commands.js';
import { mountRefusals } from './mounts.js';
import type { Spec } from './parse.js';
import { cronAmbiguity } from './schedules/cron-doubts.js';

/**
 * Why a valid spec is not accepted: it would run, but not as its author meant. These rules are not in the schema, because
 * a stored spec that breaks them must keep working.
 */
export function specRefusals(spec: Spec): Problem[] {
  const ambiguity = spec.kind === 'job' && spec.schedule !== undefined ? cronAmbiguity(spec.schedule) : null;
  return [
    ...(ambiguity === null ? [] : [{ path: ['schedule'], text: ambiguity }]),
    ...commandRefusals(spec),
    ...mountRefusals(spec),
  ];
}

/** The refusals that no stored version of the spec has, so that what is stored can be scaled, updated and rolled back. */
export function newRefusals(spec: Spec, storedVersions: () => readonly Spec[]): Problem[] {
  const refusals = specRefusals(spec);
  if (refusals.length === 0) return [];
  const known = new Set(storedVersions().flatMap((one) => specRefusals(one).map(({ text }) => text)));
  return refusals.filter(({ text }) => !known.has(text));
}
