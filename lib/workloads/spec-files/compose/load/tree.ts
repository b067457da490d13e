/** The values of Compose files, each with where it was written, so that this survives every merge. */
import type { KeyPath, Unquoted } from '../../../../base/documents/index.js';
import type { ComposeVariables } from './variables.js';

/** What the values of one file have in common. */
export interface Scope {
  /** As messages name it. */
  readonly file: string;
  /** Where its relative paths start. */
  readonly directory: string;
  readonly variables: ComposeVariables;
}

export interface YamlOrigin {
  readonly scope: Scope;
  readonly line: number;
  /** The key in that file. */
  readonly path: KeyPath;
  /** The value begins with the variable PWD. */
  readonly startsWithPwd?: boolean;
  /** The value uses a variable that `.env` or the caller has set. */
  readonly isFilled?: boolean;
}

export type Entries = ReadonlyMap<string, YamlTree>;
export type YamlValue = string | number | boolean | null | Unquoted | readonly YamlTree[] | Entries;

export interface YamlTree {
  readonly value: YamlValue;
  readonly origin: YamlOrigin;
  /** `!reset` or `!override`, until the merge that it is meant for. */
  readonly tag?: 'reset' | 'override' | undefined;
  /** Replaces an earlier list or section, where others are merged into it. */
  readonly isWhole?: boolean;
  /** An item of a list replaces an earlier one with the same identity. */
  readonly identity?: string;
  /** A path before it was made absolute. */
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

/** The tree at `path`, or the nearest one around it. */
export function nearest(tree: YamlTree, [step, ...rest]: KeyPath): YamlTree {
  const child = step === undefined ? undefined : childAt(tree, step);
  return child === undefined ? tree : nearest(child, rest);
}

/** A value that stands for what was written at `source`. */
export function derived(source: YamlTree, value: YamlValue): YamlTree {
  return { value, origin: source.origin };
}

type Fields = Readonly<Record<string, string | number | boolean | null | YamlTree | undefined>>;

/** A section that stands for what was written at `source`. Undefined fields are left out. */
export function sectionFrom(source: YamlTree, fields: Fields): YamlTree {
  return withFields(derived(source, NO_ENTRIES), fields);
}

/** Sets keys of a section, and removes those that are undefined. */
export function withFields(tree: YamlTree, fields: Fields): YamlTree {
  const entries = new Map(entriesOf(tree));
  for (const [key, field] of Object.entries(fields)) {
    if (field === undefined) entries.delete(key);
    else entries.set(key, typeof field === 'object' && field !== null ? field : derived(tree, field));
  }
  return { ...tree, value: entries };
}

/** Sets the keys that a section lacks. */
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

/** Changes one key of a section, if it has it. */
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

export function measure(tree: YamlTree): [values: number, characters: number] {
  const children = isSection(tree.value) ? [...tree.value.values()] : itemsOf(tree);
  return children.map(measure).reduce(([a, b], [c, d]) => [a + c, b + d], [1, textAt(tree)?.length ?? 0]);
}
