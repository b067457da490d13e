import fs from 'node:fs';

const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;
/** Linux's flag to refer to a file without opening it, so that a device, named pipe or FUSE server notices nothing. */
export const O_PATH = 0o10000000;
const LINUX = process.platform === 'linux';
const AS_DIRECTORY = (LINUX ? O_PATH : O_RDONLY) | O_DIRECTORY;

/** An open directory. A path that `entry` returns is safe for every call that does not follow its last part. */
export class Directory {
  /** The directory's path. On Linux it goes through the descriptor, so it survives renames, like an `*at` call. */
  readonly path: Buffer;
  private readonly fd: number;

  private constructor(path: Buffer, flags: number) {
    this.fd = fs.openSync(path, flags);
    this.path = LINUX ? Buffer.from(pathOfDescriptor(this.fd)) : path;
  }

  /** Opens `root`, following links. No task may be able to change that path, so any link in it is the operator's. */
  static open(root: string): Directory {
    return new Directory(Buffer.from(root), AS_DIRECTORY);
  }

  /** Opens a subdirectory. Throws ENOTDIR or ELOOP if it is a link. */
  child(name: string | Buffer): Directory {
    return new Directory(this.entry(name), AS_DIRECTORY | O_NOFOLLOW);
  }

  entry(name: string | Buffer): Buffer {
    const bytes = Buffer.from(name);
    if (!isFileName(bytes.toString('latin1')))
      throw new Error(`${JSON.stringify(bytes.toString())} is not the name of a file`);
    return Buffer.concat([this.path, Buffer.from('/'), bytes]);
  }

  stat(): fs.Stats {
    return fs.fstatSync(this.fd);
  }

  exactStat(): fs.BigIntStats {
    return fs.fstatSync(this.fd, { bigint: true });
  }

  /** Opens a regular file for reading. Throws ELOOP or EINVAL for anything else, which on Linux is never opened. */
  openFile(name: Buffer): number {
    const at = fs.openSync(this.entry(name), (LINUX ? O_PATH : O_RDONLY | O_NONBLOCK) | O_NOFOLLOW);
    const isFile = fs.fstatSync(at).isFile();
    if (isFile && !LINUX) return at;
    try {
      if (!isFile) throw Object.assign(new Error('not a regular file'), { code: 'EINVAL' });
      return fs.openSync(pathOfDescriptor(at), O_RDONLY | O_NONBLOCK);
    } finally {
      fs.closeSync(at);
    }
  }

  /** Returns the id of the directory's mount. Unlike the device number, it also differs across a bind mount. */
  mountId(): string {
    const info = LINUX ? fs.readFileSync(`/proc/self/fdinfo/${this.fd}`, 'latin1') : '';
    return /^mnt_id:\s*(\d+)$/m.exec(info)?.[1] ?? String(this.stat().dev);
  }

  close(): void {
    fs.closeSync(this.fd);
  }
}

/** Calls `use`, which is synchronous, and closes the directory. */
export function within<T>(directory: Directory, use: (directory: Directory) => T): T {
  try {
    return use(directory);
  } finally {
    directory.close();
  }
}

/** Linux only. Returns an O_PATH descriptor for an absolute path, or throws ELOOP if any part of it is a link. */
export function pin(file: string): number {
  let at = fs.openSync('/', O_PATH);
  try {
    for (const name of partsOf(file)) {
      const next = fs.openSync(`${pathOfDescriptor(at)}/${name}`, O_PATH | O_NOFOLLOW);
      fs.closeSync(at);
      at = next;
      if (fs.fstatSync(at).isSymbolicLink())
        throw Object.assign(new Error(`${name} was replaced by a link`), { code: 'ELOOP' });
    }
    return at;
  } catch (error) {
    fs.closeSync(at);
    throw error;
  }
}

export function pathOfDescriptor(fd: number): string {
  return `/proc/self/fd/${fd}`;
}

export function isFileName(name: string): boolean {
  return !/^\.{0,2}$|\//.test(name);
}

export function partsOf(file: string): string[] {
  const parts = file.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw new Error(`the path ${JSON.stringify(file)} must not contain ".."`);
  return parts;
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

export function isRoot(): boolean {
  return process.geteuid?.() === 0;
}
