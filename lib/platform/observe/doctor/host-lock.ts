import { formatDuration, shellWord } from '../../../base/primitives/index.js';
import { recoveryGaps, type ClusterCondition, type HostLock } from '../../reboots/index.js';
import { CLUSTER, type Finding } from './finding.js';

/**
 * A host lock that is held this long is reported. That is shorter than the default `--wait` for the lock, so the doctor
 * already explains why when a waiting host gives up.
 */
const STUCK_MS = 20 * 60_000;
const GAPS_SHOWN = 10;

/**
 * Reports that one host has held the lock for reboots, upgrades and removals too long. The lock never expires, so that a
 * faulty kernel or release stops at one host.
 */
export async function hostLockFindings(
  lock: HostLock | null,
  nowMs: number,
  readCluster: () => Promise<ClusterCondition | null>,
): Promise<Finding[]> {
  if (lock === null || nowMs - lock.sinceMs < STUCK_MS) return [];
  const { holder, reboot, sinceMs } = lock;
  const cluster = reboot && (await readCluster());
  return [
    {
      code: 'host-lock-held',
      severity: 'warning',
      ...CLUSTER,
      summary: `No other host can reboot, upgrade or leave until ${holder} has finished`,
      evidence: [
        `it has had the turn for ${formatDuration(nowMs - sinceMs)}`,
        ...(reboot && cluster ? recoveryGaps(cluster, reboot.host, reboot.before).slice(0, GAPS_SHOWN) : []),
      ],
      remedy: `${reboot ? 'Repair that host, or remove it from the cluster' : 'If the command on that host was interrupted, repeat it'}. To go on without it, add \`--take-over-from ${shellWord(holder)}\` on the next host.`,
      command: 'tepui status',
    },
  ];
}
