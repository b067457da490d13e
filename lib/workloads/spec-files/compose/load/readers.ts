/** The parts from which `schema.ts` is built. A reader checks a value, and converts it to Compose's long syntax. */
import { editDistance } from '../../../../base/primitives/index.js';
import { Unquoted, eitherOf, isBlank, quoted } from '../../../../base/documents/index.js';
import type { Loading } from './loading.js';
import { withTagsResolved } from './merge.js';
import {
  derivedValue,
  entriesOf,
  isList,
  isSection,
  itemsOf,
  mapChildren,
  toPlain,
  type YamlTree,
} from './tree.js';

/** Checks a value and returns it in Compose's long syntax. Returns undefined after a fault, or if it counts as absent. */
export type Reader = (tree: YamlTree, loading: Loading) => YamlTree | undefined;

/** A reader for each key of `T`. */
export type Readers<T> = Readonly<Record<Exclude<keyof NonNullable<T>, `x-${string}`>, Reader>>;

const SECTION = 'a section of `key: value` lines';

export function spelling({ value }: YamlTree): string | undefined {
  return value instanceof Unquoted ? value.text : typeof value === 'string' ? value : undefined;
}

/** Reports a value of the wrong kind, such as text for a list. The message omits the value, which may be a password. */
export function refuseKind(tree: YamlTree, expected: string, loading: Loading): undefined {
  if (isBlank(tree.value)) return loading.refuse(tree, `has no value: write ${expected}`);
  const kind = isList(tree.value) ? 'a list' : isSection(tree.value) ? 'a section' : 'text';
  const isItem = isSection(tree.value) && typeof tree.origin.path.at(-1) === 'number';
  const hint = isItem ? '. Put an item that contains ": " or ends with ":" in quotes' : '';
  return loading.refuse(tree, `must be ${expected}, not ${kind}${hint}`);
}

/** Reads a value and keeps its YAML tag. A value with `!reset` is not checked, since it is discarded. */
function readTagged(reader: Reader, tree: YamlTree, loading: Loading): YamlTree | undefined {
  if (tree.tag === 'reset') return tree;
  const result = reader(tree, loading);
  if (tree.tag === undefined) return result;
  return result === undefined ? { ...tree, tag: 'reset' } : { ...result, tag: result.tag ?? tree.tag };
}

export function scalar(
  expected: string,
  convert: (text: string, tree: YamlTree, loading: Loading) => string | number | boolean | undefined,
): Reader {
  return (tree, loading) => {
    const text = spelling(tree);
    if (text === undefined || isBlank(tree.value)) return refuseKind(tree, expected, loading);
    const value = convert(text, tree, loading);
    return value === undefined
      ? loading.refuse(tree, `must be ${expected}, not ${quoted(text)}`)
      : derivedValue(tree, value);
  };
}

export const text: Reader = scalar('text', (written) => written);

export function oneOf(...words: string[]): Reader {
  return scalar(eitherOf(words), (written) => words.find((word) => word === written));
}

export function refined(reader: Reader, refine: Reader): Reader {
  return (tree, loading) => {
    const result = reader(tree, loading);
    return result === undefined ? undefined : refine(result, loading);
  };
}

/** Wraps a reader so that its value replaces an earlier file's value instead of being merged into it. */
export function replacedWhole(reader: Reader): Reader {
  return refined(reader, (tree) => ({ ...tree, isWhole: true }));
}

/** Wraps the reader of a list so that an item replaces an earlier item with the same identity. */
export function replacedByIdentity(reader: Reader, identify: (item: YamlTree) => string): Reader {
  return refined(reader, (tree) => {
    const byIdentity = new Map(itemsOf(tree).map((item) => [identify(item), item]));
    return { ...tree, value: [...byIdentity].map(([identity, item]) => ({ ...item, identity })) };
  });
}

/**
 * Returns a reader of lists. If `reader` turns an item into a list, that is flattened. Items are never merged, so tags
 * inside them are resolved here.
 */
export function sequence(reader: Reader): Reader {
  return (tree, loading) => {
    if (!isList(tree.value)) return refuseKind(tree, 'a list, with "- " before each item', loading);
    const items = tree.value.flatMap((item) =>
      item.tag === 'reset' ? [] : (reader(withTagsResolved(item), loading) ?? []),
    );
    return derivedValue(
      tree,
      items.flatMap((item) => (isList(item.value) ? item.value : item)),
    );
  };
}

/** Returns a reader of lists that drops repeated items. */
export function list(reader: Reader): Reader {
  return replacedByIdentity(sequence(reader), (item) => JSON.stringify(toPlain(item)));
}

export function oneOrList(reader: Reader): Reader {
  const readList = list(reader);
  return (tree, loading) => readList(isList(tree.value) ? tree : derivedValue(tree, [tree]), loading);
}

/** Returns a reader of a section whose keys the user chooses. */
export function mapping(reader: Reader): Reader {
  return (tree, loading) =>
    isSection(tree.value)
      ? mapChildren(tree, (child) => readTagged(reader, child, loading))
      : refuseKind(tree, SECTION, loading);
}

/** Returns a reader of a section of named things, such as services or volumes. It also checks the names. */
export function namedMapping(reader: Reader): Reader {
  return (tree, loading) => {
    for (const [name, child] of entriesOf(tree))
      if (!/^[\w.-]+$/.test(name))
        loading.refuse(child, 'a name has only letters, digits, dots, dashes and underscores');
    return mapping(reader)(tree, loading);
  };
}

const takingBlanks = new WeakSet<Reader>();

/** Returns a reader that uses `blank` for a key without a value, which `section` would otherwise treat as absent. */
export function orBlank(reader: Reader, blank: Reader): Reader {
  const either: Reader = (tree, loading) => (isBlank(tree.value) ? blank : reader)(tree, loading);
  takingBlanks.add(either);
  return either;
}

export function shortOrLong(short: Reader, long: Reader): Reader {
  return (tree, loading) => (isSection(tree.value) ? long : short)(tree, loading);
}

export function section<T = Record<string, unknown>>(keys: Readers<T>, ...required: string[]): Reader {
  const readers = new Map<string, Reader>(Object.entries(keys));
  return (tree, loading) => {
    if (!isSection(tree.value)) return refuseKind(tree, SECTION, loading);
    const result = mapChildren(tree, (child, key) => {
      if (key.startsWith('x-')) return readExtension(child);
      const reader = readers.get(key);
      if (reader === undefined)
        return loading.refuse(
          { origin: { ...child.origin, path: tree.origin.path } },
          unknownKey(key, [...readers.keys()]),
        );
      if (!isBlank(child.value) || takingBlanks.has(reader)) return readTagged(reader, child, loading);
      return child.tag === undefined ? undefined : { ...child, tag: 'reset' };
    });
    for (const key of required) {
      const child = tree.value.get(key);
      if (child === undefined || isBlank(child.value) || child.tag === 'reset')
        loading.refuse(tree, `needs the key ${key}`);
    }
    return required.every((key) => entriesOf(result).has(key)) ? result : undefined;
  };
}

/** Prepares the value of an `x-` key for the spec's schema: an unquoted scalar that YAML reads as text becomes a string. */
function readExtension(tree: YamlTree): YamlTree {
  const { value } = tree;
  if (value instanceof Unquoted && typeof value.value === 'string') return { ...tree, value: value.text };
  return mapChildren(tree, readExtension);
}

const MAX_KEYS_LISTED = 12;

function unknownKey(key: string, known: readonly string[]): string {
  const meant = known.find(
    (one) =>
      Math.abs(one.length - key.length) <= 2 &&
      editDistance(one, key.toLowerCase()) <= (one.length > 5 ? 2 : 1),
  );
  const remedy =
    meant !== undefined
      ? `write ${meant}`
      : known.length <= MAX_KEYS_LISTED
        ? `known here are ${known.join(', ')}, and keys that begin with x-`
        : 'check its spelling and its indentation, or begin it with x- if it is your own';
  return `unknown key ${quoted(key)}: ${remedy}`;
}
