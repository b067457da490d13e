import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

/** Release 0.1.0. */
const COMMIT = '2dc151c';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Builds release 0.1.0 from this repository's history into `directory`, with the dependencies of its own lock file,
 * and returns its `bin/tepui`. `TEPUI_OLD_RELEASE` names such a directory that is built already.
 */
export function buildOldRelease(directory: string): string {
  const built = process.env['TEPUI_OLD_RELEASE'];
  if (built !== undefined) return path.resolve(built, 'bin', 'tepui');
  const run = (cwd: string, command: string, ...args: string[]): void =>
    void execFileSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  fs.mkdirSync(directory, { recursive: true });
  const source = path.join(directory, 'source.tar');
  try {
    run(ROOT, 'git', 'archive', '--output', source, COMMIT);
  } catch (cause) {
    throw new Error(`This needs commit ${COMMIT}; in a shallow clone, run git fetch --unshallow.`, { cause });
  }
  run(directory, 'tar', '-xf', source);
  run(
    directory,
    'npm',
    'ci',
    '--include=dev',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
  );
  run(directory, process.execPath, 'node_modules/typescript/bin/tsc', '-b', 'tsconfig.lib.json');
  return path.join(directory, 'bin', 'tepui');
}
