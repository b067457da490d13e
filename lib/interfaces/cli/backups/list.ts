/** `tepui backups list` and `show`. */
import type { Command } from 'commander';
import { formatAge, formatSize, appendAt } from '../../../base/primitives/index.js';
import { camel } from '../../../client/internal/index.js';
import { backupsService, type api } from '../../../protocol/wire/index.js';
import { formatNames } from '../../../workloads/display/index.js';
import { withOperator } from '../commands/with-operator.js';
import { addListingFlags, type ClientFlags, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { fieldLines } from '../nouns.js';
import { printable, table, type Column } from '../table.js';
import { asAction } from '../verb.js';
import { DRILL_COLUMNS, drillCells, drillNotes } from './verify.js';

const { methods } = backupsService;

/** For a call in which a master runs restic. */
export const RESTIC_MS = 150_000;
export const SUBJECT_HELP = "a volume, a service, a group, or @cluster for the cluster's state";

const COLUMNS: readonly Column[] = [
  { title: 'NAME' },
  { title: 'ROLE', optional: true },
  { title: 'STATE' },
  { title: 'LAST' },
  { title: 'SIZE', right: true },
  { title: 'NEXT' },
  ...DRILL_COLUMNS,
];

export function addBackupList(noun: Command, run: CommandRunner): void {
  addListingFlags(noun).action(asAction(run, showStatus));
  const verb = noun
    .command('list')
    .description('List the last backups, or with a name every backup that the repository has')
    .argument('[name]', SUBJECT_HELP);
  addListingFlags(verb).action((name?: string) =>
    run(verb.optsWithGlobals<ClientFlags>(), (context) =>
      name === undefined ? showStatus(context) : listStored(context, name),
    ),
  );
}

export function settingsJson({
  enabled,
  location,
  schedule,
  time_zone: timeZone,
  keep,
  unsaved_volumes: unsavedVolumes,
}: api.BackupStatus): object {
  return { enabled, repository: location, schedule, timeZone, keep, unsavedVolumes };
}

export function settingsLines({
  enabled,
  location,
  schedule,
  time_zone: timeZone,
  keep = {},
}: api.BackupStatus): string {
  if (!enabled) return 'backups are off; an admin turns them on with `tepui backups configure`\n';
  return fieldLines({
    repository: location,
    schedule: `${schedule} (${timeZone}); the cluster's state every hour`,
    keeps: `the last ${keep.last}, ${keep.daily} daily, ${keep.weekly} weekly and ${keep.monthly} monthly`,
  });
}

export function warnOfUnsaved({ io }: Context, { unsaved_volumes: names }: api.BackupStatus): void {
  if (names.length > 0)
    io.err(
      `tepui: warning: backups leave out the volumes of frameworks and of \`tepui volumes create AGENT\`: ${printable(formatNames(names))}. Save them with \`tepui volumes export\`\n`,
    );
}

/** `check of role db` */
export function maintenanceName({ name, role }: api.BackupSubject): string {
  return `${name} of ${role === '' ? '@cluster' : `role ${role}`}`;
}

function showStatus(context: Context): Promise<number> {
  return withOperator(context, async (operator) => {
    const status = await operator.invoke(methods.getBackupStatus, {});
    const { subjects, repositories } = status;
    const nowMs = context.io.ports(context.connection).world.clock.wallMs();
    context.print(
      { ...settingsJson(status), items: camel(subjects), repositories: camel(repositories) },
      () =>
        [
          settingsLines(status),
          subjectTable(subjects, nowMs),
          ...subjectNotes(repositories.map((one) => ({ ...one, name: maintenanceName(one) }))),
        ].join('\n'),
    );
    warnOfUnsaved(context, status);
    return EXIT.done;
  });
}

/** With a note for each problem. */
export function subjectTable(subjects: readonly api.BackupSubject[], nowMs: number): string {
  const rows = subjects.map((one) => statusRow(one, nowMs));
  return [table(COLUMNS, rows), ...subjectNotes(subjects), ...subjects.flatMap(drillNotes)].join('\n');
}

/** One note for each cause, since an outage of the storage gives all subjects the same. */
function subjectNotes(subjects: readonly api.BackupSubject[]): string[] {
  const names = new Map<string, string[]>();
  for (const { name, message, archive } of subjects)
    for (const note of [message, archive?.failure && `the archive fails: ${archive.failure}`])
      if (note) appendAt(names, note, name);
  return [...names].map(([note, some]) => `${printable(`${some.join(', ')}: ${note}`)}\n`);
}

function statusRow(subject: api.BackupSubject, nowMs: number): string[] {
  const { name, role, state, last_at_ms: lastMs, bytes } = subject;
  const last = lastMs === 0 ? ['-', '-'] : [`${formatAge(nowMs - lastMs)} ago`, formatSize(bytes)];
  return [
    name,
    role,
    subject.archive?.failure ? `${state}, archive fails` : state,
    ...last,
    nextText(subject, nowMs),
    ...drillCells(subject, nowMs),
  ];
}

export function nextText(
  { running, requested, next_at_ms: nextMs, done_bytes: doneBytes }: api.BackupSubject,
  nowMs: number,
): string {
  if (running) return doneBytes === 0 ? 'running' : `running, ${formatSize(doneBytes)} read`;
  if (nextMs > nowMs) return `in ${formatAge(nextMs - nowMs)}`;
  return requested || nextMs > 0 ? 'waiting' : '-';
}

function listStored(context: Context, name: string): Promise<number> {
  return withOperator(context, async (operator) => {
    const { backups } = await operator.invoke(methods.listBackups, { name }, RESTIC_MS, RESTIC_MS);
    const rows = backups.map((one) => [
      one.id.slice(0, 8),
      one.name,
      one.role,
      new Date(one.time_ms).toISOString(),
      one.kind,
    ]);
    context.print({ items: camel(backups) }, () =>
      rows.length === 0
        ? `${printable(name)} has no backup yet\n`
        : table([{ title: 'ID' }, ...COLUMNS.slice(0, 2), { title: 'TIME' }, { title: 'KIND' }], rows),
    );
    return EXIT.done;
  });
}
