import type { StateMachine } from '../../../../../lib/consensus/state/index.js';

/**
 * Returns everything that the views of a state machine show, so that derived data is compared as well as the records.
 */
export function allViewsOf(stateMachine: StateMachine): unknown {
  const { tree, sessions, agents, frameworks, tasks, roles, checkpoints, cluster } = stateMachine;
  const nodes = (path: string): unknown[] => {
    const names = tree.children(path) ?? [];
    return [path, tree.get(path), names.map((name) => nodes(`${path === '/' ? '' : path}/${name}`))];
  };
  return {
    counters: [stateMachine.appliedIndex, stateMachine.revision, stateMachine.clockMs, stateMachine.limits],
    sweeps: stateMachine.sweeps,
    tree: [tree.size, nodes('/')],
    sessions: sessions.list(),
    agents: agents.list().map((agent) => ({
      agent,
      allocated: agents.allocated(agent.agentId),
      tasks: tasks.ofAgent(agent.agentId),
    })),
    frameworks: frameworks.list().map((framework) => ({
      framework,
      allocated: frameworks.allocated(framework.frameworkId),
      tasks: tasks.ofFramework(framework.frameworkId).map((task) => ({
        task,
        updates: tasks.updates(framework.frameworkId, task.taskId),
      })),
      history: tasks.completedOf(framework.frameworkId),
    })),
    tasks: tasks.size,
    roles: roles.list(),
    checkpoints: checkpoints.list(),
    alarm: stateMachine.alarm,
    membership: [
      stateMachine.membership.autopilot,
      cluster.members().map(({ node }) => stateMachine.membership.mark(node)),
    ],
    cluster: [cluster.clusterId, cluster.members(), cluster.lowestCommandLevel],
    usage: [stateMachine.usage().bytes, stateMachine.usage().records, stateMachine.usage().budgetBytes],
  };
}
