import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { cached, runTool } from '../compat/frameworks/install.js';
import { exclusively } from '../../chaos/software/host-lock.js';

/**
 * The lock around apt, which does not wait for its own locks on lists and downloads. Shell scripts take it with
 * `flock`.
 */
const APT_LOCK = '/var/lock/tepui-tests-apt';

/** Installs those of the packages that are missing. Needs root on Debian. */
export function debianPackages(...names: string[]): void {
  const status = (name: string): string =>
    spawnSync('dpkg-query', ['-W', '-f', '${db:Status-Status}', name], { encoding: 'utf8' }).stdout;
  const missing = names.filter((name) => status(name) !== 'installed');
  if (missing.length === 0) return;
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const install = ['-o', 'DPkg::Lock::Timeout=120', 'install', '-y', '--no-install-recommends', ...missing];
  exclusively(APT_LOCK, () => {
    runTool('apt-get', ['update'], env);
    runTool('apt-get', install, env);
  });
}

/** Unpacks the packages without their dependencies, and returns the directory. Unlike an installation, it starts no daemon. */
export function unpackedDebianPackages(...names: string[]): string {
  return cached(`deb-${names.join('-')}`, (directory) => {
    const script =
      'cd "$0"; apt-get update; apt-get download "$@"; for deb in *.deb; do dpkg -x "$deb" .; done';
    mkdirSync(directory);
    exclusively(APT_LOCK, () => runTool('sh', ['-ec', script, directory, ...names]));
  });
}

/** Installs the ACME test server Pebble. Call this before entering an isolated network namespace. */
export function installPebble(): void {
  debianPackages('pebble', 'curl');
}
