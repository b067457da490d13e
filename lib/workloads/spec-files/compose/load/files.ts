/** The port through which a Compose project's files are read. A master opens no file, so it passes `NO_FILES`. */
import { lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { TepuiError } from '../../../../base/primitives/index.js';
import { readInput } from '../../../../base/documents/input/index.js';

export interface FileFacts {
  readonly kind: 'file' | 'directory' | 'other';
  readonly size: number;
  /** The file's permission bits. */
  readonly mode: number;
}

/**
 * Reads local files. Paths are absolute, and links are followed. A failure throws BAD_SPEC, whose message is worded to
 * follow "KEY: ".
 */
export interface ProjectFiles {
  /** Describes the file or directory at the path, or returns undefined if nothing is there. */
  stat(path: string): FileFacts | undefined;
  /** Reads a file to its end, but stops once it has more than `maxBytes`. */
  read(path: string, maxBytes: number): Buffer;
  /** Returns the names in a directory, sorted. */
  list(path: string): string[];
  /** Returns the target of a symbolic link as it is written, or undefined if the path is not a link. */
  linkTarget(path: string): string | undefined;
}

function attempt<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw new TepuiError('BAD_SPEC', `${path} cannot be read: ${(cause as Error).message}`, { cause });
  }
}

function statLocal(path: string): FileFacts | undefined {
  try {
    const stats = statSync(path);
    const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
    return { kind, size: stats.size, mode: stats.mode & 0o7777 };
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

export const LOCAL_FILES: ProjectFiles = {
  stat: (path) => attempt(path, () => statLocal(path)),
  read: (path, maxBytes) => attempt(path, () => readInput(path, maxBytes)),
  list: (path) => attempt(path, () => readdirSync(path).sort()),
  linkTarget: (path) =>
    attempt(path, () => (lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined)),
};

function refuse(): never {
  throw new TepuiError(
    'BAD_SPEC',
    'names a local file, which only the command line can read. Write what the file contains into the text, or use `tepui apply`',
  );
}

export const NO_FILES: ProjectFiles = { stat: refuse, read: refuse, list: refuse, linkTarget: refuse };
