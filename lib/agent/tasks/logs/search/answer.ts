// Answers a master's search of task output. The master first asks for the logs' access targets, then names the allowed ones.
import fs from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  MOST_TASKS,
  logOrigin,
  type SearchQuestion,
  type TargetsAnswer,
  type TaskSelector,
} from '../../../../workloads/history/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { SandboxRecord, SandboxRecords } from '../records.js';
import { OutputLog, type SelectedLog } from './output-log.js';
import { LogScan } from './scan.js';

/** The tolerance for a file's mtime, which can lag the clock by one kernel tick. */
const TICK_MS = 20;

export async function answerSearch(
  question: SearchQuestion,
  records: SandboxRecords,
  maxFiles: number,
  signal: AbortSignal,
): Promise<unknown> {
  const { selector } = question;
  const selected = records.all().filter((record) => isSelected(record, selector));
  if (question.step === 'targets') {
    const targets = [...new Set(selected.map(({ fields }) => fields.targets))];
    return { targets, deletedUntilMs: records.deletedUntilMs } satisfies TargetsAnswer;
  }
  const allowed = selected.filter(
    (record) => question.targets.includes(record.fields.targets) && ranSince(record, selector.sinceMs),
  );
  if (question.step === 'lines')
    return new LogScan(question, maxFiles, signal).run(allowed.flatMap((record) => logsOf(record, selector)));
  const tasks: api.SearchedTask[] = [];
  for (const record of allowed.slice(-MOST_TASKS)) {
    const ends: api.StreamEnd[] = [];
    for (const one of record.ended ? [] : logsOf(record, selector)) ends.push(await streamEnd(one));
    tasks.push({ id: record.fields.task, name: record.fields.taskName, on_agent: true, ends });
  }
  return tasks;
}

function isSelected({ fields }: SandboxRecord, { name, isWorkload, frameworkIds }: TaskSelector): boolean {
  if (frameworkIds.length > 0 && !frameworkIds.includes(fields.frameworkId)) return false;
  if (name === '' || name.endsWith('/')) return fields.name.startsWith(name);
  return fields.name === name || (!isWorkload && (fields.task === name || fields.taskName === name));
}

/** Whether the task ran at or after `sinceMs`. A sandbox's mtime is set when its task ends. */
function ranSince({ ended, directory }: SandboxRecord, sinceMs: number): boolean {
  return (
    !ended || (fs.lstatSync(directory, { throwIfNoEntry: false })?.mtimeMs ?? -Infinity) + TICK_MS >= sinceMs
  );
}

function logsOf(
  { id, directory, ended, startedMs, fields: { task, taskName } }: SandboxRecord,
  selector: TaskSelector,
): SelectedLog[] {
  return (['stdout', 'stderr'] as const)
    .filter((stream) => selector.stream === '' || selector.stream === stream)
    .map((stream) => ({
      directory,
      stream,
      origin: logOrigin(id, stream),
      task,
      taskName,
      startedMs: ended ? startedMs : undefined,
    }));
}

async function streamEnd(selected: SelectedLog): Promise<api.StreamEnd> {
  await nextTurn();
  const end = await OutputLog.with(selected, (log) => {
    log.untimedMs = Date.now();
    return log.end();
  }).catch(() => ({ key: '', cursor: '' }));
  return { stream: selected.stream, ...end };
}
