// Builds the directory tree of a `TreeMirror`. Its files are hard links to the copies in the mirror's pool directory.
import fs from 'node:fs';
import { isRoot } from './directory.js';
import { seconds } from './tree-writer.js';
import { TreeWarnings, type Attributes } from './tree.js';
import { XattrWriter } from './xattr-writer.js';
import { removePortableXattrs } from './xattrs.js';

/** An entry of the mirrored tree. A file's `target` is the path of its content in the pool. */
export type MirroredEntry = Attributes &
  ({ readonly type: 'directory' } | { readonly type: 'symlink' | 'file'; readonly target: string });

/**
 * Changes the tree at `root` from one listing to another. In a listing, a directory comes before its entries.
 * A file that has the same names and is not in `copied` keeps its inode and ctime, so restic does not read it again.
 */
export function updateTree(
  root: string,
  before: readonly MirroredEntry[],
  after: readonly MirroredEntry[],
  copied: ReadonlySet<string>,
  beforeNewEntry: () => void,
): void {
  const place = ({ path }: MirroredEntry): Buffer =>
    Buffer.concat([Buffer.from(`${root}/`), Buffer.from(path, 'latin1')]);
  const wanted = new Map(after.map((entry) => [entry.path, entry]));
  const kept = new Set<string>();
  // Links are removed before anything is made, so no path leads through a link.
  for (const entry of before.toReversed()) {
    if (canStay(entry, wanted.get(entry.path))) kept.add(entry.path);
    else if (entry.type === 'directory') fs.rmdirSync(place(entry));
    else fs.unlinkSync(place(entry));
  }
  for (const entry of after.filter(({ path }) => !kept.has(path))) {
    beforeNewEntry();
    if (entry.type === 'directory') fs.mkdirSync(place(entry));
    else if (entry.type === 'file') fs.linkSync(entry.target, place(entry));
    else fs.symlinkSync(Buffer.from(entry.target, 'latin1'), place(entry));
  }
  const xattrs = new XattrWriter({ keepsPrivileges: () => true, maxBytes: Infinity }, new TreeWarnings());
  for (const entry of after.toReversed()) {
    if (entry.type === 'file' && !copied.has(entry.target)) continue;
    const inode = { path: place(entry), isSymlink: entry.type === 'symlink' };
    if (before.length > 0) removePortableXattrs(inode);
    if (isRoot()) fs.lchownSync(inode.path, entry.uid, entry.gid);
    xattrs.writePlain(inode, entry);
    if (!inode.isSymlink) fs.chmodSync(inode.path, xattrs.writeAcls(inode, entry));
    fs.lutimesSync(inode.path, seconds(entry), seconds(entry));
  }
}

function canStay(before: MirroredEntry, after: MirroredEntry | undefined): boolean {
  if (before.type === 'directory') return after?.type === 'directory';
  return before.type === 'file' && after?.type === 'file' && before.target === after.target;
}
