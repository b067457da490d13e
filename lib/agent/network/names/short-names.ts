import {
  groupOf,
  inGroup,
  instanceHostName,
  looksPublic,
  serviceLabels,
  withDefaultRoles,
  type Endpoint,
} from '../../../dns/index.js';
import type { Identity, Service } from './view.js';

interface Entry {
  readonly role: string;
  readonly endpoints: readonly Endpoint[];
}

/** The names of the cluster network, such as `db` and `db.shop`, in one state of the catalogue. */
export class ShortNames {
  /** By the name from anywhere. Services come before instances, those before aliases, and older ones first. */
  private readonly entries: Map<string, Entry[]> = new Map();
  /** By name. */
  private readonly networks: Map<string, ReadonlySet<string>>;
  /** The services that have networks, by their names within their groups. Older ones first. */
  private readonly neighbours: Map<string, Service[]> = new Map();

  constructor(services: readonly Service[]) {
    const oldestFirst = services.toSorted((a, b) => a.createdMs - b.createdMs || (a.name < b.name ? -1 : 1));
    for (const one of oldestFirst) this.add(serviceLabels(one.name), one, one.virtualAddress);
    for (const one of oldestFirst) this.addInstances(one);
    for (const one of oldestFirst)
      for (const alias of one.aliases) this.add(inGroup(alias, groupOf(one.name)), one, one.virtualAddress);
    this.networks = new Map(services.map(({ name, networks }) => [name, networks]));
    for (const one of oldestFirst) this.addNeighbour(one);
  }

  /** Null: the name is for the resolvers outside. Another role's service never takes a name that looks public. */
  lookup(host: string, client: Identity | undefined): readonly Endpoint[] | null {
    // RFC 6761.
    if (/(^|\.)localhost$/.test(host)) return [{ host: '127.0.0.1' }];
    const group = groupOf(client?.name.replace(/^job:/, '').toLowerCase() ?? '');
    const roles = withDefaultRoles(client === undefined ? [] : [client.role]);
    for (const name of [inGroup(host, group), host]) {
      const entries = this.entries.get(name) ?? [];
      const found =
        entries.find(({ role }) => roles.includes(role)) ?? (looksPublic(host) ? undefined : entries[0]);
      if (found !== undefined) return found.endpoints;
    }
    if (client === undefined) return null;
    const candidates = (this.neighbours.get(host) ?? []).filter(({ role }) => roles.includes(role));
    for (const network of this.networks.get(client.name) ?? []) {
      const neighbour = candidates.find(({ networks }) => networks.has(network));
      if (neighbour !== undefined) return [{ host: neighbour.virtualAddress }];
    }
    return null;
  }

  /** For the long form, which cannot be mistaken for another name. */
  lookupInFull(host: string): readonly Endpoint[] | null {
    return this.entries.get(host)?.[0]?.endpoints ?? null;
  }

  private addNeighbour(service: Service): void {
    if (service.networks.size === 0) return;
    const hosts = [service.name.slice(service.name.lastIndexOf('/') + 1), ...service.aliases];
    for (const key of hosts)
      if (this.neighbours.get(key)?.push(service) === undefined) this.neighbours.set(key, [service]);
  }

  /** Peers need each other's addresses before they are ready. Between two runs the name exists, and has no address. */
  private addInstances(service: Service): void {
    const vacant = service.vacancies.map((ordinal) => ({ ordinal, address: '' }));
    for (const { ordinal, address } of [...service.instances.toReversed(), ...vacant]) {
      if (ordinal === undefined) continue;
      this.add(instanceHostName(service.name, ordinal), service, address);
      this.add(`${ordinal}.${serviceLabels(service.name)}`, service, address);
    }
  }

  private add(name: string, { role }: Service, host: string): void {
    const entry = { role, endpoints: host === '' ? [] : [{ host }] };
    if (this.entries.get(name)?.push(entry) === undefined) this.entries.set(name, [entry]);
  }
}
