/** What the commands print about a scheduler's tasks. Submitters and tasks chose every text in it. */
import { formatAge, formatDuration, formatSize } from '../../../base/primitives/index.js';
import type { ScheduledTaskRecord } from '../../../client/index.js';
import { safeLines } from '../logs/safe-text.js';
import { fieldLines } from '../nouns.js';
import { table, type Column } from '../table.js';

const COLUMNS: readonly Column[] = [
  { title: 'TASK' },
  { title: 'STATE' },
  { title: 'ATTEMPTS', right: true },
  { title: 'HOST', optional: true },
  { title: 'AGE', right: true },
  { title: 'TOOK', right: true, optional: true },
  { title: 'NAME', optional: true },
  { title: 'MESSAGE', optional: true },
];
const OUTPUT_COLUMNS: readonly Column[] = [{ title: 'OUTPUT' }, { title: 'SIZE', right: true }];
const CELL_CHARACTERS = 100;

export function taskTable(tasks: readonly ScheduledTaskRecord[], nowMs: number): string {
  const rows = tasks.map((task) => {
    const { id, name, state, attempts, hostname, submittedMs, message } = task;
    const age = submittedMs === 0 ? '-' : formatAge(nowMs - submittedMs);
    const remark = state === 'succeeded' ? '' : task.cancelled ? 'cancelled' : shortened(message);
    return [
      id,
      state,
      String(attempts),
      hostname,
      age,
      took(task),
      name === id ? '' : shortened(name),
      remark,
    ];
  });
  return table(COLUMNS, rows);
}

export function taskDetails(task: ScheduledTaskRecord): string {
  const { id, name, state, command, submitter, attempts, taskId, hostname, attemptState, reason } = task;
  const { message, exitCode, cancelled, value, stderr } = task;
  const fields = fieldLines({
    id,
    name: name === id ? '' : name,
    state,
    cancelled: cancelled || null,
    command,
    submitter,
    submittedAtMs: task.submittedMs || null,
    attempts,
    lastAttempt: taskId && `${taskId} on ${hostname}`,
    took: took(task),
    endedAs: state === 'succeeded' ? '' : [attemptState, reason].filter(Boolean).join(', '),
    exitCode,
    message,
    notShown: task.unreadable?.message ?? '',
  });
  const outputs = Object.entries(task.outputs).map(([path, { size, directory }]) => [
    directory ? `${path}/` : path,
    formatSize(size),
  ]);
  return [
    fields,
    ...(value === null ? [] : [block('value', value)]),
    ...(stderr === '' ? [] : [block('end of stderr', Buffer.from(stderr))]),
    ...(outputs.length === 0 ? [] : [table(OUTPUT_COLUMNS, outputs)]),
  ].join('\n');
}

/** Returns a task as `--json` prints it. Only a single task has its value and its standard error. */
export function taskJson(
  { value, stderr, unreadable, ...task }: ScheduledTaskRecord,
  isSingle: boolean,
): object {
  if (!isSingle) return task;
  const bytes = value && Buffer.from(value);
  return {
    ...task,
    value: bytes?.toString() ?? null,
    valueBase64: bytes?.toString('base64') ?? null,
    stderr,
    unreadable: unreadable?.message ?? null,
  };
}

function shortened(text: string): string {
  return text.length > CELL_CHARACTERS ? `${text.slice(0, CELL_CHARACTERS)}…` : text;
}

function took({ startedMs, endedMs }: ScheduledTaskRecord): string {
  return startedMs === 0 || endedMs < startedMs ? '' : formatDuration(endedMs - startedMs);
}

/** The lines are indented, so that none can pass for one of the command's own. */
function block(title: string, data: Uint8Array): string {
  const lines = Buffer.from(data).toString().trimEnd().split('\n');
  const safe = lines.flatMap((line) => safeLines(Buffer.from(line), false));
  return `${title}:\n${safe.map((line) => `  ${line}\n`).join('')}`;
}
