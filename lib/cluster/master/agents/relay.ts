import {
  TepuiError,
  memberOf,
  TEAM_SHARES,
  type AgentId,
  type FrameworkId,
  type MemberId,
  type TaskId,
} from '../../../base/primitives/index.js';
import { isTerminal, type StateEvent } from '../../../consensus/state/index.js';
import {
  agentRequest,
  largeAgentRequest,
  errorFromRefusal,
  refusalOf,
  relayedCall,
  type RelayedCall,
  type api,
} from '../../../protocol/wire/index.js';
import type { MasterContext } from '../context.js';
import { PUSH_TOPICS } from '../numbers.js';
import type { AgentStream } from './stream.js';

const LIMITS = {
  /** The maximum number of calls from this master's clients that wait for an agent's reply. */
  calls: TEAM_SHARES.agentCalls.total as number,
  replyMs: 10_000,
  /** A call is refused if the agent's stream already has this many unsent messages. */
  unread: 64,
  /**
   * The maximum bytes that are relayed to other masters per `windowMs`. Relayed data shares its connections with Raft,
   * so it must be limited.
   */
  bulkBytes: 2 << 20,
  windowMs: 100,
  /**
   * Bodies up to this size, such as keystrokes and the replies to all calls that change something, are exempt from
   * `bulkBytes`.
   */
  smallBytes: 4096,
} as const;

/** The encoded AgentReply, or the error that prevented a reply. */
type Answer = Uint8Array | TepuiError;

interface Pending {
  readonly agentId: string;
  readonly settle: (answer: Answer) => void;
}

/**
 * Relays calls from this master's clients to agents, through the master that has the agent's stream. Only the client's
 * master keeps state for a call. The agent copies the call's origin into its reply, so that the reply can be routed
 * back.
 */
export class AgentRelay {
  private readonly context: MasterContext;
  private readonly attached: ReadonlyMap<AgentId, AgentStream>;
  private readonly pending: Map<number, Pending> = new Map();
  private lastId: number | null = null;
  private window = { startMs: -Infinity, bytes: 0 };

  constructor(context: MasterContext, attached: ReadonlyMap<AgentId, AgentStream>) {
    this.context = context;
    this.attached = attached;
  }

  call(given: Omit<api.AgentRequest, 'without_root'>, done: (answer: Answer) => void): void {
    const request = { without_root: false, ...given };
    if (this.attempt(request, done) === null) return;
    // The first attempt failed. Catch up with the leader and try again, because this master may lag behind the master
    // from which the client learned of the task or agent.
    this.context.replica.read((refusal) => {
      const error =
        refusal === null ? this.attempt(request, done) : new TepuiError(refusal.code, refusal.message);
      if (error !== null) done(error);
    });
  }

  pushed(topic: number, body: Uint8Array): void {
    if (topic !== PUSH_TOPICS.agentRequest && topic !== PUSH_TOPICS.agentReply) return;
    try {
      const call = relayedCall.decode(body);
      if (topic === PUSH_TOPICS.agentRequest) return this.toAgent(call);
      const pending = this.pending.get(call.id);
      if (pending?.agentId === call.agentId)
        pending.settle(call.refused === null ? call.body : errorFromRefusal(call.refused));
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      this.context.logger.warn({ why: error.message }, 'a relayed call could not be read');
    }
  }

  fromAgent(agentId: string, call: RelayedCall): void {
    const { replica } = this.context;
    const { self, members } = replica.status();
    if (call.origin !== self.memberId && !members.some(({ id }) => id === call.origin)) return;
    const reply = this.takeBandwidth(call.origin, call.body) ? call : refused(call, tooMuchData());
    replica.push(call.origin as MemberId, PUSH_TOPICS.agentReply, relayedCall.encode({ ...reply, agentId }));
  }

  /**
   * Fails the pending calls to agents that have disconnected or registered again. A reply can only arrive on the stream
   * that carried the call, and waiting for the timeout would delay moves and failovers.
   */
  applied(events: readonly StateEvent[]): void {
    if (this.pending.size === 0) return;
    for (const event of events) {
      if (event.kind !== 'agent-registered' && event.kind !== 'agent-disconnected') continue;
      const why = `agent ${event.agentId} lost its connection before it replied`;
      const lost = [...this.pending.values()].filter(({ agentId }) => agentId === event.agentId);
      for (const { settle } of lost) settle(new TepuiError('DEADLINE', why));
    }
  }

  stop(): void {
    for (const { settle } of this.pending.values())
      settle(new TepuiError('OUTCOME_UNKNOWN', 'this master is stopping'));
  }

  private attempt(request: api.AgentRequest, done: (answer: Answer) => void): TepuiError | null {
    try {
      this.send(this.withTaskDetails(request), done);
      return null;
    } catch (error) {
      if (error instanceof TepuiError) return error;
      throw error;
    }
  }

  private withTaskDetails(request: api.AgentRequest): api.AgentRequest {
    if (request.task === undefined) return request;
    const { framework_id: frameworkId, task_id: taskId } = request.task;
    const task = this.context.replica.stateMachine.tasks.get(frameworkId as FrameworkId, taskId as TaskId);
    // A sandbox may outlive the masters' record of its task. Use the highest launch revision, so that the request
    // cannot match a running task with the same id.
    if (task === null && request.agent_id !== '' && request.task.terminal)
      return {
        ...request,
        task: { ...request.task, executor_id: '', launch_revision: Number.MAX_SAFE_INTEGER },
      };
    if (task === null) throw new TepuiError('UNKNOWN_TASK', `framework ${frameworkId} has no task ${taskId}`);
    const facts = {
      executor_id: task.executorId ?? '',
      launch_revision: task.launchedRevision,
      terminal: isTerminal(task.state),
    };
    return { ...request, agent_id: task.agentId, task: { ...request.task, ...facts } };
  }

  private send(request: api.AgentRequest, done: (answer: Answer) => void): void {
    const { replica, timers, random } = this.context;
    const { agent_id: agentId } = request;
    const member = this.masterOf(agentId);
    if (this.pending.size >= LIMITS.calls)
      throw new TepuiError('OVERLOADED', `${LIMITS.calls} calls to agents wait at this master`);
    const body = (request.volume === undefined ? agentRequest : largeAgentRequest).encode(request);
    if (!this.takeBandwidth(member, body)) throw tooMuchData();
    // Call ids start at a random number, so that a late reply to a previous process of this master matches no new call.
    const id = (this.lastId = (this.lastId ?? random.uint32() * 2 ** 20) + 1);
    const settle = (answer: Answer): void => {
      timer.cancel();
      this.pending.delete(id);
      done(answer);
    };
    const timer = timers.after(LIMITS.replyMs, () =>
      settle(new TepuiError('DEADLINE', `agent ${agentId} did not reply within ${LIMITS.replyMs} ms`)),
    );
    this.pending.set(id, { agentId, settle });
    const origin = replica.status().self.memberId;
    replica.push(
      member,
      PUSH_TOPICS.agentRequest,
      relayedCall.encode({ origin, id, agentId, body, refused: null }),
    );
  }

  private takeBandwidth(member: string, { length }: Uint8Array): boolean {
    const { replica, clock } = this.context;
    if (length <= LIMITS.smallBytes || member === replica.status().self.memberId) return true;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.window.startMs >= LIMITS.windowMs) this.window = { startMs: nowMs, bytes: 0 };
    if (this.window.bytes >= LIMITS.bulkBytes) return false;
    this.window.bytes += length;
    return true;
  }

  private masterOf(agentId: string): MemberId {
    const agent = this.context.replica.stateMachine.agents.get(agentId as AgentId);
    if (agent === null)
      throw new TepuiError('UNKNOWN_AGENT', `no agent has the id ${JSON.stringify(agentId)}`);
    const { status } = agent;
    if (status.kind === 'removed')
      throw new TepuiError('UNKNOWN_AGENT', `agent ${agentId} was removed from the cluster`);
    if (status.kind !== 'connected') throw notConnected(agentId);
    return memberOf(status.connection.member);
  }

  private toAgent(call: RelayedCall): void {
    const stream = this.attached.get(call.agentId as AgentId);
    if (stream !== undefined && stream.unread < LIMITS.unread)
      return stream.write({ ...call, kind: 'relayedCall' });
    const error =
      stream === undefined
        ? notConnected(call.agentId)
        : new TepuiError('OVERLOADED', `agent ${call.agentId} is not reading its messages`);
    this.fromAgent(call.agentId, refused(call, error));
  }
}

function refused(call: RelayedCall, error: TepuiError): RelayedCall {
  return { ...call, body: new Uint8Array(0), refused: refusalOf(error) };
}

function tooMuchData(): TepuiError {
  return new TepuiError('OVERLOADED', 'this master relays too much data to other masters');
}

function notConnected(agentId: string): TepuiError {
  return new TepuiError('AGENT_UNREACHABLE', `agent ${agentId} is not connected to a master`);
}
