// Converts what the masters say about a task to the SDK's types.
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { TaskState } from '../framework/mesos.js';
import { refusalError } from '../tree/channel.js';
import type { ListedTask, ListedTaskState, TaskResult, TaskValue } from './types.js';

class ReturnedValue implements TaskValue {
  readonly data: Uint8Array;
  readonly #id: string;

  constructor(id: string, data: Uint8Array) {
    this.#id = id;
    this.data = data;
  }

  text(): string {
    return Buffer.from(this.data.buffer, this.data.byteOffset, this.data.length).toString();
  }

  json(): unknown {
    try {
      return JSON.parse(this.text());
    } catch (cause) {
      const message = `the value of task ${JSON.stringify(this.#id)} is not JSON (${this.data.length} bytes); read it with text()`;
      throw new TepuiError('MALFORMED', message, { cause });
    }
  }
}

export function resultOf(task: api.ScheduledTaskInfo): TaskResult {
  const { id, value } = task;
  return {
    id,
    state: task.state as TaskState,
    attempts: task.attempts,
    taskId: task.task_id,
    agentId: task.agent_id,
    hostname: task.hostname,
    exitCode: task.exit_code ?? null,
    reason: task.reason,
    message: task.message,
    cancelled: task.cancelled,
    // A copy, so that a small value does not keep its whole reply in memory.
    value: value === undefined ? null : new ReturnedValue(id, new Uint8Array(value)),
    stderr: task.stderr,
    outputs: task.outputs,
  };
}

/** Returns the error with which `run` rejects, or null for a success. */
export function failureOf(task: api.ScheduledTaskInfo): TepuiError | null {
  if (task.error === undefined) return null;
  const { code, message } = refusalError(task.error);
  if (task.phase === 'UNKNOWN' || task.phase === 'EXPIRED')
    return new TepuiError(code, message, { fields: { id: task.id } });
  const notDone = task.attempts === 0;
  return new TepuiError(code, message, { fields: { ...resultOf(task) }, notDone, inDoubt: !notDone });
}

export function listedTaskOf(task: api.ScheduledTaskInfo): ListedTask {
  return {
    id: task.id,
    state: task.phase.toLowerCase() as ListedTaskState,
    name: task.name,
    command: task.command,
    submitter: task.submitter,
    attempts: task.attempts,
    taskId: task.task_id,
    agentId: task.agent_id,
    hostname: task.hostname,
    exitCode: task.exit_code ?? null,
    message: task.message,
    cancelled: task.cancelled,
    outputs: task.outputs,
    submittedMs: task.submitted_ms,
    startedMs: task.started_ms,
    endedMs: task.ended_ms,
  };
}
