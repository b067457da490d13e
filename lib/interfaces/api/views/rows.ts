import type { AgentId, FrameworkId } from '../../../base/primitives/index.js';
import { reasonName, taskStateName } from '../../../cluster/master/mesos/index.js';
import { quantityOf, type Resources } from '../../../base/resources/index.js';
import {
  TASK_STATE,
  agentName,
  type StateMachine,
  type TaskStateCode,
  type TaskView,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';

const PHASES: ReadonlyMap<TaskStateCode, string> = new Map([
  [TASK_STATE.STAGING, 'starting'],
  [TASK_STATE.STARTING, 'starting'],
  [TASK_STATE.RUNNING, 'running'],
  [TASK_STATE.KILLING, 'running'],
  [TASK_STATE.UNREACHABLE, 'unreachable'],
  [TASK_STATE.FINISHED, 'finished'],
  [TASK_STATE.KILLED, 'killed'],
]);

/** A task that was killed after its command had failed, while it waited for a restart, counts as failed. */
export function phaseOf({ state, reason }: TaskView): string {
  if (state === TASK_STATE.KILLED && reasonName(reason) === 'REASON_COMMAND_EXECUTOR_FAILED') return 'failed';
  return PHASES.get(state) ?? 'failed';
}

/** The sum of the parts, in CPUs and megabytes. */
export function amountsOf(...parts: Resources[]): api.Amounts {
  const sum = (name: string): number =>
    parts.reduce((total, part) => total + quantityOf(part, name), 0) / 1000;
  return { cpus: sum('cpus'), mem_mb: sum('mem'), disk_mb: sum('disk'), gpus: sum('gpus') };
}

export function agentNameById({ agents }: StateMachine, agentId: AgentId): string {
  const agent = agents.get(agentId);
  return agent === null ? '' : agentName(agent);
}

export function frameworkName({ frameworks }: StateMachine, frameworkId: FrameworkId): string {
  return frameworks.get(frameworkId)?.name ?? '';
}

export function taskRow(stateMachine: StateMachine, task: TaskView): api.TaskRow {
  return {
    id: task.taskId,
    name: task.name,
    framework_id: task.frameworkId,
    framework_name: frameworkName(stateMachine, task.frameworkId),
    agent_id: task.agentId,
    agent_name: agentNameById(stateMachine, task.agentId),
    role: task.role,
    state: taskStateName(task.state),
    phase: phaseOf(task),
    resources: amountsOf(task.resources),
    launched_at_ms: task.launchedMs,
    changed_at_ms: task.stateMs,
  };
}
