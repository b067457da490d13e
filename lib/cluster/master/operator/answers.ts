// Builds the responses to the operator API's read calls, such as GET_STATE and GET_TASKS.
import { NO_RESOURCES, add, quantities, roleAndAncestors, toMesos } from '../../../base/resources/index.js';
import type { Resources } from '../../../base/resources/index.js';
import type { FrameworkView } from '../../../consensus/state/index.js';
import type { Lazy, Listing, master, mesos, quota } from '../../../protocol/wire/index.js';
import { mapListing } from '../access/visible-state.js';
import { quotas, roleTree, type RoleSummary } from '../quota/index.js';
import { isCompleted, type OperatorView } from './cluster-view.js';
import { agentMessage, executorInfo, frameworkMessage, operationMessage } from './messages.js';
import { taskMessage } from './task-messages.js';

export function getState(cluster: OperatorView): Lazy<master.ResponseGetState> {
  return {
    get_tasks: getTasks(cluster),
    get_executors: getExecutors(cluster),
    get_frameworks: getFrameworks(cluster),
    get_agents: getAgents(cluster),
  };
}

export function getAgents(cluster: OperatorView): Lazy<master.ResponseGetAgents> {
  return {
    agents: cluster.mapAgents(cluster.agents(), (agent, held) => agentMessage(cluster, agent, held)),
    // Mesos lists here the agents that have not re-registered since a master failover. Tepui's masters keep all agents
    // across a failover, so the list is always empty.
    recovered_agents: mapListing<never, never>([], (none) => none),
  };
}

/**
 * Like `getAgents`, with the extra field `unreachable_agents`. Mesos has no such field, so a client that parses JSON
 * strictly would reject this response.
 */
export function getAllAgents(cluster: OperatorView): Lazy<master.ResponseGetAgents> {
  return {
    ...getAgents(cluster),
    unreachable_agents: cluster.mapAgents(cluster.unreachableAgents(), (agent, held) =>
      agentMessage(cluster, agent, held),
    ),
  };
}

export function getFrameworks(cluster: OperatorView): Lazy<master.ResponseGetFrameworks> {
  function* messages(frameworks: FrameworkView[]): Listing<master.ResponseGetFrameworksFramework> {
    for (const framework of frameworks)
      yield frameworkMessage(cluster, framework, yield* cluster.heldByFramework(framework.frameworkId));
  }
  const all = cluster.frameworks();
  return {
    frameworks: messages(all.filter((framework) => !isCompleted(framework))),
    completed_frameworks: messages(all.filter(isCompleted)),
  };
}

export function getTasks(cluster: OperatorView): Lazy<master.ResponseGetTasks> {
  const lists = cluster.tasksOf(cluster.stateMachine.frameworks.list().map(({ frameworkId }) => frameworkId));
  return {
    tasks: mapListing(lists.tasks, taskMessage),
    unreachable_tasks: mapListing(lists.unreachable, taskMessage),
    completed_tasks: mapListing(lists.completed, taskMessage),
  };
}

export function getExecutors(cluster: OperatorView): Lazy<master.ResponseGetExecutors> {
  function* executors(): Listing<master.ResponseGetExecutorsExecutor> {
    for (const { frameworkId } of cluster.stateMachine.frameworks.list())
      for (const executor of cluster.executorsOf(frameworkId))
        yield { executor_info: executorInfo(cluster, executor), agent_id: { value: executor.agentId } };
  }
  return { executors: executors() };
}

export function getOperations(cluster: OperatorView): Lazy<master.ResponseGetOperations> {
  function* operations(): Listing<mesos.Operation> {
    for (const { frameworkId } of cluster.frameworks())
      yield* mapListing(cluster.stateMachine.feedbacks.ofFramework(frameworkId), (one) =>
        cluster.seesRole(one.role) ? operationMessage(one) : null,
      );
  }
  return { operations: operations() };
}

export function getRoles(cluster: OperatorView): Lazy<master.ResponseGetRoles> {
  const offered = offeredByRole(cluster);
  return {
    roles: mapListing(visibleRoles(cluster), ({ role, weight, frameworks, allocated }) => ({
      name: role,
      weight,
      frameworks: frameworks.map((value) => ({ value })),
      resources: toMesos(add(allocated, offered.get(role) ?? NO_RESOURCES)),
    })),
  };
}

export function visibleRoles(cluster: OperatorView): RoleSummary[] {
  return roleTree(cluster.stateMachine).filter(({ role }) => cluster.seesRole(role));
}

/** Returns the quantities that are currently offered to each role, including its subroles. */
export function offeredByRole({ offers }: OperatorView): Map<string, Resources> {
  const sums = new Map<string, Resources>();
  for (const { role, resources } of offers)
    for (const name of roleAndAncestors(role))
      sums.set(name, add(sums.get(name) ?? NO_RESOURCES, quantities(resources)));
  return sums;
}

export function weightInfos(cluster: OperatorView): mesos.WeightInfo[] {
  return cluster.stateMachine.roles
    .list()
    .filter(({ role }) => cluster.seesRole(role))
    .map(({ role, weightMilli }) => ({ weight: weightMilli / 1000, role }));
}

export function quotaStatus(cluster: OperatorView): quota.QuotaStatus {
  const configs = quotas(cluster.stateMachine)
    .filter(({ role }) => cluster.seesRole(role))
    .map(({ config }) => config);
  const infos = configs.map(({ role, guarantees = {} }) => ({
    role,
    guarantee: Object.entries(guarantees).map(([name, scalar]) => ({
      name,
      type: 'SCALAR' as const,
      scalar,
    })),
  }));
  return { infos, configs };
}
