import {
  assert,
  backoffMs,
  below,
  between,
  pick,
  type Clock,
  type Logger,
  type Random,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import {
  OUTDATED_MASTER,
  type AgentMessage,
  type MasterConnector,
  type MasterLink,
  type MasterMessage,
  type MasterOrder,
  type Registered,
} from '../../common/link.js';
import type { AgentRegistration } from '../../common/types.js';
import { OutageWarnings } from './outage.js';
import { silenceLimitMs, type SessionTiming } from './timing.js';

export interface SessionEvents {
  /** Called when the masters have accepted the registration. `send` and `callFiles` work until `onDisconnected`. */
  onRegistered(
    registered: Registered,
    send: (message: AgentMessage) => void,
    callFiles: MasterLink['callFiles'],
  ): void;
  onDisconnected(): void;
  onOrder(order: MasterOrder): void;
  /** Called when the masters have removed this agent's id. The session has stopped, and `start()` starts it again. */
  onRemoved(code: string, message: string): void;
  /** Called when the masters turn out to belong to another cluster. The session has stopped. */
  onForeign(message: string): void;
}

export interface AgentSessionOptions {
  readonly connector: MasterConnector;
  /** The host:port of each known master. One is enough. */
  readonly addresses: readonly string[];
  /** The addresses in `addresses` that belonged to masters when the agent last ran. */
  readonly present?: readonly string[] | undefined;
  readonly onMasters?: ((addresses: readonly string[], reachesThem: boolean) => void) | undefined;
  readonly registration: () => AgentRegistration;
  /** Returns the encoded HostReport. A heartbeat carries it only if it is not the object last sent on that stream. */
  readonly report?: () => Uint8Array | undefined;
  readonly timing: SessionTiming;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly events: SessionEvents;
}

type State =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'waiting'; readonly timer: TimerHandle }
  | { readonly kind: 'registering'; readonly link: MasterLink; timer: TimerHandle }
  | RegisteredState;

interface RegisteredState {
  readonly kind: 'registered';
  readonly link: MasterLink;
  readonly timeoutMs: number;
  /** The heartbeat interval given at registration, which is that of a small cluster. */
  readonly firstHeartbeatMs: number;
  heartbeatMs: number;
  heardAtMs: number;
  timer: TimerHandle;
  reported?: Uint8Array | undefined;
}

/** The largest `timeoutFactor`. With it, waiting for one silent master still takes less than the masters' agent timeout. */
const MAX_TIMEOUT_FACTOR = 4;
/** The upper limit of `backlogWaitMs`. Half of the masters' agent timeout replaces it if that is shorter. */
const LONGEST_BACKLOG_WAIT_MS = 48_000;
/** While its registration is queued, an agent tries the next master after this many heartbeat intervals of silence. */
const WAITING_HEARTBEATS = 3;
/** The agents of a lost master spread their reconnections over at most this share of a heartbeat interval. */
const RETURN_SHARE = 0.4;
/** The pause after an UNSUPPORTED refusal, which lasts until an upgrade. It is short, so the attempts count as heartbeats. */
const UNSUPPORTED_PAUSE_MS = 5_000;

/** Keeps the agent registered over one stream to any master. When the stream ends or falls silent, it tries another master. */
export class AgentSession {
  private readonly options: AgentSessionOptions;
  private readonly outage: OutageWarnings;
  private state: State = { kind: 'stopped' };
  /** The position in `addresses`. It starts at random, so that agents with the same list spread over the masters. */
  private addressIndex: number;
  /**
   * The masters' advertised addresses, or empty if this agent reaches the masters by other addresses. They are
   * preferred, since the configuration may name hosts that no longer exist.
   */
  private present: readonly string[];
  /** The number of failed attempts since the last registration. */
  private attempt = 0;
  /**
   * Multiplies the registration timeout: 1, 2 or 4. On a slow network, or when thousands of agents reconnect together,
   * a fixed timeout would make the agent leave each master before it can answer.
   */
  private timeoutFactor = 1;
  /**
   * The minimum registration timeout once the TCP connection is up. It doubles each time that it expires, because the
   * connection may wait in a busy master's accept backlog. If all agents gave up early, that master would never catch up.
   */
  private backlogWaitMs = 0;
  private longestBacklogWaitMs = LONGEST_BACKLOG_WAIT_MS;
  /** Rises with each new or closed link, so that late events of an abandoned link are ignored. */
  private generation = 0;
  /** The last heartbeat interval, which grows with the cluster. The registration timeout and the backoff's cap grow with it. */
  private crowdMs = 0;
  private hasAskedRelease = false;

  constructor(options: AgentSessionOptions) {
    assert(options.addresses.length > 0, 'an agent needs the address of a master');
    this.options = options;
    this.outage = new OutageWarnings(options.clock, options.logger);
    this.present = options.present ?? [];
    const first = this.present.length > 0 ? this.present : options.addresses;
    this.addressIndex = options.addresses.indexOf(first[below(options.random, first.length)]!);
  }

  get isRegistered(): boolean {
    return this.state.kind === 'registered';
  }

  start(): void {
    assert(this.state.kind === 'stopped', () => `a session starts when stopped, not ${this.state.kind}`);
    this.attempt = 0;
    // A new agent has no tasks to lose by waiting, and may be one of thousands that are set up together.
    if (this.options.registration().agentId === null) this.timeoutFactor = MAX_TIMEOUT_FACTOR;
    this.dial();
  }

  stop(): void {
    const { state } = this;
    this.generation++;
    this.state = { kind: 'stopped' };
    if (state.kind === 'stopped') return;
    state.timer.cancel();
    if (state.kind !== 'waiting') state.link.close();
    if (state.kind === 'registered') this.options.events.onDisconnected();
  }

  private get address(): string {
    return this.options.addresses[this.addressIndex % this.options.addresses.length]!;
  }

  private learn(masters: readonly string[]): void {
    const { address, options } = this;
    const reachesThem = masters.includes(address) || this.present.includes(address);
    this.present = reachesThem ? masters : [];
    options.onMasters?.(masters, reachesThem);
    // `onMasters` may have changed `addresses`, so find the current address again.
    this.addressIndex = Math.max(0, options.addresses.indexOf(address));
  }

  private dial(): void {
    const { connector, registration } = this.options;
    const generation = ++this.generation;
    const current = (): boolean => generation === this.generation;
    const timer = this.awaitAnswer();
    const link = connector.connect(this.address, registration(), {
      onConnected: () => {
        if (current()) this.connected();
      },
      onMessage: (message) => {
        if (current()) this.handle(message);
      },
      onClosed: (reason) => {
        if (current()) this.next(reason);
      },
    });
    this.state = { kind: 'registering', link, timer };
  }

  /** Restarts the registration timeout once TCP connects, since a full accept backlog may have used up most of it. */
  private connected(): void {
    const { state } = this;
    if (state.kind !== 'registering') return;
    state.timer.cancel();
    state.timer = this.awaitAnswer(this.backlogWaitMs, (waitedMs) => {
      this.backlogWaitMs = Math.min(2 * waitedMs, this.longestBacklogWaitMs);
    });
  }

  private awaitAnswer(leastMs: number = 0, timedOut?: (waitedMs: number) => void): TimerHandle {
    const limitMs = Math.max(
      this.options.timing.registerTimeoutMs * this.timeoutFactor,
      this.crowdMs,
      leastMs,
    );
    return this.options.timers.after(limitMs, () => {
      timedOut?.(limitMs);
      this.timeoutFactor = Math.min(MAX_TIMEOUT_FACTOR, 2 * this.timeoutFactor);
      this.next(`no answer to the registration within ${limitMs} ms`);
    });
  }

  /**
   * Moves to the next address. It tries all addresses in `present`, then one other address, and repeats. The others are
   * tried rarely because the address of a removed host takes seconds to fail.
   */
  private advance(): void {
    const { present, attempt } = this;
    const { addresses } = this.options;
    const others = addresses.filter((one) => !present.includes(one));
    const round = addresses.length - others.length + 1;
    this.addressIndex++;
    if (round === 1 || others.length === 0) return;
    if (attempt % round < round - 1) while (!present.includes(this.address)) this.addressIndex++;
    else this.addressIndex = addresses.indexOf(others[Math.floor(attempt / round) % others.length]!);
  }

  /** Picks another master at random. The agents of a lost master would otherwise all go to the next one, and double its load. */
  private spreadOverOthers(lost: string): void {
    const { addresses, random } = this.options;
    const others = addresses.filter((one) => one !== lost && this.present.includes(one));
    if (others.length < 2) return;
    this.addressIndex = addresses.indexOf(pick(random, others));
  }

  /** Closes the current link, and dials the next address after a pause. */
  private next(reason: string, pauseMs: number = 0): void {
    const { timers, timing, random, logger } = this.options;
    const { address, state } = this;
    this.stop();
    this.advance();
    if (state.kind === 'registered') this.spreadOverOthers(address);
    const delayMs =
      (state.kind === 'registered' ? this.turnInCrowdMs(state) : pauseMs) +
      backoffMs(
        { ...timing.reconnect, maxMs: Math.max(timing.reconnect.maxMs, this.crowdMs) },
        this.attempt,
        random,
      );
    logger.info({ address, reason, delayMs: Math.round(delayMs) }, 'no stream to a master');
    this.attempt++;
    this.outage.failed(address, reason);
    this.state = { kind: 'waiting', timer: timers.after(delayMs, () => this.dial()) };
  }

  /**
   * Returns a random delay before reconnecting. If a lost master's thousands of agents reconnected at once, its
   * frameworks and their launches would wait behind them. The delay grows with the heartbeat interval, and is 0 in a
   * small cluster.
   */
  private turnInCrowdMs({ heartbeatMs, firstHeartbeatMs }: RegisteredState): number {
    const spanMs = Math.max(0, heartbeatMs - firstHeartbeatMs) * RETURN_SHARE;
    return spanMs === 0 ? 0 : between(this.options.random, Math.floor(spanMs / 5), Math.ceil(spanMs));
  }

  private handle(message: MasterMessage): void {
    const { state } = this;
    this.timeoutFactor = 1;
    this.backlogWaitMs = 0;
    if (message.kind === 'refused') return this.refused(message.code, message.message);
    if (state.kind === 'registering') {
      if (message.kind === 'registered') this.registered(state.link, message);
      else if (message.kind === 'heartbeat') {
        // A heartbeat before `registered` means that the master has queued the registration, so keep waiting.
        this.timeoutFactor = MAX_TIMEOUT_FACTOR;
        state.timer.cancel();
        state.timer = this.awaitAnswer(WAITING_HEARTBEATS * (message.intervalMs ?? 0));
      } else this.next(`${message.kind} before the answer to the registration`);
      return;
    }
    if (state.kind !== 'registered') return;
    state.heardAtMs = this.options.clock.monotonicMs();
    if (message.kind === 'heartbeat') {
      this.crowdMs = state.heartbeatMs = message.intervalMs || state.heartbeatMs;
      if (message.masters?.length) this.learn(message.masters);
    } else if (message.kind !== 'registered') this.options.events.onOrder(message);
  }

  private registered(link: MasterLink, message: Registered): void {
    const { clock, events, logger, registration } = this.options;
    const { agentId, clusterId } = registration();
    if (clusterId !== null && clusterId !== message.clusterId) {
      return this.foreign(
        `${this.address} belongs to cluster ${message.clusterId}, but this agent belongs to ${clusterId}`,
      );
    }
    if (agentId !== null && agentId !== message.agentId) {
      return this.next(`registered as ${message.agentId} instead of ${agentId}`);
    }
    if (this.state.kind === 'registering') this.state.timer.cancel();
    this.attempt = 0;
    this.longestBacklogWaitMs = Math.min(LONGEST_BACKLOG_WAIT_MS, message.timeoutMs / 2);
    this.outage.registered(this.address);
    this.state = {
      kind: 'registered',
      link,
      timeoutMs: message.timeoutMs,
      firstHeartbeatMs: message.heartbeatMs,
      heartbeatMs: message.heartbeatMs,
      heardAtMs: clock.monotonicMs(),
      timer: this.armHeartbeat(message.heartbeatMs),
    };
    logger.info({ address: this.address, agentId: message.agentId }, 'registered');
    // Ask first, since an old master may close the stream at the agent's first questions.
    if (!this.hasAskedRelease) void this.warnIfOutdated(link);
    events.onRegistered(message, (outgoing) => link.send(outgoing), link.callFiles);
  }

  /** Logs an error if the master is too old. The agent stays connected, since the masters would otherwise give up its tasks. */
  private async warnIfOutdated(link: MasterLink): Promise<void> {
    const { address } = this;
    this.hasAskedRelease = true;
    if ((await link.isMasterOutdated?.()) === true) this.options.logger.error({ address }, OUTDATED_MASTER);
  }

  private armHeartbeat(afterMs: number): TimerHandle {
    const dueAtMs = this.options.clock.monotonicMs() + afterMs;
    return this.options.timers.after(afterMs, () => this.heartbeat(dueAtMs));
  }

  private heartbeat(dueAtMs: number): void {
    const { state } = this;
    if (state.kind !== 'registered') return;
    const nowMs = this.options.clock.monotonicMs();
    // If this timer is late, the event loop stalled and read nothing. Do not count that time as the master's silence.
    state.heardAtMs = Math.min(nowMs, state.heardAtMs + Math.max(0, nowMs - dueAtMs));
    const silentMs = nowMs - state.heardAtMs;
    if (silentMs >= silenceLimitMs(state.heartbeatMs, state.timeoutMs)) {
      return this.next(`nothing received for ${Math.round(silentMs)} ms`);
    }
    state.timer = this.armHeartbeat(state.heartbeatMs);
    const report = this.options.report?.();
    const update = report === undefined || report === state.reported ? {} : { report };
    state.reported = report;
    state.link.send({ kind: 'heartbeat', sentAtMs: this.options.clock.wallMs(), ...update });
  }

  private refused(code: string, message: string): void {
    const { agentId } = this.options.registration();
    if (code === 'FOREIGN_CLUSTER') return this.foreign(message);
    if ((code === 'AGENT_REMOVED' || code === 'UNKNOWN_AGENT') && agentId !== null) {
      this.stop();
      return this.options.events.onRemoved(code, message);
    }
    this.next(`refused: ${code}: ${message}`, code === 'UNSUPPORTED' ? UNSUPPORTED_PAUSE_MS : 0);
  }

  /**
   * Handles a master of another cluster, such as one that has lost its data directory. An agent with tasks keeps
   * retrying instead of exiting, because the tasks need it until the masters are restored.
   */
  private foreign(message: string): void {
    const { tasks, executors } = this.options.registration();
    if (tasks.length + executors.length > 0)
      return this.next(
        `refused: FOREIGN_CLUSTER: ${message}. Its tasks run on; restore the masters from a snapshot, or correct \`masters\``,
      );
    this.stop();
    this.options.events.onForeign(message);
  }
}
