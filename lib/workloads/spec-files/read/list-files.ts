import { readdirSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';

const MAX_FILES = 10_000;
export const SPEC_FILE = /\.(?:ya?ml|json)$/i;

export function isDirectory(name: string): boolean {
  try {
    return statSync(name).isDirectory();
  } catch {
    // Treat it as a file, so that the attempt to read it reports the error.
    return false;
  }
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch (cause) {
    throw new TepuiError('BAD_SPEC', `${directory} cannot be read: ${(cause as Error).message}`, { cause });
  }
}

/** Returns the named files, and the YAML and JSON files below the named directories, without hidden files or repeats. */
export function listFiles(names: readonly string[]): string[] {
  const files = new Map<string, string>();
  const visited = new Set<string>();
  const visit = (name: string, isNamed: boolean): void => {
    if (!isDirectory(name)) {
      if (isNamed || SPEC_FILE.test(name)) files.set(path.resolve(name), name);
      if (files.size > MAX_FILES)
        throw new TepuiError('BAD_SPEC', `${names.join(', ')}: more than ${MAX_FILES} files`);
      return;
    }
    const real = realpathSync(name);
    if (visited.has(real)) return;
    visited.add(real);
    for (const entry of entriesOf(name)) {
      if (!entry.startsWith('.') && entry !== 'node_modules') visit(path.join(name, entry), false);
    }
  };
  for (const name of names) visit(name, true);
  return [...files.values()];
}
