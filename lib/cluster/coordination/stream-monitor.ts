import { TepuiError, type Clock, type TimerHandle, type Timers } from '../../base/primitives/index.js';
import type { Replica } from '../../consensus/replica/index.js';

const TICK_MS = 500;
/** A stream gets a heartbeat this many ticks after its last reply, which is at most 2 s. */
const SILENT_TICKS = 4;
/**
 * How long a master may be without a leader before it ends its streams. An ordinary election takes a fraction of this.
 */
const LEADERLESS_MS = 2_000;
const HEARTBEATS_PER_TURN = 200;

/** The operations that the monitor needs from a server stream. */
export interface MonitoredStream {
  /** Writes a heartbeat, unless the stream has nothing to repeat yet or waits for `drained`. */
  heartbeat(): void;
  /** Ends the stream, because this master cannot serve it. The monitor has already forgotten the stream. */
  fail(error: TepuiError): void;
}

/** A stream's entry in the monitor. */
export interface StreamRegistration {
  /** Postpones the next heartbeat. Call it for each reply. */
  wrote(): void;
  /** Ends the monitoring. Further calls do nothing. */
  remove(): void;
}

export interface StreamMonitorOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
}

/**
 * Asks silent server streams for heartbeats, and ends all streams when this master can no longer serve them. A
 * heartbeat tells a client that it has missed nothing, so a master without a leader sends none.
 */
export class StreamMonitor {
  private readonly options: StreamMonitorOptions;
  /** The number of ticks for which each stream has been silent. */
  private readonly streams = new Map<MonitoredStream, { silentTicks: number }>();
  private timer: TimerHandle | null = null;
  private unlisten: (() => void) | null = null;
  /** The error with which all streams end. It is set permanently when the master halts or stops. */
  private finalError: TepuiError | null = null;

  constructor(options: StreamMonitorOptions) {
    this.options = options;
  }

  start(): void {
    this.unlisten = this.options.replica.listen({
      halted: () => this.close('This master has halted; use another master'),
    });
  }

  stop(): void {
    this.unlisten?.();
    this.close('This master is shutting down; use another master');
  }

  /** Returns why this master cannot serve a stream now, or null. Clients repeat the call at another master. */
  refusal(): TepuiError | null {
    if (this.finalError !== null) return this.finalError;
    const { replica, clock } = this.options;
    if (replica.stale && !replica.overloaded)
      return new TepuiError('NO_LEADER', 'This master lags too far behind the leader; use another master');
    const view = replica.leadership();
    if (view.kind !== 'none' || clock.monotonicMs() - view.since < LEADERLESS_MS) return null;
    return new TepuiError('NO_LEADER', 'This master cannot reach a leader; use another master');
  }

  /** Monitors a stream until it is removed or fails. Check `refusal` first. */
  add(stream: MonitoredStream): StreamRegistration {
    const entry = { silentTicks: 0 };
    this.streams.set(stream, entry);
    this.timer ??= this.options.timers.after(TICK_MS, () => this.tick());
    return {
      wrote: () => void (entry.silentTicks = 0),
      remove: () => {
        if (this.streams.delete(stream) && this.streams.size === 0) this.cancelTimer();
      },
    };
  }

  /** Makes a linearizable read. `done` is called later, even if the caller's stream has ended by then. */
  confirm(done: (error: TepuiError | null) => void): void {
    this.options.replica.read((refusal) => {
      done(this.finalError ?? (refusal === null ? null : new TepuiError(refusal.code, refusal.message)));
    });
  }

  /**
   * Calls `done` at once if this master has applied `revision`, and otherwise after a linearizable read. If the master's
   * revision is still lower then, no master has reported `revision` in this cluster's history.
   */
  reach(revision: number, done: (error: TepuiError | null) => void): void {
    if (this.options.replica.stateMachine.revision >= revision) done(this.finalError);
    else this.confirm(done);
  }

  private tick(): void {
    this.timer = this.options.timers.after(TICK_MS, () => this.tick());
    const error = this.refusal();
    if (error !== null) return this.failAll(error);
    const due: MonitoredStream[] = [];
    for (const [stream, entry] of this.streams) if (++entry.silentTicks >= SILENT_TICKS) due.push(stream);
    this.sendHeartbeats(due, 0);
  }

  private sendHeartbeats(due: readonly MonitoredStream[], from: number): void {
    if (this.options.replica.leadership().kind === 'none') return;
    const to = from + HEARTBEATS_PER_TURN;
    for (const stream of due.slice(from, to)) {
      const entry = this.streams.get(stream);
      if (entry === undefined || entry.silentTicks < SILENT_TICKS) continue;
      entry.silentTicks = 0;
      stream.heartbeat();
    }
    if (to < due.length) this.options.timers.soon(() => this.sendHeartbeats(due, to));
  }

  private close(message: string): void {
    this.finalError ??= new TepuiError('SHUTTING_DOWN', message);
    this.failAll(this.finalError);
  }

  private failAll(error: TepuiError): void {
    const streams = [...this.streams.keys()];
    this.streams.clear();
    this.cancelTimer();
    for (const stream of streams) stream.fail(error);
  }

  private cancelTimer(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}
