import { TepuiError, type TimerHandle, type Timers } from '../../../lib/base/primitives/index.js';
import { MemoryStream, type Carry } from './memory-stream.js';
import type {
  PeerChannel,
  PeerListener,
  PeerWire,
  ProbeResult,
} from '../../../lib/consensus/transport/wire.js';

/** One simulated connection, with its streams and the effects that are held back on it. */
interface Connection {
  readonly from: string;
  readonly to: string;
  /** Effects that a partition holds back. TCP resends them after the heal, if the connection is still there. */
  readonly held: (() => void)[];
  readonly streams: Set<{ sever(): void }>;
  open: boolean;
  /** Whether the host at one end has lost its power, which the other end has not noticed yet. */
  dead: boolean;
}

/**
 * A network in memory for tests and simulation: addresses, listeners and connections. Everything arrives in the order
 * it was sent, after the timers' `soon`; nothing happens by itself. The path from one address to another can be
 * partitioned and healed, which affects the connections that the first one dialled. A process can crash.
 */
export class MemoryNetwork {
  private readonly timers: Timers;
  private readonly listeners: Map<string, PeerListener> = new Map();
  private readonly connections: Set<Connection> = new Set();
  private readonly severed: Set<string> = new Set();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Returns the `PeerWire` for the process at `address`. */
  wire(address: string): PeerWire {
    return {
      listen: async (listener) => {
        if (this.listeners.has(address)) throw new TepuiError('PORT_IN_USE', `${address} is in use`);
        this.listeners.set(address, listener);
      },
      close: async () => {
        this.listeners.delete(address);
        this.breakAll((connection) => connection.to === address);
      },
      channel: (to) => this.channel(address, to),
      probe: (to, done) => this.probe(address, to, done),
    };
  }

  /** Blocks all traffic on the connections that `from` dials to `to`, including existing ones. */
  sever(from: string, to: string): void {
    this.severed.add(`${from}>${to}`);
  }

  heal(from: string, to: string): void {
    this.severed.delete(`${from}>${to}`);
    for (const connection of this.connections) {
      if (connection.from !== from || connection.to !== to) continue;
      for (const effect of connection.held.splice(0)) this.carry(connection, effect);
    }
  }

  /** Simulates kill -9 of the process at `address`: its connections are reset, and nothing listens there any more. */
  crash(address: string): void {
    this.listeners.delete(address);
    this.breakAll(({ from, to }) => from === address || to === address);
  }

  /**
   * Simulates a loss of power at `address`, of which nobody is notified. What others send there is lost until a process
   * listens there again. Its host then resets the connections that it does not know.
   */
  losePower(address: string): void {
    this.listeners.delete(address);
    for (const connection of this.connections) {
      if (connection.from === address || connection.to === address) connection.dead = true;
    }
  }

  private isSevered(from: string, to: string): boolean {
    return this.severed.has(`${from}>${to}`);
  }

  private channel(from: string, to: string): PeerChannel {
    const connection: Connection = { from, to, held: [], streams: new Set(), open: true, dead: false };
    this.connections.add(connection);
    return {
      stream: () => this.stream(connection, (listener, stream) => listener.stream(stream.incoming)),
      sendSnapshot: () =>
        this.stream(connection, (listener, stream) => listener.sendSnapshot(stream.incoming)),
      introduce: (hello, deadlineMs) =>
        this.call(connection, deadlineMs, (listener) => listener.introduce(hello)),
      form: (request, deadlineMs) => this.call(connection, deadlineMs, (listener) => listener.form(request)),
      join: (request, deadlineMs) => this.call(connection, deadlineMs, (listener) => listener.join(request)),
      close: () => {
        this.close(connection);
      },
    };
  }

  private stream<Request, Response>(
    connection: Connection,
    accept: (listener: PeerListener, stream: MemoryStream<Request, Response>) => void,
  ): MemoryStream<Request, Response>['outgoing'] {
    const carry: Carry = (effect) => {
      this.carry(connection, effect);
    };
    const stream = new MemoryStream<Request, Response>(carry, carry);
    connection.streams.add(stream);
    carry(() => {
      const listener = this.listeners.get(connection.to);
      if (listener === undefined) stream.sever();
      else accept(listener, stream);
    });
    return stream.outgoing;
  }

  private call<T>(
    connection: Connection,
    deadlineMs: number,
    ask: (listener: PeerListener) => Promise<T>,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const deadline: TimerHandle = this.timers.after(deadlineMs, () => {
        reject(new TepuiError('DEADLINE', `${connection.to} did not answer within ${deadlineMs} ms`));
      });
      const answer = (settle: () => void): void => {
        this.carry(connection, () => {
          deadline.cancel();
          settle();
        });
      };
      this.carry(connection, () => {
        const listener = this.listeners.get(connection.to);
        if (listener === undefined) {
          answer(() => {
            reject(new TepuiError('UNREACHABLE', `nothing listens at ${connection.to}`));
          });
          return;
        }
        ask(listener).then(
          (value) => {
            answer(() => {
              resolve(value);
            });
          },
          (error: unknown) => {
            answer(() => {
              reject(error instanceof Error ? error : new Error(String(error)));
            });
          },
        );
      });
    });
  }

  private probe(from: string, to: string, done: (result: ProbeResult) => void): () => void {
    let wanted = true;
    this.timers.soon(() => {
      if (!wanted || this.isSevered(from, to)) return;
      done(this.listeners.has(to) ? { kind: 'listening' } : { kind: 'refused' });
    });
    return () => {
      wanted = false;
    };
  }

  private carry(connection: Connection, effect: () => void): void {
    this.timers.soon(() => {
      if (!connection.open) return;
      if (this.isSevered(connection.from, connection.to)) connection.held.push(effect);
      else if (!connection.dead) effect();
      else if (this.listeners.has(connection.to)) this.drop(connection);
    });
  }

  /** Closes a connection from the dialling side. What it has sent still arrives before the other side learns of the end. */
  private close(connection: Connection): void {
    for (const stream of connection.streams) (stream as MemoryStream<unknown, unknown>).abandon();
    this.carry(connection, () => {
      this.drop(connection);
    });
  }

  private breakAll(concerned: (connection: Connection) => boolean): void {
    for (const connection of [...this.connections].filter(concerned)) this.drop(connection);
  }

  private drop(connection: Connection): void {
    connection.open = false;
    this.connections.delete(connection);
    for (const stream of connection.streams) stream.sever();
  }
}
