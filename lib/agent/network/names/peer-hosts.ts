import { isIPv4 } from 'node:net';
import { ipv4ToNumber, numberToIpv4, subnetHas, type Logger } from '../../../base/primitives/index.js';
import { SYSTEM } from '../../../base/tools/system/index.js';
import { HostProbes, type ProbedHost } from '../../../protocol/net/index.js';
import type { AgentCatalogue } from '../dns/catalogue.js';
import type { Router } from '../types.js';
import type { NamedService } from './view.js';

export interface PeerEvents {
  onChange(): void;
  /** Called when a subnet's host is lost, so that the connections with it can be reset. */
  onLost(subnet: string): Promise<void>;
}

/** Probes the routers of the other agents that have tasks in the cluster network. */
export class PeerHosts {
  private readonly router: Router;
  private readonly probes: HostProbes;

  constructor(router: Router, events: PeerEvents, logger: Logger) {
    this.router = router;
    this.probes = new HostProbes(SYSTEM.timers, {
      onChange: (gateway, isSilent) => {
        const subnet = this.subnetOf(gateway);
        if (isSilent) logger.warn({ subnet }, 'another host does not answer, so virtual addresses avoid it');
        else logger.info({ subnet }, 'the other host answers again');
        events.onChange();
      },
      onLost: (gateway) => {
        const subnet = this.subnetOf(gateway);
        events.onLost(subnet).then(
          () => logger.info({ subnet }, 'reset the connections with a lost host'),
          (error: Error) =>
            logger.warn({ subnet, error: error.message }, 'cannot reset the connections with a lost host'),
        );
      },
    });
  }

  follow({ services, tasks }: Pick<AgentCatalogue, 'services' | 'tasks'>): void {
    const hosts = new Map<string, ProbedHost>();
    const add = (member: string, isGone: boolean): void => {
      if (!isIPv4(member)) return;
      const address = this.gatewayOf(member);
      hosts.set(address, { address, router: true, isGone });
    };
    for (const { address } of tasks.values()) add(address, false);
    for (const { instances } of services.values())
      for (const one of instances) if (one.cluster_network) add(one.address, one.host_gone === true);
    const { gateway, settings } = this.router;
    hosts.delete(gateway);
    this.probes.watch([...hosts.values()].filter(({ address }) => subnetHas(settings.range, address)));
  }

  /** Marks the instances on silent hosts as not ready, unless their service has no other ready instance. */
  steer(services: readonly NamedService[]): NamedService[] {
    return services.map((service) => {
      const ready = service.instances.filter((one) => one.ready);
      const kept = new Set(this.probes.preferAnswering(ready, ({ address }) => this.gatewayOf(address)));
      if (kept.size === ready.length) return service;
      return { ...service, instances: service.instances.map((one) => ({ ...one, ready: kept.has(one) })) };
    });
  }

  close(): void {
    this.probes.close();
  }

  private gatewayOf(address: string): string {
    const number = ipv4ToNumber(address);
    return numberToIpv4(number - (number % 2 ** (32 - this.router.settings.subnet_prefix)) + 1);
  }

  private subnetOf(gateway: string): string {
    return `${numberToIpv4(ipv4ToNumber(gateway) - 1)}/${this.router.settings.subnet_prefix}`;
  }
}
