// Reports failed or overdue backups, drills, archives and repository maintenance, or else that backups are off.
import { formatAge } from '../../../base/primitives/index.js';
import { manualOption, option, optionGiven, type Remedy } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument, counted } from '../words.js';
import { formatNames } from '../../../workloads/display/index.js';
import { archiveFindings } from './archives.js';
import { drillFindings } from './drills.js';
import { CLUSTER, remedyFields, type Finding } from './finding.js';

export function repositoryFindings(
  { enabled, subjects, repositories }: api.BackupStatus,
  nowMs: number,
): Finding[] {
  if (!enabled) return unconfiguredFindings(subjects);
  return [
    ...subjects.flatMap((one) => subjectFindings(one, nowMs)),
    ...archiveFindings(subjects),
    ...repositories.flatMap(maintenanceFindings),
    ...subjects.flatMap((one) => drillFindings(one, nowMs)),
  ];
}

export function unsavedVolumeFindings({ unsaved_volumes: names }: api.BackupStatus): Finding[] {
  if (names.length === 0) return [];
  return [
    {
      code: 'volume-not-backed-up',
      severity: 'warning',
      subject_kind: 'volume',
      subject: '',
      summary: `Backups leave out ${counted(names.length, 'volume')} of frameworks or of \`tepui volumes create AGENT\``,
      evidence: [formatNames(names)],
      ...remedyFields([
        manualOption(
          'Save them with `tepui volumes export`. If their framework keeps copies itself, ignore this finding.',
        ),
      ]),
      command: 'tepui volumes export --help',
    },
  ];
}

function unconfiguredFindings(subjects: readonly api.BackupSubject[]): Finding[] {
  const names = subjects.flatMap(({ name, role, state }) =>
    role === '' || state === 'off' || state === 'removed' ? [] : name,
  );
  if (names.length === 0) return [];
  return [
    {
      code: 'no-backup',
      severity: 'warning',
      subject_kind: 'volume',
      subject: '',
      summary: `Nothing backs up ${counted(names.length, 'volume')}`,
      evidence: [formatNames(names)],
      ...remedyFields([
        manualOption(
          'Turn backups on, or write `backup: false` on volumes that need none; see docs/guides/backups.md.',
        ),
      ]),
      command: 'tepui backups configure --help',
    },
  ];
}

function subjectFindings(
  {
    name,
    role,
    state,
    message,
    last_consistent_at_ms: goodMs,
    next_at_ms: nextMs,
    running,
  }: api.BackupSubject,
  nowMs: number,
): Finding[] {
  const what = role === '' ? "the cluster's state" : `volume ${name}`;
  const last =
    goodMs === 0
      ? 'it has no consistent backup'
      : `its last consistent backup is ${formatAge(nowMs - goodMs)} old`;
  const finding = (code: Finding['code'], summary: string, cause: string, ...remedy: Remedy): Finding[] => [
    {
      code,
      severity: 'warning',
      ...(role === '' ? CLUSTER : { subject_kind: 'volume', subject: name }),
      summary,
      evidence: [cause, last],
      ...remedyFields(remedy),
      command: `tepui backups run ${lastShellArgument(name)}`,
    },
  ];
  if (state === 'failed')
    return finding(
      'backup-failed',
      `The backup of ${what} failed`,
      message,
      optionGiven(
        { kind: 'cause-removed', advice: 'Remove the cause.' },
        { kind: 'run-backup', volume: name },
      ),
      option({
        kind: 'wait',
        until: `Tepui tries again, ${nextMs - nowMs > 30 * 60_000 ? `in ${formatAge(nextMs - nowMs)}` : 'within 30 minutes'}`,
      }),
    );
  if (state === 'inconsistent')
    return finding(
      'backup-inconsistent',
      `The last backup of ${what} is inconsistent`,
      message,
      manualOption('A database may not start from it; see docs/guides/backups.md#databases.'),
    );
  if (state !== 'overdue') return [];
  if (!running && message !== '' && (nextMs === 0 || nextMs > nowMs))
    return finding(
      'backup-overdue',
      `No further backup of ${what} is planned`,
      message,
      manualOption("Change `backup.schedule`, or the cluster's with `tepui backups configure --schedule`."),
    );
  const cause = running ? 'it is still running' : 'it waits for other backups, a move or a restore';
  return finding(
    'backup-overdue',
    `The backup of ${what} is overdue`,
    cause,
    manualOption('Run `tepui backups` to see what takes so long.'),
  );
}

function maintenanceFindings({ name, role, state, message, postponed }: api.BackupSubject): Finding[] {
  if (state !== 'failed' || postponed === true) return [];
  const what = role === '' ? "the cluster's state" : `role ${role}`;
  const isCheck = name === 'check';
  return [
    {
      code: 'backup-repository',
      severity: isCheck ? 'critical' : 'warning',
      subject_kind: 'repository',
      subject: role,
      summary: isCheck
        ? `The backups of ${what} did not pass their check`
        : `Old backups of ${what} cannot be removed`,
      evidence: [message],
      remedy: 'Remove the cause, and run the command; see docs/guides/backups.md#when-a-backup-fails.',
      command: `tepui backups ${name}`,
    },
  ];
}
