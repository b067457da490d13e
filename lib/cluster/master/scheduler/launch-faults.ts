// Builds the status updates with which Mesos reports the failed steps of an ACCEPT. These updates have no uuid, so they
// are sent once and are not acknowledged.
import type { ErrorCode, FrameworkId, TaskId } from '../../../base/primitives/index.js';
import { TASK_STATE, type StateMachine } from '../../../consensus/state/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { taskStateName } from '../mesos/index.js';
import { taskInfosOf } from './accept-steps.js';
import type { FrameworkNotice } from './notices.js';
import { operationEvent } from './operations.js';
import type { RefusedCall } from './replies.js';
import { stateFor } from './statuses.js';
import type { AcceptStep } from './step.js';

export interface StepError {
  readonly step: AcceptStep;
  readonly message: string;
  readonly code?: ErrorCode;
}

/**
 * The refusals of an ACCEPT that are reported as dropped tasks, with the reason for the update. They are caused by the
 * offers, the agent or a limit. Any other refusal means that the call was invalid or that its outcome is unknown, and
 * goes into the HTTP response.
 */
const DROP_REASONS: Partial<Readonly<Record<ErrorCode, mesos.TaskStatusReason>>> = {
  INVALID_OFFER: 'REASON_INVALID_OFFERS',
  // The framework has left the offers' role in the meantime.
  INVALID_ARGUMENT: 'REASON_INVALID_OFFERS',
  UNKNOWN_AGENT: 'REASON_AGENT_REMOVED',
  AGENT_REMOVED: 'REASON_AGENT_REMOVED',
  AGENT_UNREACHABLE: 'REASON_AGENT_DISCONNECTED',
  // These refusals also consume the offers, and many frameworks would wait forever for a task that gets no update.
  TOO_LARGE: 'REASON_RESOURCES_UNKNOWN',
  GROWTH_REFUSED: 'REASON_RESOURCES_UNKNOWN',
  QUOTA_EXCEEDED: 'REASON_RESOURCES_UNKNOWN',
};

export function errorNotices({ step, message, code }: StepError, nowMs: number): FrameworkNotice[] {
  if (step.kind === 'operation') return operationNotices(step.operation, message);
  const fault = code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED' ? 'UNAUTHORIZED' : 'INVALID';
  const reason = `REASON_${step.kind === 'group' ? 'TASK_GROUP' : 'TASK'}_${fault}` as const;
  return taskInfosOf(step).map((info) => updateNotice(info, { state: 'TASK_ERROR', reason, message }, nowMs));
}

function operationNotices({ id }: mesos.OfferOperation, message: string): FrameworkNotice[] {
  if (id === undefined) return [];
  return [{ kind: 'event', event: operationEvent(id.value, null, { state: 'OPERATION_ERROR', message }) }];
}

/**
 * Returns the updates that report the steps of a refused ACCEPT as dropped. Returns null if the refusal belongs in the
 * HTTP response instead.
 */
export function droppedNotices(
  stateMachine: StateMachine,
  frameworkId: FrameworkId,
  steps: readonly AcceptStep[],
  { code, message }: RefusedCall,
  nowMs: number,
): FrameworkNotice[] | null {
  const reason = DROP_REASONS[code];
  const framework = stateMachine.frameworks.get(frameworkId);
  if (reason === undefined || framework === null) return null;
  const state = taskStateName(stateFor(framework, TASK_STATE.DROPPED));
  const dropped = (info: mesos.TaskInfo): FrameworkNotice => {
    const taskId = info.task_id.value as TaskId;
    // A client may retry an ACCEPT whose response it lost. If the task exists, report its real state instead of
    // reporting it as dropped.
    if (stateMachine.tasks.get(frameworkId, taskId)?.completed === false)
      return { kind: 'reconcile', tasks: [{ taskId, agentId: null }] };
    return updateNotice(info, { state, reason, message }, nowMs);
  };
  return steps.flatMap((step) =>
    step.kind === 'operation' ? operationNotices(step.operation, message) : taskInfosOf(step).map(dropped),
  );
}

function updateNotice(
  { task_id, agent_id }: mesos.TaskInfo,
  what: Required<Pick<mesos.TaskStatus, 'state' | 'reason' | 'message'>>,
  nowMs: number,
): FrameworkNotice {
  const status = { task_id, agent_id, ...what, source: 'SOURCE_MASTER', timestamp: nowMs / 1000 } as const;
  return { kind: 'event', event: { type: 'UPDATE', update: { status } } };
}
