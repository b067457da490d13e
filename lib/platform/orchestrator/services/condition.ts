import { isGone, type TaskFacts, type World } from '../engine/world.js';
import type { Instance } from './records.js';

/** The state of an instance, as derived from its tasks. */
export interface Condition {
  /**
   * `starting` includes an instance that waits for its agent to restart it. `ending` means that a task has ended or is being killed
   * while the instance still has a live task. `ended` means that it has none, also if it was never launched.
   */
  readonly phase: 'starting' | 'running' | 'unreachable' | 'ending' | 'ended';
  readonly tasks: readonly TaskFacts[];
  /** Whether the instance runs, and passes its health and readiness checks. */
  readonly passing: boolean;
  /** The task whose end has ended the instance, if any. */
  readonly culprit: TaskFacts | null;
  /** How often the instance's processes have ended and been restarted in place. */
  readonly restarts: number;
}

export function conditionOf(world: World, instance: Instance): Condition {
  const all = instance.taskIds.map((id) => world.task(id));
  const tasks = all.filter((task) => task !== null);
  const live = tasks.filter(({ terminal }) => !terminal);
  // Find the tasks whose end also ends the instance. A sidecar that exits with 0 is not among them.
  const ended = tasks.filter((task) => task.terminal && (task === all[0] || task.state !== 'TASK_FINISHED'));
  const culprit = ended.find(({ state }) => state !== 'TASK_KILLED') ?? ended[0] ?? null;
  const restarts = tasks.reduce((sum, task) => sum + (task.restarts?.count ?? 0), 0);
  const failing = (phase: Condition['phase']): Condition => ({
    phase,
    tasks,
    passing: false,
    culprit,
    restarts,
  });
  if (live.length === 0) return failing('ended');
  if (live.some(({ state }) => state === 'TASK_UNREACHABLE') || isHostGone(world, instance))
    return failing('unreachable');
  if (culprit !== null || live.some(({ killRequested, state }) => killRequested || state === 'TASK_KILLING'))
    return failing('ending');
  if (live.some((task) => task.state !== 'TASK_RUNNING' || task.restarts?.down === true))
    return failing('starting');
  // Count a missing health result as passing if the instance passed before, since results vanish when the agent restarts.
  const passedBefore =
    instance.readyMs !== undefined && instance.recoveredMs !== null && restarts <= (instance.restarts ?? 0);
  const passing = all.every(
    (task, i) => task === null || task.terminal || passes(task, instance.checks[i]!, passedBefore),
  );
  return { phase: 'running', tasks, passing, culprit, restarts };
}

/** Whether an unreachable instance ran and passed its checks at its agent's last report. */
export function passedWhenLastHeard({ phase, tasks, culprit }: Condition, instance: Instance): boolean {
  if (phase !== 'unreachable' || culprit !== null || instance.readyMs === undefined) return false;
  return tasks.every((task) => {
    const checks = instance.checks[instance.taskIds.indexOf(task.id)]!;
    const isUp = !task.killRequested && task.restarts?.down !== true;
    return task.terminal || (isUp && passes(task, checks, (task.restarts?.count ?? 0) === 0));
  });
}

/**
 * Whether the instance's host counts as gone. A rebooted host answers probes, so a replaced
 * instance stays lost until its agent is heard.
 */
function isHostGone(world: World, { agentId, replacedMs }: Instance): boolean {
  const agent = world.agent(agentId);
  return isGone(agent) || (replacedMs !== undefined && agent?.silence !== undefined);
}

function passes(
  task: TaskFacts,
  { health, ready }: Instance['checks'][number],
  passedBefore: boolean,
): boolean {
  if (health && !(task.healthy ?? passedBefore)) return false;
  if (typeof ready === 'boolean') return !ready || task.checkPassed === true;
  return task.checkStatus !== null && ready.includes(task.checkStatus);
}
