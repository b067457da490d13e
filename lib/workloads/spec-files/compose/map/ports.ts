/**
 * Maps `ports` and `expose`. A TCP port is published through the load balancer, and a port that the load balancer
 * cannot carry becomes a host port.
 */
import { createHash } from 'node:crypto';
import type { KeyPath } from '../../../../base/documents/index.js';
import { MOST_PORTS } from '../../../../base/primitives/index.js';
import type { ComposePort } from '../load/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { choosesUpdateOrder, overrideValue } from './overrides.js';

/** The range of published numbers for ports that the file gives none. It lies below agents' and ephemeral ports. */
const SPARE = { first: 20_000, count: 10_000 };

type Publication =
  | { readonly hostPort: number; readonly hostAddress?: string }
  | { readonly lb: { mode: 'tcp'; port: number; address?: string; clientAddress?: true; ipv4Only?: true } };

interface Entry {
  readonly workload: ComposeWorkload;
  readonly port: ComposePort;
  readonly at: KeyPath;
}

/** The published port numbers of one protocol that are already assigned. */
interface Taken {
  readonly holders: Map<number, Entry>;
  /** Holds a 1 at each assigned number, so that the search for a free number is quick. */
  readonly marks: Buffer;
}

function noneTaken(): Taken {
  return { holders: new Map(), marks: Buffer.alloc(2 ** 16) };
}

export function mapPorts(frame: ComposeFrame): void {
  const workloads = [...frame.workloads.values()];
  const entries = workloads
    .filter((one) => checkPublisher(frame, one))
    .flatMap((workload) =>
      (workload.service.ports ?? []).map((port, i) => ({ workload, port, at: [...workload.at, 'ports', i] })),
    );
  // Assign the explicit numbers first, so that an automatically chosen number does not take one of them.
  const isFixed = ({ port }: Entry): number => Number(/^[1-9]\d*$/.test(port.published ?? ''));
  const taken = { tcp: noneTaken(), udp: noneTaken() };
  const published = new Map(
    entries
      .toSorted((a, b) => isFixed(b) - isFixed(a))
      .map((one) => [one, publish(frame, one, one.port.protocol === 'udp' ? taken.udp : taken.tcp)]),
  );
  for (const entry of entries) {
    const { workload, port, at } = entry;
    if (port.protocol === 'tcp' || port.protocol === 'udp')
      declare(workload, port.target, port.protocol, published.get(entry), at);
  }
  for (const one of workloads)
    if (
      one.kind === 'service' &&
      one.draft.get('network') === 'cluster' &&
      one.draft.get('networkOf') === undefined
    )
      mapExposed(one);
  for (const [{ workload, at }, publication] of published)
    if (publication !== undefined && 'hostPort' in publication) stopOldInstanceFirst(workload, at);
}

/**
 * Makes an update stop an old instance before it starts the new one, which needs the same port. It does nothing if the
 * user has chosen an order, or if the kind of service implies one.
 */
export function stopOldInstanceFirst(
  { service, instances, overrides, draft }: ComposeWorkload,
  at: KeyPath,
): void {
  const isChosen = service.deploy?.update_config !== undefined || choosesUpdateOrder(overrides);
  if (
    isChosen ||
    instances === 'per-agent' ||
    overrideValue(overrides, 'service', 'stateful') === true ||
    'volumes' in overrides
  )
    return;
  draft.put('update', 'maxSurgeCount', 0, at);
  draft.put('update', 'minHealthyCount', Math.max(0, instances - 1), at);
}

function checkPublisher(frame: ComposeFrame, { service, kind, draft, at }: ComposeWorkload): boolean {
  const { ports = [] } = service;
  const key = [...at, 'ports'];
  if (ports.length === 0) return false;
  if (draft.get('network') !== 'cluster')
    frame.warn(key, `is ignored with network_mode: ${service.network_mode}; remove it`);
  else if (draft.get('networkOf') !== undefined)
    frame.error(key, `do not go with network_mode: ${service.network_mode}; publish them in that service`);
  else if (kind === 'job')
    frame.warn(key, 'is ignored, since this service runs as a job, to which nothing connects');
  else if (ports.length > MOST_PORTS)
    frame.error(key, `has ${ports.length} ports, and the limit is ${MOST_PORTS}; use network_mode: host`);
  else return true;
  return false;
}

function addressOf({ host_ip: written = '' }: ComposePort): string | undefined {
  const address = written.replace(/^\[(.*)\]$/, '$1');
  return /^[0.:]*$/.test(address) ? undefined : address;
}

/** Returns whether the port is published on `0.0.0.0` only, and not also on `[::]` by a second entry. */
function isIpv4Only({ workload, port }: Entry): boolean {
  const isTwin = (one: ComposePort): boolean =>
    one.published === port.published &&
    one.target === port.target &&
    one.protocol === port.protocol &&
    addressOf(one) === undefined;
  return (
    port.host_ip === '0.0.0.0' &&
    workload.service.ports!.filter(isTwin).every((one) => one.host_ip === port.host_ip)
  );
}

/** Returns whether the port bypasses the load balancer: any UDP port, or one with `mode: host` and no host address. */
function isHostPort(port: ComposePort): boolean {
  return port.protocol === 'udp' || (port.mode === 'host' && addressOf(port) === undefined);
}

/** Returns why a UDP port cannot be opened on the address that it names, or undefined if it can. */
function addressFault(frame: ComposeFrame, { port }: Entry): string | undefined {
  const address = addressOf(port);
  if (port.protocol !== 'udp' || address === undefined) return undefined;
  if (address.includes(':')) return `containers have no IPv6, so a UDP port cannot be opened on ${address}`;
  if (frame.answers.unofferedPorts?.includes(Number.parseInt(port.published ?? '', 10)) === true)
    return `no agent offers port ${port.published}; have an admin apply the project`;
  return undefined;
}

function checkPort(frame: ComposeFrame, entry: Entry): boolean {
  const { port, at } = entry;
  const { protocol, target, published = '0' } = port;
  const fault = addressFault(frame, entry);
  if (protocol !== 'tcp' && protocol !== 'udp')
    frame.error(at, `the protocol ${protocol} cannot be published; use tcp or udp`);
  else if (fault !== undefined) frame.warn(at, `is not published: ${fault}. Services still reach it`);
  else if (isHostPort(port) && !Number.parseInt(published, 10))
    frame.warn(at, `is not published: a host port needs a number, such as "${target}:${target}/${protocol}"`);
  else return true;
  return false;
}

/** Assigns the port its published number and says how it is published. Returns undefined if it is not published. */
function publish(frame: ComposeFrame, entry: Entry, { holders, marks }: Taken): Publication | undefined {
  if (!checkPort(frame, entry)) return undefined;
  const { workload, port, at } = entry;
  const { protocol, mode } = port;
  const address = addressOf(port);
  const { first, last, preferred } = numbersFor(entry);
  const number = [preferred, first]
    .map((from) => marks.indexOf(0, from))
    .find((free) => free >= first && free <= last);
  if (number === undefined) {
    refuseRepeat(frame, entry, holders.get(preferred)!);
    return undefined;
  }
  holders.set(number, entry);
  marks[number] = 1;
  if (protocol === 'udp' && mode !== 'host')
    frame.warn(
      at,
      `the load balancer has no UDP, so port ${number} is open only on the host that runs ${workload.key}. Write mode: host to accept that`,
    );
  if (isHostPort(port)) return { hostPort: number, ...(address && { hostAddress: address }) };
  if (mode === 'host')
    frame.warn(
      at,
      `goes through the load balancer despite mode: host, since it names the address ${address}`,
    );
  // Keep the client's address, except on loopback or IPv6, where a container could not send a reply to it.
  const clientAddress = !/^127\.|:/.test(address ?? '');
  const ipv4Only = isIpv4Only(entry);
  return {
    lb: {
      mode: 'tcp',
      port: number,
      ...(address && { address }),
      ...(ipv4Only && { ipv4Only }),
      ...(clientAddress && { clientAddress }),
    },
  };
}

/**
 * Returns the range of published numbers for a port, and the preferred number. If the file gives no number, the
 * preferred one comes from a hash of the service's name and port, so that it is stable.
 */
function numbersFor({ workload, port }: Entry): { first: number; last: number; preferred: number } {
  const [first = 0, last = first] = (port.published || '0').split('-').map(Number);
  if (first > 0) return { first, last, preferred: first };
  const start = createHash('sha256').update(`${workload.name} ${port.target}`).digest().readUInt32BE();
  return {
    first: SPARE.first,
    last: SPARE.first + SPARE.count - 1,
    preferred: SPARE.first + (start % SPARE.count),
  };
}

function refuseRepeat(frame: ComposeFrame, { workload, port, at }: Entry, holder: Entry): void {
  if (!Number.parseInt(port.published ?? '', 10))
    frame.error(
      at,
      `all ${SPARE.count} ports for those without a published number are taken; write a number`,
    );
  else if (holder.workload !== workload || holder.port.target !== port.target)
    frame.error(
      at,
      `${holder.workload.key} publishes port ${port.published} too, and a port has one use on all addresses; choose another`,
    );
  else if (addressOf(holder.port) !== addressOf(port))
    frame.warn(
      at,
      `is ignored: a port is published on one address, and this one is on ${addressOf(holder.port) ?? 'all'} already`,
    );
}

function declare(
  { draft }: ComposeWorkload,
  containerPort: number,
  protocol: 'tcp' | 'udp',
  publication: Publication | undefined,
  at: KeyPath,
): void {
  const base = `${protocol}-${containerPort}`;
  const same = (draft.get('ports') ?? []).filter(
    (one) => typeof one !== 'string' && one.containerPort === containerPort && one.protocol === protocol,
  ).length;
  if (same > 0 && publication === undefined) return;
  draft.add(
    'ports',
    { name: same === 0 ? base : `${base}-${same + 1}`, containerPort, protocol, ...publication },
    at,
  );
}

/**
 * Declares the ports of `expose`. Other services reach every port anyway, but discovery and `tepui port-forward` use
 * the declared ones.
 */
function mapExposed(workload: ComposeWorkload): void {
  const exposed = { tcp: new Set<number>(), udp: new Set<number>() };
  for (const [i, text] of (workload.service.expose ?? []).entries()) {
    const [, first, last = first, suffix = 'tcp'] = /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/i.exec(text) ?? [];
    const hasCapacity = (): boolean => (workload.draft.get('ports') ?? []).length < MOST_PORTS;
    const protocol = suffix.toLowerCase() as 'tcp' | 'udp';
    const count = Math.min(Number(last) - Number(first) + 1, MOST_PORTS);
    for (let step = 0; step < count && hasCapacity(); step++) {
      const port = Number(first) + step;
      if (!exposed[protocol].has(port))
        declare(workload, port, protocol, undefined, [...workload.at, 'expose', i]);
      exposed[protocol].add(port);
    }
  }
}
