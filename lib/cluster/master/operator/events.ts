// Translates the state machine's events into the events of the operator API's SUBSCRIBE stream.
import { equalBytes } from '../../../base/primitives/index.js';
import type { StateMachine, StateEvent } from '../../../consensus/state/index.js';
import { withoutProducts, type master, type mesos } from '../../../protocol/wire/index.js';
import { taskStateName } from '../mesos/index.js';
import { updateStatus } from '../scheduler/statuses.js';
import type { OperatorView } from './cluster-view.js';
import { agentMessage, frameworkInfo, frameworkMessage } from './messages.js';
import { latestStatus, launchedTask } from './task-messages.js';

type TaskUpdated = Extract<StateEvent, { readonly kind: 'task-updated' }>;

/**
 * Returns the operator API's event for a state event. Returns null if Mesos has no such event, if the caller may not
 * see its subject, or if the subject has since left the state. The details come from the current state, and not from
 * the time of the event.
 */
export function operatorEventOf(cluster: OperatorView, event: StateEvent): master.Event | null {
  const { stateMachine } = cluster;
  switch (event.kind) {
    case 'task-launched': {
      const task = stateMachine.tasks.get(event.frameworkId, event.taskId);
      return task && cluster.seesTask(task)
        ? { type: 'TASK_ADDED', task_added: { task: launchedTask(task) } }
        : null;
    }
    case 'task-updated': {
      if (!seesUpdate(cluster, event)) return null;
      const status = statusOf(stateMachine, event);
      const framework_id = { value: event.frameworkId };
      return { type: 'TASK_UPDATED', task_updated: { framework_id, status, state: status.state } };
    }
    case 'agent-registered': {
      const view = event.again && !event.returned ? null : stateMachine.agents.get(event.agentId);
      const agent = view && cluster.agent(view);
      return (
        agent && {
          type: 'AGENT_ADDED',
          agent_added: { agent: agentMessage(cluster, agent, cluster.heldOnAgent(agent.agentId)) },
        }
      );
    }
    case 'agent-unreachable':
    case 'agent-removed':
      if (!cluster.access.allows('agent.read')) return null;
      return { type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: event.agentId } } };
    case 'framework-subscribed':
    case 'framework-updated':
    case 'framework-disconnected': {
      const view = stateMachine.frameworks.get(event.frameworkId);
      if (view === null || !cluster.seesFramework(view)) return null;
      // Report only quantities, because the exact resources would need a pass over all of the framework's tasks.
      const held = stateMachine.frameworks
        .allocated(event.frameworkId)
        .filter(({ role }) => cluster.seesRole(role))
        .map(({ role, allocated }) => ({ role, resources: allocated }));
      // Mesos's events always have `unregistered_time`, so default it to 0.
      const framework = { unregistered_time: { nanoseconds: '0' }, ...frameworkMessage(cluster, view, held) };
      return event.kind === 'framework-subscribed' && !event.again
        ? { type: 'FRAMEWORK_ADDED', framework_added: { framework } }
        : { type: 'FRAMEWORK_UPDATED', framework_updated: { framework } };
    }
    case 'framework-tearing-down': {
      const view = stateMachine.frameworks.get(event.frameworkId);
      if (view === null || !cluster.seesFramework(view)) return null;
      return {
        type: 'FRAMEWORK_REMOVED',
        framework_removed: { framework_info: frameworkInfo(cluster, view) },
      };
    }
    default:
      return null;
  }
}

function seesUpdate(cluster: OperatorView, { frameworkId, taskId }: TaskUpdated): boolean {
  if (cluster.access.allowsAll('task.read')) return true;
  const task = cluster.stateMachine.tasks.get(frameworkId, taskId);
  return task !== null && cluster.seesTask(task);
}

/**
 * Returns the TaskStatus for a TASK_UPDATED event. If the framework has acknowledged that update and the task has since
 * changed state, the details are gone, and the status has only the ids and the state.
 */
function statusOf(
  stateMachine: StateMachine,
  { frameworkId, taskId, agentId, uuid, state }: TaskUpdated,
): mesos.TaskStatus {
  const task = stateMachine.tasks.get(frameworkId, taskId);
  const known = { task_id: { value: taskId }, agent_id: { value: agentId }, state: taskStateName(state) };
  if (task === null) return known;
  const waiting = stateMachine.tasks
    .updates(frameworkId, taskId)
    .find((one) => uuid && equalBytes(one.uuid, uuid));
  if (waiting === undefined) return task.state === state ? latestStatus(task) : known;
  const { data: _data, ...status } = withoutProducts(frameworkId, updateStatus(task, waiting));
  return { ...status, ...known };
}
