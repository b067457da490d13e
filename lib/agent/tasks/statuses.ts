import type { RestartState } from './checkpoint/model.js';
import type { Limitation, LossReason } from './supervisor/port.js';
import type { Exit, PullReport, AgentTaskStatus } from '../common/types.js';
import type { Ending } from './processes/processes.js';

/** The status of a command that is starting. In this file, states and reasons are paired as in Mesos. */

export function startingStatus(): AgentTaskStatus {
  return { state: 'STARTING', source: 'EXECUTOR', message: 'Starting the command' };
}

export function preparedStatus(launcherKey: string | undefined): AgentTaskStatus {
  return {
    state: 'STARTING',
    source: 'AGENT',
    message: 'Prepared; waiting for the other ranks',
    prepared: { launcherKey },
  };
}

export function fetchStatus(bytes: number | null): AgentTaskStatus {
  if (bytes === null) return { state: 'STARTING', source: 'AGENT', message: 'Fetched its files' };
  const megabytes = Math.floor(bytes / 2 ** 20);
  const amount = megabytes > 0 ? `: ${megabytes} MB downloaded` : '';
  return pullStatus({ message: `Fetching its software and files${amount}`, steps: megabytes });
}

export function pullStatus(report: PullReport | null): AgentTaskStatus {
  if (report === null) return { state: 'STARTING', source: 'AGENT', message: 'Pulled its image' };
  return { state: 'STARTING', source: 'AGENT', message: report.message, pullSteps: report.steps };
}

export function volumeWaitStatus(volumeId: string, user: string): AgentTaskStatus {
  return {
    state: 'STARTING',
    source: 'AGENT',
    message: `Waiting for volume ${volumeId}, which ${user} still uses`,
  };
}

export function volumeBusyStatus(volumeId: string, user: string, waitedMs: number): AgentTaskStatus {
  return {
    state: 'FAILED',
    source: 'AGENT',
    reason: 'CONTAINER_LAUNCH_FAILED',
    message: `Volume ${volumeId} is still used by ${user} after ${waitedMs / 1000} s; stop that on its agent, and launch again`,
  };
}

export function killingStatus(): AgentTaskStatus {
  return { state: 'KILLING', source: 'EXECUTOR', message: 'Killing the command' };
}

export function runningStatus(): AgentTaskStatus {
  return { state: 'RUNNING', source: 'EXECUTOR', message: 'Command started' };
}

export function downStatus({ message, waitMs }: RestartState): AgentTaskStatus {
  const when = waitMs === 0 ? 'now' : `after ${waitMs / 1000} s`;
  return {
    state: 'RUNNING',
    source: 'EXECUTOR',
    message: `${message}; restarting ${when}`,
    results: { healthy: false },
  };
}

export function restartedStatus({ count }: RestartState): AgentTaskStatus {
  return { state: 'RUNNING', source: 'EXECUTOR', message: `Command started again (restart ${count})` };
}

/**
 * The status of a task that was killed while waiting to restart. Its `reason` distinguishes it from a kill of a running
 * process.
 */
export function killedWhileDownStatus({ message }: RestartState): AgentTaskStatus {
  return {
    state: 'KILLED',
    source: 'EXECUTOR',
    reason: 'COMMAND_EXECUTOR_FAILED',
    message: `${message}; the task was stopped while it waited to restart`,
  };
}

function unrunnableStatus(problem: string): AgentTaskStatus {
  return { state: 'ERROR', source: 'AGENT', reason: 'TASK_INVALID', message: problem };
}

export function overLimitStatus(limit: number): AgentTaskStatus {
  return {
    state: 'FAILED',
    source: 'AGENT',
    reason: 'CONTAINER_LAUNCH_FAILED',
    message: `The agent already has ${limit} tasks, its limit`,
  };
}

export function agentFaultStatus(fault: string): AgentTaskStatus {
  const message = `The agent cannot start tasks: ${fault}`;
  return { state: 'FAILED', source: 'AGENT', reason: 'CONTAINER_LAUNCH_FAILED', message };
}

export function killedUnstartedStatus(): AgentTaskStatus {
  return {
    state: 'KILLED',
    source: 'AGENT',
    reason: 'TASK_KILLED_DURING_LAUNCH',
    message: 'Killed before the command was started',
  };
}

export function withShutdownCause(own: AgentTaskStatus): AgentTaskStatus {
  if (own.state !== 'KILLED') return own;
  return { ...own, reason: 'AGENT_DRAINING', message: `The host shut down. ${own.message}` };
}

/** Adds the failure of a pod's executor to the status of a task that was killed because of it. */
export function withPodFailure(own: AgentTaskStatus, failure: AgentTaskStatus | null): AgentTaskStatus {
  if (failure === null || own.state !== 'KILLED') return own;
  if (own.reason === 'TASK_KILLED_DURING_LAUNCH') return failure;
  return { ...own, message: `${failure.message}. ${own.message}` };
}

/** The status of a task that ran, but of which the task supervisor has no record, as after its journal was deleted. */
function unheldStatus(): AgentTaskStatus {
  return {
    state: 'FAILED',
    source: 'AGENT',
    reason: 'EXECUTOR_TERMINATED',
    message: 'The task supervisor has no record of the task; how it ended is unknown',
  };
}

export function endingStatus(outcome: Ending): AgentTaskStatus {
  if ('limitation' in outcome && outcome.limitation.reason === 'TASK_HEALTH_CHECK_STATUS_UPDATED') {
    const { limitation, ...plain } = outcome;
    const status = endingStatus(plain);
    return { ...status, message: `${limitation.message}. ${status.message}`, results: { healthy: false } };
  }
  switch (outcome.kind) {
    case 'exited':
      return outcome.limitation === undefined
        ? exitedStatus(outcome.exit, outcome.killed, outcome.startFailure)
        : limitedStatus(outcome.exit, outcome.limitation);
    case 'not-started':
      return notStartedStatus(outcome.code, outcome.message);
    case 'cancelled':
      return killedUnstartedStatus();
    case 'lost':
      return lostStatus(outcome);
    case 'unrunnable':
      return unrunnableStatus(outcome.problem);
    case 'unrecorded':
      return unheldStatus();
  }
}

/** Returns the status of a task killed at a limit. As in Mesos, its source is EXECUTOR for the completion time, else AGENT. */
function limitedStatus(exit: Exit, limitation: Limitation): AgentTaskStatus {
  const source = limitation.reason === 'MAX_COMPLETION_TIME_REACHED' ? 'EXECUTOR' : 'AGENT';
  return { state: limitedState(limitation), source, ...limitation, exit };
}

/** Returns GONE for a preempted task, which did nothing wrong, and FAILED for all other limitations. */
export function limitedState({ reason }: Limitation): AgentTaskStatus['state'] {
  return reason === 'CONTAINER_PREEMPTED' ? 'GONE' : 'FAILED';
}

function exitedStatus(exit: Exit, killed: boolean, startFailure?: string): AgentTaskStatus {
  const how =
    'signal' in exit
      ? `Command terminated with signal ${exit.signal}`
      : `Command exited with status ${exit.exitCode}`;
  const message = startFailure === undefined ? how : `Command cannot be started: ${startFailure}`;
  if (killed) return { state: 'KILLED', source: 'EXECUTOR', message, exit };
  if ('exitCode' in exit && exit.exitCode === 0)
    return { state: 'FINISHED', source: 'EXECUTOR', message, exit };
  return { state: 'FAILED', source: 'EXECUTOR', reason: 'COMMAND_EXECUTOR_FAILED', message, exit };
}

/** The errors of execve(2) for which the task's spec is to blame. They give TASK_ERROR, and all others TASK_FAILED. */
const SPEC_ERRORS = new Set([
  'E2BIG',
  'EACCES',
  'EINVAL',
  'EISDIR',
  'ELOOP',
  'ENAMETOOLONG',
  'ENOENT',
  'ENOEXEC',
  'ENOTDIR',
  'ERR_INVALID_ARG_VALUE',
]);

function notStartedStatus(code: string, detail: string): AgentTaskStatus {
  const message = `Command cannot be started: ${detail}`;
  return SPEC_ERRORS.has(code)
    ? { state: 'ERROR', source: 'AGENT', reason: 'TASK_INVALID', message }
    : { state: 'FAILED', source: 'AGENT', reason: 'CONTAINER_LAUNCH_FAILED', message };
}

const LOSSES: Readonly<Record<LossReason, Pick<AgentTaskStatus, 'reason' | 'message'>>> = {
  'holder-died': {
    reason: 'EXECUTOR_TERMINATED',
    message: 'Command exited with an unknown status, since its task supervisor died',
  },
  rebooted: {
    reason: 'AGENT_RESTARTED',
    message: 'The host restarted; the task was lost with it',
  },
  'start-unknown': {
    reason: 'CONTAINER_LAUNCH_FAILED',
    message: 'A crash interrupted the start: unknown whether it ran; it is not started again',
  },
};

function lostStatus({ reason, killed, limitation }: Ending & { readonly kind: 'lost' }): AgentTaskStatus {
  if (limitation !== undefined) return { state: limitedState(limitation), source: 'AGENT', ...limitation };
  return { state: killed === true ? 'KILLED' : 'FAILED', source: 'AGENT', ...LOSSES[reason] };
}
