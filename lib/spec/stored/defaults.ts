// Adds and removes the defaults of later keys. Nothing here validates a spec, or changes the object that it is given.
import { isDeepStrictEqual } from 'node:util';
import { LATER_KEYS, type LaterKey } from './later-keys.js';

type Section = Readonly<Record<string, unknown>>;

/** A spec, or a program's input, in which `kind` is optional. */
interface Kinded {
  readonly kind?: string | undefined;
}

function isSection(value: unknown): value is Section {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Replaces each value at `path` whose section exists. Undefined stands for an absent key. Copies only what changes. */
function mapAt(node: unknown, path: readonly string[], change: (value: unknown) => unknown): unknown {
  const [step, ...rest] = path;
  if (step === undefined) return change(node);
  if (step === '*') return Array.isArray(node) ? node.map((item) => mapAt(item, rest, change)) : node;
  if (!isSection(node)) return node;
  const value = mapAt(node[step], rest, change);
  if (value === node[step]) return node;
  const { [step]: _, ...others } = node;
  return value === undefined ? others : { ...node, [step]: value };
}

/** The places, such as `ports.0.name`, at which `path` has a value. */
function placesOf(node: unknown, [step, ...rest]: readonly string[], at: readonly string[] = []): string[] {
  if (step === undefined) return node === undefined ? [] : [at.join('.')];
  if (step !== '*') return isSection(node) ? placesOf(node[step], rest, [...at, step]) : [];
  return Array.isArray(node) ? node.flatMap((item, i) => placesOf(item, rest, [...at, String(i)])) : [];
}

function keysFor({ kind = 'service' }: Kinded, keys: readonly LaterKey[]): LaterKey[] {
  return keys.filter((key) => key.kind === kind);
}

/** A stored spec as this release's schema would have completed it. Keys of newer releases are kept. */
export function withLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return keysFor(spec, keys).reduce(
    (filled, key) =>
      mapAt(filled, key.path, (value) => (value === undefined ? structuredClone(key.default) : value)) as T,
    spec,
  );
}

/** The form in which a spec is stored, sent and hashed: what an earlier release makes of the same file. */
export function withoutLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return keysFor(spec, keys).reduceRight(
    (stripped, key) =>
      mapAt(stripped, key.path, (value) => (isDeepStrictEqual(value, key.default) ? undefined : value)) as T,
    spec,
  );
}

/** The later keys that do not hold their default, each with the command level that it needs. */
export function laterKeysInUse(spec: Kinded, keys = LATER_KEYS): { key: string; level: number }[] {
  const stripped = withoutLaterDefaults(spec, keys);
  return keysFor(spec, keys).flatMap(({ path, level }) =>
    placesOf(stripped, path).map((key) => ({ key, level })),
  );
}
