// Stores why a container could not be set up. The file is beside the bundle, since the supervisor may remove the bundle
// before it reports the exit. The task's stderr has the same text, but a program could fake it there, and not everyone
// who sees a status may read logs.
import fs from 'node:fs';
import path from 'node:path';

const SUFFIX = '.failure';
const MOST_CHARACTERS = 1000;

export function startFailureFile(bundle: string): string {
  return bundle + SUFFIX;
}

/** Returns why the bundle's container could not be set up, and deletes that file. Undefined if it cannot be read. */
export function takeStartFailure(bundle: string): string | undefined {
  try {
    const reason = fs.readFileSync(startFailureFile(bundle), 'utf8');
    fs.unlinkSync(startFailureFile(bundle));
    return reason.slice(0, MOST_CHARACTERS) || undefined;
  } catch {
    return undefined;
  }
}

/** Deletes the failure files of exits that no agent saw. `root` is the directory of the bundles. */
export function dropStartFailures(root: string): void {
  for (const name of fs.existsSync(root) ? fs.readdirSync(root) : [])
    if (name.endsWith(SUFFIX)) takeStartFailure(path.join(root, name.slice(0, -SUFFIX.length)));
}
