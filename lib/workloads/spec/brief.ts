import { childOf, definedKeys, isRecord, type Shape } from '../../base/documents/index.js';
import { checkSpec, shapeOfKind, type Spec } from './parse.js';

/** Matches the keys whose default depends on other keys. Each is written as `SECTION.KEY`, or `.KEY` at the top level. */
const DERIVED =
  /^(?:\.(?:role|network|stateful|drainDelay)|(?:health|ready)\.(?:type|port)|unreachable\.replaceWhenGone)$/;

/** Sections that are absent by default, and so mean something even when empty. */
const OPTIONAL: ReadonlySet<string> = new Set(['health', 'ready', 'imageCheck', 'lb', 'gang']);

/** Passed to `strip` as `filled` on the first pass, to make it drop every key that might be a default. */
const GUESS = Symbol('guess');

/**
 * Returns an equivalent spec without the keys that have their defaults, in the order of the reference. It first drops
 * every key that may be a default, and then parses the result to see which of them must stay.
 */
export function withoutDefaults(spec: Spec): object {
  const shape = shapeOfKind(spec.kind);
  const guess = strip(spec, shape, GUESS) as object;
  const filled = checkSpec(guess).spec;
  if (isSame(filled, spec)) return guess;
  const brief = strip(spec, shape, filled) as object;
  // If the shortened spec still parses to something else, a newer release wrote the original, so keep that whole.
  return isSame(checkSpec(brief).spec, spec) ? brief : spec;
}

/** Compares values deeply. Unlike `isDeepStrictEqual`, it treats an undefined key as absent, as JSON does. */
function isSame(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  const [one, other] = [a as Record<string, unknown>, b as Record<string, unknown>];
  return (
    Object.keys(one).every((key) => isSame(one[key], other[key])) &&
    Object.keys(other).every((key) => other[key] === undefined || key in one)
  );
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

/**
 * Removes the keys that have their defaults from a value. With `GUESS` as `filled`, it removes all that may be
 * defaults. Otherwise `filled` is this part of the parsed guess, and a key that the schema filled in differently stays.
 */
function strip(value: unknown, shape: Shape | undefined, filled: unknown, section = ''): unknown {
  const filledAt = (step: string | number): unknown =>
    filled === GUESS ? GUESS : (filled as Record<string, unknown> | undefined)?.[step];
  if (Array.isArray(value))
    return value.map((item, i) => strip(item, childOf(shape, i), filledAt(i), section));
  if (!isRecord(value) || definedKeys(shape).length === 0) return value;
  const brief: Record<string, unknown> = {};
  for (const key of definedKeys(shape)) {
    const full = value[key];
    const child = childOf(shape, key);
    // Keep a written `replaceAfter` even if it has its default value, because it turns `replaceWhenGone` off.
    const isWritten =
      key === 'replaceAfter' &&
      value['replaceWhenGone'] === undefined &&
      filledAt('replaceWhenGone') === 'auto';
    if (full === undefined || (full === child?.default && !isWritten)) continue;
    const short = strip(full, child, filledAt(key), key);
    // Always keep `network: cluster`. Without it, the schema would refuse the keys that need that network.
    const isDerived = DERIVED.test(`${section}.${key}`) && !(key === 'network' && full === 'cluster');
    const mayBeDefault = isEmpty(short) ? !OPTIONAL.has(key) : isDerived;
    if (!mayBeDefault || (filled !== GUESS && !isSame(filledAt(key), full))) brief[key] = short;
  }
  return brief;
}
