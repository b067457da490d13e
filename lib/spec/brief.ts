import { isRecord } from '../documents/index.js';
import { canonicalJson } from './canonical.js';
import { checkSpec, type Spec } from './parse.js';

/** The spec without the keys that have their defaults, in the order of the reference. It means the same. */
export function withoutDefaults(spec: Spec): object {
  const ordered = checkSpec(spec).spec;
  // A newer release wrote it.
  if (ordered === undefined) return spec;
  const meaning = canonicalJson(ordered);
  const brief = structuredClone(ordered);
  const strip = (node: unknown): void => {
    if (Array.isArray(node)) node.forEach(strip);
    if (!isRecord(node)) return;
    for (const [key, value] of Object.entries(node)) {
      node[key] = undefined;
      if (canonicalJson(checkSpec(brief).spec ?? null) === meaning) continue;
      node[key] = value;
      if (!['env', 'labels', 'annotations', 'secrets'].includes(key)) strip(value);
    }
  };
  strip(brief);
  return JSON.parse(JSON.stringify(brief)) as object;
}
