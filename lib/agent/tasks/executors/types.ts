import type { TaskId } from '../../../base/primitives/index.js';
import type { ExecutorToRun, AgentTaskState } from '../../common/types.js';

/** What the agent sends to an executor. `control/api/executor-events.ts` turns it into Mesos's messages. */
export type ExecutorEvent =
  | { readonly kind: 'subscribed'; readonly executor: ExecutorToRun; readonly containerId: string }
  /** `taskInfo` is the task's TaskInfo, as base64 of protobuf. */
  | { readonly kind: 'launch'; readonly taskInfo: string }
  /** `graceMs` is null if the task's own kill policy applies. */
  | { readonly kind: 'kill'; readonly taskId: TaskId; readonly graceMs: number | null }
  | { readonly kind: 'acknowledged'; readonly taskId: TaskId; readonly uuid: string }
  | { readonly kind: 'message'; readonly data: Uint8Array }
  | { readonly kind: 'shutdown' };

/** The stream of events to one executor, which is the HTTP response to its SUBSCRIBE call. */
export interface AgentEventStream {
  send(event: ExecutorEvent): void;
  close(): void;
}

/** A status update from an executor, valid and within the masters' limits. */
export interface ExecutorUpdate {
  readonly taskId: TaskId;
  readonly state: AgentTaskState;
  /** The update's uuid: 16 bytes as hexadecimal. */
  readonly uuid: string;
  /** The whole TaskStatus: protobuf as base64. */
  readonly encoded: string;
}

/** The unacknowledged tasks and updates that an executor lists in its SUBSCRIBE. */
export interface Unacknowledged {
  readonly tasks: readonly TaskId[];
  readonly updates: readonly ExecutorUpdate[];
}

export interface ExecutorTiming {
  /** The time allowed from the start of an executor's process to its SUBSCRIBE. */
  readonly registrationTimeoutMs: number;
  /** The time allowed from an agent's restart to an executor's next SUBSCRIBE. */
  readonly reregistrationTimeoutMs: number;
  /** The time from SHUTDOWN to SIGKILL, unless the ExecutorInfo has a `shutdown_grace_period`. */
  readonly shutdownGraceMs: number;
}

/** Mesos's defaults, except for re-registration: Mesos waits only 2 s, but pymesos backs off for up to 15 s. */
export const EXECUTOR_TIMING: ExecutorTiming = {
  registrationTimeoutMs: 60_000,
  reregistrationTimeoutMs: 30_000,
  shutdownGraceMs: 5000,
};
