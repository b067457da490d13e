import type { Logger } from '../../../base/index.js';
import type { Router } from '../types.js';
import { addAccessRules } from './access-rules.js';
import { scriptFor, type Ruleset } from './ruleset.js';
import { UdpFlows, hasLostBackend } from './udp-flows.js';
import type { LocalTask, Service } from './view.js';
import { addVirtualRules, arrangeBackends, type Backends } from './virtual-rules.js';

export interface TableInput {
  readonly services: readonly Service[];
  readonly tasks: readonly LocalTask[];
}

/** Keeps the table `ip names` of a router equal to its input. One transaction runs at a time. */
export class NamesTable {
  readonly flows: UdpFlows;
  private readonly router: Router;
  private readonly input: () => TableInput;
  /** Null if the kernel's table is not known. */
  private applied: Ruleset | null = null;
  private backends: Backends = new Map();
  private running: Promise<unknown> = Promise.resolve();
  private next: Promise<void> | null = null;
  private isClosed = false;

  constructor(router: Router, input: () => TableInput, logger: Logger) {
    this.router = router;
    this.input = input;
    this.flows = new UdpFlows(router, logger);
  }

  async start(): Promise<void> {
    // Otherwise a client that is refused more than once a second waits instead. This is the router's own setting.
    await this.router.run('sh', ['-c', 'echo 0 > /proc/sys/net/ipv4/icmp_ratemask']);
    await this.flows.start();
    await this.update();
  }

  /** Resolves once the kernel has the input as of this call, or a later one. Calls that wait share a transaction. */
  update(): Promise<void> {
    if (this.next === null) {
      this.next = this.running.then(() => {
        this.next = null;
        return this.apply();
      });
      this.running = this.next.catch(() => {});
    }
    return this.next;
  }

  /** No further transaction begins. */
  close(): void {
    this.isClosed = true;
  }

  private async apply(): Promise<void> {
    if (this.isClosed) throw new Error('the cluster network is down');
    const { router, applied } = this;
    const { range, virtual_range: virtualRange, subnet_prefix: subnetPrefix } = router.settings;
    const { services, tasks } = this.input();
    const backends = arrangeBackends(services, this.backends);
    const ruleset: Ruleset = { sets: new Map(), chains: new Map() };
    addVirtualRules(ruleset, backends, tasks, { virtualRange, gateway: router.gateway });
    addAccessRules(ruleset, services, tasks, { range, subnetPrefix });
    const script = scriptFor(applied, ruleset);
    this.applied = null;
    // Someone else may have changed the table.
    if (script !== '')
      await router.nft(`${script}\n`).catch((error: unknown) => {
        if (applied === null) throw error;
        return router.nft(`${scriptFor(null, ruleset)}\n`);
      });
    const mayHaveStaleFlows = applied === null || hasLostBackend(this.backends, backends);
    this.applied = ruleset;
    this.backends = backends;
    if (mayHaveStaleFlows) await this.flows.endStale(backends);
  }
}
