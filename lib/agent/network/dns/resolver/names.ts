import { subnetMatcher } from '../../../../protocol/net/index.js';
import {
  Forwarder,
  ServiceNames,
  upstreamsOf,
  type DnsListenerOptions,
  type DnsLookup,
} from '../../../../workloads/dns/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { ShortNames } from '../../names/short-names.js';
import { clusterServices, type LocalTask } from '../../names/view.js';
import { dnsClientFilter } from '../clients.js';
import type { ResolverListener, Update } from './protocol.js';

const LONG_FORM = '.virtual';

/** Answers a resolver process's lookups from the services and tasks that its agent last sent. */
export class ResolverNames {
  private readonly askMaster: DnsLookup;
  private readonly services: Map<string, api.DiscoveredService> = new Map();
  /** The agent's own tasks, by address. */
  private tasks: ReadonlyMap<string, LocalTask> = new Map();
  private isTooLarge = false;
  private indexes: { long?: ServiceNames; short?: ShortNames } = {};

  constructor(askMaster: DnsLookup) {
    this.askMaster = askMaster;
  }

  update({ complete, services, removed, isTooLarge, tasks }: Update): void {
    if (complete) this.services.clear();
    for (const name of removed) this.services.delete(name);
    for (const service of services) this.services.set(service.name, service);
    this.tasks = new Map(tasks.map((task) => [task.address, task]));
    this.isTooLarge = isTooLarge;
    this.indexes = {};
  }

  /** Returns the DNS server's options for a listener. Throws CONFIG if the listener would forward to itself. */
  optionsFor(listener: ResolverListener): Omit<DnsListenerOptions, 'listen' | 'logger'> {
    const { kind, listen, domains, ttlSeconds, forwarders } = listener;
    const forwarder =
      forwarders?.length === 0
        ? undefined
        : new Forwarder(upstreamsOf(listen, forwarders), { skipsFailures: kind === 'cluster' });
    const common = { domains, ttlSeconds, forward: forwarder?.forward.bind(forwarder) };
    if (kind === 'bridge')
      return { ...common, admits: subnetMatcher([listener.bridgeSubnet]), lookup: () => null };
    if (kind === 'host') {
      const isOnBridge = subnetMatcher([listener.bridgeSubnet]);
      return {
        ...common,
        admits: dnsClientFilter(listener, listener.bridgeSubnet),
        ownsAddress: (address, client) => isOnBridge(address) && isOnBridge(client),
        lookup: (name) => this.lookup(name),
      };
    }
    const short = (): ShortNames =>
      (this.indexes.short ??= new ShortNames(
        clusterServices(this.services.values(), [...this.tasks.values()], listener.ranges),
      ));
    return {
      ...common,
      admits: subnetMatcher([listener.ranges.subnet]),
      ownsAddress: subnetMatcher([listener.ranges.range, listener.ranges.virtualRange]),
      lookupShort: (name, client) => {
        const task = this.tasks.get(client);
        // An `internal` task's queries are never forwarded, since they could carry data out.
        return short().lookup(name, task) ?? (task?.isInternal === true ? [] : null);
      },
      lookup: (name) =>
        (name.endsWith(LONG_FORM) ? short().lookupInFull(name.slice(0, -LONG_FORM.length)) : null) ??
        this.lookup(name),
    };
  }

  private lookup(name: string): ReturnType<DnsLookup> {
    if (this.isTooLarge) return this.askMaster(name);
    return (
      (this.indexes.long ??= new ServiceNames(this.services.values())).lookup(name) ?? this.askMaster(name)
    );
  }
}
