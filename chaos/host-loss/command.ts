import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findCopiesObstacle } from '../../lib/agent/data/copies/obstacle.js';
import { TepuiError } from '../../lib/base/primitives/index.js';
import type { CliIo } from '../../lib/interfaces/cli/index.js';
import type { ChaosFlags } from '../../lib/programs/main/chaos-commands.js';
import { checkHost, hasProgram, startInBox, type Packages } from '../hosts/scenario.js';
import { fetchSoftware } from '../postgres/software.js';
import { prepareReport } from '../report/publish.js';
import { refuseProgramFlags } from '../workloads/program/options.js';
import { CASE_NAMES, DATABASE_CASES, type CaseName } from './evidence.js';

const CNI_DIRS = ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'];

export const HOST_PACKAGES: Packages = {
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

/**
 * Implements `tepui chaos run host-loss`. It validates the flags and the host, and then runs the cases in a child
 * process whose namespaces vanish with the run.
 */
export async function runHostLoss(flags: ChaosFlags, io: CliIo): Promise<number> {
  refuseProgramFlags(flags, 'host-loss');
  for (const flag of ['seconds', 'seed', 'events', 'workload', 'from', 'against'] as const) {
    if (flags[flag] !== undefined)
      throw new TepuiError('USAGE', `host-loss runs fixed cases on hosts of its own: leave out --${flag}`);
  }
  const cases = chosenCases(flags);
  checkHost('host-loss', HOST_PACKAGES);
  const hasDatabases = DATABASE_CASES.some((name) => cases.includes(name));
  const obstacle = hasDatabases ? await findCopiesObstacle(tmpdir()) : '';
  if (obstacle !== '')
    throw new TepuiError(
      'USAGE',
      `the database cases need an agent that can hold copies, but ${obstacle}, or choose other cases with --only`,
    );
  prepareReport(flags);
  const software = hasDatabases ? fetchSoftware() : null;
  const repeat = `tepui chaos run host-loss${flags.only === undefined ? '' : ` --only ${cases.join()}`}`;
  return startInBox(
    new URL('box-main.js', import.meta.url),
    { name: 'host-loss', repeat, flags, selection: { cases, software } },
    io,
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
