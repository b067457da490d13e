// Node hands over all calls that it has read in one turn of the event loop, and each takes a third of a millisecond even if it is
// refused. Some thousands would keep a leader from its heartbeats.
import type { EventEmitter } from 'node:events';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';

const LIMITS = {
  startedPerTurn: 64,
  /** Beyond so many waiting calls in all, a connection with more than `ofConnection` of them is closed. */
  waiting: 2048,
  ofConnection: 16,
} as const;

interface Waiting {
  readonly stream: ServerHttp2Stream;
  readonly start: () => void;
}

/** Starts a few calls in each turn. Connections take turns, so one client's flood delays another's call by little. */
export class CallPacer {
  private readonly queues: Map<Http2Session, Waiting[]> = new Map();
  private readonly later: (callback: () => void) => void;
  private waiting = 0;
  private started = 0;

  constructor(later: (callback: () => void) => void = setImmediate) {
    this.later = later;
  }

  arrived(stream: ServerHttp2Stream, start: () => void): void {
    if (this.waiting === 0 && this.started < LIMITS.startedPerTurn) return this.start(start);
    const { session } = stream;
    stream.on('error', () => {});
    if (session === undefined) return;
    const queue = this.queues.get(session) ?? [];
    this.queues.set(session, queue);
    queue.push({ stream, start });
    // The count falls only in the next turn, so that one turn has a bounded number of calls to read.
    if (++this.waiting > LIMITS.waiting && queue.length > LIMITS.ofConnection) session.destroy();
  }

  private start(start: () => void): void {
    if (this.started++ === 0) this.later(() => this.turn());
    start();
  }

  private turn(): void {
    this.started = 0;
    for (const [session, queue] of this.queues) {
      if (this.started >= LIMITS.startedPerTurn) return;
      this.queues.delete(session);
      const taken = queue.splice(0, session.destroyed ? Infinity : 1);
      this.waiting -= taken.length;
      if (queue.length > 0) this.queues.set(session, queue);
      for (const { stream, start } of taken) if (!session.destroyed && !stream.destroyed) this.start(start);
    }
  }
}

export function paceCalls(listener: EventEmitter): void {
  const pacer = new CallPacer();
  const emit = listener.emit.bind(listener);
  listener.emit = (event: string, ...rest: unknown[]): boolean => {
    if (event !== 'stream') return emit(event, ...rest);
    pacer.arrived(rest[0] as ServerHttp2Stream, () => emit(event, ...rest));
    return true;
  };
}
