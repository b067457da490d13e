import type { Logger } from '../../../base/primitives/index.js';
import type { Router } from '../types.js';
import { addAccessRules, dropSuperseded } from './access-rules.js';
import { KeptTable } from './kept-table.js';
import type { Ruleset } from './ruleset.js';
import { Flows, hasLostBackend } from './flows.js';
import type { AccessGroup, LocalTask, NamedService } from './view.js';
import { addVirtualRules, arrangeBackends, type Backends } from './virtual-rules.js';

export interface TableInput {
  readonly services: readonly NamedService[];
  readonly others: readonly AccessGroup[];
  readonly tasks: readonly LocalTask[];
  readonly superseded?: readonly string[];
}

/** Keeps a router's nftables table `ip names`, with its virtual addresses and access rules, up to date. */
export class NamesTable extends KeptTable {
  readonly flows: Flows;
  private readonly router: Router;
  private readonly input: () => TableInput;
  private backends: Backends = new Map();

  constructor(router: Router, input: () => TableInput, logger: Logger) {
    super('ip names', (script) => router.nft(script));
    this.router = router;
    this.input = input;
    this.flows = new Flows(router, logger);
  }

  async start(): Promise<void> {
    // Turn off the router's ICMP rate limit, or a client that is refused more than once a second would hang instead.
    await this.router.run('sh', ['-c', 'echo 0 > /proc/sys/net/ipv4/icmp_ratemask']);
    await this.flows.start();
    await this.update();
  }

  protected async apply(): Promise<void> {
    const { router, applied } = this;
    const { range, virtual_range: virtualRange, subnet_prefix: subnetPrefix } = router.settings;
    const { services, others, tasks, superseded = [] } = this.input();
    const backends = arrangeBackends(services, this.backends);
    const ruleset: Ruleset = { sets: new Map(), chains: new Map() };
    addVirtualRules(ruleset, backends, tasks, { virtualRange, gateway: router.gateway });
    addAccessRules(ruleset, [...services, ...others], tasks, { range, subnetPrefix });
    dropSuperseded(ruleset, superseded);
    await this.write(ruleset);
    const mayHaveStaleFlows = applied === null || hasLostBackend(this.backends, backends);
    this.backends = backends;
    if (mayHaveStaleFlows) await this.flows.endStale(backends);
  }
}
