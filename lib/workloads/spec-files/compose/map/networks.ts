/**
 * Maps Compose's networks. All services are in the one cluster network, so these only decide who may connect, and by
 * which names.
 */
import { index, remembered } from '../../../../base/primitives/index.js';
import type { KeyPath } from '../../../../base/documents/index.js';
import { ALIAS } from '../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { asLabel, referenceTo } from './names.js';
import { overrideValue } from './overrides.js';
import { networkOwner } from './shared-network.js';

/** Docker's default network, which belongs to no project. */
const BRIDGE = 'bridge';

export function mapNetworks(frame: ComposeFrame): void {
  const workloads = [...frame.workloads.values()];
  for (const one of workloads) mapMode(frame, one);
  const members = workloads.filter(hasOwnAddress);
  const servers = members.filter(({ kind }) => kind === 'service');
  const peers = peersByNetwork(frame, members);
  for (const one of servers) mapAccess(frame, one, peers);
  mapAliases(frame, servers);
  for (const one of members) checkAttachments(frame, one);
  for (const one of workloads) mapOptions(frame, one);
}

function hasOwnAddress({ draft }: ComposeWorkload): boolean {
  return draft.get('network') === 'cluster' && draft.get('networkOf') === undefined;
}

function mapOptions(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, draft } = workload;
  const applies = (key: string): boolean => {
    if (hasOwnAddress(workload)) return true;
    frame.warn([...at, key], 'is ignored, since the service has no network of its own; remove it');
    return false;
  };
  const { dns_search: search = [], dns_opt: options = [], networks = {} } = service;
  // An unset variable leaves an empty word.
  const [domains, words] = [search.filter(Boolean), options.flatMap((one) => one.match(/\S+/g) ?? [])];
  if (domains.length > 0 && applies('dns_search')) draft.set('dnsSearch', domains, [...at, 'dns_search']);
  if (words.length > 0 && applies('dns_opt')) draft.set('dnsOptions', words, [...at, 'dns_opt']);
  const keys = Object.keys(networks);
  const isInternal = keys.length > 0 && keys.every((key) => frame.project.networks[key]!.internal === true);
  if (isInternal && applies('networks')) draft.set('internal', true, [...at, 'networks']);
}

function mapMode(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { at, draft, overrides, kind } = workload;
  const owner = networkOwner(frame, workload);
  const { network_mode: mode = '' } = owner.service;
  const key = [...at, 'network_mode'];
  const override = overrideValue(overrides, kind, 'network');
  const usual = mode === 'host' || mode === 'none' ? mode : 'cluster';
  draft.set('network', typeof override === 'string' ? override : usual, key);
  if (owner !== workload && mode !== 'host') draft.set('networkOf', owner.name, key);
  else if (!['', 'host', 'none', 'default', BRIDGE].includes(mode))
    frame.error(
      key,
      'must be host, none, bridge or service:NAME. To join another project, list an external network under `networks`',
    );
  else if (mode === 'host' && frame.workloads.size > 1)
    frame.warn(
      key,
      'the other services may run on other hosts, so they and this one do not meet at localhost. Remove this line to reach them by name',
    );
}

/** Returns the names of a workload's networks as the cluster knows them. Other projects can use the same names. */
function networksOf({ project }: ComposeFrame, { service }: ComposeWorkload): string[] {
  const keys = Object.keys(service.networks ?? {});
  return keys.length === 0 ? [BRIDGE] : [...new Set(keys.map((key) => project.networks[key]!.name))].sort();
}

function roleOf({ overrides, kind, draft }: ComposeWorkload): string {
  const role = overrideValue(overrides, kind, 'role');
  return typeof role === 'string' ? role : draft.get('role')!;
}

/** The jobs and the roles in each network, by the network's name. */
interface Peers {
  readonly jobs: Map<string, Set<ComposeWorkload>>;
  readonly roles: Map<string, Set<string>>;
}

function peersByNetwork(frame: ComposeFrame, members: readonly ComposeWorkload[]): Peers {
  const peers: Peers = { jobs: new Map(), roles: new Map() };
  for (const member of members)
    for (const network of networksOf(frame, member)) {
      index(peers.roles, network, roleOf(member));
      if (member.kind === 'job') index(peers.jobs, network, member);
    }
  return peers;
}

function inAny<T>(byNetwork: ReadonlyMap<string, ReadonlySet<T>>, networks: readonly string[]): T[] {
  const found = new Set<T>();
  for (const network of networks) for (const one of byNetwork.get(network) ?? []) found.add(one);
  return [...found];
}

function mapAccess(frame: ComposeFrame, server: ComposeWorkload, peers: Peers): void {
  const { draft } = server;
  const at = [...server.at, 'networks'];
  const networks = networksOf(frame, server);
  const jobs = inAny(peers.jobs, networks)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(referenceTo);
  const ownRole = roleOf(server);
  const roles = inAny(peers.roles, networks)
    .filter((role) => role !== ownRole)
    .sort();
  draft.put('allowFrom', 'networks', networks, at);
  if (jobs.length > 0) draft.put('allowFrom', 'services', jobs, at);
  if (roles.length > 0) draft.put('allowFrom', 'roles', roles, at);
}

type WrittenName = readonly [name: string | undefined, at: KeyPath];

function linksByTarget({ workloads }: ComposeFrame): Map<string, Set<WrittenName>> {
  const links = new Map<string, Set<WrittenName>>();
  for (const { service, at } of workloads.values())
    for (const [i, link] of (service.links ?? []).entries()) {
      const [target = '', alias] = link.split(':');
      index(links, target, [alias, [...at, 'links', i]]);
    }
  return links;
}

function namesOf({ key, service, at }: ComposeWorkload, links: Iterable<WrittenName>): WrittenName[] {
  const aliases = Object.entries(service.networks ?? {}).flatMap(([network, attachment]) =>
    (attachment?.aliases ?? []).map((one, i) => [one, [...at, 'networks', network, 'aliases', i]] as const),
  );
  return [
    [key, at],
    [service.container_name, [...at, 'container_name']],
    ...aliases,
    ...links,
    [service.hostname === 'localhost' ? undefined : service.hostname, [...at, 'hostname']],
  ];
}

/**
 * Drafts each service's `aliases`. An alias means one service in the whole project, whereas Docker scopes it to a
 * network.
 */
function mapAliases(frame: ComposeFrame, servers: readonly ComposeWorkload[]): void {
  const links = linksByTarget(frame);
  const owners = new Map(servers.map((one) => [asLabel(one.key), one]));
  for (const server of servers) {
    for (const [written, at] of namesOf(server, links.get(server.key) ?? [])) {
      const name = written?.toLowerCase() ?? '';
      const owner = owners.get(name);
      if (name === '' || owner === server) continue;
      if (owner !== undefined)
        frame.warn(at, `${name} leads only to ${owner.key}, which has that name too. Choose another`);
      else if (!ALIAS.test(name))
        frame.warn(
          at,
          `${written} is no host name, so the service is reached only as ${asLabel(server.key)}. Use that name`,
        );
      else {
        owners.set(name, server);
        server.draft.add('aliases', name, at);
      }
    }
  }
}

function checkAttachments(frame: ComposeFrame, { key, kind, name, service, at }: ComposeWorkload): void {
  for (const [network, attachment] of Object.entries(service.networks ?? {})) {
    const here = [...at, 'networks', network];
    if (kind === 'job' && frame.project.networks[network]!.external === true)
      frame.warn(
        here,
        `this runs as a job, which another project's service admits only with x-tepui: {allowFrom: {services: ["job:${name}"]}}, and which must call it SERVICE.PROJECT`,
      );
    for (const field of ['ipv4_address', 'ipv6_address'] as const) {
      const address = attachment?.[field];
      if (!address) continue;
      const user = usersByAddress(frame).get(address);
      const text = `addresses cannot be chosen, so reach this service as ${asLabel(key)}`;
      if (user === undefined) frame.warn([...here, field], `is ignored: ${text}`);
      else frame.error([...here, field], `${text}. The service ${user.key} uses ${address}`);
    }
  }
}

/** Maps each word that may be an IP address to the first service that has it in its settings. */
const usersByAddress = remembered(({ workloads }: ComposeFrame) => {
  const users = new Map<string, ComposeWorkload>();
  for (const workload of workloads.values()) {
    const { environment, command, entrypoint, extra_hosts, dns } = workload.service;
    const text = JSON.stringify([environment, command, entrypoint, extra_hosts, dns]);
    for (const word of [...text.split(/[^\da-f:]+/i), ...text.split(/[^\d.]+/)])
      if (!users.has(word)) users.set(word, workload);
  }
  return users;
});
