import { constants } from 'node:os';
import { reasonName, taskStateName } from '../../../cluster/master/mesos/index.js';
import {
  NO_REASON,
  TASK_STATE,
  type StateMachine,
  type TaskStateCode,
  type TaskView,
} from '../../../consensus/state/index.js';
import {
  describeCheck,
  mesosCodecs,
  readStatusDetails,
  restartReportOf,
  type RestartReport,
} from '../../../protocol/wire/index.js';
import { ORCHESTRATOR, agentName } from '../names.js';
import { truncateDetail, type TimelineEntry, type EventDescription, type Severity } from './event.js';

const { FAILED, ERROR, LOST, DROPPED, UNREACHABLE, GONE, GONE_BY_OPERATOR, UNKNOWN, RUNNING } = TASK_STATE;

const SEVERITIES: Partial<Record<TaskStateCode, Severity>> = {
  [FAILED]: 'error',
  [ERROR]: 'error',
  [LOST]: 'error',
  [DROPPED]: 'error',
  [GONE]: 'error',
  [UNREACHABLE]: 'warning',
  [GONE_BY_OPERATOR]: 'warning',
  [UNKNOWN]: 'warning',
};

const STATE_WORDS = new Map(
  Object.values(TASK_STATE).map((state) => [state, wordsOf(taskStateName(state), '-')]),
);

/** Turns an enum's name into words: `REASON_AGENT_REMOVED` becomes `agent removed`. */
function wordsOf(name: string, separator: string): string {
  return name.toLowerCase().split('_').slice(1).join(separator);
}

export function stateWord(state: TaskStateCode): string {
  return STATE_WORDS.get(state)!;
}

/** Builds a task's event. All such events have one object shape, since this runs three times for each task. */
function taskEvent(
  task: TaskView,
  [event, detail, severity = 'info']: EventDescription,
  timeMs: number,
  revision: number,
): TimelineEntry {
  const { taskId: id, name, frameworkId, agentId, role, launchedMs } = task;
  return {
    timeMs,
    revision,
    kind: 'task',
    id,
    name,
    event,
    detail,
    severity,
    frameworkId,
    agentId,
    role,
    owner: ownerOf(task),
    launchedMs,
    reason: task.reason,
  };
}

/** Returns the service or job of a task, or an empty string. A sidecar's task is named `SERVICE.CONTAINER`. */
function ownerOf({ frameworkId, name, group, taskId }: TaskView): string {
  if (frameworkId !== ORCHESTRATOR) return '';
  return group === null || group === taskId ? name : name.slice(0, name.lastIndexOf('.'));
}

/** Returns the event of a task's launch. Its detail is filled in only when the event is read. */
export function launchEvent(task: TaskView): TimelineEntry {
  return taskEvent(task, ['launched', ''], task.launchedMs, task.launchedRevision);
}

export function killEvent(stateMachine: StateMachine, task: TaskView): TimelineEntry {
  const why =
    stateMachine.frameworks.get(task.frameworkId)?.status.kind === 'tearing-down'
      ? 'its framework is being removed'
      : stateMachine.agents.get(task.agentId)?.mode.kind === 'draining'
        ? `agent ${agentName(stateMachine, task.agentId)} is draining`
        : restartReport(task)?.down === true
          ? 'its command had ended, and it was waiting to restart'
          : `by ${task.frameworkId === ORCHESTRATOR ? 'the orchestrator' : 'its framework'} or an operator`;
  return taskEvent(task, ['kill-requested', why], stateMachine.clockMs, stateMachine.revision);
}

/** Returns the event of the task's last status update. */
export function updateEvent(task: TaskView): TimelineEntry {
  return taskEvent(task, happeningOf(task), task.stateMs, task.stateRevision);
}

/** Returns the agent's report on restarts of a running task's command, or null. The task's first status update never has one. */
export function restartReport({ frameworkId, state, sequence, status }: TaskView): RestartReport | null {
  if (frameworkId !== ORCHESTRATOR || state !== RUNNING || sequence < 2) return null;
  return restartReportOf(readStatusDetails(mesosCodecs.taskStatus.decode(status)));
}

function happeningOf(task: TaskView): EventDescription {
  const { state, reason, message, exit, status } = task;
  if (restartReport(task)?.down === true) return ['restarting', truncateDetail(message), 'error'];
  const severity = SEVERITIES[state] ?? 'info';
  // Leave out the reason: Mesos gives AGENT_REMOVED for this state, although nobody has removed the agent.
  if (state === UNREACHABLE) return [stateWord(state), truncateDetail(message), severity];
  if (reason === NO_REASON && severity === 'info') return [stateWord(state), truncateDetail(message)];
  const name = reasonName(reason);
  if (state === RUNNING && name === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED') {
    const passes = mesosCodecs.taskStatus.decode(status).healthy === true;
    return passes ? ['healthy', truncateDetail(message)] : ['unhealthy', truncateDetail(message), 'warning'];
  }
  if (state === RUNNING && name === 'REASON_TASK_CHECK_STATUS_UPDATED')
    return [
      'checked',
      `the check now ${describeCheck(mesosCodecs.taskStatus.decode(status).check_status ?? {})}`,
    ];
  // Without a more specific reason, the agent's message is about how the command ended.
  const isPlain = name === null || name === 'REASON_COMMAND_EXECUTOR_FAILED';
  const facts = isPlain ? '' : [wordsOf(name, ' '), ...(exit === null ? [] : [exitWords(exit)])].join(', ');
  const detail = message === '' || facts === '' ? message + facts : `${truncateDetail(message)} (${facts})`;
  return [stateWord(state), facts === '' ? truncateDetail(detail) : detail, severity];
}

function exitWords(exit: NonNullable<TaskView['exit']>): string {
  if ('code' in exit) return `exit code ${exit.code}`;
  return (
    Object.entries(constants.signals).find(([, number]) => number === exit.signal)?.[0] ??
    `signal ${exit.signal}`
  );
}
