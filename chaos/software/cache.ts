// The cache directory for third-party software, which is installed at its first use. The scenarios and the tests share
// this cache.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { exclusively } from './host-lock.js';

export const CACHE: string = path.join(
  process.env['XDG_CACHE_HOME'] ?? path.join(homedir(), '.cache'),
  'tepui-tests',
);

/** Runs a program synchronously and returns its standard output. Throws if the program is missing or fails. */
export function runTool(command: string, args: readonly string[], env = process.env): string {
  const result = spawnSync(command, args, { encoding: 'utf8', env, maxBuffer: 64 * 1024 * 1024 });
  if (result.error !== undefined) {
    throw new Error(`Cannot run ${command}; install it and put it on PATH`, { cause: result.error });
  }
  if (result.status !== 0) {
    const output = (result.stdout + result.stderr).slice(-4000);
    throw new Error(`${command} ${args.join(' ')} exited with ${result.status}:\n${output}`);
  }
  return result.stdout;
}

/**
 * Returns the cache directory for `name`. Calls `install` to fill it first, unless an earlier installation has
 * completed.
 */
export function cached(name: string, install: (directory: string) => void, cache: string = CACHE): string {
  const directory = path.join(cache, name.replaceAll(/[^\w.-]+/g, '-'));
  const marker = `${directory}.installed`;
  mkdirSync(cache, { recursive: true });
  exclusively(`${directory}.lock`, () => {
    if (existsSync(marker) && existsSync(directory)) return;
    for (const one of [marker, directory]) rmSync(one, { recursive: true, force: true });
    install(directory);
    writeFileSync(marker, '');
  });
  return directory;
}

/** Installs `name=version` from conda-forge with micromamba. Returns the directory that holds its programs. */
export function condaPackage(spec: string): string {
  const prefix = cached(`conda-${spec}`, (directory) =>
    runTool('micromamba', ['create', '--quiet', '--yes', '-p', directory, '-c', 'conda-forge', spec]),
  );
  return path.join(prefix, 'bin');
}
