// Adds and removes the defaults of later keys (see `LaterKey`). Nothing here validates a spec, or changes its argument.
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

/** A node in the trie of one kind's later keys. With the trie, one walk through a spec handles all keys. */
interface Branch {
  /** The default of the later key that ends at this node, if there is such a key and it has one. */
  default?: unknown;
  readonly below: Map<string, Branch>;
}

const trees = new WeakMap<readonly LaterKey[], Map<string, Branch>>();

function treeFor({ kind = 'service' }: Kinded, keys: readonly LaterKey[]): Branch {
  if (!trees.has(keys)) {
    const root: Branch = { below: new Map() };
    for (const key of keys.filter((one) => one.default !== undefined)) {
      let branch = root;
      for (const step of [key.kind, ...key.path])
        branch = branch.below.get(step) ?? branch.below.set(step, { below: new Map() }).get(step)!;
      branch.default = key.default;
    }
    trees.set(keys, root.below);
  }
  return trees.get(keys)!.get(kind) ?? { below: new Map() };
}

/**
 * Applies `change` to the values of a section or list that the trie has. Undefined stands for an absent key. A section
 * is copied only if it changes.
 */
function mapBelow(
  node: unknown,
  { below }: Branch,
  change: (value: unknown, at: Branch) => unknown,
): unknown {
  const items = below.get('*');
  if (Array.isArray(node)) return items === undefined ? node : node.map((item) => change(item, items));
  if (!isSection(node)) return node;
  const changed = new Map<string, unknown>();
  for (const [step, branch] of below) {
    const value = change(node[step], branch);
    if (value !== node[step]) changed.set(step, value);
  }
  if (changed.size === 0) return node;
  const entries = [...new Map([...Object.entries(node), ...changed])];
  return Object.fromEntries(entries.filter(([step, value]) => value !== undefined || !changed.has(step)));
}

function filled(value: unknown, branch: Branch): unknown {
  const given = branch.default;
  const own = value !== undefined ? value : typeof given === 'object' ? structuredClone(given) : given;
  return mapBelow(own, branch, filled);
}

function stripped(value: unknown, branch: Branch): unknown {
  const own = mapBelow(value, branch, stripped);
  return branch.default !== undefined && isDeepStrictEqual(own, branch.default) ? undefined : own;
}

/** Returns the places, such as `ports.0.name`, at which a path with wildcards has a value. */
function placesOf(node: unknown, [step, ...rest]: readonly string[], at: readonly string[] = []): string[] {
  if (step === undefined) return node === undefined ? [] : [at.join('.')];
  if (step !== '*') return isSection(node) ? placesOf(node[step], rest, [...at, step]) : [];
  return Array.isArray(node) ? node.flatMap((item, i) => placesOf(item, rest, [...at, String(i)])) : [];
}

function keysFor({ kind = 'service' }: Kinded, keys: readonly LaterKey[]): LaterKey[] {
  return keys.filter((key) => key.kind === kind);
}

/** Fills the defaults of later keys into a stored spec, as this release's schema would. Keys of newer releases are kept. */
export function withLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return filled(spec, treeFor(spec, keys)) as T;
}

/**
 * Removes the later keys that have their defaults. Specs are stored, sent and hashed in this form, which is what an
 * earlier release makes of the same file.
 */
export function withoutLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return stripped(spec, treeFor(spec, keys)) as T;
}

/** Returns the keys in use that the previous release does not know, each with the command level that it needs. */
export function newKeysInUse(spec: Kinded, keys = LATER_KEYS): { key: string; level: number }[] {
  const stored = withoutLaterDefaults(spec, keys);
  return keysFor(spec, keys).flatMap(({ path, level }) =>
    level === undefined ? [] : placesOf(stored, path).map((key) => ({ key, level })),
  );
}
