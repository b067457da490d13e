// Findings about the cluster's snapshots, key exports, authentication, memory budget and diverged state.
import { DAY_MS, memberOf, formatDuration, formatSize } from '../../../base/primitives/index.js';
import { hasLowDisk, type StateMachine } from '../../../consensus/state/index.js';
import { formatNames } from '../../../workloads/display/index.js';
import { CLUSTER, type Finding } from './finding.js';
import type { SurveyedMaster } from './survey.js';

const BUDGET_SHARE = { warning: 0.8, critical: 0.95 } as const;

/** Returns the age of the newest backup, or null if no master that answered knows of a backup. */
export function backupAgeMs(masters: readonly SurveyedMaster[], nowMs: number): number | null {
  const times = masters.flatMap(({ report }) => report?.backups.newestMs ?? []);
  return times.length === 0 ? null : Math.max(0, nowMs - Math.max(...times));
}

/** Reports a missing, old or failed snapshot backup of the state. With a backup repository, only failures are reported here. */
export function backupFindings(
  masters: readonly SurveyedMaster[],
  nowMs: number,
  hasRepository = false,
): Finding[] {
  const ageMs = backupAgeMs(masters, nowMs);
  const everyMs = Math.max(0, ...masters.map(({ report }) => report?.backups.everyMs ?? 0));
  const failures = masters.flatMap(
    ({ id, report }) => report?.backups.failures.map((text) => `${id}: ${text}`) ?? [],
  );
  // The extra hour allows for a daily backup that runs a little late.
  const isRecent = ageMs !== null && ageMs <= Math.max(DAY_MS + DAY_MS / 24, 2 * everyMs);
  if ((isRecent || hasRepository) && failures.length === 0) return [];
  const newest =
    ageMs === null ? 'no master knows of a backup' : `the newest backup is ${formatDuration(ageMs)} old`;
  return [
    {
      code: 'no-backup',
      severity: 'warning',
      ...CLUSTER,
      summary: isRecent ? 'Scheduled backups fail' : 'There is no recent backup',
      evidence: [newest, ...failures, ...(everyMs === 0 ? ['no master has a backup schedule'] : [])],
      remedy:
        everyMs === 0
          ? 'Turn backups on with `tepui backups configure`; see docs/guides/backups.md. Until then, save the state by hand.'
          : 'Save one now, and check `backup.dir` on the masters; see docs/operations/restore.md.',
      command: 'tepui snapshot save backup.snap',
    },
  ];
}

/** Warns if the last export of the cluster's keys lacks a newer key, unless a backup repository saves the keys. */
export function keyExportFindings(masters: readonly SurveyedMaster[], hasRepository: boolean): Finding[] {
  const exports = masters.flatMap(({ id, report }) => {
    const lacking = report?.backups.unexportedKeys;
    return lacking === undefined ? [] : { id, lacking };
  });
  if (hasRepository || exports.length === 0 || exports.some(({ lacking }) => lacking.length === 0)) return [];
  return [
    {
      code: 'key-not-exported',
      severity: 'warning',
      ...CLUSTER,
      summary: 'The exported keys do not fit new snapshots, since a key was rotated',
      evidence: exports.map(
        ({ id, lacking }) => `the last export on master ${id} lacks ${formatNames(lacking)}`,
      ),
      remedy: "Export the keys again on a master's host, and keep the earlier file for earlier snapshots.",
      command: 'tepui keys export keys.json',
    },
  ];
}

export function authFindings(masters: readonly SurveyedMaster[]): Finding[] {
  const evidence = Object.entries({
    off: 'no `auth` in the configuration',
    log: 'refusals are only logged',
  }).flatMap(([mode, words]) => {
    const ids = masters.filter(({ report }) => report?.auth === mode).map(({ id }) => id);
    return ids.length === 0 ? [] : [`${formatNames(ids)}: ${words}`];
  });
  if (evidence.length === 0) return [];
  const remedy =
    'Set `auth`; see docs/guides/secure-a-cluster.md. `tepui init` and `tepui dev --secure` do it for a new cluster.';
  return [
    {
      code: 'no-auth',
      severity: 'warning',
      ...CLUSTER,
      summary: 'Whoever reaches a master may run tasks and change the cluster',
      evidence,
      remedy,
      command: 'tepui init --help',
    },
  ];
}

/**
 * Returns the size at which the state may no longer grow, the share of that size in use, and the master whose budget sets
 * it. A master with a full disk announces no budget and is left out; `low-disk` reports that master.
 */
export function memoryBudgetUse(stateMachine: StateMachine): {
  readonly share: number;
  readonly bytes: number;
  readonly member: string;
} {
  const budgets = stateMachine.cluster
    .members()
    .filter((one) => one.memoryBudgetBytes > 0 && !hasLowDisk(one));
  const [least] = budgets.sort((a, b) => a.memoryBudgetBytes - b.memoryBudgetBytes);
  if (least === undefined) return { share: 0, bytes: 0, member: '' };
  const bytes = (least.memoryBudgetBytes * stateMachine.limits.growthShareMilli) / 1000;
  return { share: stateMachine.usage().bytes / bytes, bytes, member: memberOf(least.node) };
}

export function stateFindings(stateMachine: StateMachine): Finding[] {
  const findings: Finding[] = [];
  const { share, bytes, member } = memoryBudgetUse(stateMachine);
  if (share >= BUDGET_SHARE.warning) {
    findings.push({
      code: 'memory-budget',
      severity: share >= BUDGET_SHARE.critical ? 'critical' : 'warning',
      ...CLUSTER,
      summary: `The state takes ${Math.floor(share * 100)}% of its memory budget`,
      evidence: [
        `${formatSize(share * bytes)} of the ${formatSize(bytes)} that the memoryBudgetMb of ${member} allows`,
        `znodes hold ${formatSize(stateMachine.tree.contentBytes)}, and there are ${stateMachine.tasks.size} tasks`,
      ],
      remedy:
        'At 100% the cluster refuses writes that add data. Delete znodes, or raise `memoryBudgetMb` on every master.',
      command: 'tepui zk ls /',
    });
  }
  if (stateMachine.alarm !== null) {
    findings.push({
      code: 'diverged',
      severity: 'critical',
      ...CLUSTER,
      summary: "The masters' copies of the state differ, so writes are refused",
      evidence: [`no copy has a majority at entry ${stateMachine.alarm.index}`],
      remedy: 'See docs/operations/incidents.md#damaged-data.',
      command: 'tepui status',
    });
  }
  return findings;
}
