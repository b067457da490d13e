import type { Clock, Random, Timers } from '../../../lib/base/primitives/index.js';
import type { MemoryNetwork } from './memory-wire.js';
import { PeerTransport } from '../../../lib/consensus/transport/peer-transport.js';
import { TRANSPORT_TIMINGS, type TransportTimings } from '../../../lib/consensus/transport/timings.js';
import type { TransportHandlers } from '../../../lib/consensus/transport/types.js';

export interface MemoryTransportOptions {
  readonly network: MemoryNetwork;
  /** The transport's address in the `MemoryNetwork`, as `host:port`. No real socket is opened. */
  readonly address: string;
  readonly handlers: TransportHandlers;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly timings?: TransportTimings;
}

/** The in-memory counterpart of `NetworkTransport`: the same transport on a `MemoryNetwork`. */
export class MemoryTransport extends PeerTransport {
  private readonly network: MemoryNetwork;
  private readonly address: string;
  private readonly life: { alive: boolean };

  constructor(options: MemoryTransportOptions) {
    const { network, address, handlers, clock, timers, random, timings = TRANSPORT_TIMINGS } = options;
    const life = { alive: true };
    super({
      wire: network.wire(address),
      handlers: whileAlive(handlers, life),
      clock,
      timers,
      random,
      timings,
    });
    this.network = network;
    this.address = address;
    this.life = life;
  }

  /** Simulates kill -9 of the process. Its peers notice, and its own handlers are no longer called. */
  crash(): void {
    this.life.alive = false;
    this.network.crash(this.address);
    void this.stop();
  }

  /** Simulates a loss of power. Its peers do not notice yet, and its own handlers are no longer called. */
  losePower(): void {
    this.life.alive = false;
    this.network.losePower(this.address);
  }
}

/** Wraps the handlers so that they get no more events once the simulated process has died. */
function whileAlive(handlers: TransportHandlers, life: { readonly alive: boolean }): TransportHandlers {
  return {
    hello: (to, node) => handlers.hello(to, node),
    evaluate: (hello) => handlers.evaluate(hello),
    introduce: (hello) => handlers.introduce(hello),
    form: (request) => handlers.form(request),
    join: (request) => handlers.join(request),
    snapshotOffered: (start) => handlers.snapshotOffered(start),
    peerUp: (hello) => {
      if (life.alive) handlers.peerUp(hello);
    },
    peerDown: (peer, down) => {
      if (life.alive) handlers.peerDown(peer, down);
    },
    dropped: (peer, why) => {
      if (life.alive) handlers.dropped(peer, why);
    },
    arriving: (from) => {
      if (life.alive) handlers.arriving(from);
    },
    frames: (from, frames) => {
      if (life.alive) handlers.frames(from, frames);
    },
  };
}
