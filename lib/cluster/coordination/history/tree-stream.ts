import { TepuiError } from '../../../base/primitives/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { ReplySink, ServedStream } from '../sink.js';
import type { MonitoredStream, StreamRegistration } from '../stream-monitor.js';
import type { WatchContext } from './context.js';

/**
 * The base class of a watch and a subtree read. All their work is done in steps between log entries, so they see only
 * completely applied entries. A stream takes no step while its client does not read.
 */
export abstract class TreeStream<Reply> implements ServedStream, MonitoredStream {
  protected readonly context: WatchContext;
  protected readonly caller: ZnodeCaller;
  /** Whether the next step should write a reply even if it has nothing to report. */
  protected isHeartbeatDue = false;
  private readonly sink: ReplySink<Reply>;
  private registration: StreamRegistration | null = null;
  private onEnd: (() => void) | null = null;
  private status: 'confirming' | 'serving' | 'ended' = 'confirming';
  /** The time since which the stream waits for `drained`, or null. */
  private blockedSinceMs: number | null = null;

  constructor(context: WatchContext, caller: ZnodeCaller, sink: ReplySink<Reply>) {
    this.context = context;
    this.caller = caller;
    this.sink = sink;
  }

  /** Starts the stream. `onEnd` is called once, when the stream has ended for any reason. */
  open(onEnd: () => void): void {
    this.onEnd = onEnd;
    this.registration = this.context.monitor.add(this);
    this.confirm((error) => {
      if (this.status === 'ended') return;
      if (error !== null) return this.fail(error);
      this.status = 'serving';
      this.schedule();
    });
  }

  heartbeat(): void {
    const { clock, limits } = this.context;
    if (this.status !== 'serving') return;
    if (this.blockedSinceMs === null) {
      this.isHeartbeatDue = true;
      this.schedule();
    } else if (this.usesBudget() && clock.monotonicMs() - this.blockedSinceMs >= limits.stallMs) {
      const message = `The client has read nothing of a large reply for ${limits.stallMs} ms; call again`;
      this.fail(new TepuiError('OVERLOADED', message));
    }
  }

  drained(): void {
    this.blockedSinceMs = null;
    this.schedule();
  }

  fail(error: TepuiError): void {
    this.end(error);
  }

  closed(): void {
    if (this.status === 'ended') return;
    this.status = 'ended';
    this.registration?.remove();
    this.release();
    this.onEnd?.();
  }

  /** Tells the stream that the master's whole state was replaced. */
  stateReplaced(): void {}

  /** Calls `done` when this master's state is new enough for the request. */
  protected abstract confirm(done: (error: TepuiError | null) => void): void;
  /** Does a bounded amount of work, and writes at most one reply. A TepuiError that it throws ends the stream. */
  protected abstract step(): void;
  /** Returns an incomplete reply without content, which shows the client that the master is still at work. */
  protected abstract emptyReply(): Reply;
  protected abstract usesBudget(): boolean;
  protected abstract release(): void;

  /** Asks for a step. A blocked stream gets it after `drained`. */
  protected readonly schedule = (): void => {
    if (this.isReady()) this.context.steps.add(this.run, this.caller.name);
  };

  /** Writes a reply. The stream may have ended when this returns. */
  protected send(reply: Reply): void {
    this.isHeartbeatDue = false;
    this.registration?.wrote();
    if (!this.sink.write(reply)) this.blockedSinceMs = this.context.clock.monotonicMs();
  }

  protected end(error: TepuiError | null): void {
    if (this.status === 'ended') return;
    this.closed();
    this.sink.end(error);
  }

  private isReady(): boolean {
    return this.status === 'serving' && this.blockedSinceMs === null;
  }

  private readonly run = (): void => {
    if (!this.isReady()) return;
    try {
      this.step();
      if (this.isHeartbeatDue && this.isReady()) this.send(this.emptyReply());
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      this.fail(error);
    }
  };
}
