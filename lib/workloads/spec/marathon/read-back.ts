/** Converts a service to Marathon's JSON. Values come from the spec, in the spelling that the client used for them. */
import type { Problem } from '../../../base/documents/index.js';
import { instanceHash } from '../canonical.js';
import type { Spec } from '../parse.js';
import type { ServiceSpec } from '../service.js';
import { fromApp } from './from-app.js';
import { fromPod, isPod } from './from-pod.js';
import { plainApp, plainPod } from './to-marathon.js';
import {
  WRITTEN_ANNOTATION,
  findDifferences,
  findWritten,
  applicableDifferences,
  withDifferences,
  type JsonRecord,
} from './written.js';

const APP = { plain: plainApp, translate: fromApp };
const POD = { plain: plainPod, translate: fromPod };

/** Returns whether Marathon JSON is already normalized, and translates to the same spec as `shown` does. */
function isFaithful(
  json: JsonRecord,
  shown: JsonRecord,
  { plain, translate }: typeof APP | typeof POD,
): boolean {
  const [meant, { spec, written }] = [translate(shown).spec, translate(json)];
  if (meant === undefined || spec === undefined) return false;
  return (
    findDifferences(json, written).length === 0 &&
    findDifferences(plain(meant, 1), plain(spec, 1)).length === 0
  );
}

function readBack(spec: ServiceSpec, instances: number, sort: typeof APP | typeof POD): JsonRecord {
  const [shown, written] = [sort.plain(spec, instances), findWritten(spec)];
  if (written === undefined) return shown;
  const held = applicableDifferences(shown, written.differences);
  if (written.hash === instanceHash(spec)) return withDifferences(shown, held);
  // The spec was changed outside Marathon's API. Keep the client's spelling only if it still means what the spec says.
  const ignored = held.filter(([[key]]) => !Object.hasOwn(shown, key!));
  const candidates = [held, ignored].map((some) => withDifferences(shown, some));
  return candidates.find((json) => isFaithful(json, shown, sort)) ?? shown;
}

/**
 * Returns a service as a Marathon app. `instances` is the number wanted now, which autoscaling or `per-agent` may
 * decide.
 */
export function toApp(spec: ServiceSpec, instances: number): JsonRecord {
  return readBack(spec, instances, APP);
}

export function toPod(spec: ServiceSpec, instances: number): JsonRecord {
  return readBack(spec, instances, POD);
}

/**
 * Refuses a forged `marathon/written` annotation, which would make Marathon's API misreport the spec. The API trusts an
 * annotation that has its spec's hash, and a spec's author can write any annotation.
 */
export function marathonRefusals(spec: Spec): Problem[] {
  const written = spec.kind === 'service' ? findWritten(spec) : undefined;
  if (spec.kind !== 'service' || !written?.differences.length || written.hash !== instanceHash(spec))
    return [];
  const sort = isPod(spec) ? POD : APP;
  if (isFaithful(readBack(spec, 1, sort), sort.plain(spec, 1), sort)) return [];
  const text = "would make Marathon's API show something other than the spec: remove it";
  return [{ path: ['annotations', WRITTEN_ANNOTATION], text }];
}

/**
 * Returns warnings about the fields of a spec's Marathon definition that have no effect, or another effect than in
 * Marathon. Their paths are Marathon's fields.
 */
export function marathonWarnings(spec: Spec): readonly Problem[] {
  if (spec.kind !== 'service' || findWritten(spec) === undefined) return [];
  const { warnings = [] } = isPod(spec) ? fromPod(toPod(spec, 1)) : fromApp(toApp(spec, 1));
  return warnings;
}
