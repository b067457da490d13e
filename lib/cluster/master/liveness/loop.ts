import {
  memberOf,
  type AgentId,
  type FrameworkId,
  type MemberId,
  type SessionId,
} from '../../../base/primitives/index.js';
import { inThisTerm } from '../../../consensus/replica/index.js';
import { isHosted, type PlainCommand, type StateEvent } from '../../../consensus/state/index.js';
import { proposeWhile, type MasterContext } from '../context.js';
import { dispatchEvents, type StateEventHandlers } from '../events.js';
import { disconnectCommand } from '../failover/disconnect-command.js';
import type { LeaderLoop } from '../leader-loop.js';
import { Deadlines } from '../time/deadlines.js';
import { CoordinationDeadlines } from './coordination-deadlines.js';
import { LossGuard } from './loss-guard.js';
import { decodeReport } from './report-codec.js';
import { SessionDeadlines } from './session-deadlines.js';
import type { LivenessLimits } from './types.js';

/** Tells other modules how long ago the leader last heard from each agent. */
export type AgentContact = Pick<LivenessLoop, 'limits' | 'silenceMsOf' | 'silentAgents'>;

/**
 * The leader's deadlines for agents, framework streams and client sessions. The deadlines are soft state, so a new
 * leader restarts all of them at full length. Only expiries are proposed. Each carries the attachment, subscription or
 * last use on which it was based, so it has no effect if the client has come back in the meantime.
 */
export class LivenessLoop implements LeaderLoop {
  private readonly context: MasterContext;
  readonly limits: LivenessLimits;
  private readonly nowMs: () => number;
  private readonly agents: Deadlines<AgentId>;
  private readonly frameworks: Deadlines<FrameworkId>;
  private readonly sessions: SessionDeadlines;
  private readonly coordination: CoordinationDeadlines;
  private readonly handlers: StateEventHandlers = {
    'agent-registered': ({ agentId }) => this.watchAgent(agentId, this.nowMs()),
    'agent-unreachable': ({ agentId }) => this.watchAgent(agentId, this.nowMs()),
    'agent-removed': ({ agentId }) => this.watchAgent(agentId, this.nowMs()),
    'framework-subscribed': ({ frameworkId }) => this.watchFramework(frameworkId, this.nowMs()),
    'framework-disconnected': ({ frameworkId }) => this.frameworks.delete(frameworkId),
    'framework-tearing-down': ({ frameworkId }) => this.frameworks.delete(frameworkId),
    'session-opened': ({ session }) => this.sessions.opened(session, this.nowMs()),
    'session-ended': ({ session }) => this.sessions.ended(session),
    'coordination-opened': ({ session }) => this.coordination.restartTimeout(session, this.nowMs()),
    'coordination-attached': ({ session }) => this.coordination.restartTimeout(session, this.nowMs()),
    'coordination-ended': ({ session }) => this.coordination.ended(session),
  };
  /** The ids of the agents, frameworks and sessions whose expiry is proposed but has no outcome yet. */
  private inFlight: Set<string> = new Set();
  /**
   * The agents about which the leader has no current information: they have not been heard from since the term began,
   * or their status updates are delayed.
   */
  private readonly unheard: Set<AgentId> = new Set();
  private guard: LossGuard;
  private term: number | null = null;

  constructor(context: MasterContext, limits: LivenessLimits, nowMs: () => number) {
    this.context = context;
    this.limits = limits;
    this.nowMs = nowMs;
    this.guard = new LossGuard(limits.agentTimeoutMs);
    this.agents = new Deadlines(limits.sweepMs);
    this.frameworks = new Deadlines(limits.sweepMs);
    const stateMachine = () => this.context.replica.stateMachine;
    this.sessions = new SessionDeadlines(limits.sweepMs, () => stateMachine().sessions);
    this.coordination = new CoordinationDeadlines(limits, () => stateMachine().coordination);
  }

  start(term: number): void {
    this.term = term;
    this.inFlight = new Set();
    this.guard = new LossGuard(this.limits.agentTimeoutMs);
    const now = this.nowMs();
    const { stateMachine } = this.context.replica;
    for (const { agentId } of stateMachine.agents.list()) {
      this.watchAgent(agentId, now);
      this.unheard.add(agentId);
    }
    for (const framework of stateMachine.frameworks.list()) this.watchFramework(framework.frameworkId, now);
    this.sessions.start(now);
    this.coordination.start(now);
  }

  stop(): void {
    this.term = null;
    this.agents.clear();
    this.unheard.clear();
    this.frameworks.clear();
    this.sessions.stop();
    this.coordination.stop();
  }

  /**
   * Processes a master's liveness report, and restarts the deadlines of everything that it lists. It calls `tooLate`
   * for each listed session that has ended or is being expired, because a lagging master would otherwise keep answering
   * that session's client. Throws `MalformedError` for an invalid report.
   */
  report(from: MemberId, body: Uint8Array, tooLate: (session: SessionId) => void): void {
    const report = decodeReport(body);
    for (const id of report.sessions) if (this.inFlight.has(id) || !this.isOpen(id)) tooLate(id);
    if (this.term === null) return;
    const now = this.nowMs();
    for (const id of report.agents) {
      const deadlineMs = this.agents.get(id);
      if (deadlineMs === undefined) continue;
      this.unheard.delete(id);
      this.guard.heard(id, now + this.limits.agentTimeoutMs - deadlineMs, now);
      this.agents.set(id, now + this.limits.agentTimeoutMs);
    }
    for (const id of report.behind ?? [])
      if (this.context.replica.stateMachine.agents.get(id) !== null) this.unheard.add(id);
    for (const id of report.frameworks) {
      const status = this.context.replica.stateMachine.frameworks.get(id)?.status;
      if (status?.kind === 'connected' && memberOf(status.connection.member) === from) {
        this.watchFramework(id, now);
      }
    }
    for (const id of report.sessions) {
      this.sessions.used(id, now);
      this.coordination.restartTimeout(id, now);
    }
  }

  /**
   * Returns how long the leader has not heard from the agent, counting from the start of its term at the earliest.
   * Returns Infinity if the agent has no deadline, for example because it is unreachable.
   */
  silenceMsOf(agentId: AgentId): number {
    const deadlineMs = this.agents.get(agentId) ?? -Infinity;
    return this.nowMs() - (deadlineMs - this.limits.agentTimeoutMs);
  }

  /**
   * Returns the agents that are not marked unreachable yet, but that have been silent for `silenceMs`, have not been
   * heard from in this term, or have delayed status updates.
   */
  silentAgents(silenceMs: number): AgentId[] {
    const dueMs = this.nowMs() + this.limits.agentTimeoutMs - silenceMs;
    // An agent that is being marked unreachable no longer has a deadline, so take it from `inFlight`.
    const pending = [...this.inFlight].flatMap(
      (id) => this.context.replica.stateMachine.agents.get(id as AgentId)?.agentId ?? [],
    );
    return [
      ...pending,
      ...this.agents.keysWhere((deadlineMs, id) => deadlineMs <= dueMs || this.unheard.has(id)),
    ];
  }

  applied(events: readonly StateEvent[]): void {
    if (this.term === null) return;
    dispatchEvents(events, this.handlers);
  }

  /** Proposes the expiry of each agent, framework stream and session whose deadline has passed. */
  tick(nowMs: number): void {
    if (this.term === null) return;
    for (const id of this.agents.expired(nowMs)) this.expireAgent(id, nowMs);
    for (const id of this.frameworks.expired(nowMs)) this.expireFramework(id, nowMs);
    for (const { session, usedRevision } of this.sessions.expired(nowMs)) {
      const command = { kind: 'session-expire', session, usedRevision } as const;
      this.propose(session, command, () => this.sessions.retry(session, nowMs + this.limits.retryMs));
    }
    for (const { session, attachment } of this.coordination.expired(nowMs, this.inFlight)) {
      const command = { kind: 'coordination-expire', session, attachment } as const;
      this.propose(session, command, () => this.coordination.retry(session, nowMs + this.limits.retryMs));
    }
  }

  private isOpen(id: SessionId): boolean {
    const { coordination, sessions } = this.context.replica.stateMachine;
    return coordination.get(id) !== null || sessions.get(id) !== null;
  }

  /**
   * Restarts the agent's full timeout, or drops its deadline if it is already unreachable or removed. A connected agent
   * has a deadline too, because an open stream does not prove that the agent is alive.
   */
  private watchAgent(agentId: AgentId, nowMs: number): void {
    this.guard.forget(agentId);
    const kind = this.context.replica.stateMachine.agents.get(agentId)?.status.kind;
    if (kind === 'connected' || kind === 'disconnected') {
      this.agents.set(agentId, nowMs + this.limits.agentTimeoutMs);
    } else {
      this.agents.delete(agentId);
      this.unheard.delete(agentId);
    }
  }

  private watchFramework(frameworkId: FrameworkId, nowMs: number): void {
    const framework = this.context.replica.stateMachine.frameworks.get(frameworkId);
    if (framework?.status.kind === 'connected' && !isHosted(framework))
      this.frameworks.set(frameworkId, nowMs + this.limits.frameworkTimeoutMs);
    else this.frameworks.delete(frameworkId);
  }

  private expireAgent(agentId: AgentId, nowMs: number): void {
    const agent = this.context.replica.stateMachine.agents.get(agentId);
    if (agent === null || (agent.status.kind !== 'connected' && agent.status.kind !== 'disconnected')) return;
    if (!this.guard.allows(agentId, nowMs, this.context.replica.stateMachine.agents.size))
      return this.agents.set(agentId, nowMs + this.limits.retryMs);
    const { attachment } = agent;
    const silentMs = this.limits.agentTimeoutMs;
    this.context.logger.warn(
      { agentId, hostname: agent.hostname, silentMs },
      'no heartbeats from the agent: marking it unreachable',
    );
    this.propose(agentId, { kind: 'agent-unreachable', agentId, attachment }, () => {
      if (this.context.replica.stateMachine.agents.get(agentId)?.attachment !== attachment) return;
      this.agents.set(agentId, nowMs + this.limits.retryMs);
    });
  }

  private expireFramework(frameworkId: FrameworkId, nowMs: number): void {
    const framework = this.context.replica.stateMachine.frameworks.get(frameworkId);
    if (framework?.status.kind !== 'connected') return;
    const { subscription } = framework;
    this.propose(frameworkId, disconnectCommand(frameworkId, subscription, 'master'), () => {
      if (this.context.replica.stateMachine.frameworks.get(frameworkId)?.subscription !== subscription)
        return;
      this.frameworks.set(frameworkId, nowMs + this.limits.retryMs);
    });
  }

  /**
   * Proposes an expiry. It calls `again` to set a new deadline if the proposal fails, or cannot be made now because of
   * the expiries already in flight.
   */
  private propose(subject: string, command: PlainCommand, again: () => void): void {
    const { term, inFlight, context } = this;
    if (inFlight.has(subject) || inFlight.size >= this.limits.expiriesInFlight) return again();
    inFlight.add(subject);
    proposeWhile(context, inThisTerm(context.replica), command, (outcome) => {
      inFlight.delete(subject);
      if (outcome.kind !== 'applied' && this.term === term) again();
    });
  }
}
