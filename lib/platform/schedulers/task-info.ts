// Describes a scheduler's tasks to clients.
import { TepuiError, shellLine, withoutEscapes } from '../../base/primitives/index.js';
import { apiRefusal, type api } from '../../protocol/wire/index.js';
import type { SchedulerHead, StoredTask, TaskRecord } from './records.js';

const COMMAND_CHARACTERS = 200;
const LABEL_CHARACTERS = 200;
/** How much of the standard error a failure's message shows. */
const STDERR_LINES = 10;
const STDERR_CHARACTERS = 1_000;
const STORED_FAILURE = '. This is a stored result; to run the work again, forget the task or use a new id';

const NO_TASK: Omit<api.ScheduledTaskInfo, 'id'> = {
  phase: 'UNKNOWN',
  order: 0,
  attempts: 0,
  task_id: '',
  framework_id: '',
  agent_id: '',
  hostname: '',
  state: '',
  reason: '',
  message: '',
  cancelled: false,
  stderr: '',
  outputs: {},
  name: '',
  command: '',
  submitter: '',
  submitted_ms: 0,
  started_ms: 0,
  ended_ms: 0,
};

export interface InfoOptions {
  /** Whether the caller may see commands, values, errors and files. */
  readonly seesContent: boolean;
  /** The task's value, standard error and outputs, with the first two inline. Absent in a listing. */
  readonly products?: api.TaskProducts | undefined;
  /** Whether the task had ended before the caller asked for it. */
  readonly isStored?: boolean;
}

export function unknownTask(head: Pick<SchedulerHead, 'name'>, id: string): TepuiError {
  return new TepuiError('UNKNOWN_TASK', `scheduler ${head.name} has no task ${JSON.stringify(id)}`);
}

export function unknownTaskInfo(head: SchedulerHead, id: string): api.ScheduledTaskInfo {
  return { ...NO_TASK, id, error: apiRefusal(unknownTask(head, id)) };
}

export function taskInfo({ id, phase, record }: StoredTask, options: InfoOptions): api.ScheduledTaskInfo {
  const { order, ended_ms: endedMs } = record;
  if (phase === 'EXPIRED') {
    const message = `task ${JSON.stringify(id)} has run, and its result has expired; to run the work again, forget the task or use a new id`;
    const error = apiRefusal(new TepuiError('RESULT_EXPIRED', message));
    return { ...NO_TASK, id, phase, order, ended_ms: endedMs, error };
  }
  const { spec, agent, outcome } = record;
  const { seesContent, isStored = false } = options;
  const products = seesContent ? options.products : undefined;
  const stderr = products === undefined ? '' : Buffer.from(products.stderr).toString();
  const info: { -readonly [K in keyof api.ScheduledTaskInfo]: api.ScheduledTaskInfo[K] } = {
    id,
    phase,
    order,
    attempts: record.attempts,
    task_id: record.task_id,
    framework_id: record.framework_id,
    agent_id: agent?.id ?? '',
    hostname: agent?.hostname ?? '',
    state: outcome?.state ?? '',
    reason: outcome?.reason ?? '',
    message: outcome?.message ?? '',
    cancelled: record.cancelled,
    stderr,
    outputs: (seesContent && record.produced?.outputs) || {},
    name: spec.name,
    command: seesContent ? commandOf(spec) : '',
    submitter: record.origin.principal,
    submitted_ms: record.submitted_ms,
    started_ms: record.started_ms,
    ended_ms: endedMs,
  };
  if (outcome?.exit_code !== undefined) info.exit_code = outcome.exit_code;
  if (products?.value !== undefined) info.value = products.value;
  if (phase === 'FAILED') info.error = failureOf(record, isStored ? STORED_FAILURE : '', stderr);
  else if (!seesContent && hasProducts(options.products)) {
    const message = `the value and outputs of task ${JSON.stringify(id)} need the action framework.call or sandbox.read`;
    info.error = apiRefusal(new TepuiError('PERMISSION_DENIED', message));
  }
  return info;
}

function hasProducts(products: api.TaskProducts | undefined): boolean {
  return (products?.value ?? products?.value_file ?? Object.keys(products?.outputs ?? {})[0]) !== undefined;
}

function commandOf({ shell, arguments: argv, image }: api.ScheduledTask): string {
  const words = argv.slice(0, COMMAND_CHARACTERS).map((word) => word.slice(0, COMMAND_CHARACTERS));
  return (shell || shellLine(words) || image).slice(0, COMMAND_CHARACTERS);
}

/** Describes how the latest attempt failed, as in `TASK_FAILED on node-1: Command exited with status 3`. */
export function describeFailure({ outcome, agent }: TaskRecord): string {
  const cause = (outcome!.message || outcome!.reason).replaceAll(/\s+/g, ' ');
  return `${outcome!.state}${agent ? ` on ${agent.hostname}` : ''}${cause && `: ${cause}`}`;
}

/** Names a task in a message, by whichever of its id and its name it has. */
export function taskLabel({ id, name }: Pick<api.ScheduledTask, 'id' | 'name'>): string {
  const [first, second] = [...new Set([id, name])]
    .filter(Boolean)
    .map((text) => JSON.stringify(text.slice(0, LABEL_CHARACTERS)));
  return first === undefined
    ? 'a task without an id'
    : `task ${first}${second === undefined ? '' : ` (${second})`}`;
}

function missingProgramHint({ arguments: [program = ''], inputs }: api.ScheduledTask): string {
  if (Object.hasOwn(inputs, program) && !program.includes('/'))
    return '; to run an input, put ./ before its name';
  if (/\s/.test(program)) return '; the first word must be a program, so give a command line to sh -c';
  return '; the agent lacks this program, or the interpreter that its first line names, as with Windows line ends';
}

function failureOf(record: TaskRecord, remark: string, stderr: string): api.Refusal {
  const { spec, cancelled, attempts, task_id: taskId, outcome } = record;
  const what = cancelled
    ? 'was cancelled'
    : outcome!.state === 'TASK_ERROR'
      ? `was not launched: ${outcome!.message}${outcome!.message.endsWith('ENOENT') ? missingProgramHint(spec) : ''}`
      : `failed in attempt ${attempts} (${taskId}) with ${describeFailure(record)}`;
  const lines = withoutEscapes(stderr).trimEnd().split('\n').slice(-STDERR_LINES);
  const end = cancelled
    ? ''
    : lines
        .join('\n')
        .slice(-STDERR_CHARACTERS)
        .replaceAll(/[^\P{Cc}\n\t]/gu, '');
  const message = `${taskLabel(spec)} ${what}${remark}${end && `. Its standard error ends with:\n${end}`}`;
  return apiRefusal(new TepuiError('TASK_FAILED', message, { notDone: attempts === 0 }));
}
