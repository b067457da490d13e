import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cached } from '../frameworks/install.js';

interface Release {
  readonly commit: string;
  /** The environment variable that names a directory in which it is built already. */
  readonly variable: string;
  /** The arguments with which Node builds it. */
  readonly build: readonly string[];
}

/** Release 0.1.0. */
const FIRST_RELEASE: Release = {
  commit: '2dc151c',
  variable: 'TEPUI_OLD_RELEASE',
  build: ['node_modules/typescript/bin/tsc', '-b', 'tsconfig.lib.json'],
};

/** The first release with services and jobs. */
const LAST_RELEASE: Release = {
  commit: '5dbb4db2',
  variable: 'TEPUI_LAST_RELEASE',
  build: ['bin/build.js'],
};

export const RELEASE_0_2: Release = {
  commit: 'e8c6479d',
  variable: 'TEPUI_RELEASE_0_2',
  build: ['bin/build.js'],
};

export const RELEASE_0_3: Release = {
  commit: 'ea588cb6',
  variable: 'TEPUI_RELEASE_0_3',
  build: ['bin/build.js'],
};

export const RELEASE_0_4: Release = {
  commit: 'bb087412',
  variable: 'TEPUI_RELEASE_0_4',
  build: ['bin/build.js'],
};

export const RELEASE_0_5: Release = {
  commit: '4de986a00',
  variable: 'TEPUI_RELEASE_0_5',
  build: ['bin/build.js'],
};

export const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));

function run(cwd: string, command: string, ...args: string[]): void {
  execFileSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
}

/** Copies a release's files, or only those below `paths`, from this repository's history into `directory`. */
export function extractRelease({ commit }: Release, directory: string, ...paths: string[]): void {
  fs.mkdirSync(directory, { recursive: true });
  const source = path.join(directory, 'source.tar');
  try {
    run(ROOT, 'git', 'archive', '--output', source, commit, ...paths);
  } catch (cause) {
    throw new Error(`This needs commit ${commit}; in a shallow clone, run git fetch --unshallow.`, { cause });
  }
  run(directory, 'tar', '-xf', source);
}

/** Builds a release in `directory`, with the dependencies of its own lock file. */
function buildRelease(release: Release, directory: string): void {
  extractRelease(release, directory);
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
  run(directory, process.execPath, ...release.build);
}

/** Its `bin/tepui`. All tests share one build. */
function programOf(release: Release): string {
  const directory =
    process.env[release.variable] ??
    cached(`release-${release.commit}`, (into) => buildRelease(release, into));
  return path.resolve(directory, 'bin', 'tepui');
}

export function buildOldRelease(): string {
  return programOf(FIRST_RELEASE);
}

export function buildLastRelease(): string {
  return programOf(LAST_RELEASE);
}

export function buildRelease02(): string {
  return programOf(RELEASE_0_2);
}

export function buildRelease03(): string {
  return programOf(RELEASE_0_3);
}

export function buildRelease04(): string {
  return programOf(RELEASE_0_4);
}

export function buildRelease05(): string {
  return programOf(RELEASE_0_5);
}

/** The releases that the upgrades of whole hosts start from, by version. */
export const RECENT_RELEASES: ReadonlyMap<string, () => string> = new Map([
  ['0.3.0', buildRelease03],
  ['0.4.0', buildRelease04],
]);
