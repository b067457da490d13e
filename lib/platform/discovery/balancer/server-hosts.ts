import { isIP } from 'node:net';
import type { Timers } from '../../../base/primitives/index.js';
import { HostProbes, isLoopbackAddress, parseAddress, type ProbedHost } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { BalancerPlan } from './plan.js';

/** Probes the hosts that the instances run on, so that the load balancer avoids the hosts that do not answer. */
export class ServerHosts {
  private readonly probes: HostProbes;
  /**
   * Maps each instance's address to the address that is probed for it: its host's, or its host's router in the cluster
   * network. Removed instances stay listed, since they may still have connections.
   */
  private readonly probed: Map<string, string> = new Map();
  private lost: Set<string> = new Set();

  /** `onChange` is called when a host stops or resumes answering, or is lost. The load balancer should then replan. */
  constructor(timers: Pick<Timers, 'after'>, onChange: (warning: string | null) => void) {
    this.probes = new HostProbes(timers, {
      onChange: (host, isSilent) =>
        onChange(isSilent ? `${host} does not answer, so new connections avoid that host` : null),
      onLost: (host) => {
        for (const [address, probed] of this.probed) if (probed === host) this.lost.add(address);
        onChange(`${host} is lost, so the connections to that host are closed`);
      },
    });
  }

  /**
   * Returns the plan without the servers on silent hosts, except in backends that have no other servers. Also starts
   * the probes.
   */
  steer(plan: BalancerPlan, services: readonly api.DiscoveredService[]): BalancerPlan {
    const { probes, probed } = this;
    const servers = plan.backends.flatMap((one) => one.servers).map((one) => parseAddress(one));
    const ports = new Map(servers.map(({ host, port }) => [host, port]));
    const hosts = new Map<string, ProbedHost>();
    for (const one of services.flatMap(({ instances }) => instances)) {
      const router = one.cluster_network === true;
      const address = router ? (one.gateway ?? '') : one.address;
      const isGone = one.host_gone === true;
      if (!ports.has(one.address) && !(isGone && probes.has(address))) continue;
      if (isIP(address) === 0 || isLoopbackAddress(address)) continue;
      probed.set(one.address, address);
      hosts.set(address, { address, router, isGone, servicePort: ports.get(address) });
    }
    probes.watch(hosts.values());
    for (const [address, host] of probed) if (!probes.has(host)) probed.delete(address);
    const hostOf = (server: string): string => probed.get(parseAddress(server).host) ?? '';
    return {
      ...plan,
      backends: plan.backends.map((one) => ({
        ...one,
        servers: probes.preferAnswering(one.servers, hostOf),
      })),
    };
  }

  /** Returns the addresses of the instances whose hosts were lost since the last call. */
  takeLost(): ReadonlySet<string> {
    const { lost } = this;
    this.lost = new Set();
    return lost;
  }

  close(): void {
    this.probes.close();
  }
}
