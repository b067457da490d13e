/** What `tepui schedulers` and `tepui frameworks` print about a scheduler. Its program chose every text in it. */
import { shellWord } from '../../base/primitives/index.js';
import type { SchedulerSummary } from '../../client/index.js';
import { count, printable, table, type Column } from './table.js';

export interface SchedulerJson {
  readonly name: string;
  readonly principal: string;
  readonly team: string;
  readonly id: string;
  readonly state: string;
  readonly frameworkId: string;
  readonly path: string;
  readonly activeReplica: string | null;
  readonly standbys: readonly string[];
  readonly waiting: number;
  readonly running: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly uncommitted: number;
  readonly expired: number;
  readonly waits: readonly { readonly id: string; readonly tasks: number; readonly reason: string }[];
  readonly expiresMs: number | null;
  readonly settings: NonNullable<SchedulerSummary['settings']> | null;
}

export function schedulerJson(scheduler: SchedulerSummary): SchedulerJson {
  const { name, principal, team, id, state, frameworkId, path, replicas, progress, expiresMs } = scheduler;
  const { waiting, running, succeeded, failed, uncommitted, expired, waits } = progress;
  return {
    name,
    principal,
    team,
    id,
    state,
    frameworkId,
    path,
    activeReplica: replicas[0] ?? null,
    standbys: replicas.slice(1),
    waiting,
    running,
    succeeded,
    failed,
    uncommitted,
    expired,
    waits,
    expiresMs: expiresMs || null,
    settings: scheduler.settings ?? null,
  };
}

/** The replicas and the counts of tasks, as fields for `fieldLines`. */
export function schedulerFields({ id, state, replicas, progress }: SchedulerSummary): object {
  const { waiting, running, uncommitted, succeeded, failed, expired } = progress;
  const work = Object.entries({
    waiting,
    running: running - uncommitted,
    ...(uncommitted > 0 && { uncommitted }),
    succeeded,
    failed,
    ...(expired > 0 && { expired }),
  })
    .map(([phase, tasks]) => `${count(tasks)} ${phase}`)
    .join(', ');
  // A scheduler that is kept in znodes has no id, and its replicas launch its tasks.
  if (state === 'idle' && id === '')
    return {
      activeReplica: 'none, so no task is launched until the program is started again',
      work: `${work}, when a replica was last active`,
    };
  return {
    paused: state === 'paused' ? 'no task is launched until a program starts or submits' : null,
    activeReplica: replicas[0],
    standbys: state === 'running' && replicas.length === 1 ? 'none' : replicas.slice(1),
    work,
    uncommitted:
      uncommitted > 0 ? "these results wait for a replica's withResult, until they are forgotten" : null,
  };
}

/** The settings that differ from their defaults, as fields for `fieldLines`. */
export function settingsFields({ settings }: SchedulerSummary): object {
  if (settings === undefined) return {};
  const { roles, user, gpus, regionAware, maxRunning, taskRetentionMs, lostAfterMs, abandonedAfterMs } =
    settings;
  return {
    roles,
    user,
    gpus: gpus || null,
    regionAware: regionAware || null,
    maxRunning: maxRunning || null,
    taskRetentionMs: taskRetentionMs || null,
    lostAfterMs,
    abandonedAfterMs: abandonedAfterMs || null,
    fitness: settings.fitness.map(({ name }) => name),
    labels: settings.labels,
    url: settings.webuiUrl,
  };
}

const WAIT_COLUMNS: readonly Column[] = [
  { title: 'WAITING', right: true },
  { title: 'SUCH AS' },
  { title: 'REASON' },
];

/** Why tasks wait, after an empty line. The reasons are out of date, and left out, unless the scheduler runs. */
export function waitsTable({ state, progress: { waits } }: SchedulerSummary): string {
  if (state !== 'running' || waits.length === 0) return '';
  const rows = waits.map(({ id, tasks, reason }) => [count(tasks), id, reason]);
  return `\n${table(WAIT_COLUMNS, rows)}`;
}

/** The command line that applies a verb to exactly this scheduler. */
export function schedulerCommand(
  verb: string,
  { name, principal }: Pick<SchedulerSummary, 'name' | 'principal'>,
  ...ids: string[]
): string {
  const flag = principal === '' ? '' : ` --principal ${shellWord(principal)}`;
  const words = [name, ...ids];
  const dashes = words.some((word) => word.startsWith('-')) ? '-- ' : '';
  return printable(`tepui schedulers ${verb}${flag} ${dashes}${words.map(shellWord).join(' ')}`);
}
