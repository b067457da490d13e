import { formatDuration } from '../../../base/primitives/index.js';
import { isDrained } from '../../../cluster/master/maintenance/index.js';
import type { ServiceView } from '../../orchestrator/index.js';
import { isTerminal, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import { agentName } from '../names.js';
import { lastShellArgument, counted } from '../words.js';
import type { Finding } from './finding.js';

/** A drain counts as stuck this long after its deadline. */
const STUCK_MS = 60_000;

interface Obstacle {
  readonly message: string;
  readonly remedy: string;
  readonly command: string;
}

export function drainFindings(
  stateMachine: StateMachine,
  services: readonly ServiceView[],
  nowMs: number,
): Finding[] {
  return stateMachine.agents.list().flatMap((agent): Finding[] => {
    const { agentId, mode, status } = agent;
    if (mode.kind !== 'draining' || status.kind === 'removed' || isDrained(stateMachine, agentId)) return [];
    if (nowMs - mode.sinceMs - mode.deadlineMs < STUCK_MS) return [];
    const obstacles = [...serviceObstacles(services, agentId), ...ownObstacles(stateMachine, agent)];
    const tasks = counted(stateMachine.tasks.countOfAgent(agentId), 'task');
    return [
      {
        code: 'drain-stuck',
        severity: 'warning',
        subject_kind: 'agent',
        subject: agentId,
        summary: `The drain of agent ${agentName(stateMachine, agentId)} does not finish`,
        evidence: [
          `it began ${formatDuration(nowMs - mode.sinceMs)} ago, and has ${tasks} left`,
          ...obstacles.map(({ message }) => message),
        ],
        remedy:
          obstacles[0]?.remedy ??
          'Wait, or drain it again with `--deadline` and `--max-grace`, which stop what is left at a set time.',
        command: obstacles[0]?.command ?? `tepui tasks --agent ${lastShellArgument(agentId)}`,
      },
    ];
  });
}

function serviceObstacles(services: readonly ServiceView[], agentId: string): Obstacle[] {
  return services.flatMap(({ status: { name, problems } }) =>
    problems
      .filter((one) => one.kind === 'drain' && one.agent_id === agentId)
      .map((one) => ({ ...one, message: `service ${name}: ${one.message}` })),
  );
}

function ownObstacles(stateMachine: StateMachine, { agentId, status }: AgentView): Obstacle[] {
  if (status.kind !== 'connected') {
    const remedy = `Start it again. If its host is gone for good, run \`tepui agents remove ${lastShellArgument(agentId)}\`.`;
    return [{ message: `the agent is ${status.kind}, so it stops no task`, remedy, command: 'tepui agents' }];
  }
  const tasks = stateMachine.tasks.ofAgent(agentId, () => true);
  const ended = tasks.filter(({ state }) => isTerminal(state)).length;
  const killed = tasks.filter(({ state, kill }) => !isTerminal(state) && kill !== null).length;
  const graceful = {
    message: `${counted(killed, 'task')} got SIGTERM, and may use the rest of the grace period`,
    remedy: 'Wait, or drain it again with `--max-grace`.',
    command: `tepui tasks --agent ${lastShellArgument(agentId)}`,
  };
  const unacknowledged = {
    message: `no framework has acknowledged the end of ${counted(ended, 'task')}`,
    remedy: "Start the tasks' framework again, or tear it down.",
    command: 'tepui frameworks',
  };
  return [...(killed > 0 ? [graceful] : []), ...(ended > 0 ? [unacknowledged] : [])];
}
