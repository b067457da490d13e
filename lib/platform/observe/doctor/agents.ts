import { formatDuration, appendAt } from '../../../base/primitives/index.js';
import {
  FAILING,
  FAULT,
  agentFault,
  agentsIn,
  describeFailure,
  failureOf,
  isTakenOut,
} from '../../../cluster/master/health/index.js';
import { isRevokedAgent } from '../../../cluster/pki/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { agentName } from '../names.js';
import type { TimelineEntry } from '../timeline/event.js';
import { lastShellArgument, counted } from '../words.js';
import type { Finding } from './finding.js';

export const FLAPPING = { losses: 3, withinMs: 10 * 60_000 } as const;
/** For this long after a host announces its shutdown, disconnections are expected, since a master there may stop. */
const SHUTDOWN_MS = 2 * 60_000;
/** A disconnection within this time before a leader's election is blamed on a master's stop, and does not count as flapping. */
const RESTART_MS = 60_000;

/** Finds agents that are unreachable, flapping, faulty or unhealthy. `events` are the recent events, oldest first. */
export function agentFindings(
  stateMachine: StateMachine,
  events: readonly TimelineEntry[],
  nowMs: number,
): Finding[] {
  return [
    ...unreachable(stateMachine, nowMs),
    ...flapping(stateMachine, events, nowMs),
    ...faulty(stateMachine, nowMs),
    ...unhealthy(stateMachine, nowMs),
  ];
}

function about(id: string): Pick<Finding, 'severity' | 'subject_kind' | 'subject' | 'command'> {
  return {
    severity: 'warning',
    subject_kind: 'agent',
    subject: id,
    command: `tepui timeline --kind agent --notable ${lastShellArgument(id)}`,
  };
}

function unreachable(stateMachine: StateMachine, nowMs: number): Finding[] {
  return stateMachine.agents.list().flatMap(({ agentId, hostname, status, volumes }): Finding[] => {
    if (status.kind !== 'unreachable') return [];
    const tasks = counted(stateMachine.tasks.countOfAgent(agentId), 'task');
    const first = volumes.some(({ destroyed }) => !destroyed)
      ? 'first fail over or restore its volumes (see `tepui volumes`), and then '
      : '';
    const back = isRevokedAgent(stateMachine, agentId)
      ? 'Its certificate was revoked, so run `tepui join agent` there with a new token'
      : 'Start it again, or if it runs, check its disk and its network';
    return [
      {
        code: 'agent-unreachable',
        ...about(agentId),
        summary: `Agent ${agentName(stateMachine, agentId)} is unreachable`,
        evidence: [
          `it was marked ${formatDuration(nowMs - status.sinceMs)} ago, with ${tasks} on ${hostname}`,
        ],
        remedy: `${back}. If its host is gone for good, ${first}run \`tepui agents remove ${lastShellArgument(agentId)}\`.`,
      },
    ];
  });
}

function flapping(stateMachine: StateMachine, events: readonly TimelineEntry[], nowMs: number): Finding[] {
  const losses = new Map<string, number[]>();
  const away = new Set<string>();
  const leaders = events.filter(({ event }) => event === 'leader');
  const precedesLeader = (atMs: number): boolean =>
    leaders.some(({ timeMs }) => timeMs >= atMs && timeMs - atMs < RESTART_MS);
  let shutdownMs = -Infinity;
  for (const { kind, id, event, timeMs } of events) {
    if (kind !== 'agent' || timeMs < nowMs - FLAPPING.withinMs) continue;
    if (event === 'shutting-down') shutdownMs = timeMs;
    if (event === 'disconnected' && (timeMs - shutdownMs < SHUTDOWN_MS || precedesLeader(timeMs))) continue;
    if (event === 'reconnected' || event === 'returned') away.delete(id);
    else if (event === 'shutting-down') away.add(id);
    else if (event === 'removed') losses.delete(id);
    else if ((event === 'disconnected' || event === 'unreachable') && !away.has(id)) {
      away.add(id);
      appendAt(losses, id, timeMs);
    }
  }
  return [...losses]
    .filter(([, times]) => times.length >= FLAPPING.losses)
    .map(([id, times]) => ({
      code: 'agent-flapping',
      ...about(id),
      summary: `Agent ${agentName(stateMachine, id)} keeps losing its connection`,
      evidence: [
        `${times.length} times in the last ${formatDuration(nowMs - times[0]!)}, most recently ${formatDuration(nowMs - times.at(-1)!)} ago`,
      ],
      remedy: "The agent's log says whether it restarts or its network fails.",
    }));
}

function faulty(stateMachine: StateMachine, nowMs: number): Finding[] {
  const present = stateMachine.agents
    .list()
    .filter(({ status }) => status.kind === 'connected' || status.kind === 'disconnected');
  const ids = new Set(agentsIn(stateMachine, FAULT));
  const concerned = present.filter(({ agentId }) => ids.has(agentId));
  return concerned.map(({ agentId }) => {
    const { message, since_ms: sinceMs } = agentFault(stateMachine, agentId)!;
    return {
      code: 'agent-fault',
      ...about(agentId),
      severity: concerned.length === present.length ? 'critical' : 'warning',
      summary: `Agent ${agentName(stateMachine, agentId)} cannot start tasks, and gets no offers`,
      evidence: [message, `for ${formatDuration(nowMs - sinceMs)}`],
      remedy:
        'Repair the host; the agent returns by itself. If its disk is full, look at `tepui volumes trash` too. See docs/operations/incidents.md#full-disk-or-memory.',
    };
  });
}

function unhealthy(stateMachine: StateMachine, nowMs: number): Finding[] {
  return agentsIn(stateMachine, FAILING).flatMap((id): Finding[] => {
    const status = stateMachine.agents.get(id)?.status.kind;
    if (status !== 'connected' && status !== 'disconnected') return [];
    const failure = failureOf(stateMachine, id)!;
    const isOut = isTakenOut(stateMachine, id);
    return [
      {
        code: 'host-unhealthy',
        ...about(id),
        severity: isOut ? 'warning' : 'critical',
        summary: `Agent ${agentName(stateMachine, id)} fails a health check, ${isOut ? 'and gets no offers' : 'but is not taken out'}`,
        evidence: [
          `${describeFailure(failure)}, for ${formatDuration(nowMs - failure.since_ms)}`,
          ...(isOut ? [] : ['hostHealth.maxShareOut allows no more agents to be taken out']),
        ],
        remedy: 'Repair the host; it returns by itself. If many hosts fail together, suspect the check.',
      },
    ];
  });
}
