/** Compose's rules for merging a later file into an earlier one. `extends` and `include` follow the same rules. */
import { WHOLE_LISTS, itemIdentity } from './spec-lists.js';
import { entriesOf, isList, isSection, mapChildren, textAt, type YamlTree } from './tree.js';

/** The trees whose tags are resolved already. Skipping them saves time, because most files change little of the project. */
const alreadySettled = new WeakSet<YamlTree>();

/** Removes the values that `!reset` marks, and all `!reset` and `!override` tags, which apply to one merge only. */
export function withTagsResolved(tree: YamlTree): YamlTree {
  if (alreadySettled.has(tree)) return tree;
  const kept = mapChildren(tree, (child) => (child.tag === 'reset' ? undefined : withTagsResolved(child)));
  const result = kept.tag === undefined ? kept : { ...kept, tag: undefined };
  if (isList(result.value) || isSection(result.value)) alreadySettled.add(result);
  return result;
}

/** Merges `over` into `base`. The `!reset` and `!override` tags of `over` stay, since they apply to earlier files too. */
export function merge(base: YamlTree, over: YamlTree): YamlTree {
  if (over.tag !== undefined || over.isWhole === true) return over;
  if (isList(base.value) && isList(over.value)) {
    const { path } = over.origin;
    const value = path.includes('x-tepui')
      ? mergeSpecItems(String(path.at(-1)), base.value, over.value)
      : mergeItems(base.value, over.value);
    return { ...over, value };
  }
  if (!isSection(base.value)) return over;
  // A name without a value, such as a listed network, keeps its earlier settings.
  if (over.value === null) return base;
  if (!isSection(over.value) || changesLogDriver(base, over)) return over;
  const entries = new Map(base.value);
  for (const [key, child] of entriesOf(over)) {
    const earlier = entries.get(key);
    entries.set(key, earlier === undefined ? child : merge(earlier, child));
  }
  return { ...over, value: entries };
}

function mergeItems(base: readonly YamlTree[], over: readonly YamlTree[]): YamlTree[] {
  const items = new Map<unknown, YamlTree>();
  for (const item of [...base, ...over]) items.set(item.identity ?? items.size, item);
  return [...items.values()];
}

/**
 * Merges a list under `x-tepui`. An item is merged into the earlier item with the same identity. Repeats within one
 * file stay, so that the schema refuses them.
 */
function mergeSpecItems(
  list: string,
  base: readonly YamlTree[],
  over: readonly YamlTree[],
): readonly YamlTree[] {
  if (WHOLE_LISTS.has(list)) return over;
  const items = [...base];
  const places = new Map(base.map((item, i) => [itemIdentity(list, item), i]));
  places.delete(undefined);
  for (const item of over) {
    const identity = itemIdentity(list, item);
    const place = places.get(identity);
    places.delete(identity);
    // An item of `files` has either `content` or `from`, so a later item replaces it instead of being merged.
    if (place === undefined) items.push(item);
    else items[place] = list === 'files' ? item : merge(items[place]!, item);
  }
  return items;
}

/** Returns whether `over` selects another logging driver. The earlier driver's options are then dropped. */
function changesLogDriver(base: YamlTree, over: YamlTree): boolean {
  const [before, after] = [textAt(base, 'driver'), textAt(over, 'driver')];
  const { path } = over.origin;
  return (
    path.length === 3 &&
    path[2] === 'logging' &&
    before !== undefined &&
    after !== undefined &&
    before !== after
  );
}
