import fs from 'node:fs';

/**
 * Creates files, directories and links below the working directory, and nowhere else.
 *
 * It never writes through a symbolic link and never replaces a directory. A symbolic link may have `..` only at the
 * start of its target, and no more of them than it has parents. Every link therefore climbs real directories inside
 * the sandbox and then descends, so no chain of links leads out, in whatever order they are created.
 */
export class SandboxWriter {
  /** Paths known to be real directories. */
  private readonly directories: Set<string> = new Set<string>();

  /** Creates a file, and returns its descriptor for reading and writing. Set-id and sticky bits are dropped. */
  createFile(name: string, mode: number): number {
    return fs.openSync(this.vacate(name), 'wx+', mode & 0o777);
  }

  /** Creates a directory that its owner can always write to: later entries go there, and the agent deletes old sandboxes. */
  createDirectory(name: string, mode: number): void {
    const parts = partsOf(name);
    if (parts.length === 0) return;
    this.makeDirectories(parts.slice(0, -1), name);
    this.makeDirectory(parts.join('/'), name, (mode & 0o777) | 0o700);
  }

  createSymlink(name: string, target: string): void {
    const steps = target.split('/').filter((step) => step !== '' && step !== '.');
    const climbs = steps.lastIndexOf('..') + 1;
    const link = `${quoted(name)} is a link to ${quoted(target)}`;
    if (steps.slice(0, climbs).some((step) => step !== '..')) {
      throw new Error(`${link}, which has ".." after a name and could lead out of the sandbox`);
    }
    if (target.startsWith('/') || climbs >= Math.max(1, partsOf(name).length)) {
      throw new Error(`${link}, outside the sandbox`);
    }
    fs.symlinkSync(target, this.vacate(name));
  }

  /** Links to an earlier regular file. A symbolic link is refused, since a second name would change where it leads. */
  createHardLink(name: string, target: string): void {
    const link = `${quoted(name)} is a hard link to ${quoted(target)}`;
    if (target.split('/').includes('..')) throw new Error(`${link}, outside the sandbox`);
    const parts = partsOf(target);
    const source = parts.join('/');
    const reached = parts.length === 1 || this.directories.has(parts.slice(0, -1).join('/'));
    if (!reached || fs.lstatSync(source, { throwIfNoEntry: false })?.isFile() !== true) {
      throw new Error(`${link}, which is not a file of the archive`);
    }
    if (source !== partsOf(name).join('/')) fs.linkSync(source, this.vacate(name));
  }

  /** Makes the parents of `name`, removes a file or link of that name, and returns the path. */
  private vacate(name: string): string {
    const parts = partsOf(name);
    this.makeDirectories(parts.slice(0, -1), name);
    const file = parts.join('/') || '.';
    const found = fs.lstatSync(file, { throwIfNoEntry: false });
    if (found?.isDirectory()) throw new Error(`${quoted(name)} would replace a directory`);
    if (found !== undefined) fs.unlinkSync(file);
    return file;
  }

  private makeDirectories(parts: readonly string[], name: string): void {
    if (this.directories.has(parts.join('/'))) return;
    for (let depth = 1; depth <= parts.length; depth++) {
      this.makeDirectory(parts.slice(0, depth).join('/'), name, 0o755);
    }
  }

  private makeDirectory(directory: string, name: string, mode: number): void {
    if (this.directories.has(directory)) return;
    const found = fs.lstatSync(directory, { throwIfNoEntry: false });
    if (found === undefined) fs.mkdirSync(directory, mode);
    else if (!found.isDirectory()) {
      const kind = found.isSymbolicLink() ? 'symbolic link' : 'file';
      throw new Error(`${quoted(name)} needs the directory ${quoted(directory)}, which is a ${kind}`);
    }
    this.directories.add(directory);
  }
}

const LONGEST_PATH = 4096;

/** Splits an entry's name into its parts. As in tar and Mesos, an absolute name is relative to the sandbox. */
export function partsOf(name: string): string[] {
  if (name.length > LONGEST_PATH)
    throw new Error(`${quoted(name)} is longer than ${LONGEST_PATH} characters`);
  const parts = name.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw new Error(`${quoted(name)} contains ".." and could leave the sandbox`);
  return parts;
}

export function quoted(name: string): string {
  return JSON.stringify(name.length > 200 ? `${name.slice(0, 200)}…` : name);
}
