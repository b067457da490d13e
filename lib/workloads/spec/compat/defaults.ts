// Adds and removes the defaults of "later keys", which specs gained after the first release. It validates nothing.
import { isDeepStrictEqual } from 'node:util';
import { LATER_KEYS, type LaterKey } from './later-keys.js';
import { withoutRemovedKeys } from './removed-keys.js';

type Section = Readonly<Record<string, unknown>>;

/** A spec, or a program's input, in which `kind` is optional. */
interface Kinded {
  readonly kind?: string | undefined;
}

function isSection(value: unknown): value is Section {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A node in a trie of the paths of `LATER_KEYS` for one kind of spec. One walk through a spec then handles all keys. */
interface Branch {
  /** The default of the key whose path ends at this node, if there is such a key and it has one. */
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
 * Applies `change` to each child of `node` for which the trie has a branch. An absent key is passed as undefined, and a
 * result of undefined removes the key. A section is copied only if it changes.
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

/**
 * Fills in the defaults of keys added since the first release, which a stored spec omits. Removed keys are dropped, and
 * unknown ones are kept.
 */
export function withLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return filled(withoutRemovedKeys(spec), treeFor(spec, keys)) as T;
}

/**
 * Removes the keys added since the first release where they have their defaults. Specs are stored, sent and hashed in
 * this form, which is what an earlier release makes of the same file.
 */
export function withoutLaterDefaults<T extends Kinded>(spec: T, keys = LATER_KEYS): T {
  return stripped(spec, treeFor(spec, keys)) as T;
}

/** Returns the keys in a spec that the previous release does not know, each with the command level that the cluster needs. */
export function newKeysInUse(spec: Kinded, keys = LATER_KEYS): { key: string; level: number }[] {
  const stored = withoutLaterDefaults(spec, keys);
  return keysFor(spec, keys).flatMap(({ path, level }) =>
    level === undefined ? [] : placesOf(stored, path).map((key) => ({ key, level })),
  );
}
