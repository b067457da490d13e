// Restarts in place travel as labels, which masters of every release store and pass on.
import type * as mesos from './index.js';

/** On the TaskInfo of a service's task. Agents ignore it on the tasks of other frameworks. */
export const RESTART_POLICY_LABEL = 'tepui.restart';
/** See `Register.protocol` in agent.proto. */
export const PROTOCOL_OF_RESTARTS = 2;

const [COUNT, DOWN, MESSAGE, EXIT_STATUS, DUE] = [
  'tepui.restarts',
  'tepui.down',
  'tepui.last_exit',
  'tepui.last_exit_status',
  'tepui.restart_at_ms',
];
/** Characters. Masters keep a task's last status only if it is small. */
const LONGEST_MESSAGE = 300;

/** How the agent restarts a task's process. */
export interface RestartPolicy {
  /** The wait after the second failure in a row. */
  readonly delayMs: number;
  readonly factor: number;
  readonly maxDelayMs: number;
  /** Exit status 0 ends the task. */
  readonly mayFinish: boolean;
  /** A second copy of the instance would do harm. */
  readonly stateful: boolean;
}

/** What a task's status says once its process has ended at least once. */
export interface RestartReport {
  /** It rises when the process ends, not when the next one starts. */
  readonly count: number;
  /** The task has no process now. */
  readonly down: boolean;
  /** How the process last ended, in the words of a terminal status. */
  readonly message: string;
  /** Only if it exited by itself, and not of a signal. */
  readonly exitStatus?: number;
  /** While it is down and backs off: when it starts again, by the agent's clock. */
  readonly dueMs?: number;
}

export function restartPolicyLabel(policy: RestartPolicy): mesos.Label {
  return { key: RESTART_POLICY_LABEL, value: JSON.stringify(policy) };
}

/** Null if the task has none, or if the label is a user's that an earlier release passed on. */
export function findRestartPolicy({ labels }: Pick<mesos.TaskInfo, 'labels'>): RestartPolicy | null {
  try {
    const given = JSON.parse(labelValue(labels, RESTART_POLICY_LABEL) ?? '{}') as RestartPolicy;
    const { delayMs, factor, maxDelayMs, mayFinish, stateful } = given;
    if (![delayMs, factor, maxDelayMs].every(Number.isFinite)) return null;
    return { delayMs, factor, maxDelayMs, mayFinish, stateful };
  } catch {
    return null;
  }
}

export function restartReportLabels({
  count,
  down,
  message,
  exitStatus,
  dueMs,
}: RestartReport): mesos.Labels {
  return {
    labels: [
      { key: COUNT, value: String(count) },
      { key: DOWN, value: String(down) },
      { key: MESSAGE, value: Array.from(message).slice(0, LONGEST_MESSAGE).join('') },
      ...(exitStatus === undefined ? [] : [{ key: EXIT_STATUS, value: String(exitStatus) }]),
      ...(dueMs === undefined ? [] : [{ key: DUE, value: String(Math.round(dueMs)) }]),
    ],
  };
}

export function findRestartReport({ labels }: Pick<mesos.TaskStatus, 'labels'>): RestartReport | null {
  const count = Number(labelValue(labels, COUNT));
  if (!Number.isSafeInteger(count)) return null;
  const exitStatus = Number(labelValue(labels, EXIT_STATUS));
  const dueMs = Number(labelValue(labels, DUE));
  return {
    count,
    down: labelValue(labels, DOWN) === 'true',
    message: labelValue(labels, MESSAGE) ?? '',
    ...(Number.isSafeInteger(exitStatus) && { exitStatus }),
    ...(Number.isSafeInteger(dueMs) && { dueMs }),
  };
}

function labelValue(labels: mesos.Labels | undefined, name: string): string | undefined {
  return labels?.labels?.find(({ key }) => key === name)?.value;
}
