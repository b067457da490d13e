import { TepuiError } from '../../../base/primitives/index.js';
import type { ZooKeeper } from '../../../client/zookeeper/index.js';
import { isBelowSchedulers } from '../../../protocol/auth/index.js';

/** Requests under way at once. */
const AT_ONCE = 100;

/** `run` for every item, a hundred at a time. */
export async function inBatches<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < items.length; i += AT_ONCE) {
    results.push(...(await Promise.all(items.slice(i, i + AT_ONCE).map(run))));
  }
  return results;
}

/**
 * Lists the znode and its descendants, with one list for each depth. A znode that is deleted meanwhile is left out.
 * With `onPrivate`, the descendants of schedulers' znodes that the caller may not read are left out too.
 */
export async function levelsBelow(
  client: ZooKeeper,
  path: string,
  onPrivate?: (path: string) => void,
): Promise<string[][]> {
  async function childPaths(parent: string): Promise<string[]> {
    try {
      return (await client.children(parent)).names.map((name) => join(parent, name));
    } catch (error) {
      if (parent === path || !(error instanceof TepuiError)) throw error;
      if (error.code === 'NO_AUTH' && onPrivate !== undefined && isBelowSchedulers(parent)) onPrivate(parent);
      else if (error.code !== 'NO_NODE') throw error;
      return [];
    }
  }

  const levels: string[][] = [[path]];
  for (;;) {
    const lists = await inBatches(levels.at(-1)!, childPaths);
    const next = lists.flat();
    if (next.length === 0) return levels;
    levels.push(next);
  }
}

export function join(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}
