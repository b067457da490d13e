/** A tree of the values in Compose files. Each value records its file and line, which survive every merge. */
import type { KeyPath, Unquoted } from '../../../../base/documents/index.js';
import type { ComposeVariables } from './variables.js';

/** The context that all values of one file share. */
export interface Scope {
  /** The file's name, as messages show it. */
  readonly file: string;
  /** The base directory of the file's relative paths. */
  readonly directory: string;
  readonly variables: ComposeVariables;
}

export interface YamlOrigin {
  readonly scope: Scope;
  readonly line: number;
  /** The path of the value's key in its file. */
  readonly path: KeyPath;
  /** Whether the value begins with the variable PWD. */
  readonly startsWithPwd?: boolean;
  /** Whether the value uses a variable that `.env` or the caller has set. */
  readonly isFilled?: boolean;
}

export type Entries = ReadonlyMap<string, YamlTree>;
export type YamlValue = string | number | boolean | null | Unquoted | readonly YamlTree[] | Entries;

export interface YamlTree {
  readonly value: YamlValue;
  readonly origin: YamlOrigin;
  /** The value's `!reset` or `!override` tag. It is removed after the merge that it applies to. */
  readonly tag?: 'reset' | 'override' | undefined;
  /** Whether this list or section replaces an earlier file's instead of being merged into it. */
  readonly isWhole?: boolean;
  /** Identifies an item of a list. The item replaces an earlier item with the same identity. */
  readonly identity?: string;
  /** The path as it was written, if the value is a path that was made absolute. */
  readonly written?: string;
}

export function isList(value: YamlValue | undefined): value is readonly YamlTree[] {
  return Array.isArray(value);
}

export function isSection(value: YamlValue | undefined): value is Entries {
  return value instanceof Map;
}

const NO_ENTRIES: Entries = new Map();

export function entriesOf(tree: YamlTree | undefined): Entries {
  return isSection(tree?.value) ? tree.value : NO_ENTRIES;
}

export function itemsOf(tree: YamlTree | undefined): readonly YamlTree[] {
  return isList(tree?.value) ? tree.value : [];
}

export function childAt(tree: YamlTree | undefined, ...path: KeyPath): YamlTree | undefined {
  return path.reduce<YamlTree | undefined>(
    (parent, step) =>
      isList(parent?.value) ? parent.value[Number(step)] : entriesOf(parent).get(String(step)),
    tree,
  );
}

export function textAt(tree: YamlTree | undefined, ...path: KeyPath): string | undefined {
  const value = childAt(tree, ...path)?.value;
  return typeof value === 'string' ? value : undefined;
}

/** Returns the tree at the path, or the nearest enclosing tree if the path does not exist. */
export function nearestTree(tree: YamlTree, [step, ...rest]: KeyPath): YamlTree {
  const child = step === undefined ? undefined : childAt(tree, step);
  return child === undefined ? tree : nearestTree(child, rest);
}

/** Creates a value with the origin of `source`, so that messages about it point there. */
export function derivedValue(source: YamlTree, value: YamlValue): YamlTree {
  return { value, origin: source.origin };
}

type Fields = Readonly<Record<string, string | number | boolean | null | YamlTree | undefined>>;

/** Creates a section with the origin of `source`. Undefined fields are left out. */
export function sectionFrom(source: YamlTree, fields: Fields): YamlTree {
  return withFields(derivedValue(source, NO_ENTRIES), fields);
}

/** Returns a copy of a section with these fields set. A field that is undefined removes its key. */
export function withFields(tree: YamlTree, fields: Fields): YamlTree {
  const entries = new Map(entriesOf(tree));
  for (const [key, field] of Object.entries(fields)) {
    if (field === undefined) entries.delete(key);
    else entries.set(key, typeof field === 'object' && field !== null ? field : derivedValue(tree, field));
  }
  return { ...tree, value: entries };
}

/** Returns a copy of a section with the fields that it lacks added. */
export function withDefaults(tree: YamlTree, fields: Fields): YamlTree {
  return withFields(
    tree,
    Object.fromEntries(Object.entries(fields).filter(([key]) => !entriesOf(tree).has(key))),
  );
}

/** Changes each entry of a section or item of a list, and removes those that become undefined. */
export function mapChildren(
  tree: YamlTree,
  change: (child: YamlTree, key: string) => YamlTree | undefined,
): YamlTree {
  const { value } = tree;
  if (isList(value)) return { ...tree, value: value.flatMap((item, i) => change(item, String(i)) ?? []) };
  if (!isSection(value)) return tree;
  const entries = new Map<string, YamlTree>();
  for (const [key, child] of value) {
    const changed = change(child, key);
    if (changed !== undefined) entries.set(key, changed);
  }
  return { ...tree, value: entries };
}

/** Changes the value of one key of a section. A section without that key is returned as it is. */
export function mapField(
  tree: YamlTree,
  key: string,
  change: (child: YamlTree) => YamlTree | undefined,
): YamlTree {
  const child = childAt(tree, key);
  return child === undefined ? tree : withFields(tree, { [key]: change(child) });
}

export function toPlain({ value }: YamlTree): unknown {
  if (isList(value)) return value.map(toPlain);
  return isSection(value)
    ? Object.fromEntries([...value].map(([key, child]) => [key, toPlain(child)]))
    : value;
}

export function measureTree(tree: YamlTree): [values: number, characters: number] {
  const children = isSection(tree.value) ? [...tree.value.values()] : itemsOf(tree);
  return children.map(measureTree).reduce(([a, b], [c, d]) => [a + c, b + d], [1, textAt(tree)?.length ?? 0]);
}
