// Checks a snapshot's listing before a restore. Every host that has had a role's volume can write to the role's
// repository, and a snapshot with a symlink and a file of one name could make restic follow the symlink.
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

/** What restic prints for a byte that is not UTF-8, so that different names can look the same. */
const REPLACEMENT = '\uFFFD';
const MOST_NAMES = 5_000_000;

/** A line of `restic ls --json`. The line for the snapshot itself has no path. */
interface Entry {
  readonly name?: string;
  readonly path?: string;
  readonly type?: string;
  readonly size?: number;
}

/** Reads `restic ls --json`, and resolves with the files' total size. Rejects a tree that no file system could have. */
export async function checkListing(input: Readable): Promise<number> {
  const parents = [{ path: '', names: new Set<string>() }];
  /** For each path with a replacement character, whether it is a regular file or a directory. */
  const ambiguous = new Map<string, boolean>();
  let bytes = 0;
  for await (const line of createInterface({ input })) {
    const { name = '', path, type, size = 0 } = line.startsWith('{') ? (JSON.parse(line) as Entry) : {};
    if (path === undefined) continue;
    while (parents.length > 0 && `${parents.at(-1)!.path}/${name}` !== path) parents.pop();
    const names = parents.at(-1)?.names;
    if (names === undefined || /^\.{0,2}$|\//.test(name))
      throw unsafe(path, 'is not a path inside the volume');
    const isPlain = type === 'file' || type === 'dir';
    if (names.has(name) || (ambiguous.has(path) && !(isPlain && ambiguous.get(path))))
      throw unsafe(path, 'occurs twice');
    if (path.includes(REPLACEMENT)) ambiguous.set(path, isPlain);
    else names.add(name);
    if (names.size + ambiguous.size > MOST_NAMES)
      throw unsafe(path, `is one of more than ${MOST_NAMES} entries of its directory`);
    if (type === 'dir') parents.push({ path, names: new Set() });
    bytes += size;
  }
  return Math.min(bytes, 2 ** 48);
}

function unsafe(path: string, why: string): Error {
  return new Error(
    `the backup is not safe to restore, since ${JSON.stringify(path.slice(0, 200))} ${why}; choose another with --at`,
  );
}
