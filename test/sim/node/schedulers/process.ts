import type { SeededRandom } from '../../../../lib/base/primitives/index.js';
import type { ClientPorts } from '../../../../lib/client/connection/connection.js';
import { MS } from '../../schedule.js';
import { Host, type HostClock } from '../host.js';
import type { Ending, World } from '../world.js';
import { SimConnection, linesTo } from '../znodes/connection.js';

/** The masters notice this late that a host has lost its power. */
const DARK_MS = 8000;

export interface ProcessOptions {
  readonly hostId: number;
  readonly clock: HostClock;
  readonly random: SeededRandom;
  readonly sent: (request: unknown) => void;
  /** Is called before each message leaves, and before each one is handled. It may kill or freeze the process. */
  readonly step: () => void;
}

/** The process of one program. If it is killed or frozen in the middle of a turn, the rest of the turn sends nothing. */
export class ProgramProcess {
  readonly host: Host;
  readonly addresses: readonly string[];
  readonly ports: ClientPorts;
  private readonly world: World;
  private readonly connections: SimConnection[] = [];
  /** What the process has sent since it was frozen. */
  private readonly held: (() => void)[] = [];

  constructor(world: World, { hostId, clock, random, sent, step }: ProcessOptions) {
    const { calls, nodes, running } = world;
    const uncaught = (error: unknown): void => world.fail(error);
    const host = new Host({ schedule: calls.schedule, clock, random, loopUs: 0, uncaught, running });
    this.world = world;
    this.host = host;
    const masters = new Map(nodes.map((node) => [`${node.id}:1`, node]));
    this.addresses = [...masters.keys()];
    const dial = (address: string): SimConnection => {
      const connection = new SimConnection(address, linesTo(calls, hostId, masters.get(address)!), {
        host,
        stallMs: () => 0,
        sent: (_, request) => sent(request),
        received: step,
        transmit: (send) => {
          step();
          if (host.stopped) this.held.push(send);
          else if (host.alive) send();
        },
      });
      this.connections.push(connection);
      return connection;
    };
    this.ports = { dial, world: { clock: host, timers: host, random: random.split() } };
  }

  kill(ending: Ending): void {
    this.host.die();
    this.world.calls.schedule.after(ending === 'power' ? DARK_MS * MS : 0, () => {
      for (const connection of this.connections) connection.reset();
    });
  }

  freeze(): void {
    this.host.stop();
  }

  thaw(): void {
    if (!this.host.stopped) return;
    for (const send of this.held.splice(0)) send();
    this.host.resume();
  }
}
