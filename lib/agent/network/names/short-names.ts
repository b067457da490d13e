import { groupBy } from '../../../base/primitives/index.js';
import type { DnsEndpoint } from '../../../workloads/dns/index.js';
import {
  groupOf,
  inGroup,
  instanceHostName,
  looksPublic,
  serviceLabels,
  withDefaultRoles,
} from '../../../workloads/spec/index.js';
import { CLAIM_IDS } from '../../../protocol/wire/index.js';
import type { TaskNameIdentity, NamedService } from './view.js';

/** One name of a service. */
interface Entry {
  readonly name: string;
  readonly service: NamedService;
  /** The rank of the service's claim to this name among all claims. The earliest claim wins a conflict. */
  readonly place: number;
  readonly endpoints: readonly DnsEndpoint[];
}

/** Resolves the cluster network's short names, such as `db` and `db.shop`, from one state of the catalogue. */
export class ShortNames {
  /** The entries by full name, such as `db.shop`, best first: services, then instances, then aliases, each by claim. */
  private readonly entries: ReadonlyMap<string, Entry[]>;
  /** The Compose networks (`allowFrom.networks`) of each service, by the service's name. */
  private readonly networks: Map<string, ReadonlySet<string>>;
  /** The entries of the services in Compose networks, by name without the group, such as `db`. Earlier claims first. */
  private readonly neighbours: ReadonlyMap<string, Entry[]>;
  private readonly containers: ReadonlyMap<string, Entry[]>;

  constructor(services: readonly NamedService[]) {
    // Sort by age first. It breaks ties only for names that release 0.2.0 stored, whose claims have no order.
    const oldestFirst = services.toSorted((a, b) => a.createdMs - b.createdMs || (a.name < b.name ? -1 : 1));
    const inLine = (entriesOf: (service: NamedService) => Entry[]): Entry[] =>
      oldestFirst.flatMap(entriesOf).sort((a, b) => a.place - b.place);
    this.entries = groupBy([ownEntries, instanceEntries, aliasEntries].flatMap(inLine), ({ name }) => name);
    this.networks = new Map(services.map(({ name, networks }) => [name, networks]));
    this.neighbours = groupBy(inLine(neighbourEntries), ({ name }) => name);
    this.containers = groupBy(oldestFirst.flatMap(containerEntries), ({ name }) => name);
  }

  /**
   * Resolves a name for a client, or returns null if the query should be forwarded. Names of the client's own role win
   * over those of other roles. Another role's service never takes a name that looks public, and takes a name with one
   * label, which may be an outside host's, only if it admits the client's role.
   */
  lookup(
    host: string,
    client: (TaskNameIdentity & { readonly address?: string }) | undefined,
  ): readonly DnsEndpoint[] | null {
    // RFC 6761 reserves `localhost` and its subdomains for loopback.
    if (/(^|\.)localhost$/.test(host)) return [{ host: '127.0.0.1' }];
    const group = groupOf(client?.name.replace(/^job:/, '').toLowerCase() ?? '');
    const roles = withDefaultRoles(client === undefined ? [] : [client.role]);
    const isOwn = ({ service }: Entry): boolean => roles.includes(service.role);
    const [near = [], far = []] = [inGroup(host, group), host].map((name) => this.entries.get(name));
    const own = near.find(isOwn) ?? far.find(isOwn) ?? this.neighbour(host, client, isOwn);
    const ofOtherRole = ([first]: readonly Entry[]): Entry | undefined =>
      first && (host.includes('.') || admitsRole(first.service, client)) ? first : undefined;
    const found =
      own ??
      (looksPublic(host) ? undefined : foreign(ofOtherRole(near), ofOtherRole(far), client)) ??
      this.composeEntries(host).find((entry) => isOwn(entry) && this.isPeer(entry.service, client!));
    const isItself =
      found?.service.earlyTraffic === true && isOwn(found) && found.service.name === client?.name;
    if (isItself && client.address !== undefined && found.endpoints[0]?.host === found.service.virtualAddress)
      return [{ host: client.address }];
    return found?.endpoints ?? null;
  }

  /** Resolves a full name such as `db.shop` the same way for every client. It serves the names that end in `.virtual`. */
  lookupInFull(host: string): readonly DnsEndpoint[] | null {
    return this.entries.get(host)?.[0]?.endpoints ?? null;
  }

  /**
   * Returns the matches for Docker Compose's names: a container's name, or `NAME.NETWORK`. All other names win over
   * these.
   */
  private composeEntries(host: string): Entry[] {
    if (looksPublic(host)) return [];
    const qualified = [...host.matchAll(/[.]/g)].flatMap(({ index }) => {
      const [name, network] = [host.slice(0, index), host.slice(index + 1)];
      return [this.neighbours, this.containers]
        .flatMap((entries) => entries.get(name) ?? [])
        .filter(({ service }) => [...service.networks].some((one) => one.toLowerCase() === network));
    });
    return [...(this.containers.get(host) ?? []), ...qualified];
  }

  private isPeer({ clients, networks }: NamedService, { name }: TaskNameIdentity): boolean {
    return (
      clients?.has(name) === true || [...(this.networks.get(name) ?? [])].some((one) => networks.has(one))
    );
  }

  private neighbour(
    host: string,
    client: TaskNameIdentity | undefined,
    isOwn: (entry: Entry) => boolean,
  ): Entry | undefined {
    const candidates = (this.neighbours.get(host) ?? []).filter(isOwn);
    for (const network of this.networks.get(client?.name ?? '') ?? []) {
      const found = candidates.find(({ service }) => service.networks.has(network));
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

/**
 * Chooses between two entries of other roles: `near` is in the client's group, and `far` is the name as written. `near`
 * wins, unless `far` is of a third role, was claimed earlier, and admits the client.
 */
function foreign(
  near: Entry | undefined,
  far: Entry | undefined,
  client: TaskNameIdentity | undefined,
): Entry | undefined {
  if (near === undefined || far === undefined) return near ?? far;
  const isThirdRole = !withDefaultRoles([near.service.role]).includes(far.service.role);
  return admitsRole(far.service, client) && isThirdRole && far.place < near.place ? far : near;
}

function admitsRole({ roles }: NamedService, client: TaskNameIdentity | undefined): boolean {
  return client === undefined || roles === null || roles.includes(client.role);
}

function entryOf(service: NamedService, claimId: string, name: string, host = service.virtualAddress): Entry {
  return { name, service, place: service.claimOrder[claimId] ?? 0, endpoints: host === '' ? [] : [{ host }] };
}

function ownEntries(service: NamedService): Entry[] {
  return [entryOf(service, CLAIM_IDS.virtual, serviceLabels(service.name))];
}

function aliasEntries(service: NamedService): Entry[] {
  const group = groupOf(service.name);
  return bareAliasEntries(service).map((entry) => ({ ...entry, name: inGroup(entry.name, group) }));
}

/** Returns the entries of a service's aliases and subsets, without the group's suffix. */
function bareAliasEntries(service: NamedService): Entry[] {
  return [
    ...service.aliases.map((name) => entryOf(service, CLAIM_IDS.alias(name), name)),
    ...service.subsets.map(({ name, virtualAddress }) =>
      entryOf(service, CLAIM_IDS.alias(name), name, virtualAddress),
    ),
  ];
}

/**
 * Returns the entries of a service's numbered instances, ready or not, since peers need each other's addresses to
 * become ready. Between two runs, the name exists without an address.
 */
function instanceEntries(service: NamedService): Entry[] {
  const vacant = service.vacancies.map((ordinal) => ({ ordinal, address: '' }));
  return [...service.instances.toReversed(), ...vacant].flatMap(({ ordinal, address }) => {
    if (ordinal === undefined) return [];
    const names = [instanceHostName(service.name, ordinal), `${ordinal}.${serviceLabels(service.name)}`];
    return names.map((name) => entryOf(service, CLAIM_IDS.instances, name, address));
  });
}

function neighbourEntries(service: NamedService): Entry[] {
  if (service.networks.size === 0) return [];
  return [
    entryOf(service, CLAIM_IDS.virtual, service.name.slice(service.name.lastIndexOf('/') + 1)),
    ...bareAliasEntries(service),
  ];
}

/** Returns the entries for each container's host name and `PROJECT-SERVICE-N`, as in Docker Compose. */
function containerEntries(service: NamedService): Entry[] {
  if (service.networks.size === 0) return [];
  // Ready instances come first, since two instances have the same names during an update.
  return service.instances
    .map((instance, i) => ({ nameIndex: i, ...instance }))
    .toReversed()
    .sort((a, b) => Number(b.ready) - Number(a.ready))
    .flatMap(({ hostname, nameIndex, address }) =>
      [`${service.name.replaceAll('/', '-')}-${nameIndex + 1}`, hostname ?? []]
        .flat()
        .map((name) => entryOf(service, CLAIM_IDS.instances, name, address)),
    );
}
