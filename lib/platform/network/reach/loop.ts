import {
  TepuiError,
  nextBackoffMs,
  repeat,
  type AgentId,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import type { AgentView, StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import { agentReply, type api } from '../../../protocol/wire/index.js';
import { AGENT_SERVICE_LIMITS, heartbeatIntervalMs } from '../../../cluster/master/agents/index.js';
import type { AgentRelay } from '../../../cluster/master/agents/index.js';
import {
  WRITES_PER_COMMAND,
  proposeCommand,
  whileLeading,
  type AgentContact,
  type MasterContext,
} from '../../../cluster/master/index.js';
import { chooseObservers, verdictFrom, type ReachObserver } from './observers.js';
import { agentsWithRecord, recordedSilence, silenceWrite } from './records.js';

export interface ReachParts {
  readonly contact: AgentContact;
  readonly relay: Pick<AgentRelay, 'call'>;
  /** Whether any service or job exists. Only they need to know whether a silent agent's host is reachable. */
  readonly isNeeded: () => boolean;
}

const TICK_MS = 500;
const MISSED_HEARTBEATS = 3;
/** How long the leader waits for the replies of the agents that probe a host. Each probes for 1.8 s. */
const REPLY_MS = 4000;
/** The least time between the starts of two inquiries about one silent agent. */
const REPEAT_MS = 1000;
const INQUIRIES_AT_ONCE = 32;
const BASELINES_PER_TICK = 8;
const BASELINE_PAUSE = { firstMs: 2000, maxMs: 60_000 };

/** One round in which other agents (observers) probe a silent agent's host. */
interface Inquiry {
  readonly startedMs: number;
  readonly attachment: number;
  readonly replies: (api.ProbeReply | null)[];
  isOpen: boolean;
}

interface Term {
  readonly term: number;
  readonly inquiries: Map<AgentId, Inquiry>;
  /** Maps each responsive agent to its host's last routine probe: who probed what, when, and the pause until the next. */
  readonly baselines: Map<
    AgentId,
    { readonly asked: string; readonly atMs: number; readonly pauseMs: number }
  >;
  cursor: number;
  isWriting: boolean;
}

/** While this master leads, asks other agents whether they reach the host of a silent agent, and records the verdict. */
export class ReachLoop {
  private readonly context: MasterContext;
  private readonly parts: ReachParts;
  private timer: TimerHandle | null = null;
  /** The cached ids of all agents, sorted, and of the unreachable ones. Null after a change. */
  private listed: { readonly ring: AgentId[]; readonly unreachable: AgentId[] } | null = null;

  constructor(context: MasterContext, parts: ReachParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Starts to follow leadership and the agents, and returns a function that stops it. */
  start(): () => void {
    const { replica } = this.context;
    const forget = replica.listen({
      applied: (events) => {
        if (this.listed !== null && events.some(({ kind }) => CHANGES_OF_AGENTS.has(kind)))
          this.listed = null;
      },
    });
    const stop = whileLeading(replica, { start: (term) => this.lead(term), stop: () => this.resign() });
    return () => {
      forget();
      stop();
    };
  }

  private get stateMachine(): StateMachine {
    return this.context.replica.stateMachine;
  }

  private get agents(): NonNullable<ReachLoop['listed']> {
    if (this.listed !== null) return this.listed;
    const all = this.stateMachine.agents.list().filter(({ status }) => status.kind !== 'removed');
    return (this.listed = {
      ring: all.map(({ agentId }) => agentId).sort(),
      unreachable: all.flatMap(({ agentId, status }) => (status.kind === 'unreachable' ? agentId : [])),
    });
  }

  private lead(term: number): void {
    const leading: Term = { term, inquiries: new Map(), baselines: new Map(), cursor: 0, isWriting: false };
    this.listed = null;
    this.timer = repeat(this.context.timers, TICK_MS, () => this.tick(leading));
  }

  private resign(): void {
    this.timer?.cancel();
    this.listed = null;
  }

  private tick(leading: Term): void {
    const { stateMachine, context } = this;
    const { contact, isNeeded } = this.parts;
    if (leading.isWriting || stateMachine.alarm !== null) return;
    const recorded = agentsWithRecord(stateMachine);
    if (recorded.length === 0 && !isNeeded()) return leading.inquiries.clear();
    const limits = { ...AGENT_SERVICE_LIMITS, agentTimeoutMs: contact.limits.agentTimeoutMs };
    const limitMs = MISSED_HEARTBEATS * heartbeatIntervalMs(stateMachine.agents.size, limits);
    // Count the agents that a new leader has not heard from yet as unheard too, so that their recorded verdicts stay.
    const unheard = new Set([...contact.silentAgents(limitMs), ...this.agents.unreachable]);
    for (const id of leading.inquiries.keys()) if (!unheard.has(id)) leading.inquiries.delete(id);
    const writes = [
      ...[...leading.inquiries].flatMap(([id, inquiry]) => this.conclude(id, inquiry) ?? []),
      ...recorded.filter((id) => !unheard.has(id)).map((id) => silenceWrite(id, null)),
    ].slice(0, WRITES_PER_COMMAND);
    const silent = [...unheard].filter((id) => contact.silenceMsOf(id) >= limitMs);
    this.inquire(leading, silent, unheard);
    this.renewBaselines(leading, unheard);
    if (writes.length === 0) return;
    leading.isWriting = true;
    proposeCommand(context, { kind: 'records-write', term: leading.term, writes }, () => {
      leading.isWriting = false;
    });
  }

  /** Starts inquiries about silent agents, first about those whose last inquiry is the oldest. */
  private inquire({ inquiries }: Term, silent: readonly AgentId[], unheard: ReadonlySet<AgentId>): void {
    const nowMs = this.context.clock.monotonicMs();
    const lastMs = (id: AgentId): number => inquiries.get(id)?.startedMs ?? -REPEAT_MS;
    const open = [...inquiries.values()].filter(({ isOpen }) => isOpen).length;
    const due = silent
      .filter((id) => inquiries.get(id)?.isOpen !== true && nowMs - lastMs(id) >= REPEAT_MS)
      .sort((a, b) => lastMs(a) - lastMs(b))
      .slice(0, INQUIRIES_AT_ONCE - open);
    for (const agent of due.flatMap((id) => this.stateMachine.agents.get(id) ?? [])) {
      const observers = chooseObservers(this.stateMachine, this.agents.ring, agent, unheard);
      const replies: Inquiry['replies'] = observers.map(() => null);
      inquiries.set(agent.agentId, { startedMs: nowMs, attachment: agent.attachment, replies, isOpen: true });
      for (const [i, observer] of observers.entries()) this.ask(observer, (reply) => (replies[i] = reply));
    }
  }

  /**
   * Closes an inquiry once all observers have replied or timed out, and returns the write for a changed verdict. If that
   * write is lost, the next inquiry repeats it.
   */
  private conclude(agentId: AgentId, inquiry: Inquiry): RecordWrite | null {
    const { clock, logger } = this.context;
    const { replies, attachment, startedMs, isOpen } = inquiry;
    if (!isOpen || (replies.includes(null) && clock.monotonicMs() - startedMs < REPLY_MS)) return null;
    inquiry.isOpen = false;
    const agent = this.stateMachine.agents.get(agentId);
    if (agent?.attachment !== attachment) return null;
    const before = recordedSilence(this.stateMachine, agentId);
    const lapMs = (this.agents.ring.length / BASELINES_PER_TICK) * TICK_MS;
    const peers = verdictFrom(replies, before?.peers ?? 'unknown', 2 * (BASELINE_PAUSE.maxMs + lapMs));
    if (peers === before?.peers) return null;
    logger.info({ agentId, hostname: agent.hostname }, `the agent is silent, and ${VERDICTS[peers]}`);
    const sinceMs = before?.sinceMs ?? this.lastHeardMs(agent);
    return silenceWrite(agentId, { attachment, sinceMs, peers, peersSinceMs: clock.wallMs() });
  }

  private lastHeardMs({ agentId, status }: AgentView): number {
    const { contact } = this.parts;
    const untilMs = status.kind === 'unreachable' ? status.sinceMs : this.context.clock.wallMs();
    return Math.max(0, untilMs - Math.min(contact.silenceMsOf(agentId), contact.limits.agentTimeoutMs));
  }

  /** Asks observers to probe healthy hosts now and then, so that they know whether a host answers probes at all. */
  private renewBaselines(leading: Term, unheard: ReadonlySet<AgentId>): void {
    const { baselines } = leading;
    const { ring } = this.agents;
    const nowMs = this.context.clock.monotonicMs();
    // Clear the map now and then, or it would keep removed agents.
    if (baselines.size > ring.length) baselines.clear();
    for (let left = Math.min(BASELINES_PER_TICK, ring.length); left > 0; left--) {
      const agent = this.stateMachine.agents.get(ring[leading.cursor++ % ring.length]!);
      if (agent === null || unheard.has(agent.agentId)) continue;
      const observers = chooseObservers(this.stateMachine, ring, agent, unheard);
      const asked = JSON.stringify([agent.attachment, observers]);
      const last = baselines.get(agent.agentId);
      const isRepeat = last?.asked === asked;
      if (isRepeat && nowMs - last.atMs < last.pauseMs) continue;
      // Probe again soon at first, since the first probes may come before the routes to a host that has just joined the
      // network.
      const pauseMs = nextBackoffMs(BASELINE_PAUSE, isRepeat ? last.pauseMs : undefined);
      baselines.set(agent.agentId, { asked, atMs: nowMs, pauseMs });
      for (const observer of observers) this.ask(observer, () => {});
    }
  }

  private ask({ agentId, probe }: ReachObserver, onReply: (reply: api.ProbeReply | null) => void): void {
    this.parts.relay.call({ agent_id: agentId, probe }, (answer) => {
      try {
        if (!(answer instanceof TepuiError)) onReply(agentReply.decode(answer).probe ?? null);
      } catch (error) {
        if (!(error instanceof TepuiError)) throw error;
        this.context.logger.warn({ agentId, why: error.message }, "an agent's probe could not be read");
      }
    });
  }
}

const CHANGES_OF_AGENTS: ReadonlySet<string> = new Set([
  'agent-registered',
  'agent-unreachable',
  'agent-removed',
  'restored',
]);

const VERDICTS = {
  reached: 'other hosts reach its host',
  unreached: 'other hosts do not reach its host either',
  unknown: 'no other host can say whether its host is up',
} as const;
