/** Reads JSON as leniently as Marathon does: null is absent, words have any case, and unknown keys do no harm. */
import type { z } from 'zod';
import {
  PLAIN_ISSUES,
  childOf,
  definedKeys,
  isRecord,
  problemsOf,
  shapeOf,
  wordsIn,
  type KeyPath,
  type Problem,
  type Shape,
} from '../../../base/documents/index.js';

const MAX_DEPTH = 64;
const MAX_ISSUES = 100;
const CONFIDENTIAL = /credential|passw|secret|token|auth/i;

/** Removes the keys whose value is null. A value that is nested too deeply becomes text, for the schema to refuse. */
export function withoutNulls(value: unknown, depth = 0): unknown {
  if (depth > MAX_DEPTH) return '(nested too deeply)';
  if (Array.isArray(value)) return value.map((one) => withoutNulls(one, depth + 1));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([, one]) => one !== null && one !== undefined);
  return Object.fromEntries(entries.map(([key, one]) => [key, withoutNulls(one, depth + 1)]));
}

export function isEmpty(value: unknown): boolean {
  return value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
}

function hasConfidentialKey(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, one]) => CONFIDENTIAL.test(key) || hasConfidentialKey(one));
}

/**
 * Corrects the case of enum values, and warns of unknown keys. Unknown keys are stored and shown to every reader of the
 * app, so those that may hold a password are dropped.
 */
function respelled(value: unknown, shape: Shape | undefined, path: KeyPath, warnings: Problem[]): unknown {
  if (shape === undefined) return value;
  if (typeof value === 'string')
    return wordsIn(shape).find((word) => word.toLowerCase() === value.toLowerCase()) ?? value;
  if (Array.isArray(value))
    return value.map((one, i) => respelled(one, childOf(shape, i), [...path, i], warnings));
  if (!isRecord(value)) return value;
  const known = definedKeys(shape);
  const entries = Object.entries(value).flatMap(([key, one]) => {
    if (known.length === 0 || known.includes(key))
      return [[key, respelled(one, childOf(shape, key), [...path, key], warnings)]];
    // Drop a key that differs from a field only in case, because clients in Go would take it for that field.
    const meant = known.find((name) => name.toUpperCase() === key.normalize('NFKC').toUpperCase());
    const isDropped = meant !== undefined || hasConfidentialKey({ [key]: one });
    const secrecy = isDropped ? '. It may hold a password, so it is not stored' : '';
    const fate = meant === undefined ? secrecy : `: write ${meant}`;
    if (!isEmpty(one) && warnings.length < MAX_ISSUES)
      warnings.push({ path: [...path, key], text: `is not a field of Marathon, and has no effect${fate}` });
    return isDropped ? [] : [[key, one]];
  });
  return Object.fromEntries(entries);
}

export function parseLeniently<T extends z.ZodType>(
  schema: T,
  json: unknown,
): { value?: z.output<T>; problems: Problem[]; warnings: Problem[] } {
  const [shape, warnings] = [shapeOf(schema), [] as Problem[]];
  const result = schema.safeParse(respelled(withoutNulls(json), shape, [], warnings), PLAIN_ISSUES);
  return result.success
    ? { value: result.data, problems: [], warnings }
    : { problems: problemsOf(result.error.issues.slice(0, MAX_ISSUES), shape), warnings };
}
