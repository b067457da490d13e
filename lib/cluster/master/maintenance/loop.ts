import type { AgentId, TimerHandle } from '../../../base/primitives/index.js';
import {
  encodeCommand,
  type AgentView,
  type PlainCommand,
  type StateEvent,
} from '../../../consensus/state/index.js';
import { withRevocation, type MasterContext } from '../context.js';
import type { LeaderLoop } from '../leader-loop.js';
import { drainSteps } from './drain.js';
import { WRITES_PER_COMMAND, inverseOfferWrites } from './inverse-offers.js';
import { MAINTENANCE_NAMESPACE, scheduledMachine, unavailabilityKey } from './schedule.js';

const ROUND_MS = 500;
/**
 * A follower treats a drain that began less than this long ago as having just begun. The events of several commands
 * arrive together, so the state's clock may already be past the start of a new drain.
 */
const JUST_BEGUN_MS = 1_000;
/**
 * The maximum number of commands that one round proposes, because every master may have to apply all of them in one
 * event loop turn.
 */
const COMMANDS_PER_ROUND = 1_000;

/**
 * Carries out drains, removes the agents of hosts that are down for maintenance, and makes inverse offers. Each round
 * derives the remaining work from the state, so a new leader continues where the previous leader stopped.
 */
export class MaintenanceLoop implements LeaderLoop {
  private readonly context: MasterContext;
  private readonly onRescheduled: (agentId: AgentId) => void;
  /**
   * The agents that are draining or in the maintenance schedule. The value is the agent's `unavailabilityKey`, or
   * undefined if the agent is not in the schedule.
   */
  private readonly watched: Map<AgentId, string | undefined> = new Map();
  /**
   * When each drain began, both by the state's clock and by the local monotonic clock. Deadlines are measured on the
   * monotonic clock. Followers track this too, so only a master that was started during a drain must use its wall clock
   * to estimate the drain's age.
   */
  private readonly drains: Map<AgentId, { readonly sinceMs: number; readonly monotonicMs: number }> =
    new Map();
  private timer: TimerHandle | null = null;
  /**
   * The state of the current run. Each `start` creates a new object, so callbacks from an earlier term cannot affect
   * this run.
   */
  private run: { pending: number } | null = null;

  /**
   * `onRescheduled` is called when an agent's maintenance window changes, which makes the `unavailability` in its
   * outstanding offers wrong.
   */
  constructor(context: MasterContext, onRescheduled: (agentId: AgentId) => void) {
    this.context = context;
    this.onRescheduled = onRescheduled;
  }

  start(): void {
    this.run = { pending: 0 };
    const { replica, clock } = this.context;
    for (const agent of replica.stateMachine.agents.list()) {
      if (agent.mode.kind === 'draining')
        this.noteDrain(agent, Math.max(0, clock.wallMs() - agent.mode.sinceMs));
      this.watch(agent.agentId);
    }
    this.wake(0);
  }

  stop(): void {
    this.run = null;
    this.watched.clear();
    this.timer?.cancel();
    this.timer = null;
  }

  applied(events: readonly StateEvent[]): void {
    for (const event of events) {
      if (event.kind === 'agent-changed' || event.kind === 'agent-registered') this.changed(event.agentId);
      else if (
        this.run !== null &&
        event.kind === 'record-changed' &&
        event.namespace === MAINTENANCE_NAMESPACE
      )
        this.rescheduled();
    }
  }

  private changed(agentId: AgentId): void {
    if (this.run !== null) {
      if (this.watch(agentId) !== null) this.wake(0);
      return;
    }
    const { stateMachine } = this.context.replica;
    const agent = stateMachine.agents.get(agentId);
    if (agent?.mode.kind !== 'draining') this.drains.delete(agentId);
    else if (stateMachine.clockMs - agent.mode.sinceMs < JUST_BEGUN_MS) this.noteDrain(agent, 0);
  }

  private rescheduled(): void {
    for (const { agentId } of this.context.replica.stateMachine.agents.list()) {
      const before = this.watched.get(agentId);
      this.watch(agentId);
      if (before !== this.watched.get(agentId)) this.onRescheduled(agentId);
    }
    this.wake(0);
  }

  /**
   * Updates the agent's entries in `watched` and `drains`. Returns the agent if it is draining or in the schedule, and
   * null otherwise.
   */
  private watch(agentId: AgentId): AgentView | null {
    const { stateMachine } = this.context.replica;
    const agent = stateMachine.agents.get(agentId);
    const host = agent && scheduledMachine(stateMachine, agent.hostname);
    if (
      agent === null ||
      agent.status.kind === 'removed' ||
      (host === null && agent.mode.kind !== 'draining')
    ) {
      this.watched.delete(agentId);
      this.drains.delete(agentId);
      return null;
    }
    this.noteDrain(agent, 0);
    this.watched.set(agentId, host === null ? undefined : unavailabilityKey(host.unavailability));
    return agent;
  }

  private noteDrain({ agentId, mode }: AgentView, ageMs: number): void {
    if (mode.kind !== 'draining') this.drains.delete(agentId);
    else if (this.drains.get(agentId)?.sinceMs !== mode.sinceMs)
      this.drains.set(agentId, {
        sinceMs: mode.sinceMs,
        monotonicMs: this.context.clock.monotonicMs() - ageMs,
      });
  }

  /**
   * Schedules a round, unless one is already scheduled. So thousands of agents that register at once cause only one
   * round.
   */
  private wake(afterMs: number): void {
    this.timer ??= this.context.timers.after(afterMs, () => {
      this.timer = null;
      this.round();
    });
  }

  private round(): void {
    const { run } = this;
    if (run === null) return;
    const commands = run.pending > 0 ? [] : this.commands();
    run.pending += commands.length;
    for (const command of commands)
      this.context.replica.proposeWhile(
        () => this.run === run,
        encodeCommand(command),
        () => run.pending--,
      );
    if (this.watched.size > 0 || run.pending > 0) this.wake(ROUND_MS);
  }

  private commands(): PlainCommand[] {
    const { replica, clock, isMovedByFramework } = this.context;
    const { stateMachine } = replica;
    const nowMs = Math.max(stateMachine.clockMs, Math.floor(clock.wallMs()));
    const commands: PlainCommand[] = [];
    const scheduled: AgentView[] = [];
    for (const agent of [...this.watched.keys()].flatMap((agentId) => this.watch(agentId) ?? [])) {
      const down = scheduledMachine(stateMachine, agent.hostname)?.down;
      const drain = this.drains.get(agent.agentId);
      if (down === false) scheduled.push(agent);
      if (down === true) commands.push({ kind: 'agent-remove', agentId: agent.agentId, cause: 'gone' });
      else if (drain !== undefined && commands.length < COMMANDS_PER_ROUND)
        commands.push(
          ...drainSteps(
            stateMachine,
            agent,
            drain.sinceMs + clock.monotonicMs() - drain.monotonicMs,
            isMovedByFramework,
          ).flatMap((one) => withRevocation(this.context, one)),
        );
    }
    const writes = inverseOfferWrites(stateMachine, scheduled, nowMs).slice(0, WRITES_PER_COMMAND);
    if (writes.length > 0) commands.unshift({ kind: 'records-write', term: 0, writes });
    return commands.slice(0, COMMANDS_PER_ROUND);
  }
}
