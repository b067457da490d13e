// Builds released versions from this repository's history.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { PREVIOUS_RELEASE } from '../../../lib/base/primitives/index.js';
import { cached } from '../frameworks/install.js';

/** The commit of each release. The first two both call themselves 0.1.0, so their commits name them. */
export const RELEASE_COMMITS = {
  '2dc151c': '2dc151c',
  '5dbb4db2': '5dbb4db2',
  '0.2.0': 'e8c6479d',
  '0.3.0': 'ea588cb6',
  '0.4.0': 'bb087412',
  '0.5.0': '4de986a00',
  '0.6.0': '70632e6a2',
} as const;

export type ReleaseName = keyof typeof RELEASE_COMMITS;

/** The release that a rolling upgrade starts from. */
export const PREVIOUS: ReleaseName = PREVIOUS_RELEASE.version;

export const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));

function run(cwd: string, command: string, ...args: string[]): void {
  execFileSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
}

/** Copies a release's files, or only those below `paths`, into `directory`. */
export function extractRelease(name: ReleaseName, directory: string, ...paths: string[]): void {
  const commit = RELEASE_COMMITS[name];
  fs.mkdirSync(directory, { recursive: true });
  const source = path.join(directory, 'source.tar');
  try {
    run(ROOT, 'git', 'archive', '--output', source, commit, ...paths);
  } catch (cause) {
    throw new Error(`This needs commit ${commit}; in a shallow clone, run git fetch --unshallow.`, { cause });
  }
  run(directory, 'tar', '-xf', source);
}

/** Builds a release with the dependencies of its own lock file, and returns its `bin/tepui`. All tests share one build. */
export function buildRelease(name: ReleaseName): string {
  const directory = cached(`release-${RELEASE_COMMITS[name]}`, (into) => {
    extractRelease(name, into);
    run(
      into,
      'npm',
      'ci',
      '--include=dev',
      '--ignore-scripts',
      '--prefer-offline',
      '--no-audit',
      '--no-fund',
    );
    if (name === '2dc151c')
      run(into, process.execPath, 'node_modules/typescript/bin/tsc', '-b', 'tsconfig.lib.json');
    else run(into, process.execPath, 'bin/build.js');
  });
  return path.resolve(directory, 'bin', 'tepui');
}
