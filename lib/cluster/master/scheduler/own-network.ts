// Moves the containers of a limited caller from the host's network to the agent's bridge.
import { mayUseHostNetwork, type Access } from '../../../protocol/auth/index.js';
import {
  MOST_PORTS,
  type AgentId,
  type ExecutorId,
  type FrameworkId,
} from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import {
  BRIDGE_NETWORK,
  hasImage,
  mesosCodecs,
  parseContainerNetwork,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { AcceptStep } from './step.js';

/** More ports than a container may map for both protocols, so that validation refuses a larger range before it is written out. */
const TOO_MANY_PORTS = MOST_PORTS / 2 + 1;

export interface LaunchingCaller {
  readonly stateMachine: StateMachine;
  readonly access: Access;
  readonly frameworkId: FrameworkId;
  readonly roles: readonly string[];
}

export function stepInOwnNetwork(user: LaunchingCaller, step: AcceptStep): AcceptStep {
  if (step.kind === 'operation') return step;
  if (step.kind === 'task') return { kind: 'task', info: taskInOwnNetwork(user, step.info) };
  const executor = executorInOwnNetwork(user, step.group.executor, step.group.task_group.tasks ?? []);
  return { kind: 'group', group: { ...step.group, executor } };
}

export function taskInOwnNetwork(user: LaunchingCaller, task: mesos.TaskInfo): mesos.TaskInfo {
  const { container, executor } = task;
  if (executor !== undefined) return { ...task, executor: executorInOwnNetwork(user, executor, [task]) };
  if (!hasImage(container) || !mustMove(user, container)) return task;
  return { ...task, container: onBridge(container!, task.resources ?? []) };
}

/** A task can join an executor only with its exact description, so an executor that runs stays in its network. */
function executorInOwnNetwork(
  user: LaunchingCaller,
  executor: mesos.ExecutorInfo,
  tasks: readonly mesos.TaskInfo[],
): mesos.ExecutorInfo {
  if (!mustMove(user, executor.container)) return executor;
  const running = user.stateMachine.executors.get({
    agentId: tasks[0]?.agent_id.value as AgentId,
    frameworkId: user.frameworkId,
    executorId: executor.executor_id.value as ExecutorId,
  });
  const processes = executor.type === 'DEFAULT' ? tasks : [executor];
  const stays =
    running === null
      ? !processes.some(({ container }) => hasImage(container))
      : isInHostNetwork(mesosCodecs.executorInfo.decode(running.spec).container);
  if (stays) return executor;
  const resources = [executor, ...tasks].flatMap((one) => one.resources ?? []);
  return { ...executor, container: onBridge(executor.container ?? { type: 'MESOS' }, resources) };
}

function mustMove({ access, roles }: LaunchingCaller, container: mesos.ContainerInfo | undefined): boolean {
  return isInHostNetwork(container) && !mayUseHostNetwork(access, roles);
}

function isInHostNetwork(container: mesos.ContainerInfo | undefined): boolean {
  return container === undefined || parseContainerNetwork(container, 'container').kind === 'host';
}

/** Publishes each port of the resources under its own number, so that clients reach it as in the host's network. */
function onBridge(container: mesos.ContainerInfo, resources: readonly mesos.Resource[]): mesos.ContainerInfo {
  const ports: number[] = [];
  for (const { begin, end } of resources.flatMap(
    ({ name, ranges }) => (name === 'ports' && ranges?.range) || [],
  ))
    for (let port = Number(begin); port <= Number(end) && ports.length < TOO_MANY_PORTS; port++)
      ports.push(port);
  const port_mappings = ports.flatMap((port) =>
    ['tcp', 'udp'].map((protocol) => ({ host_port: port, container_port: port, protocol })),
  );
  if (container.type === 'DOCKER' && container.docker !== undefined)
    return { ...container, docker: { ...container.docker, network: 'BRIDGE', port_mappings } };
  return { ...container, network_infos: [{ name: BRIDGE_NETWORK, port_mappings }] };
}
