/** The rules for merging the lists under `x-tepui` in a later file with those in an earlier file. */
import { textAt, type YamlTree } from './tree.js';

/** The lists that a later file replaces as a whole. */
export const WHOLE_LISTS: ReadonlySet<string> = new Set([
  'command',
  'args',
  'hosts',
  'allow',
  'redirectFrom',
  'statuses',
  'dump',
  'rankZeroCommand',
]);

const BY_NAME = ['ports', 'sidecars', 'subsets', 'aliases'];
const BY_PATH = ['files', 'volumes', 'sharedVolumes', 'networkShares', 'routes'];

/** Returns the name or path by which an item is matched with an earlier file's item, or undefined if it is only appended. */
export function itemIdentity(list: string, item: YamlTree): string | undefined {
  const short = textAt(item);
  const [first, second] = short?.split(':') ?? [];
  if (BY_NAME.includes(list)) return short ?? textAt(item, 'name');
  if (BY_PATH.includes(list)) return textAt(item, 'path');
  if (list === 'mounts' || list === 'devices')
    return second ?? first ?? textAt(item, 'path') ?? textAt(item, 'source');
  if (list === 'uris') return short ?? textAt(item, 'path') ?? textAt(item, 'uri');
  return list === 'tmpfs' ? first : undefined;
}
