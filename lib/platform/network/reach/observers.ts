// Chooses the agents that probe a host for the leader, and turns their replies into a verdict.
import { isIP } from 'node:net';
import type { AgentId } from '../../../base/primitives/index.js';
import { isLoopbackAddress } from '../../../protocol/net/index.js';
import type { AgentView, StateMachine } from '../../../consensus/state/index.js';
import { type AgentSilence, agentInfoExtension, type api } from '../../../protocol/wire/index.js';
import { agentAddressOf } from '../../../cluster/master/agents/index.js';
import { membershipOf } from '../index.js';

const OBSERVERS = 4;
/** How many of the agents that follow the target in id order are considered for probing it. */
const CANDIDATES = 16;

export interface ReachObserver {
  readonly agentId: AgentId;
  readonly attachment: number;
  readonly probe: api.ProbeCall;
}

/**
 * Chooses the agents that probe the target's host: those after it in `ring` that are connected, are not in `unheard`, and
 * are on other hosts. `ring` has all agents' ids, sorted.
 */
export function chooseObservers(
  stateMachine: StateMachine,
  ring: readonly AgentId[],
  target: AgentView,
  unheard: ReadonlySet<AgentId>,
): ReachObserver[] {
  const address = agentAddressOf(target);
  if (isIP(address) === 0 || isLoopbackAddress(address)) return [];
  const gateway = membershipOf(stateMachine, target.agentId)?.gateway;
  const origin = connectedFrom(target);
  const place = ring.indexOf(target.agentId);
  const observers: ReachObserver[] = [];
  for (let step = 1; step < ring.length && step <= CANDIDATES && observers.length < OBSERVERS; step++) {
    const agent = stateMachine.agents.get(ring[(place + step) % ring.length]!);
    if (agent?.status.kind !== 'connected') continue;
    const { agentId, attachment } = agent;
    if (unheard.has(agentId) || connectedFrom(agent) === origin) continue;
    // Probe the host's router if possible: a rebooted host answers at its own address, but its router has gone with its
    // tasks.
    const router = gateway !== undefined && membershipOf(stateMachine, agentId)?.joined === true;
    observers.push({ agentId, attachment, probe: { address: router ? gateway : address, router } });
  }
  return observers;
}

function connectedFrom({ spec }: AgentView): string {
  const { ip } = agentInfoExtension.decode(spec);
  return isLoopbackAddress(ip) ? '' : ip;
}

/**
 * Decides from other agents' probes whether they reach a host. `replies` has null for an agent that did not reply, which
 * keeps the verdict `before` unless another reached the host. An unanswered probe counts only if the host has answered that
 * agent within `validMs`, since a firewall may drop probes.
 */
export function verdictFrom(
  replies: readonly (api.ProbeReply | null)[],
  before: AgentSilence['peers'],
  validMs: number,
): AgentSilence['peers'] {
  if (replies.some((one) => one?.answered)) return 'reached';
  if (before === 'unreached' || replies.length === 0 || replies.includes(null)) return before;
  return replies.some((one) => (one?.silent_ms ?? Infinity) <= validMs) ? 'unreached' : 'unknown';
}
