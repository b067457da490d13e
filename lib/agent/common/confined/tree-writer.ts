import fs from 'node:fs';
import { promisify } from 'node:util';
import { isAcl } from '../platform/posix-acl.js';
import { Directory, hasCode, isRoot, pathOfDescriptor } from './directory.js';
import {
  MAX_TREE_DEPTH,
  TreeWarnings,
  shown,
  type Attributes,
  type TreeEntry,
  type WriteOptions,
} from './tree.js';
import { XattrWriter } from './xattr-writer.js';

const { O_CREAT, O_EXCL, O_WRONLY } = fs.constants;
const SET_ID = 0o6000;
const BLOCK_BYTES = 4096;
const ZEROS = Buffer.alloc(64 << 10);
/** The bytes that each entry counts against `maxBytes` on top of its data, so that the number of empty files is limited too. */
const ENTRY_BYTES = 256;

const write = promisify(fs.write);

/** An open directory on the path to the current entry. It gets its attributes when the writer leaves it. */
interface Level {
  readonly name: string;
  readonly directory: Directory;
  attributes: Attributes;
}

/**
 * Fills an empty `root` with entries from an untrusted source. It refuses a path that leaves the root or leads through a
 * link. Nobody but the agent may be able to enter `root`, which gets its own owner and mode last.
 */
export class TreeWriter {
  readonly notes: TreeWarnings = new TreeWarnings();
  private readonly root: string;
  private readonly options: WriteOptions;
  private readonly levels: Level[] = [];
  private readonly xattrs: XattrWriter;
  private bytes = 0;

  constructor(root: string, options: WriteOptions) {
    this.root = root;
    this.options = options;
    this.xattrs = new XattrWriter(options, this.notes);
  }

  async write(entries: AsyncIterable<TreeEntry>): Promise<void> {
    this.push('', Directory.open(this.root));
    try {
      for await (const entry of entries)
        await this.add(entry).catch((cause: NodeJS.ErrnoException) => {
          throw cause.syscall === undefined ? cause : new Error(failure(entry, cause), { cause });
        });
      while (this.levels.length > 0) this.leave();
    } finally {
      for (const { directory } of this.levels.splice(0)) directory.close();
    }
  }

  private async add(entry: TreeEntry): Promise<void> {
    const parts = partsInside(entry.path);
    this.count(ENTRY_BYTES);
    if (entry.type === 'special') return this.notes.add('left out a named pipe or device', entry.path);
    for (const [name, value] of entry.xattrs ?? []) this.count(name.length + value.length);
    if (entry.type === 'directory') return this.addDirectory(parts, entry);
    const name = parts.pop();
    if (name === undefined) throw new Error('the top of the archive is not a directory');
    const file = this.enter(parts).directory.entry(Buffer.from(name, 'latin1'));
    // As in tar, a later entry replaces an earlier one.
    if (fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined) {
      if (entry.type === 'hardlink' && partsInside(entry.target).join('/') === [...parts, name].join('/'))
        return;
      fs.unlinkSync(file);
    }
    if (entry.type === 'file') await this.writeFile(file, entry);
    else if (entry.type === 'hardlink') this.link(entry.target, file);
    else if (entry.type === 'symlink') {
      fs.symlinkSync(Buffer.from(entry.target, 'latin1'), file);
      if (isRoot()) fs.lchownSync(file, entry.uid, entry.gid);
      this.xattrs.writePlain({ path: file, isSymlink: true }, entry);
      fs.lutimesSync(file, seconds(entry), seconds(entry));
    }
  }

  /** Creates a directory. Its ACLs and mode are set only when the writer leaves it, since they may let others in. */
  private addDirectory(parts: readonly string[], entry: Attributes): void {
    const level = this.enter(parts);
    this.xattrs.writePlain(level.directory, entry);
    const acls = entry.xattrs && new Map([...entry.xattrs].filter(([name]) => isAcl(name)));
    level.attributes = { ...entry, path: parts.length === 0 ? '' : entry.path, xattrs: acls };
  }

  private async writeFile(file: Buffer, entry: TreeEntry & { type: 'file' }): Promise<void> {
    const fd = fs.openSync(file, O_WRONLY | O_CREAT | O_EXCL, 0o600);
    try {
      await this.writeData(fd, entry);
      const mode = this.options.keepsPrivileges() ? entry.mode : entry.mode & ~SET_ID;
      if (mode !== entry.mode) this.notes.add('removed a set-uid or set-gid bit', entry.path);
      if (isRoot()) fs.fchownSync(fd, entry.uid, entry.gid);
      const inode = { path: pathOfDescriptor(fd) };
      this.xattrs.writePlain(inode, entry);
      fs.fchmodSync(fd, this.xattrs.writeAcls(inode, { ...entry, mode }));
      fs.futimesSync(fd, seconds(entry), seconds(entry));
    } finally {
      fs.closeSync(fd);
    }
  }

  private async writeData(fd: number, { size, data, extents }: TreeEntry & { type: 'file' }): Promise<void> {
    let [offset, next] = [0, 0];
    let end = extents === undefined ? Infinity : 0;
    for await (const part of data) {
      while (offset === end) {
        const extent = extents![next++]!;
        [offset, end] = [extent.offset, extent.offset + extent.length];
        // Count whole blocks, since even the shortest extent takes one on disk.
        const blocks = Math.ceil(end / BLOCK_BYTES) - Math.floor(offset / BLOCK_BYTES);
        this.count(blocks * BLOCK_BYTES - extent.length);
      }
      // Zeros become holes too, since not every archive marks its sparse files.
      const isHole = part.length >= BLOCK_BYTES && part.equals(ZEROS.subarray(0, part.length));
      if (!isHole) this.count(part.length);
      for (let done = isHole ? part.length : 0; done < part.length;)
        done += (await write(fd, part, done, part.length - done, offset + done)).bytesWritten;
      offset += part.length;
    }
    fs.ftruncateSync(fd, size);
  }

  private link(target: string, file: Buffer): void {
    const parts = partsInside(target).map((part) => Buffer.from(part, 'latin1'));
    const name = parts.pop();
    let parent = Directory.open(this.root);
    try {
      for (const part of parts) {
        const child = parent.child(part);
        parent.close();
        parent = child;
      }
      const source = name && parent.entry(name);
      // On platforms other than Linux, link(2) would follow a symbolic link, so only a regular file is accepted.
      if (source === undefined || !(fs.lstatSync(source).isFile() || process.platform === 'linux'))
        throw new Error(`a hard link leads to ${shown(target)}, which is not a file`);
      fs.linkSync(source, file);
    } finally {
      parent.close();
    }
  }

  private enter(parts: readonly string[]): Level {
    let shared = 0;
    while (shared < parts.length && this.levels[shared + 1]?.name === parts[shared]) shared++;
    while (this.levels.length > shared + 1) this.leave();
    for (const name of parts.slice(shared)) {
      const { directory, attributes } = this.levels.at(-1)!;
      const bytes = Buffer.from(name, 'latin1');
      const isNew = fs.lstatSync(directory.entry(bytes), { throwIfNoEntry: false }) === undefined;
      if (isNew) {
        this.count(ENTRY_BYTES);
        fs.mkdirSync(directory.entry(bytes), 0o700);
      }
      const level = this.push(name, directory.child(bytes));
      // Set defaults, in case the archive does not list this directory.
      if (isNew)
        level.attributes = { ...level.attributes, uid: attributes.uid, gid: attributes.gid, mode: 0o755 };
    }
    return this.levels.at(-1)!;
  }

  private push(name: string, directory: Directory): Level {
    const { mode, uid, gid, mtimeNs } = directory.exactStat();
    const attributes = {
      path: name,
      mode: Number(mode) & 0o7777,
      uid: Number(uid),
      gid: Number(gid),
      mtimeNs,
    };
    this.levels.push({ name, directory, attributes });
    if (!isRoot()) fs.chmodSync(directory.path, 0o700);
    return this.levels.at(-1)!;
  }

  private leave(): void {
    const { directory, attributes } = this.levels.at(-1)!;
    if (isRoot()) fs.chownSync(directory.path, attributes.uid, attributes.gid);
    fs.chmodSync(directory.path, this.xattrs.writeAcls(directory, attributes));
    fs.utimesSync(directory.path, seconds(attributes), seconds(attributes));
    this.levels.pop()!.directory.close();
  }

  private count(bytes: number): void {
    if ((this.bytes += bytes) > this.options.maxBytes)
      throw new Error(
        `the files take more than the volume's size of ${this.options.maxBytes / 2 ** 20} MB; make it larger first`,
      );
  }
}

function partsInside(path: string): string[] {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (path.startsWith('/') || parts.includes('..') || path.includes('\0'))
    throw new Error(`${shown(path)} is not a path inside the volume`);
  if (parts.length > MAX_TREE_DEPTH + 1)
    throw new Error(`${shown(path)} is more than ${MAX_TREE_DEPTH} directories deep`);
  return parts;
}

/**
 * Returns the mtime in seconds for `utimes`, as text because Node takes a negative number for the current time. A
 * fraction gets a margin, so that rounding cannot cost it a microsecond. Node 20 drops the margin and Node 26 keeps it,
 * so whole seconds, which are exact, get none.
 */
export function seconds({ mtimeNs }: Pick<Attributes, 'mtimeNs'>): string {
  const time = Number(mtimeNs / 1000n) / 1e6;
  return String(Number.isInteger(time) ? time : time + Math.sign(time) * 4e-7);
}

function failure({ path }: TreeEntry, cause: NodeJS.ErrnoException): string {
  if (hasCode(cause, 'ENOTDIR', 'ELOOP')) return `${shown(path)} leads through a link or a file`;
  if (hasCode(cause, 'ENOSPC', 'EDQUOT')) return `the agent's disk is full at ${shown(path)}`;
  return `cannot write ${shown(path)}: ${cause.code}`;
}
