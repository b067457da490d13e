import type { Logger } from '../../base/index.js';
import { Forwarder, listenForDns, upstreamsOf } from '../../dns/index.js';
import type { AgentCatalogue } from './catalogue.js';
import { admitter } from './clients.js';
import type { AgentDnsOptions } from './settings.js';

export interface AgentDnsParts {
  readonly catalogue: AgentCatalogue;
  readonly bridgeSubnet: string;
  readonly logger: Logger;
}

/** An agent's DNS listener. The names of services come from its copy of the catalogue, and so need no master. */
export class AgentDns {
  private readonly options: AgentDnsOptions;
  private readonly parts: AgentDnsParts;
  private stops: (() => void)[] = [];

  constructor(options: AgentDnsOptions, parts: AgentDnsParts) {
    this.options = options;
    this.parts = parts;
  }

  /** Rejects with PORT_IN_USE or CONFIG. */
  async start(): Promise<void> {
    const { listen, domains, ttlSeconds, forwarders } = this.options;
    const { catalogue, bridgeSubnet, logger } = this.parts;
    const forwarder = forwarders?.length === 0 ? undefined : new Forwarder(upstreamsOf(listen, forwarders));
    await catalogue.load();
    const stopListening = await listenForDns({
      listen,
      domains,
      ttlSeconds,
      logger,
      admits: admitter(this.options, bridgeSubnet),
      forward: forwarder?.forward.bind(forwarder),
      lookup: (name) => catalogue.lookup(name),
    });
    this.stops = [stopListening, catalogue.watch(() => {})];
  }

  close(): void {
    for (const stop of this.stops.splice(0)) stop();
  }
}
