import { createHash, type Hash } from 'node:crypto';
import fs from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ACCESS_ACL, encodeAcl } from '../platform/posix-acl.js';
import { entriesBeyondAdmission } from './acl.js';
import { Directory, hasCode, pathOfDescriptor } from './directory.js';
import { SECTOR_BYTES, findExtents } from './holes.js';
import { mayBeForeignHardLink, protectsHardLinks } from './read.js';
import {
  MAX_TREE_DEPTH,
  TreeWarnings,
  shown,
  type Attributes,
  type Extent,
  type TreeEntry,
  type Xattrs,
} from './tree.js';
import { HAS_XATTRS, NOT_PORTABLE_NOTE, getXattr, isPortable, listXattrs, type Inode } from './xattrs.js';

const READ_BYTES = 64 << 10;
/** The most files with several hard links that are remembered at once. Beyond it, each link is read as a separate file. */
const MAX_LINKED_FILES = 200_000;
/** The most bytes in one entry's attribute values. With names and ACL text, they fit the header that an import accepts. */
const MAX_XATTRS_BYTES = 512 << 10;
/** The errors that a rename or deletion during the walk causes. */
export const CHANGED: readonly string[] = ['ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL', 'ENODATA'];

const read = promisify(fs.read);

interface Linked {
  readonly path: string;
  readonly content: string;
  namesLeft: number;
}

interface ReadOptions {
  /** Whether to read extended attributes. Default: true. */
  readonly xattrs?: boolean;
  /** Whether to report the `extents` of files with holes, and skip the holes in their `data`. */
  readonly sparse?: boolean;
  readonly signal?: AbortSignal;
}

/** Reads a whole tree once. It follows no link, enters no mount point, and opens no device or named pipe. */
export class TreeReader {
  readonly notes: TreeWarnings = new TreeWarnings();
  /** Whether something was seen to change during the walk. */
  changed = false;
  /** Whether an entry had more extended attributes than a copy can hold. */
  isIncomplete = false;
  private readonly root: string;
  private readonly options: ReadOptions;
  private readonly linked: Map<string, Linked> = new Map();
  private sum = 0n;
  private mountId = '';
  /** The root's stats, for its owner. Set only on a host where a task can hard-link a file that it may not read. */
  private linker: fs.Stats | null = null;

  constructor(root: string, options: ReadOptions = {}) {
    this.options = options;
    this.root = root;
  }

  /** A digest of the names, modes, contents and extended attributes read so far. It does not depend on their order. */
  get digest(): string {
    return BigInt.asUintN(256, this.sum).toString(16);
  }

  /** Yields the entries, each directory before its content. Read a file's `data` to its end before the next entry. */
  async *entries(): AsyncGenerator<TreeEntry> {
    const top = Directory.open(this.root);
    try {
      this.mountId = top.mountId();
      this.linker = protectsHardLinks() ? null : top.stat();
      if (!HAS_XATTRS) this.notes.add('left out any extended attributes and ACLs, which need Linux', '');
      const xattrs = this.readXattrs(top, '');
      const fingerprint = hashXattrs(xattrs && withoutAgentsAccess(xattrs));
      if (fingerprint !== '') this.add('', fingerprint);
      yield { ...attributes('', top.exactStat()), xattrs, type: 'directory' };
      yield* this.below(top, '', 1);
    } finally {
      top.close();
    }
  }

  private async *below(directory: Directory, prefix: string, depth: number): AsyncGenerator<TreeEntry> {
    for await (const { name } of await fs.promises.opendir(directory.path, { encoding: 'latin1' })) {
      const [path, bytes] = [prefix + name, Buffer.from(name, 'latin1')];
      const stats = this.unlessChanged(path, () => fs.lstatSync(directory.entry(bytes), { bigint: true }));
      if (stats === null) continue;
      if (stats.isDirectory()) yield* this.directory(directory, bytes, path, depth);
      else if (stats.isFile()) yield* this.file(directory, bytes, path);
      else if (stats.isSymbolicLink()) {
        const target = this.unlessChanged(path, () => fs.readlinkSync(directory.entry(bytes), 'latin1'));
        if (target === null) continue;
        const xattrs = this.readXattrs({ path: directory.entry(bytes), isSymlink: true }, path);
        this.add(path, `link ${target}${hashXattrs(xattrs)}`);
        yield { ...attributes(path, stats), xattrs, type: 'symlink', target };
      } else this.notes.add('left out a socket, named pipe or device', path);
    }
  }

  private async *directory(
    parent: Directory,
    name: Buffer,
    path: string,
    depth: number,
  ): AsyncGenerator<TreeEntry> {
    if (depth > MAX_TREE_DEPTH)
      throw new Error(`${shown(path)} is more than ${MAX_TREE_DEPTH} directories deep`);
    const directory = this.unlessChanged(path, () => parent.child(name));
    if (directory === null) return;
    try {
      if (directory.mountId() !== this.mountId) return this.notes.add('left out a mount point', path);
      const own = attributes(path, directory.exactStat());
      const xattrs = this.readXattrs(directory, path);
      this.add(path, `directory ${own.mode}${hashXattrs(xattrs)}`);
      yield { ...own, xattrs, type: 'directory' };
      yield* this.below(directory, `${path}/`, depth + 1);
    } finally {
      directory.close();
    }
  }

  private async *file(parent: Directory, name: Buffer, path: string): AsyncGenerator<TreeEntry> {
    const fd = this.unlessChanged(path, () => parent.openFile(name));
    if (fd === null) return;
    try {
      refuseForeignLink(fd, this.linker, path);
      const stats = fs.fstatSync(fd, { bigint: true });
      const own = attributes(path, stats);
      // The key includes the size and mtime, because an inode number may be reused during the walk.
      const key = `${stats.dev} ${stats.ino} ${stats.size} ${stats.mtimeNs}`;
      const first = this.linked.get(key);
      if (first !== undefined) {
        if (--first.namesLeft === 0) this.linked.delete(key);
        this.add(path, first.content);
        return yield { ...own, type: 'hardlink', target: first.path };
      }
      const hash = createHash('sha256');
      const size = Number(stats.size);
      const xattrs = this.readXattrs({ path: pathOfDescriptor(fd) }, path);
      const mayHaveHoles = process.platform === 'linux' && Number(stats.blocks) * SECTOR_BYTES < size;
      const extents = this.options.sparse === true && mayHaveHoles ? await findExtents(fd, size) : undefined;
      const data = this.readData(fd, size, extents ?? [{ offset: 0, length: size }], hash);
      yield { ...own, xattrs, type: 'file', size, extents, data };
      const after = fs.fstatSync(fd, { bigint: true });
      if (after.size !== stats.size || after.mtimeNs !== stats.mtimeNs) this.noteChange(path);
      const content = `file ${own.mode} ${hash.digest('hex')}${hashXattrs(xattrs)}`;
      this.add(path, content);
      if (stats.nlink > 1 && this.linked.size < MAX_LINKED_FILES)
        this.linked.set(key, { path, content, namesLeft: Number(stats.nlink) - 1 });
    } finally {
      fs.closeSync(fd);
    }
  }

  /** Yields a file's data. If the file shrinks while it is read, the rest is filled with zeros. */
  private async *readData(
    fd: number,
    size: number,
    extents: readonly Extent[],
    hash: Hash,
  ): AsyncGenerator<Buffer> {
    let at = 0;
    for (const { offset, length } of extents) {
      await this.hashHole(hash, offset - at);
      for (at = offset; at < offset + length;) {
        const buffer = Buffer.alloc(Math.min(READ_BYTES, offset + length - at));
        const { bytesRead } = await read(fd, buffer, 0, buffer.length, at);
        const part = bytesRead === 0 ? buffer : buffer.subarray(0, bytesRead);
        at += part.length;
        hash.update(part);
        yield part;
      }
    }
    await this.hashHole(hash, size - at);
  }

  /** Hashes a hole as zeros, so that a copy has the same digest wherever its file system puts holes. */
  private async hashHole(hash: Hash, length: number): Promise<void> {
    if (length === 0) return;
    const zeros = Buffer.alloc(Math.min(length, READ_BYTES));
    for (let left = length; left > 0; left -= zeros.length) {
      hash.update(zeros.subarray(0, left));
      await setImmediate();
      this.options.signal?.throwIfAborted();
    }
  }

  private readXattrs(inode: Inode, path: string): Xattrs | undefined {
    if (this.options.xattrs === false) return undefined;
    const names = this.unlessChanged(path, () => listXattrs(inode)) ?? [];
    if (!names.every(isPortable)) this.notes.add(NOT_PORTABLE_NOTE, path);
    const xattrs = new Map<string, Buffer>();
    let bytes = 0;
    for (const name of names.filter(isPortable)) {
      const value = this.unlessChanged(path, () => getXattr(inode, name));
      if (value === null) continue;
      bytes += value.length;
      if (bytes > MAX_XATTRS_BYTES) {
        this.isIncomplete = true;
        this.notes.add(`left out a file's extended attributes beyond ${MAX_XATTRS_BYTES >> 10} KiB`, path);
        break;
      }
      xattrs.set(name, value);
    }
    return xattrs;
  }

  private unlessChanged<T>(path: string, action: () => T): T | null {
    try {
      return action();
    } catch (cause) {
      if (!hasCode(cause, ...CHANGED))
        throw new Error(`cannot read ${shown(path)}: ${(cause as NodeJS.ErrnoException).code}`, { cause });
      this.noteChange(path);
      return null;
    }
  }

  private noteChange(path: string): void {
    this.changed = true;
    this.notes.add('a file changed while it was read', path);
  }

  private add(path: string, content: string): void {
    this.sum += BigInt(`0x${createHash('sha256').update(`${path}\0${content}`, 'latin1').digest('hex')}`);
  }
}

export function refuseForeignLink(fd: number, linker: fs.Stats | null, path: string): void {
  if (linker !== null && mayBeForeignHardLink(fs.fstatSync(fd), linker.uid, linker.gid))
    throw new Error(
      `${shown(path)} may be a hard link to another user's file; set the sysctl fs.protected_hardlinks to 1`,
    );
}

export function attributes(path: string, { mode, uid, gid, mtimeNs }: fs.BigIntStats): Attributes {
  return { path, mode: Number(mode) & 0o7777, uid: Number(uid), gid: Number(gid), mtimeNs };
}

/** Returns a digest of the attributes, or an empty string if there are none. */
function hashXattrs(xattrs: Xattrs | undefined): string {
  if (xattrs === undefined || xattrs.size === 0) return '';
  const hash = createHash('sha256');
  for (const [name, value] of xattrs) hash.update(`${name}\0${value.length}\0`, 'latin1').update(value);
  return `\0${hash.digest('hex')}`;
}

/** Drops the root's ACL entries that the agent manages. Each agent sets its own, so two good copies may differ there. */
function withoutAgentsAccess(xattrs: Xattrs): Xattrs {
  const rest = new Map(xattrs);
  const entries = entriesBeyondAdmission(xattrs.get(ACCESS_ACL) ?? Buffer.alloc(0));
  if (entries.length === 0) rest.delete(ACCESS_ACL);
  else rest.set(ACCESS_ACL, encodeAcl(entries));
  return rest;
}
