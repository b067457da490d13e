import { signalNumber } from '../../common/platform/signal-names.js';
import type { Ending } from '../processes/processes.js';
import { endingStatus, limitedState } from '../statuses.js';
import type { AgentTaskStatus } from '../../common/types.js';

/** The status of a task that was killed before delivery. In this file, states and reasons are paired as in Mesos. */

export function killedUndeliveredStatus(): AgentTaskStatus {
  const message = 'Killed before delivery to the executor';
  return { state: 'KILLED', source: 'AGENT', reason: 'TASK_KILLED_DURING_LAUNCH', message };
}

export function executorGoneStatus(): AgentTaskStatus {
  const message = 'The executor has exited or is shutting down';
  return { state: 'DROPPED', source: 'AGENT', reason: 'EXECUTOR_TERMINATED', message };
}

export function unauthorizedStatus(problem: string): AgentTaskStatus {
  return failed('CONTAINER_LAUNCH_FAILED', `The executor cannot take this task: ${problem}`);
}

export function neverReceivedStatus(): AgentTaskStatus {
  const message = 'The executor lost its connection to the agent before it received the task';
  return { state: 'DROPPED', source: 'AGENT', reason: 'AGENT_RESTARTED', message };
}

export function agentStoppedStatus(): AgentTaskStatus {
  const message = 'The agent was stopped with its tasks';
  return { state: 'KILLED', source: 'AGENT', reason: 'EXECUTOR_TERMINATED', message };
}

export function registrationTimeoutStatus(limitMs: number): AgentTaskStatus {
  const message = `Executor did not register within ${limitMs / 1000} s`;
  return { state: 'FAILED', source: 'AGENT', reason: 'EXECUTOR_REGISTRATION_TIMEOUT', message };
}

export function reregistrationTimeoutStatus(limitMs: number): AgentTaskStatus {
  const message = `Executor did not reregister within ${limitMs / 1000} s`;
  return { state: 'GONE', source: 'AGENT', reason: 'EXECUTOR_REREGISTRATION_TIMEOUT', message };
}

/** Returns the status of the tasks that are left when their executor ends. */
export function executorEndingStatus(ending: Ending): AgentTaskStatus {
  switch (ending.kind) {
    case 'exited': {
      const { exit, limitation } = ending;
      if (limitation !== undefined)
        return { state: limitedState(limitation), source: 'AGENT', ...limitation };
      const how = 'signal' in exit ? `signal ${exit.signal}` : `exit status ${exit.exitCode}`;
      return failed('EXECUTOR_TERMINATED', `Executor terminated with ${how}`);
    }
    case 'cancelled':
      return failed('EXECUTOR_TERMINATED', 'Executor was shut down before it started');
    case 'not-started':
      return failed('CONTAINER_LAUNCH_FAILED', `Executor cannot be started: ${ending.message}`);
    case 'unrunnable':
      return failed('CONTAINER_LAUNCH_FAILED', `Executor cannot be started: ${ending.problem}`);
    case 'lost':
    case 'unrecorded':
      return endingStatus(ending);
  }
}

/** Returns the status as waitpid(2) reports it, or null if the process never started or its exit is unknown. */
export function waitStatusOf(ending: Ending): number | null {
  if (ending.kind !== 'exited') return null;
  const { exit } = ending;
  return 'signal' in exit ? (signalNumber(exit.signal) ?? null) : exit.exitCode << 8;
}

function failed(reason: 'EXECUTOR_TERMINATED' | 'CONTAINER_LAUNCH_FAILED', message: string): AgentTaskStatus {
  return { state: 'FAILED', source: 'AGENT', reason, message };
}
