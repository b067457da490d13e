// Converts the policy and the report of in-place task restarts between their protobuf messages and the form that agents
// store in their logs.
import type * as api from '../generated/tepui.js';

/**
 * A restart's message is truncated to this many characters, because masters keep a task's last status only if it is
 * small.
 */
const LONGEST_MESSAGE = 300;

/** How an agent restarts a task in place. `TaskLaunch.Restart` in launch.proto documents the fields. */
export interface RestartPolicy {
  readonly delayMs: number;
  readonly factor: number;
  readonly maxDelayMs: number;
  readonly mayFinish: boolean;
  readonly stateful: boolean;
  readonly maxRestarts?: number;
}

/**
 * An agent's report on the in-place restarts of a task. `StatusDetails.Restarts` in launch.proto documents the fields.
 */
export interface RestartReport {
  readonly count: number;
  readonly down: boolean;
  readonly message: string;
  readonly exitStatus?: number;
  readonly dueMs?: number;
}

export function restartPolicyOf({ restart }: api.TaskLaunch): RestartPolicy | null {
  if (restart === undefined) return null;
  const { delay_ms: delayMs, factor, max_delay_ms: maxDelayMs, may_finish: mayFinish, stateful } = restart;
  const limit = restart.max_restarts !== undefined && { maxRestarts: restart.max_restarts };
  return { delayMs, factor, maxDelayMs, mayFinish, stateful, ...limit };
}

export function restartReportOf({ restarts }: api.StatusDetails): RestartReport | null {
  if (restarts === undefined) return null;
  const { count, down, message, exit_status: exitStatus, due_ms: dueMs } = restarts;
  return {
    count,
    down,
    message,
    ...(exitStatus !== undefined && { exitStatus }),
    ...(dueMs !== undefined && { dueMs }),
  };
}

export function restartsMessage(report: RestartReport): api.StatusDetailsRestarts {
  const { count, down, message, exitStatus, dueMs } = report;
  return {
    count,
    down,
    message: Array.from(message).slice(0, LONGEST_MESSAGE).join(''),
    ...(exitStatus !== undefined && { exit_status: exitStatus }),
    ...(dueMs !== undefined && { due_ms: Math.round(dueMs) }),
  };
}
