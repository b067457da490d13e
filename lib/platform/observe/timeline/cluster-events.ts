// Events of agents, frameworks and the cluster as a whole.
import { memberOf, formatDuration, type AgentId, type FrameworkId } from '../../../base/primitives/index.js';
import {
  FAILING,
  OUT,
  FAULT,
  agentFault,
  announcedShutdown,
  changedAgent,
  changedShutdown,
  describeFailure,
  failureOf,
  isTakenOut,
} from '../../../cluster/master/health/index.js';
import type { AgentView, FrameworkView, StateMachine, StateEvent } from '../../../consensus/state/index.js';
import { agentName, frameworkName } from '../names.js';
import { eventOf, type TimelineEntry, type EventDescription, type TimelineSubject } from './event.js';
import { rolesDetail } from './roles-detail.js';

const CLUSTER: TimelineSubject = { kind: 'cluster', id: '', name: '' };
const SHUTTING_DOWN: EventDescription = [
  'shutting-down',
  "the agent's host announced a reboot or a power-off",
];

function agentSubject(stateMachine: StateMachine, id: AgentId): TimelineSubject {
  return { kind: 'agent', id, name: agentName(stateMachine, id) };
}

function frameworkSubject(stateMachine: StateMachine, id: FrameworkId): TimelineSubject {
  return { kind: 'framework', id, name: frameworkName(stateMachine, id) };
}

export class ClusterEvents {
  /** Maps each agent that was last seen draining or deactivated to that mode. */
  private readonly modes = new Map<AgentId, string>();
  private readonly agentTimeoutMs: number;

  constructor(agentTimeoutMs: number) {
    this.agentTimeoutMs = agentTimeoutMs;
  }

  /** Returns the timeline's event for a change of the state, or null if the change is of no interest to users. */
  changed(stateMachine: StateMachine, event: StateEvent): TimelineEntry | null {
    const found = this.describe(stateMachine, event);
    return found && eventOf(...found, stateMachine.clockMs, event.revision);
  }

  private describe(
    stateMachine: StateMachine,
    event: StateEvent,
  ): readonly [TimelineSubject, EventDescription] | null {
    const ofAgent = (id: AgentId, happening: EventDescription | null) =>
      happening && ([agentSubject(stateMachine, id), happening] as const);
    const ofFramework = (id: FrameworkId, happening: EventDescription | null) =>
      happening && ([frameworkSubject(stateMachine, id), happening] as const);
    switch (event.kind) {
      case 'agent-registered': {
        const word = event.returned ? 'returned' : event.again ? 'reconnected' : 'registered';
        return ofAgent(event.agentId, [word, `at master ${memberOf(event.connection.member)}`]);
      }
      case 'agent-removed':
        this.modes.delete(event.agentId);
        return ofAgent(
          event.agentId,
          agentStatus(stateMachine.agents.get(event.agentId), this.agentTimeoutMs),
        );
      case 'agent-disconnected':
      case 'agent-unreachable':
        return ofAgent(
          event.agentId,
          agentStatus(stateMachine.agents.get(event.agentId), this.agentTimeoutMs),
        );
      case 'agent-changed':
        return ofAgent(event.agentId, this.newMode(stateMachine.agents.get(event.agentId)));
      case 'framework-subscribed':
        return ofFramework(event.frameworkId, [
          event.again ? 'resubscribed' : 'subscribed',
          `at master ${memberOf(event.connection.member)}`,
        ]);
      case 'framework-tearing-down':
        return ofFramework(
          event.frameworkId,
          event.cause === 'asked'
            ? ['teardown', 'on request']
            : ['teardown', "the framework's failover timeout ran out", 'warning'],
        );
      case 'framework-disconnected':
      case 'framework-completed':
        return ofFramework(
          event.frameworkId,
          frameworkStatus(stateMachine.frameworks.get(event.frameworkId)),
        );
      case 'framework-updated':
        return ofFramework(event.frameworkId, [
          'updated',
          rolesDetail(stateMachine.frameworks.get(event.frameworkId)?.roles ?? []),
        ]);
      case 'record-changed': {
        const [failing, out] = [changedAgent(event, FAILING), changedAgent(event, OUT)];
        const stopping = changedShutdown(event);
        if (stopping !== null)
          return ofAgent(stopping, announcedShutdown(stateMachine, stopping) && SHUTTING_DOWN);
        const faulty = changedAgent(event, FAULT);
        if (faulty !== null) return ofAgent(faulty, fitness(stateMachine, faulty));
        if (failing !== null) return ofAgent(failing, health(stateMachine, failing));
        if (out === null) return null;
        return ofAgent(
          out,
          isTakenOut(stateMachine, out)
            ? ['taken-out', 'the agent is unhealthy, so its resources are not offered', 'warning']
            : ['put-back', "the agent's health no longer keeps its resources from being offered"],
        );
      }
      case 'alarm-raised':
        return [CLUSTER, ['alarm', "the masters' states differ, and writes are refused", 'error']];
      case 'alarm-cleared':
        return [CLUSTER, ['alarm-cleared', '']];
      case 'restored':
        return [CLUSTER, ['restored', 'a snapshot replaced the state', 'warning']];
      default:
        return null;
    }
  }

  private newMode(agent: AgentView | null): EventDescription | null {
    if (agent === null || agent.mode.kind === (this.modes.get(agent.agentId) ?? 'active')) return null;
    if (agent.mode.kind === 'active') this.modes.delete(agent.agentId);
    else this.modes.set(agent.agentId, agent.mode.kind);
    return agentMode(agent);
  }
}

export function leaderEvent(leader: string, detail: string, timeMs: number, revision: number): TimelineEntry {
  return eventOf({ ...CLUSTER, id: leader, name: leader }, ['leader', detail], timeMs, revision);
}

function agentMode({ mode }: AgentView): EventDescription {
  if (mode.kind === 'active') return ['reactivated', 'by an operator'];
  if (mode.kind === 'deactivated')
    return ['deactivated', "by an operator; the agent's resources are not offered"];
  return [
    'draining',
    mode.deadlineMs === 0
      ? 'the instances of services move, and other tasks are killed now'
      : `the agent's tasks are killed in ${formatDuration(mode.deadlineMs)}`,
  ];
}

function health(stateMachine: StateMachine, agentId: AgentId): EventDescription {
  const failure = failureOf(stateMachine, agentId);
  return failure === null
    ? ['healthy', 'no health check fails']
    : ['unhealthy', describeFailure(failure), 'error'];
}

function fitness(stateMachine: StateMachine, agentId: AgentId): EventDescription {
  const fault = agentFault(stateMachine, agentId);
  return fault === null
    ? ['recovered', 'the agent can start tasks again']
    : ['unhealthy', `the agent cannot start tasks: ${fault.message}`, 'error'];
}

/** Describes the loss of an agent. `agentTimeoutMs` is this master's present setting, since the log lacks the leader's. */
function agentStatus(agent: AgentView | null, agentTimeoutMs: number): EventDescription | null {
  const status = agent?.status;
  if (status?.kind === 'disconnected')
    return ['disconnected', "the agent's connection to its master closed", 'warning'];
  if (status?.kind === 'unreachable')
    return [
      'unreachable',
      `the leader got no heartbeat from the agent for ${formatDuration(agentTimeoutMs)} (timing.agentTimeoutMs)`,
      'error',
    ];
  if (status?.kind !== 'removed') return null;
  return [
    'removed',
    status.cause === 'left' ? 'the agent shut down' : 'an operator marked the agent as gone',
  ];
}

/** A framework whose failover timeout is longer than this is described as never being removed. */
const YEAR_MS = 365 * 86_400_000;

function frameworkStatus(framework: FrameworkView | null): EventDescription | null {
  const status = framework?.status;
  if (status?.kind === 'disconnected')
    return [
      'disconnected',
      status.remainingMs > YEAR_MS
        ? "the framework's tasks keep running"
        : `the framework is removed unless it returns within ${formatDuration(status.remainingMs)}`,
      'warning',
    ];
  return status?.kind === 'completed' ? ['removed', ''] : null;
}

type Dated = readonly [happening: EventDescription | null, timeMs: number];

function stored(subject: TimelineSubject, all: readonly Dated[]): TimelineEntry[] {
  return all.flatMap(([happening, timeMs]) =>
    happening === null || timeMs === 0 ? [] : [eventOf(subject, happening, timeMs, 0)],
  );
}

/** Reconstructs an agent's past events from the timestamps in the state. */
export function storedAgentEvents(
  stateMachine: StateMachine,
  agent: AgentView,
  agentTimeoutMs: number,
): TimelineEntry[] {
  const { agentId, registeredMs, reregisteredMs, status, mode } = agent;
  return stored(agentSubject(stateMachine, agentId), [
    [['registered', ''], registeredMs],
    [['reconnected', ''], reregisteredMs > registeredMs ? reregisteredMs : 0],
    [agentStatus(agent, agentTimeoutMs), status.kind === 'connected' ? 0 : status.sinceMs],
    [agentMode(agent), mode.kind === 'draining' ? mode.sinceMs : 0],
    [SHUTTING_DOWN, announcedShutdown(stateMachine, agentId)?.sinceMs ?? 0],
    [health(stateMachine, agentId), failureOf(stateMachine, agentId)?.since_ms ?? 0],
    [fitness(stateMachine, agentId), agentFault(stateMachine, agentId)?.since_ms ?? 0],
  ]);
}

export function storedFrameworkEvents(stateMachine: StateMachine, framework: FrameworkView): TimelineEntry[] {
  const { frameworkId, registeredMs, reregisteredMs, status } = framework;
  return stored(frameworkSubject(stateMachine, frameworkId), [
    [['subscribed', ''], registeredMs],
    [['resubscribed', ''], reregisteredMs > registeredMs ? reregisteredMs : 0],
    [frameworkStatus(framework), status.kind === 'connected' ? 0 : status.sinceMs],
  ]);
}
