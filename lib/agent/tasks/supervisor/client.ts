import net from 'node:net';
import {
  TepuiError,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { lockOwner } from '../../common/lock.js';
import type { AgentDirectory } from '../../common/names.js';
import type { Platform } from '../../common/platform/index.js';
import { taskKey, type TaskRef } from '../../common/types.js';
import { enteringOwnView } from '../../compat/viewless-supervisors.js';
import { EXIT_IN_USE } from './exit-codes.js';
import type { LaunchSupervisor } from './launcher.js';
import type { Supervisor, SupervisorEvents, Limitation, SpawnOrder } from './port.js';
import {
  MessageReader,
  PROTOCOL_VERSION,
  expiredSupervisorError,
  sendMessage,
  type FromSupervisor,
  type ToSupervisor,
} from './protocol.js';
import { shortSocketPath } from './socket-path.js';

export interface SupervisorClientOptions {
  readonly directory: AgentDirectory;
  readonly platform: Platform;
  readonly launch: LaunchSupervisor;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

type State =
  | { readonly kind: 'idle' }
  /** Looking for a supervisor, or waiting for the one just started to answer. */
  | {
      readonly kind: 'seeking';
      readonly sinceMs: number;
      /** A token for the supervisor process that this client has started and that has not exited; undefined if there is none. */
      launch: symbol | undefined;
      timer?: TimerHandle;
    }
  /** Connected, but the supervisor takes no orders: it has not yet listed its tasks, or is being replaced. */
  | { readonly kind: 'greeting'; readonly socket: net.Socket; readonly timer: TimerHandle }
  | { readonly kind: 'connected'; readonly socket: net.Socket }
  | { readonly kind: 'closed' };

const RETRY_MS = 10;
/** The launch has failed if a new supervisor has neither become reachable nor exited after this long. */
const LAUNCH_TIMEOUT_MS = 15_000;
/** A supervisor counts as hung if it sends no message for this long after it was asked to start a task. */
const SILENCE_MS = 30_000;
/** The delay before the next attempt to reach or start a supervisor, after one has failed. */
const SLOW_RETRY_MS = 3000;

/**
 * Finds the data directory's task supervisor by its socket, or starts one. Looks again whenever the connection ends.
 * Replaces a supervisor of an earlier release as soon as that has no tasks.
 */
export class SupervisorClient implements Supervisor {
  private readonly options: SupervisorClientOptions;
  private events: SupervisorEvents | undefined;
  private state: State = { kind: 'idle' };
  private whenGone: (() => void)[] = [];
  private wasConnected = false;
  /** The keys of the tasks that a supervisor of an earlier release knows. Null for a present supervisor. */
  private oldTasks: Set<string> | null = null;
  private hasReplacedOld = false;
  private fault: string | null = null;
  private silence: TimerHandle | null = null;

  constructor(options: SupervisorClientOptions) {
    this.options = options;
  }

  start(events: SupervisorEvents): void {
    this.events = events;
    this.seek();
  }

  run(order: SpawnOrder): void {
    this.oldTasks?.add(taskKey(order));
    this.send({ op: 'run', order: this.oldTasks === null ? order : enteringOwnView(order) });
    if (this.state.kind === 'connected')
      this.silence ??= this.options.timers.after(SILENCE_MS, () => this.setFault(this.hangs(SILENCE_MS)));
  }

  kill(ref: TaskRef, graceMs: number, limitation?: Limitation): void {
    this.send({ op: 'kill', ref, graceMs, ...(limitation === undefined ? {} : { limitation }) });
  }

  forget(ref: TaskRef): void {
    this.send({ op: 'forget', ref });
    // Decide in a later turn, since a restart in place forgets its task and runs it again in this one.
    if (this.oldTasks?.delete(taskKey(ref)) === true)
      this.options.timers.after(0, () => this.replaceIfIdle());
  }

  shutDown(deadlineMs: number): Promise<void> {
    const { state } = this;
    if (state.kind !== 'connected' && state.kind !== 'greeting') {
      this.close();
      return Promise.resolve();
    }
    sendMessage(state.socket, { op: 'shut-down' });
    return new Promise((resolve) => {
      const timer = this.options.timers.after(deadlineMs, () => this.close());
      this.whenGone.push(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  close(): void {
    const { state } = this;
    this.state = { kind: 'closed' };
    this.silence?.cancel();
    if (state.kind === 'seeking' || state.kind === 'greeting') state.timer?.cancel();
    if (state.kind === 'connected' || state.kind === 'greeting') state.socket.destroy();
    for (const callback of this.whenGone.splice(0)) callback();
  }

  private send(message: ToSupervisor): void {
    if (this.state.kind === 'connected') sendMessage(this.state.socket, message);
  }

  private seek(): void {
    this.state = { kind: 'seeking', sinceMs: this.options.clock.monotonicMs(), launch: undefined };
    this.dial();
  }

  private dial(): void {
    const address = shortSocketPath(this.options.directory.supervisorSocket);
    const socket = net.connect(address.name);
    const failed = (): void => {
      address.release();
      this.notFound();
    };
    socket.once('error', failed);
    socket.once('connect', () => {
      address.release();
      socket.off('error', failed);
      if (this.state.kind === 'seeking') this.greet(socket);
      else socket.destroy();
    });
  }

  private notFound(): void {
    if (this.state.kind !== 'seeking') return;
    const { directory, platform, clock, timers } = this.options;
    const now = clock.monotonicMs();
    const alive = lockOwner(directory.supervisorLock, platform) !== undefined;
    if (now - this.state.sinceMs > LAUNCH_TIMEOUT_MS) {
      // Keep the first fault, which says more than the timeout.
      this.fail(this.fault ?? `the task supervisor has not responded for ${LAUNCH_TIMEOUT_MS} ms`);
    }
    const { state } = this;
    if (state.kind === 'seeking' && !alive && state.launch === undefined) this.launch();
    if (state === this.state)
      state.timer = timers.after(this.fault === null ? RETRY_MS : SLOW_RETRY_MS, () => this.dial());
  }

  private launch(): void {
    if (this.state.kind !== 'seeking') return;
    const launch = Symbol('launch');
    this.state.launch = launch;
    const failed = (message: string | null): void => {
      if (this.state.kind !== 'seeking' || this.state.launch !== launch) return;
      this.state.launch = undefined;
      if (message !== null) this.fail(`the task supervisor cannot start ${message}`);
    };
    try {
      this.options.launch((code, signal) => {
        this.options.logger.info({ code, signal }, 'the task supervisor that this agent started has exited');
        const passes = code === EXIT_IN_USE || code === 0 || signal !== null;
        failed(passes ? null : `(exit code ${code}); see ${this.options.directory.supervisorOutput}`);
      });
    } catch (error) {
      failed(`(${(error as Error).message})`);
    }
  }

  /** Reports a fault. It is fatal if the agent never reached a supervisor, since it then does not know its tasks. */
  private fail(message: string): void {
    if (this.wasConnected && this.events?.onFault !== undefined) return this.setFault(message);
    this.close();
    this.events?.onFatal(new TepuiError('STORAGE', message));
  }

  private setFault(fault: string | null): void {
    if (fault === this.fault) return;
    this.fault = fault;
    this.events?.onFault?.(fault);
  }

  private greet(socket: net.Socket): void {
    this.awaitSupervisor(socket);
    const reader = new MessageReader<FromSupervisor>();
    socket.on('data', (chunk) => {
      try {
        reader.push(chunk, (message) => this.handle(socket, message));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    let reason = 'connection closed';
    socket.on('error', (error) => (reason = error.message));
    socket.on('close', () => this.lost(socket, reason));
  }

  /** Limits the wait, since the kernel also accepts connections and data for a stopped process. */
  private awaitSupervisor(socket: net.Socket): void {
    const timer = this.options.timers.after(LAUNCH_TIMEOUT_MS, () =>
      this.fail(this.hangs(LAUNCH_TIMEOUT_MS)),
    );
    this.state = { kind: 'greeting', socket, timer };
  }

  /**
   * Ends an old supervisor without tasks, and returns whether it did. The lost connection then starts a present one. That happens
   * only once, because the next supervisor is old too if the installed files were rolled back.
   */
  private replaceIfIdle(): boolean {
    const { state } = this;
    if (state.kind !== 'connected' || this.oldTasks?.size !== 0 || this.hasReplacedOld) return false;
    this.hasReplacedOld = true;
    this.options.logger.info({}, 'replacing the idle task supervisor of an earlier release');
    sendMessage(state.socket, { op: 'shut-down' });
    this.awaitSupervisor(state.socket);
    return true;
  }

  private hangs(forMs: number): string {
    const { directory, platform } = this.options;
    const pid = lockOwner(directory.supervisorLock, platform)?.pid ?? 'unknown';
    return `the task supervisor (pid ${pid}) has not responded for ${forMs} ms: resume it if it is stopped, or replace it with kill -9`;
  }

  private lost(socket: net.Socket, reason: string): void {
    const { state } = this;
    if (state.kind !== 'connected' && state.kind !== 'greeting') return;
    if (state.socket !== socket) return;
    if (state.kind === 'greeting') state.timer.cancel();
    if (this.whenGone.length > 0) return this.close();
    this.endSilence();
    this.options.logger.warn({ reason }, 'lost the connection to the task supervisor');
    this.seek();
    this.events?.onDown(reason);
  }

  private handle(socket: net.Socket, message: FromSupervisor): void {
    const { state, events } = this;
    if (events === undefined || state.kind === 'idle' || state.kind === 'closed' || state.kind === 'seeking')
      return;
    this.endSilence();
    this.wasConnected = true;
    this.setFault(null);
    switch (message.op) {
      case 'hello':
        if (message.version > PROTOCOL_VERSION) return this.refuse(newerSupervisorError(message.version));
        if (state.kind === 'greeting') state.timer.cancel();
        this.state = { kind: 'connected', socket };
        this.oldTasks = message.views === true ? null : new Set(message.tasks.map(taskKey));
        if (this.replaceIfIdle()) return;
        if (message.views !== true && message.stop !== true)
          return this.refuse(expiredSupervisorError(message.pid));
        events.onOldSupervisor?.(this.oldTasks === null ? null : message.pid);
        events.onTasks(message.tasks);
        break;
      case 'started':
        events.onStarted(message.ref, message.pid);
        break;
      case 'ended':
        events.onEnded(message.ref, message.outcome);
        break;
      default:
        break;
    }
  }

  private endSilence(): void {
    this.silence?.cancel();
    this.silence = null;
  }

  private refuse(error: TepuiError): void {
    this.close();
    this.events?.onFatal(error);
  }
}

function newerSupervisorError(version: number): TepuiError {
  const message = `the task supervisor uses protocol version ${version}; this agent supports up to ${PROTOCOL_VERSION}`;
  return new TepuiError('NEWER_FORMAT', message);
}
