import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** Creates a directory for one test, and returns it with a function that removes it. */
export function tempDirectory(parent: string = os.tmpdir()): { readonly path: string; remove(): void } {
  const directory = fs.realpathSync(fs.mkdtempSync(path.join(parent, 'tepui-test-')));
  return { path: directory, remove: () => fs.rmSync(directory, { recursive: true, force: true }) };
}

/** Creates a directory that a test's tasks can write to. On an agent that is root, a team's tasks do not see the host's `/tmp`. */
export function sharedDirectory(): ReturnType<typeof tempDirectory> {
  const shared = tempDirectory(process.getuid?.() === 0 ? '/srv' : os.tmpdir());
  fs.chmodSync(shared.path, 0o777);
  return shared;
}
