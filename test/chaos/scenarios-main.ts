// Runs shipped scenarios (default: all) with all their optional faults. Needs root on Debian.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { HOST_PACKAGES } from '../../chaos/host-loss/command.js';
import { CASE_NAMES } from '../../chaos/host-loss/evidence.js';
import type { Report } from '../../chaos/report/report.js';
import { HOST_LOSS, readScenario, shippedScenarios } from '../../chaos/scenario.js';
import { debianPackages } from '../support/debian-packages.js';
import { TEPUI } from '../support/dev-cluster.js';
import { buildOldRelease } from '../upgrade/release.js';

/** Each kind of fault once. At its full length, `everything` takes about 25 minutes on two slow cores. */
const ONE_ROUND = ['--seconds', '145', '--seed', '1'];

debianPackages('faketime', 'strace', 'nftables', 'iproute2', 'haproxy');
for (const name of process.argv.length > 2 ? process.argv.slice(2) : shippedScenarios()) {
  const { faults, optionalFaults } = readScenario(name);
  if (name === HOST_LOSS.name) debianPackages(...Object.keys(HOST_PACKAGES));
  const kinds: readonly string[] = name === HOST_LOSS.name ? CASE_NAMES : [...faults, ...optionalFaults];
  const from = kinds.includes('rolling-upgrade') ? ['--from', buildOldRelease()] : [];
  const flags = [...from, ...(name === 'everything' ? ONE_ROUND : [])];
  const { stdout } = spawnSync(process.execPath, [TEPUI, 'chaos', 'run', name, ...flags, '--json'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const report = JSON.parse(stdout) as Report;
  for (const outage of report.outages) console.log(`outage: ${JSON.stringify(outage)}`);
  assert.deepEqual([report.verdict, report.violations, report.failures], ['passed', [], []]);
  assert.deepEqual(new Set(report.faults.map(({ kind }) => kind)), new Set(kinds));
  console.log(`${name} passes, with ${report.faults.length} faults of all its ${kinds.length} kinds`);
}
