// The releases of HAProxy that the load balancer is tested with. Needs root on Debian 12.
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cached, runTool } from '../compat/frameworks/install.js';
import { debianPackages } from './debian-packages.js';

export const HAPROXY_VERSIONS = ['2.6', '3.0'] as const;

/** HAProxy's own user must reach the program, and root's home directory is closed. */
const PUBLIC_CACHE = '/var/tmp/tepui-test-programs';

/** Installs that release on first use, and returns the program. */
export function haproxyProgram(version: (typeof HAPROXY_VERSIONS)[number]): string {
  debianPackages('haproxy');
  if (version === '2.6') return '/usr/sbin/haproxy';
  return path.join(cached('haproxy-trixie', installFromDebian13, PUBLIC_CACHE), 'haproxy');
}

/** Unpacks Debian 13's HAProxy, which runs with its own loader and libraries, so the host's packages stay as they are. */
function installFromDebian13(directory: string): void {
  unpackWithDependencies('haproxy', directory);
  const triplet = readdirSync(`${directory}/usr/lib`).find((name) => name.includes('-linux-'));
  const libraries = `${directory}/usr/lib/${triplet}`;
  const loader = readdirSync(libraries).find((name) => name.startsWith('ld-linux'));
  // Copy the loader to a file named haproxy, because its file name becomes the name of the process.
  copyFileSync(`${libraries}/${loader}`, `${libraries}/haproxy`);
  // Make argv[0] this script, because a reload executes argv[0] again.
  const line = `exec '${libraries}/haproxy' --argv0 "$0" --library-path '${libraries}' '${directory}/usr/sbin/haproxy' "$@"`;
  writeFileSync(`${directory}/haproxy`, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
}

function unpackWithDependencies(name: string, directory: string): void {
  const apt = `${directory}/apt`;
  for (const one of ['lists', 'archives']) mkdirSync(`${apt}/${one}/partial`, { recursive: true });
  const query = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)', 'Release: bookworm'];
  const [mirror] = runTool('apt-get', query).split('\n');
  const keys = '/usr/share/keyrings/debian-archive-keyring.gpg';
  writeFileSync(`${apt}/sources.list`, `deb [signed-by=${keys} target=Packages] ${mirror} trixie main\n`);
  writeFileSync(`${apt}/status`, '');
  const options = [
    `Dir::Etc::SourceList=${apt}/sources.list`,
    'Dir::Etc::SourceParts=-',
    `Dir::State=${apt}`,
    `Dir::State::status=${apt}/status`,
    `Dir::Cache=${apt}`,
  ].flatMap((one) => ['-o', one]);
  runTool('apt-get', [...options, 'update']);
  runTool('apt-get', [...options, 'install', '--yes', '--download-only', '--no-install-recommends', name]);
  for (const file of readdirSync(`${apt}/archives`).filter((one) => one.endsWith('.deb')))
    runTool('dpkg-deb', ['--extract', `${apt}/archives/${file}`, directory]);
  rmSync(apt, { recursive: true });
}
