import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { findObstacle } from '../../lib/agent/copies/obstacle.js';
import { TepuiError } from '../../lib/base/index.js';
import { EXIT, type CliIo } from '../../lib/cli/index.js';
import type { ChaosFlags } from '../../lib/main/chaos-commands.js';
import { canUnshare } from '../cluster/namespaces.js';
import { runInBox } from '../hosts/box.js';
import { fetchSoftware } from '../postgres/software.js';
import { prepareReport } from '../report/publish.js';
import { CASE_NAMES, DATABASE_CASES, type CaseName } from './evidence.js';

const MAIN = fileURLToPath(new URL('box-main.js', import.meta.url));
const CNI_DIRS = ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'];

/** Debian's packages, and how to see that a host has their programs. */
export const HOST_PACKAGES: Readonly<Record<string, () => boolean>> = {
  conntrack: () => hasProgram('conntrack'),
  'containernetworking-plugins': () => CNI_DIRS.some((dir) => existsSync(`${dir}/bridge`)),
  'docker-registry': () => hasProgram('docker-registry'),
  e2fsprogs: () => hasProgram('mkfs.ext4'),
  haproxy: () => hasProgram('haproxy'),
  iproute2: () => hasProgram('ip'),
  iptables: () => hasProgram('iptables'),
  nftables: () => hasProgram('nft'),
  runc: () => hasProgram('runc') || hasProgram('crun'),
  skopeo: () => hasProgram('skopeo'),
};

/** `tepui chaos run host-loss`. It checks its input, and goes on in namespaces that vanish with the run. */
export async function runHostLoss(flags: ChaosFlags, io: CliIo): Promise<number> {
  for (const flag of ['seconds', 'seed', 'workload', 'from', 'against'] as const) {
    if (flags[flag] !== undefined)
      throw new TepuiError('USAGE', `host-loss runs fixed cases on hosts of its own: leave out --${flag}`);
  }
  const cases = chosenCases(flags);
  checkHost();
  const hasDatabases = DATABASE_CASES.some((name) => cases.includes(name));
  const obstacle = hasDatabases ? await findObstacle(tmpdir()) : '';
  if (obstacle !== '')
    throw new TepuiError(
      'USAGE',
      `the database cases need an agent that can hold copies, but ${obstacle}, or choose other cases with --only`,
    );
  prepareReport(flags);
  const software = hasDatabases ? fetchSoftware() : null;
  const interrupt = new AbortController();
  const release = io.onInterrupt(() => interrupt.abort());
  const command = [process.execPath, MAIN, JSON.stringify({ cases, software, flags })];
  return (
    (await runInBox(command, { TMPDIR: tmpdir() }, interrupt.signal).finally(release)) ?? EXIT.endedBadly
  );
}

function chosenCases({ only }: ChaosFlags): readonly CaseName[] {
  if (only === undefined) return CASE_NAMES;
  const names = only.split(',').map((name) => name.trim());
  const unknown = names.find((name) => !CASE_NAMES.includes(name as CaseName));
  if (unknown !== undefined)
    throw new TepuiError(
      'USAGE',
      `--only: there is no case ${JSON.stringify(unknown)}; choose among ${CASE_NAMES.join(', ')}`,
    );
  return CASE_NAMES.filter((name) => names.includes(name));
}

function checkHost(): void {
  if (!canUnshare('mnt'))
    throw new TepuiError('USAGE', 'host-loss needs Linux, and root with the right to make namespaces');
  const missing = Object.entries(HOST_PACKAGES).flatMap(([name, isInstalled]) => (isInstalled() ? [] : name));
  if (missing.length > 0)
    throw new TepuiError(
      'USAGE',
      `host-loss needs more programs; on Debian, run \`apt-get install ${missing.join(' ')}\``,
    );
}

function hasProgram(name: string): boolean {
  return spawnSync('sh', ['-c', 'PATH=$PATH:/usr/sbin:/sbin; command -v "$0"', name]).status === 0;
}
