import {
  PREVIOUS_RELEASE,
  afterAbout,
  type AgentId,
  type ClusterId,
  type ErrorCode,
  type NodeId,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import { type ProposalOutcome, listenersOf } from '../../../consensus/replica/index.js';
import { isTerminal, type StateEvent } from '../../../consensus/state/index.js';
import { asTepuiError } from '../../../protocol/net/index.js';
import type { WireAgentMessage, RegisterAgent } from '../../../protocol/wire/index.js';
import { proposeCommand, proposeWhile, type MasterContext } from '../context.js';
import { dispatchEvents, type StateEventHandlers } from '../events.js';
import type { LivenessReporter } from '../liveness/index.js';
import { PUSH_TOPICS, type StreamNumbers } from '../numbers.js';
import { LeaderSilence } from '../time/leader-silence.js';
import type { HostWatch } from '../health/index.js';
import { registerCommand } from './commands.js';
import { compareReport } from './differences.js';
import { AgentsAhead } from './agents-ahead.js';
import { UpdateBacklogs } from './backlogs.js';
import { recordEstimate } from './estimates.js';
import { AgentExecutors } from './executors.js';
import { ForgottenTasks } from './forgotten-tasks.js';
import { HEARTBEAT_BATCHES, Heartbeats, heartbeatIntervalMs } from './heartbeats.js';
import { LostTasks } from './lost-tasks.js';
import { OutdatedAgents } from './outdated.js';
import { NO_ANSWERS, sendAnswer, type AgentAnswers } from './questions.js';
import { RegistrationQueue } from './registrations.js';
import { AgentRelay } from './relay.js';
import { AgentStream } from './stream.js';
import type { AgentConnection, AgentServiceLimits, AgentSink } from './types.js';
import { VolumeDeletions } from './volumes.js';
import { admitAgent, refuseFormerAgent } from './admission.js';
import { ArrivingStreams } from './arriving.js';
import { sendLaunch } from './launch.js';
import { StatusUpdates } from './status-updates.js';

/**
 * The maximum number of agent streams that are closed per timer tick while the leader is silent. If the leader is heard
 * again, the remaining streams stay open.
 */
const CLOSES_PER_TICK = 100;

/**
 * Serves the agent streams of this master from its applied state. It sends launches and kills when their log entries
 * are applied, and confirms a status update when that update is applied. `DESIGN.md` in this directory explains the
 * protocol.
 */
export class AgentService {
  readonly relay: AgentRelay;
  readonly ahead: AgentsAhead;
  private readonly context: MasterContext;
  private readonly limits: AgentServiceLimits;
  private readonly numbers: StreamNumbers;
  private readonly liveness: LivenessReporter;
  private readonly answers: AgentAnswers;
  private readonly all = new Set<AgentStream>();
  private readonly attached = new Map<AgentId, AgentStream>();
  private readonly lost: LostTasks;
  private readonly backlogs: UpdateBacklogs;
  private readonly deletions: VolumeDeletions;
  private readonly forgotten: ForgottenTasks;
  private readonly executors: AgentExecutors;
  private readonly outdated: OutdatedAgents;
  private timer: TimerHandle | null = null;
  private readonly arriving: ArrivingStreams;
  private readonly updates: StatusUpdates;
  private readonly registrations: RegistrationQueue;
  private readonly heartbeats: Heartbeats;
  private readonly silence: LeaderSilence;
  private reviewedAtMs = -Infinity;
  private stopReporting: (() => void) | null = null;
  private stopListening: (() => void) | null = null;
  private readonly handlers: StateEventHandlers = {
    'task-launched': ({ agentId, frameworkId, taskId }) => {
      const stream = this.attached.get(agentId);
      if (stream === undefined) return;
      const task = this.stateMachine.tasks.get(frameworkId, taskId);
      if (task === null || task.agentId !== agentId) return;
      // Do not send a task that a later command of the same log entry has already ended.
      if (!isTerminal(task.state)) sendLaunch(this.stateMachine, stream, task);
    },
    'kill-requested': ({ agentId, frameworkId, taskId, graceMs, revision }) => {
      const grace = graceMs < 0 ? null : graceMs;
      this.attached.get(agentId)?.write({ kind: 'kill', frameworkId, taskId, graceMs: grace, revision });
    },
    'shutdown-requested': (name) => this.executors.shutdownRequested(name),
    'framework-subscribed': ({ frameworkId }) => this.forgotten.send(frameworkId),
    'framework-tearing-down': ({ frameworkId }) => this.executors.frameworkRemoved(frameworkId),
    'agent-changed': ({ agentId }) => this.deletions.send(agentId),
    'agent-registered': ({ agentId }) => this.closeUnlessCurrent(agentId),
    'agent-unreachable': ({ agentId }) => this.closeUnlessCurrent(agentId),
    'agent-removed': ({ agentId }) => this.closeUnlessCurrent(agentId),
  };

  constructor(
    context: MasterContext,
    limits: AgentServiceLimits,
    numbers: StreamNumbers,
    liveness: LivenessReporter,
    answers: AgentAnswers = NO_ANSWERS,
  ) {
    this.answers = answers;
    this.context = context;
    this.limits = limits;
    this.numbers = numbers;
    this.liveness = liveness;
    this.registrations = new RegistrationQueue(limits.registrationsInFlight, context.clock);
    this.heartbeats = new Heartbeats(limits);
    this.silence = new LeaderSilence(limits.heartbeatMs / HEARTBEAT_BATCHES);
    this.deletions = new VolumeDeletions(context, this.attached);
    this.relay = new AgentRelay(context, this.attached);
    this.ahead = new AgentsAhead(context.replica);
    this.forgotten = new ForgottenTasks(context);
    this.lost = new LostTasks(context, limits.retryMs);
    this.backlogs = new UpdateBacklogs(context, limits.agentTimeoutMs);
    this.arriving = new ArrivingStreams(context, limits, liveness, this.ahead);
    this.outdated = new OutdatedAgents(context, limits);
    this.updates = new StatusUpdates(context, this.backlogs, this.silence);
    this.executors = new AgentExecutors(context, this.attached, limits.retryMs);
  }

  start(): void {
    this.stopListening = this.context.replica.listen({
      applied: (events) => this.applied(events),
      reset: () => this.closeAll('NO_LEADER', 'this master reloaded its state from a snapshot'),
      push: (from, topic, body) => {
        if (topic === PUSH_TOPICS.toExecutor) this.executors.toExecutor(from, body);
        else this.relay.pushed(topic, body);
      },
      livenessAcknowledged: (sentAtMs) => this.silence.acknowledged(sentAtMs),
    });
    this.stopReporting = this.liveness.addSource((sink) => this.backlogs.report(sink));
    this.tick();
  }

  stop(): void {
    this.timer?.cancel();
    this.stopListening?.();
    this.stopReporting?.();
    this.deletions.stop();
    this.relay.stop();
    this.closeAll('SHUTTING_DOWN', 'this master is stopping');
  }

  /** Returns the host reports and clock offsets of the agents that are connected to this master. */
  hosts(): [AgentId, HostWatch][] {
    return Array.from(this.attached, ([agentId, { host }]) => [agentId, host]);
  }

  /**
   * Reports that connections wait to be accepted. Those go before registrations: an agent in the accept backlog hears
   * nothing and gives up, whereas one in the registration queue gets heartbeats and counts as alive.
   */
  yieldToConnections(): void {
    this.registrations.slowDown();
  }

  connect(sink: AgentSink): AgentConnection {
    const now = this.context.clock.monotonicMs();
    const stream = new AgentStream(this.numbers.next(), now, sink, this.limits);
    if (this.all.size >= this.limits.streams) {
      sink.refuse('OVERLOADED', `${this.all.size} agents are connected to this master`);
      stream.become({ kind: 'closed' });
    } else for (const set of [this.all, this.arriving]) set.add(stream);
    return {
      message: (message) => this.message(stream, message),
      closed: () => this.closed(stream),
    };
  }

  private get stateMachine(): MasterContext['replica']['stateMachine'] {
    return this.context.replica.stateMachine;
  }

  private get node(): NodeId {
    return this.context.replica.status().self.nodeId;
  }

  private applied(events: readonly StateEvent[]): void {
    this.relay.applied(events);
    if (this.attached.size > 0) dispatchEvents(events, this.handlers);
  }

  private message(stream: AgentStream, message: WireAgentMessage): void {
    const { state } = stream;
    if (state.kind === 'closed') return;
    if (message.kind === 'register') {
      if (state.kind === 'new') this.register(stream, message);
      else stream.refuse('INVALID_ARGUMENT', 'an agent may register only once on a stream');
      return;
    }
    if (state.kind !== 'attached') {
      // An agent may send heartbeats before its registration is answered, but no other message.
      if (message.kind !== 'heartbeat')
        stream.refuse('INVALID_ARGUMENT', 'the first message must be a registration');
      return;
    }
    this.alive(state.agentId);
    if (message.kind === 'update') this.updates.commit(stream, state.agentId, state.attachment, message);
    else if (message.kind === 'heartbeat') stream.host.heartbeat(this.context, state.agentId, message);
    else if (message.kind === 'volumeDeleted') this.deletions.deleted(state.agentId, message.instance);
    else if (message.kind === 'estimate') recordEstimate(this.context, stream, message.resources);
    else if (message.kind === 'relayedReply') this.relay.fromAgent(state.agentId, message);
    else if (message.kind === 'question')
      void sendAnswer(stream, message, this.answers.answer(state.agentId, message.question));
    else if (message.kind === 'executorExit') this.executors.exited(stream, message);
    else if (message.kind === 'executorMessage') this.executors.fromExecutor(state.agentId, message);
  }

  private register(stream: AgentStream, request: RegisterAgent): void {
    stream.become({ kind: 'registering', agentId: request.agentId, bootId: request.bootId });
    if (request.agentId !== null) {
      const unsettled = request.tasks.filter(({ settled }) => settled !== true);
      const updates = unsettled.map(({ frameworkId, taskId, lastSequence }) => ({
        frameworkId,
        taskId,
        sequence: lastSequence,
      }));
      this.backlogs.add(stream, request.agentId, updates);
    }
    this.arriving.keepAlive(stream);
    // The revisions of another cluster mean nothing here, so its agent is refused at once.
    const { clusterId } = this.context.replica.status();
    if (clusterId !== null && (request.clusterId ?? clusterId) !== clusterId)
      return this.propose(stream, request);
    // This master must first apply every revision that the agent has acted on. Otherwise it could tell the agent to
    // launch a task that the agent has already finished.
    this.context.replica.waitRevision(request.knownRevision, (reached) => {
      if (stream.state.kind !== 'registering') return;
      if (reached) this.propose(stream, request);
      // Refuse with NO_LEADER, because agents retry after that code and keep their tasks.
      else this.ahead.diagnoseLag(request, (message) => stream.refuse('NO_LEADER', message));
    });
  }

  private propose(stream: AgentStream, request: RegisterAgent): void {
    admitAgent(this.context, stream, request, this.leaderSilenceMs, (agentId) => {
      if (request.protocol < PREVIOUS_RELEASE.agentProtocol) this.outdated.refuse(stream, request);
      else this.registrations.add(stream, () => this.attach(stream, agentId, request));
    });
  }

  private attach(stream: AgentStream, agentId: AgentId, request: RegisterAgent): void {
    const connection = { member: this.node, stream: stream.number };
    try {
      const command = registerCommand(request, agentId, connection, this.stateMachine, stream.sink.ip);
      const waits = (): boolean => stream.state.kind === 'registering';
      proposeWhile(this.context, waits, command, (outcome) => this.registered(stream, request, outcome));
    } catch (error) {
      const { code, message } = asTepuiError(error);
      stream.refuse(code, message);
    }
  }

  private registered(stream: AgentStream, request: RegisterAgent, outcome: ProposalOutcome): void {
    this.registrations.ended(stream);
    if (outcome.kind !== 'applied') {
      stream.refuse(outcome.kind === 'refused' ? outcome.code : 'NO_LEADER', outcome.message);
      return;
    }
    const { result } = outcome;
    if (!result.ok || result.value.kind !== 'agent') {
      if (!result.ok) stream.refuse(result.code, result.message);
      return;
    }
    const { agentId, attachment } = result.value;
    if (stream.state.kind === 'closed') return this.disconnect(agentId, attachment);
    const former = this.attached.get(agentId);
    stream.become({ kind: 'attached', agentId, attachment });
    this.attached.set(agentId, stream);
    this.arriving.delete(stream);
    this.silence.clear();
    former?.refuse('STALE_CONNECTION', 'a newer connection of this agent replaced this one');
    // A later command of the same log entry may have replaced or removed this registration, so check the current state.
    if (!this.closeUnlessCurrent(agentId)) return;
    this.alive(agentId);
    this.sendRegistered(stream, agentId, request);
    if (this.attached.get(agentId) === stream)
      this.heartbeats.add(
        stream,
        this.context.clock.monotonicMs(),
        this.stateMachine.revision,
        this.intervalMs,
      );
  }

  /**
   * Sends the first messages of a newly registered stream: the agent's id and settings, and then the launches, kills
   * and confirmations that reconcile its report with the state machine.
   */
  private sendRegistered(stream: AgentStream, agentId: AgentId, request: RegisterAgent): void {
    const { stateMachine } = this;
    const { unknown, forgotten, committed, launches, kills, lost } = compareReport(
      stateMachine,
      agentId,
      request,
    );
    stream.write({
      kind: 'registered',
      agentId,
      clusterId: this.context.replica.status().clusterId as ClusterId,
      revision: stateMachine.revision,
      heartbeatMs: this.limits.heartbeatMs,
      timeoutMs: this.limits.agentTimeoutMs,
      unknownTasks: unknown,
      authMode: this.answers.authMode,
      servesHistory: true,
      ip: stream.sink.ip ?? '',
    });
    for (const update of committed)
      stream.write({ kind: 'updateCommitted', ...update, revision: stateMachine.revision });
    for (const task of launches) sendLaunch(this.stateMachine, stream, task);
    for (const { frameworkId, taskId, kill } of kills) {
      const graceMs = kill!.graceMs < 0 ? null : kill!.graceMs;
      stream.write({ kind: 'kill', frameworkId, taskId, graceMs, revision: kill!.revision });
    }
    this.executors.compare(stream, agentId, request.executors, launches);
    this.forgotten.report(agentId, forgotten);
    this.deletions.send(agentId);
    recordEstimate(this.context, stream, []);
    const ends = lost.map(({ frameworkId, taskId }) => ({ frameworkId, taskId, sequence: Infinity }));
    this.backlogs.add(stream, agentId, ends);
    for (const task of lost) this.lost.report(task, () => this.attached.get(agentId) === stream);
  }

  /**
   * Returns whether the agent's stream on this master is still the connection that the state machine records, and
   * closes the stream if it is not. It reads the current state and not the event, because later commands of the same
   * log entry may have changed the agent again.
   */
  private closeUnlessCurrent(agentId: AgentId): boolean {
    const stream = this.attached.get(agentId);
    if (stream === undefined) return false;
    const status = this.stateMachine.agents.get(agentId)?.status;
    if (status?.kind === 'connected') {
      const { member, stream: number } = status.connection;
      if (member === this.node && number === stream.number) return true;
      stream.refuse('STALE_CONNECTION', 'a newer connection of this agent replaced this one');
    } else if (status === undefined || status.kind === 'removed') {
      refuseFormerAgent(stream, agentId, this.stateMachine);
    } else stream.refuse('STALE_CONNECTION', 'the agent was marked unreachable: register again');
    return false;
  }

  private get intervalMs(): number {
    return heartbeatIntervalMs(this.stateMachine.agents.size, this.limits);
  }

  private get leaderSilenceMs(): number {
    return Math.max(this.limits.leaderSilenceMs, 2 * this.intervalMs);
  }

  private tick(): void {
    const { heartbeatMs } = this.limits;
    // With few streams most heartbeat batches would be empty, so run the timer half as often.
    const parts = this.all.size < HEARTBEAT_BATCHES ? HEARTBEAT_BATCHES / 2 : HEARTBEAT_BATCHES;
    this.timer = afterAbout(this.context.timers, heartbeatMs / parts, () => this.tick());
    const now = this.context.clock.monotonicMs();
    // Restart the measurement of the leader's silence if no agent is attached, because unacknowledged reports about
    // departed agents must not count against new ones. Also restart it while this master is merely overloaded.
    if (this.attached.size === 0 || this.context.replica.overloaded) this.silence.clear();
    const silentMs = this.silence.measure(now);
    if (silentMs > this.leaderSilenceMs) {
      const message = `this master has not heard from a leader for ${Math.round(silentMs)} ms`;
      for (const stream of [...this.all].slice(0, CLOSES_PER_TICK)) stream.refuse('NO_LEADER', message);
    }
    this.registrations.admit();
    this.heartbeats.send(now, this.stateMachine.revision, this.intervalMs);
    if (now - this.reviewedAtMs < heartbeatMs) return;
    this.reviewedAtMs = now;
    this.heartbeats.setMasterAddresses(listenersOf(this.context.replica.status(), 'grpc'));
    this.arriving.review(now);
    this.outdated.review(now);
  }

  private alive(agentId: AgentId): void {
    this.silence.reported(this.context.clock.monotonicMs());
    this.liveness.agentAlive(agentId);
  }

  private closeAll(code: ErrorCode, message: string): void {
    for (const stream of Array.from(this.all)) stream.refuse(code, message);
  }

  /** Cleans up after a stream has closed, whether the agent or this master closed it. */
  private closed(stream: AgentStream): void {
    const { state } = stream;
    stream.become({ kind: 'closed' });
    for (const set of [this.all, this.arriving, this.outdated, this.heartbeats]) set.delete(stream);
    this.registrations.ended(stream);
    if (state.kind !== 'attached') return;
    if (this.attached.get(state.agentId) === stream) this.attached.delete(state.agentId);
    this.disconnect(state.agentId, state.attachment);
  }

  /**
   * Proposes that the agent is disconnected. The command has no effect if the agent has registered again since. It is
   * not retried, because the leader's agent timeout eventually detects the loss too.
   */
  private disconnect(agentId: AgentId, attachment: number): void {
    proposeCommand(this.context, { kind: 'agent-disconnect', agentId, attachment }, () => undefined);
  }
}
