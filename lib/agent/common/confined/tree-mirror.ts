import fs from 'node:fs';
import v8 from 'node:v8';
import { libc } from '../platform/libc.js';
import { Directory, hasCode, pathOfDescriptor, within } from './directory.js';
import { FileSync } from './file-sync.js';
import { updateTree, type MirroredEntry } from './mirror-names.js';
import { protectsHardLinks } from './read.js';
import { CHANGED, attributes, refuseForeignLink } from './tree-reader.js';
import { MAX_TREE_DEPTH, shown, type Attributes, type Xattrs } from './tree.js';
import { getXattr, isPortable, listXattrs, type Inode } from './xattrs.js';

/** How old a ctime must be to be trusted. A second change within the timestamps' granularity, up to 1 s, does not alter it. */
const SETTLED_MS = 2000;
/** The file systems that set ctime at the first mmap write to a clean page: ext4, XFS and btrfs. tmpfs does not. */
const RELIABLE_CTIME = new Set([0xef53, 0x58465342, 0x9123683e]);
const WRITE_BACK_AND_WAIT = 7;
const ENTRY_BYTES = 4096;
const INDEX = 'index';

export interface MirrorOptions {
  /** Called before the copy grows by about `bytes`. It may throw. */
  readonly beforeWrite: (bytes: number) => void;
  readonly wallMs: () => number;
}

/** The copy of one inode. */
interface Content {
  readonly file: string;
  readonly attributes: Attributes;
  /** The copy is current while the inode has this ctime. Null if the ctime cannot be trusted. */
  readonly ctimeNs: bigint | null;
}

/** The state that a mirror saves in its pool for the next one. It is not synced, so a pool must not outlive the agent. */
interface Index {
  readonly contents: Map<string, Content>;
  readonly built: readonly MirroredEntry[];
}

interface Pass {
  readonly mountId: string;
  /** The root's stats, for its owner. Set only on a host where a task can hard-link a file that it may not read. */
  readonly linker: fs.Stats | null;
  readonly trustsCtime: boolean;
  readonly quietSinceMs: number;
  changed: string | null;
}

/**
 * Copies a tree that is being written, in passes that each read only what may have changed. Files are copied into a pool
 * directory by inode, so a rename costs nothing, and `build` links them into a tree. All calls block. Linux only.
 */
export class TreeMirror {
  private readonly root: string;
  private readonly pool: string;
  private readonly options: MirrorOptions;
  private readonly files: FileSync;
  private readonly contents: Map<string, Content>;
  private readonly built: readonly MirroredEntry[];
  /** The files of the pool that this mirror has written. */
  private readonly copied: Set<string> = new Set();
  /** The entries of the last pass. A directory comes before its entries. */
  private listing: MirroredEntry[] = [];

  /** `pool` is a directory that no task can reach. It is empty, or as `build` has left it. */
  constructor(root: string, pool: string, options: MirrorOptions) {
    this.root = root;
    this.pool = pool;
    this.options = options;
    this.files = new FileSync(options.beforeWrite);
    ({ contents: this.contents, built: this.built } = readIndex(pool));
  }

  /**
   * Copies what has changed. The final pass is given `quietSinceMs`, and returns the quoted path of an entry that changed
   * after that time or during the pass, or null.
   */
  pass(quietSinceMs: number = Infinity): string | null {
    this.listing = [];
    return within(Directory.open(this.root), (top) => {
      const pass: Pass = {
        mountId: top.mountId(),
        linker: protectsHardLinks() ? null : top.stat(),
        // A final pass has no time to wait for the disk.
        trustsCtime: quietSinceMs === Infinity && RELIABLE_CTIME.has(fs.statfsSync(top.path).type),
        quietSinceMs,
        changed: null,
      };
      this.readDirectory(pass, top, '', 0);
      return pass.changed;
    });
  }

  /** Builds the tree of the last pass at `target`, on the pool's file system. A later mirror can update the same `target`. */
  build(target: string): void {
    const { built, listing, contents, copied } = this;
    updateTree(target, built, listing, copied, () => this.options.beforeWrite(ENTRY_BYTES));
    const linked = new Set(listing.map((entry) => entry.type === 'file' && entry.target));
    for (const [key, { file }] of contents)
      if (!linked.has(file)) {
        fs.unlinkSync(file);
        contents.delete(key);
      }
    const index = v8.serialize({ contents, built: listing } satisfies Index);
    this.options.beforeWrite(index.length);
    fs.writeFileSync(`${this.pool}/${INDEX}`, index);
  }

  private readDirectory(pass: Pass, directory: Directory, path: string, depth: number): void {
    if (directory.mountId() !== pass.mountId) return;
    if (depth > MAX_TREE_DEPTH)
      throw new Error(`${shown(path)} is more than ${MAX_TREE_DEPTH} directories deep`);
    this.listing.push({
      ...attributes(path, directory.exactStat()),
      xattrs: readXattrs(directory),
      type: 'directory',
    });
    // A name that is replaced during the listing can appear twice.
    for (const name of new Set(fs.readdirSync(directory.path, 'latin1'))) {
      const below = path === '' ? name : `${path}/${name}`;
      try {
        this.readEntry(pass, directory, Buffer.from(name, 'latin1'), below, depth + 1);
      } catch (error) {
        if (!hasCode(error, ...CHANGED)) throw error;
        pass.changed ??= shown(below);
      }
    }
    this.checkQuiet(pass, path, directory.exactStat());
  }

  private readEntry(pass: Pass, parent: Directory, name: Buffer, path: string, depth: number): void {
    const entry = parent.entry(name);
    const stats = fs.lstatSync(entry, { bigint: true });
    if (stats.isDirectory()) {
      within(parent.child(name), (directory) => this.readDirectory(pass, directory, path, depth));
    } else if (stats.isSymbolicLink()) {
      const xattrs = readXattrs({ path: entry, isSymlink: true });
      this.listing.push({
        ...attributes(path, stats),
        xattrs,
        type: 'symlink',
        target: fs.readlinkSync(entry, 'latin1'),
      });
    } else if (stats.isFile()) {
      const known = this.contents.get(inodeKey(stats));
      const content = known?.ctimeNs === stats.ctimeNs ? known : this.copyFile(pass, parent, name, path);
      this.listing.push({ ...content.attributes, path, type: 'file', target: content.file });
    }
  }

  private copyFile(pass: Pass, parent: Directory, name: Buffer, path: string): Content {
    const source = parent.openFile(name);
    let copy: number | undefined;
    try {
      refuseForeignLink(source, pass.linker, path);
      const settledBeforeMs = this.options.wallMs() - SETTLED_MS;
      const stats = fs.fstatSync(source, { bigint: true });
      const isSettled = pass.trustsCtime && stats.ctimeMs < settledBeforeMs;
      // A dirty page can be written through mmap without a trace. Once it is clean, the next write sets ctime.
      if (isSettled) libc('sync_file_range', source, 0, 0, WRITE_BACK_AND_WAIT);
      const content = {
        file: `${this.pool}/${inodeKey(stats)}`,
        attributes: { ...attributes(path, stats), xattrs: readXattrs({ path: pathOfDescriptor(source) }) },
        ctimeNs: isSettled ? stats.ctimeNs : null,
      };
      this.options.beforeWrite(ENTRY_BYTES);
      copy = fs.openSync(content.file, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
      this.copied.add(content.file);
      this.files.sync(source, copy, Number(stats.size));
      this.contents.set(inodeKey(stats), content);
      this.checkQuiet(pass, path, fs.fstatSync(source, { bigint: true }));
      return content;
    } finally {
      fs.closeSync(source);
      if (copy !== undefined) fs.closeSync(copy);
    }
  }

  /** Notes an entry that changed after `quietSinceMs`. A future ctime is ignored, since it predates a reset of the clock. */
  private checkQuiet(pass: Pass, path: string, { ctimeMs }: fs.BigIntStats): void {
    if (ctimeMs > pass.quietSinceMs && ctimeMs <= this.options.wallMs()) pass.changed ??= shown(path);
  }
}

function readIndex(pool: string): Index {
  const file = `${pool}/${INDEX}`;
  return fs.existsSync(file)
    ? (v8.deserialize(fs.readFileSync(file)) as Index)
    : { contents: new Map(), built: [] };
}

/** Identifies an inode. The birth time is included, because an inode number may be reused during a pass. */
function inodeKey({ dev, ino, birthtimeNs }: fs.BigIntStats): string {
  return `${dev}-${ino}-${birthtimeNs}`;
}

function readXattrs(inode: Inode): Xattrs | undefined {
  const names = listXattrs(inode).filter(isPortable);
  return names.length === 0 ? undefined : new Map(names.map((name) => [name, getXattr(inode, name)]));
}
