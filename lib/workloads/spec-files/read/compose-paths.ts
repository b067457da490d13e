/** Tells whether the paths of a command line name a Compose project, or specs. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { TepuiError, orElse } from '../../../base/primitives/index.js';
import { MAX_FILE_BYTES } from '../../../base/documents/index.js';
import { descriptorAt } from '../../../base/documents/input/index.js';
import { LOCAL_FILES, defaultFiles, isComposeFile } from '../compose/load/index.js';
import { SPEC_FILE, isDirectory } from './list-files.js';

/** The most entries that are searched for specs below a directory, which may also hold a project's sources and data. */
const MOST_ENTRIES_SEARCHED = 20_000;

/**
 * Returns whether the paths name a Compose project. If a directory has a Compose file that a spec there may include
 * with `from`, `readsAsSpecs` says whether the directory holds specs instead.
 */
export function namesComposeProject(
  names: readonly string[],
  readsAsSpecs: (directory: string) => boolean,
): boolean {
  const isCompose = (name: string): boolean => {
    // Do not look into a named pipe, which gives its bytes only once.
    if (!isDirectory(name))
      return (descriptorAt(name) !== undefined || isFile(name)) && isComposeFile(name, LOCAL_FILES);
    const [file] = filesOfProject(name);
    if (file === undefined || !isComposeFile(file, LOCAL_FILES)) return false;
    return !(isIncludedBelow(name, path.basename(file)) && readsAsSpecs(name));
  };
  // The first path decides, since a later Compose file may be as little as `name: shop`.
  if (isCompose(names[0]!)) return true;
  const later = names.slice(1).find(isCompose);
  if (later === undefined) return false;
  throw new TepuiError(
    'BAD_SPEC',
    `${later} is in Compose's format, and ${names[0]} is not. Give them to separate commands`,
  );
}

const isFile = (name: string): boolean => orElse(false, () => LOCAL_FILES.stat(name)?.kind === 'file');
const filesOfProject = (name: string): string[] => orElse([], () => defaultFiles(name, LOCAL_FILES));

function isIncludedBelow(top: string, fileName: string): boolean {
  const includes = (file: string): boolean => {
    if (!isFile(file) || LOCAL_FILES.stat(file)!.size > MAX_FILE_BYTES) return false;
    const text = readFileSync(file, 'latin1').replaceAll('\0', '');
    return text.includes(fileName) && /\bfrom["']?\s*:/.test(text);
  };
  const directories = [top];
  let seen = 0;
  for (const directory of directories) {
    for (const entry of orElse([], () => readdirSync(directory, { withFileTypes: true }))) {
      const file = path.join(directory, entry.name);
      if (++seen > MOST_ENTRIES_SEARCHED) return false;
      if (entry.name.startsWith('.') || entry.name === 'node_modules') continue;
      if (entry.isDirectory()) directories.push(file);
      else if (SPEC_FILE.test(file) && orElse(false, () => includes(file))) return true;
    }
  }
  return false;
}
