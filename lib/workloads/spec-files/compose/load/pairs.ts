/** Readers for the keys that take either a section or a list of `NAME=value` or `NAME` items. */
import { Unquoted } from '../../../../base/documents/index.js';
import { absolutePath } from './paths.js';
import { list, mapping, oneOrList, refined, refuseKind, sequence, text, type Reader } from './readers.js';
import { freeValue } from './scalars.js';
import {
  derivedValue,
  entriesOf,
  isList,
  isSection,
  itemsOf,
  mapChildren,
  textAt,
  type YamlTree,
} from './tree.js';

const BLANK = new Unquoted(null, '');

/** Converts a list to a section, and reads each value with `reader`. An item without `=` gets no value. */
export function pairs(reader: Reader): Reader {
  return (tree, loading) => {
    if (isSection(tree.value)) return mapping(reader)(tree, loading);
    if (!isList(tree.value)) return refuseKind(tree, 'a section of `NAME: value` lines, or a list', loading);
    const entries = itemsOf(sequence(text)(tree, loading)).flatMap((item): [string, YamlTree][] => {
      const written = textAt(item)!;
      const end = written.indexOf('=');
      if (written === '') return [];
      if (end < 0) return [[written, derivedValue(item, BLANK)]];
      return [[written.slice(0, end), derivedValue(item, written.slice(end + 1))]];
    });
    return mapping(reader)(derivedValue(tree, new Map(entries)), loading);
  };
}

/** Reads variables, as in `environment`. A null value stands for the caller's variable of that name. */
export const variables: Reader = refined(pairs(freeValue), (tree, loading) =>
  mapChildren(tree, (child, name) =>
    name === '' || /\s$/.test(name)
      ? loading.refuse(child, 'must be NAME=value, with a name and no space before the =')
      : child,
  ),
);

const valueOrEmpty: Reader = refined(freeValue, (tree) => derivedValue(tree, tree.value ?? ''));

export const labels: Reader = pairs(valueOrEmpty);

export const options: Reader = mapping(valueOrEmpty);

/** Reads `extra_hosts`, as a list of `HOST=ADDRESS` items. */
export const extraHosts: Reader = (tree, loading) => {
  const written = isSection(tree.value)
    ? [...entriesOf(mapping(oneOrList(text))(tree, loading))].flatMap(([host, addresses]) =>
        itemsOf(addresses).map((address) => {
          loading.count(address, 1, host.length);
          return derivedValue(address, `${host}=${textAt(address)}`);
        }),
      )
    : undefined;
  return list(refined(text, hostEntries))(
    written === undefined ? tree : derivedValue(tree, written),
    loading,
  );
};

const hostEntries: Reader = (tree, loading) => {
  const [, host, addresses] = /^([^=:]{1,253})[=:](.*)$/.exec(textAt(tree)!) ?? [];
  if (addresses === undefined) return loading.refuse(tree, 'must be HOST=ADDRESS, such as db=10.0.0.5');
  const each = addresses.split(',');
  loading.count(tree, each.length);
  return derivedValue(
    tree,
    each.map((address) => derivedValue(tree, `${host}=${address.replace(/^\[(.+)\]$/, '$1')}`)),
  );
};

/** Reads `build.ssh`, as a list of `default` and `ID=PATH` items. */
export const sshKeys: Reader = refined(pairs(valueOrEmpty), (tree, loading) => {
  const items = [...entriesOf(tree)].map(([id, file]) => ({
    ...derivedValue(file, file.value === '' ? id : `${id}=${textAt(absolutePath(file, loading))}`),
    identity: id,
  }));
  return derivedValue(tree, items);
});
