// The kernel keeps the translation of a UDP flow for as long as its packets come, even if its instance has gone.
import type { Logger } from '../../../base/index.js';
import type { Router } from '../types.js';
import type { Backends } from './virtual-rules.js';

/** The original destination and the source of the replies, in a line of `conntrack -L`. */
const FLOW = /^udp .*? dst=(\S+) .*? src=(\S+) /gm;

export class UdpFlows {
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
        'conntrack is not installed, so a UDP client that keeps its port stays with an instance that has gone; install it, and restart the agent',
      );
    }
  }

  /** Ends the flows from virtual addresses to instances that are not behind them. */
  async endStale(backends: Backends): Promise<void> {
    const listing = await this.conntrack('-L', '--orig-dst', this.router.settings.virtual_range);
    const stale = new Set<string>();
    for (const [, virtual = '', instance = ''] of listing.matchAll(FLOW))
      if (backends.get(virtual)?.includes(instance) !== true) stale.add(instance);
    for (const instance of stale) await this.conntrack('-D', '--dst-nat', '--reply-src', instance);
  }

  /** Ends the flows of whoever had this address before. */
  async endAllOf(address: string): Promise<void> {
    await Promise.all(['--orig-src', '--reply-src'].map((end) => this.conntrack('-D', end, address)));
  }

  /** A deletion that finds nothing fails too. */
  private async conntrack(verb: '-L' | '-D', ...filter: string[]): Promise<string> {
    if (!this.hasTool) return '';
    return this.router.run('conntrack', [verb, '-p', 'udp', ...filter]).catch((error: Error) => {
      if (verb === '-L') this.logger.warn({ error: error.message }, 'cannot list the UDP flows');
      return '';
    });
  }
}

/** Whether an instance has left a virtual address. */
export function hasLostBackend(before: Backends, after: Backends): boolean {
  return [...before].some(([virtual, instances]) => {
    const now = new Set(after.get(virtual));
    return instances.some((one) => !now.has(one));
  });
}
