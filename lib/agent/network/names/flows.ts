// Deletes stale conntrack entries. The kernel keeps translating a flow while its packets come, even if its instance has
// gone.
import { subnetHas, type Logger } from '../../../base/primitives/index.js';
import type { Router } from '../types.js';
import type { Backends } from './virtual-rules.js';

/** Matches a line of `conntrack -L`. */
const FLOW =
  / src=(?<client>\S+) dst=(?<virtual>\S+) sport=(?<clientPort>\d+) dport=(?<port>\d+) .*?src=(?<instance>\S+) /g;
const UDP = ['-p', 'udp'];
const TCP = ['-p', 'tcp'];
const OPEN_STATES = ['ESTABLISHED', 'FIN_WAIT', 'CLOSE_WAIT'];

type Flow = Readonly<Record<'client' | 'clientPort' | 'virtual' | 'port' | 'instance', string>>;

export class Flows {
  private readonly router: Router;
  private readonly logger: Logger;
  private hasTool = false;

  constructor(router: Router, logger: Logger) {
    this.router = router;
    this.logger = logger;
  }

  async start(): Promise<void> {
    try {
      await this.router.run('conntrack', ['--version']);
      this.hasTool = true;
    } catch {
      this.logger.warn(
        {},
        'conntrack is not installed, so a client that keeps its port or its connection stays with an instance that has gone; install it, and restart the agent',
      );
    }
  }

  /**
   * Deletes the UDP flows and unanswered TCP connections to instances that have left their virtual address. The next
   * packet is sent to another instance.
   */
  async endStale(backends: Backends): Promise<void> {
    for (const kind of [tcpIn('SYN_SENT'), UDP]) {
      const all = await this.list(kind);
      await this.forget(
        all.filter(({ virtual, instance }) => backends.get(virtual)?.includes(instance) !== true),
        kind,
      );
    }
  }

  /** Deletes the UDP flows from and to this address, which an earlier task may have left. */
  async endAllOf(address: string): Promise<void> {
    await Promise.all(['--orig-src', '--reply-src'].map((end) => this.conntrack('-D', ...UDP, end, address)));
  }

  /** Returns the open TCP connections to virtual addresses that were translated to instances in the subnet. */
  async translatedInto(subnet: string): Promise<Flow[]> {
    const all = await Promise.all(OPEN_STATES.map((state) => this.list(tcpIn(state))));
    return all.flat().filter(({ instance }) => subnetHas(subnet, instance));
  }

  /** Deletes all conntrack entries of one kind, such as TCP, that lead to the instances of these flows. */
  async forget(flows: readonly Flow[], kind: readonly string[] = TCP): Promise<void> {
    for (const instance of new Set(flows.map((one) => one.instance)))
      await this.conntrack('-D', ...kind, '--dst-nat', '--reply-src', instance);
  }

  private async list(kind: readonly string[]): Promise<Flow[]> {
    const listing = await this.conntrack('-L', ...kind, '--orig-dst', this.router.settings.virtual_range);
    return Array.from(listing.matchAll(FLOW), ({ groups }) => groups as Flow);
  }

  /** Runs `conntrack`, if installed. A failed deletion is ignored, since `conntrack` also fails when nothing matches. */
  private async conntrack(verb: '-L' | '-D', ...filter: string[]): Promise<string> {
    if (!this.hasTool) return '';
    return this.router.run('conntrack', [verb, ...filter]).catch((error: Error) => {
      if (verb === '-L')
        this.logger.warn({ error: error.message }, 'cannot list the flows to virtual addresses');
      return '';
    });
  }
}

function tcpIn(state: string): string[] {
  return [...TCP, '--state', state];
}

/** Returns whether any virtual address has lost an instance. */
export function hasLostBackend(before: Backends, after: Backends): boolean {
  return [...before].some(([virtual, instances]) => {
    const now = new Set(after.get(virtual));
    return instances.some((one) => !now.has(one));
  });
}
