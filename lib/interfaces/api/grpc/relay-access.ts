// Who may send which call to an agent through a master. The agent trusts what its master relays.
import type { Access, Action, Target } from '../../../protocol/auth/index.js';
import {
  ORCHESTRATOR_ID,
  TepuiError,
  type AgentId,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import {
  checkTask,
  executorFilter,
  mayExecAsRoot,
  seesCommandValues,
  seesTask,
  taskTarget,
} from '../../../cluster/master/index.js';
import { currentState, type Replica } from '../../../consensus/replica/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import {
  agentCallAction,
  agentReply,
  decodeTaskSpec,
  readTaskLaunch,
  withHiddenCommandValues,
  type agent,
  type api,
  type mesos,
} from '../../../protocol/wire/index.js';

const TASK_ACTIONS: ReadonlySet<Action> = new Set(['sandbox.read', 'task.exec', 'task.forward']);

/** The latest attempt of a scheduler's task. */
export interface ScheduledAttempt {
  readonly frameworkId: string;
  readonly taskId: string;
  readonly agentId: string;
}

export interface ServiceLookups {
  /** Finds the attempts of the schedulers on which the caller has `sandbox.read`. */
  readonly attempts: {
    /** `framework` is an id, a scheduler's name, or empty for any. */
    withTaskId(
      state: StateMachine,
      access: Access,
      framework: string,
      taskId: string,
    ): Promise<ScheduledAttempt | null>;
    /** Throws UNKNOWN_SCHEDULER, PERMISSION_DENIED or UNKNOWN_TASK. */
    ofTask(state: StateMachine, access: Access, scheduler: api.SchedulerName, id: string): ScheduledAttempt;
  };
  /** The service as a target, if it is a copy that the caller has applied with `tepui run --like`. */
  readonly findOwnCopy: (access: Access, service: string) => Target | null;
  readonly registries: { isServer(service: string, port: string | undefined): Promise<boolean> };
}

/**
 * Finds the attempt whose sandbox the request reads, if only a scheduler's record leads to it or allows the read. That
 * record outlives the masters' history of tasks, and the scheduler's framework.
 */
export async function findScheduledAttempt(
  replica: Replica,
  access: Access,
  request: api.AgentRequest,
  { attempts }: ServiceLookups,
): Promise<ScheduledAttempt | null> {
  const { task, call } = request;
  if (task === undefined || task.framework_id === ORCHESTRATOR_ID) return null;
  if (actionOf(request) !== 'sandbox.read' || namesParent(call)) return null;
  const { stateMachine } = replica;
  const { frameworkId, taskId } = idsOf(task);
  const known = stateMachine.tasks.get(frameworkId, taskId);
  if (known !== null && access.allows('sandbox.read', taskTarget(stateMachine, known))) return null;
  if (task.terminal && request.agent_id !== '' && access.allowsAll('sandbox.read')) return null;
  const find = async (state: StateMachine): Promise<ScheduledAttempt | null> => {
    const attempt = await attempts.withTaskId(state, access, frameworkId, taskId);
    return attempt?.frameworkId === frameworkId ? attempt : null;
  };
  // A master that lags lacks both the task and the record.
  return (await find(stateMachine)) ?? (known === null ? find(await currentState(replica)) : null);
}

/** Copies only the fields that read a sandbox. If the masters still know the task, the relay corrects `terminal`. */
export function toAttempt(
  { call, read_output }: Pick<api.AgentRequest, 'call' | 'read_output'>,
  { frameworkId, taskId, agentId }: ScheduledAttempt,
): api.AgentRequest {
  const task = {
    framework_id: frameworkId,
    task_id: taskId,
    executor_id: '',
    launch_revision: 0,
    terminal: true,
  };
  return {
    agent_id: agentId,
    task,
    without_root: false,
    ...(call ? { call } : read_output && { read_output }),
  };
}

export async function checkAgentRequest(
  replica: Replica,
  access: Access,
  request: api.AgentRequest,
  { findOwnCopy, registries }: ServiceLookups,
): Promise<void> {
  const { agent_id: agentId, task, call, tunnel } = request;
  if (request.diagnose !== undefined)
    throw new TepuiError('INVALID_ARGUMENT', 'use the Diagnostics service instead of `diagnose`');
  if (request.search !== undefined)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      'only masters send `search`; use `SearchLogs` of the Diagnostics service',
    );
  if (request.probe !== undefined)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      'only masters send `probe`; use `tepui doctor` to test the network',
    );
  if (request.resolve_tag !== undefined)
    throw new TepuiError('INVALID_ARGUMENT', 'only masters send `resolve_tag`');
  if (request.volume !== undefined)
    throw new TepuiError('INVALID_ARGUMENT', 'use the Volumes service instead of `volume`');
  if (request.rewrite !== undefined)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      "only masters send `rewrite`; use `onChange` in the service's spec",
    );
  const action = actionOf(request);
  if (call?.type === 'GET_CONTAINERS') return access.check(action);
  const confined = TASK_ACTIONS.has(action) && !namesParent(call);
  if (task !== undefined && confined) {
    const ids = idsOf(task);
    // A session or tunnel is polled every second, and only its start belongs in the audit log.
    const found = replica.stateMachine.tasks.get(ids.frameworkId, ids.taskId);
    const launches = tunnel ? tunnel.open !== undefined : call?.type.startsWith('LAUNCH_') === true;
    const target = found && taskTarget(replica.stateMachine, found);
    const isAllowed = target !== null && access.allows(action, target);
    if (!launches && isAllowed) return;
    if (target !== null && !isAllowed && action === 'task.exec') {
      const { service } = readTaskLaunch(ids.frameworkId, decodeTaskSpec(found!.spec) ?? undefined);
      const copy = service && access.allows('task.launch', target) ? findOwnCopy(access, service) : null;
      if (copy !== null)
        return launches ? access.check('service.write', { ...copy, id: ids.taskId }) : undefined;
    }
    if (found !== null && !isAllowed && action === 'task.forward' && access.allowsAll('registry.login')) {
      const { service } = readTaskLaunch(ids.frameworkId, decodeTaskSpec(found.spec) ?? undefined);
      if (service && (await registries.isServer(service, tunnel?.open)))
        return launches ? access.check('registry.login', { id: ids.taskId }) : undefined;
    }
    return checkTask(replica, access, action, ids);
  }
  // It may reach any task of the agent.
  access.check(action, { id: agentId, ...(action === 'task.exec' && { privileged: true }) });
  if (call?.type === 'GET_STATE') access.check('framework.read', { id: agentId });
}

/** A request that was allowed, as it goes to the agent. */
export function withCallersLimits(
  stateMachine: StateMachine,
  access: Access,
  request: api.AgentRequest,
): api.AgentRequest {
  if (request.task === undefined || actionOf(request) !== 'task.exec')
    return { ...request, without_root: false };
  const { frameworkId, taskId } = idsOf(request.task);
  const task = stateMachine.tasks.get(frameworkId, taskId);
  const target = task === null ? {} : taskTarget(stateMachine, task);
  return { ...request, without_root: !mayExecAsRoot(access, target) };
}

function idsOf({ framework_id, task_id }: api.TaskTarget): { frameworkId: FrameworkId; taskId: TaskId } {
  return { frameworkId: framework_id as FrameworkId, taskId: task_id as TaskId };
}

function actionOf({ call, tunnel, read_output }: api.AgentRequest): Action {
  if (call) return agentCallAction(call.type);
  if (tunnel) return 'task.forward';
  return read_output ? 'sandbox.read' : 'task.exec';
}

/** Null if the reply needs no filter. */
export function filteredReply(
  stateMachine: StateMachine,
  access: Access,
  { agent_id: agentId, call }: api.AgentRequest,
  bytes: Uint8Array,
): api.AgentReply | null {
  if (call?.type === 'GET_STATE' || call?.type === 'GET_EXECUTORS')
    return seesCommandValues(access) ? null : withHiddenExecutors(agentReply.decode(bytes));
  if (call?.type !== 'GET_CONTAINERS' || access.allowsAll('task.read')) return null;
  const reply = agentReply.decode(bytes);
  const all =
    reply.response?.type === 'GET_CONTAINERS' ? (reply.response.get_containers?.containers ?? []) : [];
  const seesExecutor = executorFilter(access, stateMachine);
  const containers = all.filter(({ framework_id, executor_id }) => {
    const frameworkId = framework_id?.value as FrameworkId;
    const id = executor_id?.value ?? '';
    const executor = stateMachine.executors.get({
      agentId: agentId as AgentId,
      frameworkId,
      executorId: id as ExecutorId,
    });
    if (executor !== null) return seesExecutor(executor);
    const task = stateMachine.tasks.get(frameworkId, id as TaskId);
    return task !== null && seesTask(access, stateMachine, task);
  });
  return { ...reply, response: { type: 'GET_CONTAINERS', get_containers: { containers } } };
}

function withHiddenExecutors(reply: api.AgentReply): api.AgentReply {
  const { response } = reply;
  const hidden = ({ executors = [] }: agent.ResponseGetExecutors = {}): agent.ResponseGetExecutors => ({
    executors: executors.map(({ executor_info }) => ({
      executor_info: withHiddenCommandValues(executor_info),
    })),
  });
  if (response?.type === 'GET_EXECUTORS')
    return { ...reply, response: { ...response, get_executors: hidden(response.get_executors) } };
  if (response?.type !== 'GET_STATE') return reply;
  const get_state = { ...response.get_state, get_executors: hidden(response.get_state?.get_executors) };
  return { ...reply, response: { ...response, get_state } };
}

/** A container id with a parent is absolute: the request's task does not confine it. */
function namesParent(call: agent.Call | undefined): boolean {
  const parts = Object.values(call ?? {}) as { readonly container_id?: mesos.ContainerID }[];
  return parts.some((part) => part.container_id?.parent !== undefined);
}
