import { nextSlice } from '../../../base/offload/index.js';
import type { FrameworkId, TaskId } from '../../../base/primitives/index.js';
import { parseVolumeName } from '../../orchestrator/index.js';
import {
  TASK_STATE,
  type FrameworkView,
  type StateMachine,
  type TaskView,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { agentName } from '../names.js';
import { storedAgentEvents, storedFrameworkEvents } from './cluster-events.js';
import type { TimelineEntry } from './event.js';
import type { TimelineQuery } from './query.js';
import { launchEvent, updateEvent } from './task-events.js';
import { storedWorkloadEvents } from './workload-events.js';

/**
 * The kinds of subject, in the order in which a bare name is looked up. A service precedes its tasks, which share its
 * name.
 */
export const SUBJECT_KINDS = ['service', 'job', 'agent', 'task', 'framework'] as const;

export type SubjectKind = (typeof SUBJECT_KINDS)[number];

export interface TimelineLookup {
  readonly query: TimelineQuery;
  /** The events reconstructed from the state's timestamps, for the time before this master's in-memory history began. */
  readonly stored: readonly TimelineEntry[];
}

const TASKS_PER_STEP = 500;

export function lookUp(
  stateMachine: StateMachine,
  of: SubjectKind,
  { name, framework, notable }: api.TimelineRequest,
  agentTimeoutMs: number,
): TimelineLookup {
  if (of === 'service' || of === 'job') {
    // The events of a volume are those of its service.
    const owner = parseVolumeName(name).name;
    return {
      query: { of, name: owner, notable },
      stored: name.includes('#') ? [] : (storedWorkloadEvents(stateMachine, `${of}/${owner}`) ?? []),
    };
  }
  if (of === 'agent') {
    const agents = stateMachine.agents
      .list()
      .filter(({ agentId, hostname }) =>
        [agentId, hostname, agentName(stateMachine, agentId)].includes(name),
      );
    const ids = [name, ...agents.map(({ agentId }) => agentId)];
    return {
      query: { of, ids, notable },
      stored: agents.flatMap((agent) => storedAgentEvents(stateMachine, agent, agentTimeoutMs)),
    };
  }
  if (of === 'framework') {
    const frameworks = frameworksCalled(stateMachine, name);
    const ids = [name, ...frameworks.map(({ frameworkId }) => frameworkId)];
    return {
      query: { of, ids, notable },
      stored: frameworks.flatMap((one) => storedFrameworkEvents(stateMachine, one)),
    };
  }
  const ids = frameworksCalled(stateMachine, framework).map(({ frameworkId }) => frameworkId);
  const tasks = ids.flatMap((id) => stateMachine.tasks.get(id, name as TaskId) ?? []);
  return {
    query: { of, name, frameworkIds: framework === '' ? null : [framework, ...ids] },
    stored: tasks.flatMap(storedTaskEvents),
  };
}

/** Reconstructs the events of the tasks with this name from the state. It reads every task, so it is the last resort. */
export async function storedEventsOfTasksNamed(
  stateMachine: StateMachine,
  { name, framework }: api.TimelineRequest,
): Promise<TimelineEntry[]> {
  const events: TimelineEntry[] = [];
  let read = 0;
  const ids: FrameworkId[] = frameworksCalled(stateMachine, framework).map(({ frameworkId }) => frameworkId);
  for (const id of ids) {
    for (const completed of [true, false]) {
      for (const task of stateMachine.tasks.listing(id, completed)) {
        if (task?.name === name) events.push(...storedTaskEvents(task));
        if (++read % TASKS_PER_STEP === 0) await nextSlice();
      }
    }
  }
  return events;
}

/** Returns the frameworks with this id or name, or all frameworks if `text` is empty. */
function frameworksCalled(stateMachine: StateMachine, text: string): FrameworkView[] {
  return stateMachine.frameworks
    .list()
    .filter(({ frameworkId, name }) => text === '' || frameworkId === text || name === text);
}

function storedTaskEvents(task: TaskView): TimelineEntry[] {
  return task.state === TASK_STATE.STAGING ? [launchEvent(task)] : [launchEvent(task), updateEvent(task)];
}
