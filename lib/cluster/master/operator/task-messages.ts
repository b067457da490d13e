// Builds the operator API's Task and TaskStatus messages.
import { TepuiError } from '../../../base/primitives/index.js';
import { toMesos } from '../../../base/resources/index.js';
import { TASK_STATE, type TaskView } from '../../../consensus/state/index.js';
import {
  decodeTaskSpec,
  mesosCodecs,
  withHiddenProgram,
  withHiddenSecrets,
  withHiddenTaskLabels,
  withoutProducts,
  type MessageCodec,
  type mesos,
} from '../../../protocol/wire/index.js';
import { reasonName, taskStateName } from '../mesos/index.js';

/** The fields that are copied unchanged from a TaskInfo to a Task message. */
const SHOWN = ['discovery', 'kill_policy', 'limits'] as const;

/**
 * Returns the Task message as it was at launch, in TASK_STAGING. A completed task in the history no longer has a spec,
 * so its message has no labels, container or user.
 */
export function launchedTask(task: TaskView): mesos.Task {
  const info = decoded({ decode: decodeTaskSpec }, task.spec);
  const message: { -readonly [K in keyof mesos.Task]: mesos.Task[K] } = {
    name: task.name,
    task_id: { value: task.taskId },
    framework_id: { value: task.frameworkId },
    agent_id: { value: task.agentId },
    state: 'TASK_STAGING',
    resources: toMesos(task.resources, { allocatedTo: task.role }),
  };
  if (task.executorId !== null) message.executor_id = { value: task.executorId };
  const user = (info?.command ?? info?.executor?.command)?.user;
  if (user !== undefined) message.user = user;
  if (info?.container !== undefined) message.container = withHiddenSecrets(info.container);
  if (info?.labels !== undefined) message.labels = withHiddenTaskLabels(info.labels);
  const check = info?.health_check;
  if (check !== undefined)
    message.health_check = check.command
      ? { ...check, command: withHiddenProgram(task.frameworkId, check.command) }
      : check;
  for (const name of SHOWN) if (info?.[name] !== undefined) Object.assign(message, { [name]: info[name] });
  return message;
}

export function taskMessage(task: TaskView): mesos.Task {
  if (task.state === TASK_STATE.STAGING) return launchedTask(task);
  const status = latestStatus(task);
  const { state, uuid } = status;
  const update = uuid === undefined ? {} : { status_update_state: state, status_update_uuid: uuid };
  return Object.assign(launchedTask(task), { state, statuses: [status] }, update);
}

/**
 * Returns the task's current TaskStatus, without `data` and products. That is the agent's last status if the task is still in the
 * reported state. Otherwise the status is built from the masters' state, with the labels and container status that the
 * agent last reported.
 */
export function latestStatus(task: TaskView): mesos.TaskStatus {
  const kept: Partial<mesos.TaskStatus> = decoded(mesosCodecs.taskStatus, task.status) ?? {};
  const { data: _data, ...reported } = withoutProducts(task.frameworkId, kept);
  const { state: reportedState, labels, container_status } = reported;
  const state = taskStateName(task.state);
  const names = { task_id: { value: task.taskId }, agent_id: { value: task.agentId }, state };
  if (reportedState === state) return Object.assign(reported, names);
  const reason = reasonName(task.reason);
  return {
    ...names,
    ...(task.executorId === null ? {} : { executor_id: { value: task.executorId } }),
    ...(reason === null ? {} : { reason }),
    ...(task.message === '' ? {} : { message: task.message }),
    ...(labels && { labels }),
    ...(container_status && { container_status }),
    timestamp: task.stateMs / 1000,
  };
}

/**
 * Decodes the bytes, or returns null if they are empty or invalid, so that one bad task does not fail a whole listing.
 */
function decoded<T>(codec: Pick<MessageCodec<T>, 'decode'>, bytes: Uint8Array): T | null {
  try {
    return bytes.length === 0 ? null : codec.decode(bytes);
  } catch (error) {
    if (error instanceof TepuiError) return null;
    throw error;
  }
}
