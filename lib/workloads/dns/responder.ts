import { randomInt } from 'node:crypto';
import { isIP } from 'node:net';
import packets, { type Answer, type Packet, type Question } from 'dns-packet';
import { orElse } from '../../base/primitives/index.js';
import { addressLabel, addressOfLabel, addressOfReverseName } from './names.js';
import type { DnsEndpoint, DnsLookup } from './zone.js';

export interface ResponderOptions {
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
  readonly lookup: DnsLookup;
  /**
   * Looks up a lower-case name outside the domains, such as `db`, whose meaning depends on the client's IP address. If
   * the result is null, the query is forwarded.
   */
  readonly lookupShort?: (name: string, client: string) => readonly DnsEndpoint[] | null;
  /**
   * Returns whether an IPv4 address, as this client sees it, is known only to the cluster. A reverse lookup of such an
   * address is answered with its name under `addr`.
   */
  readonly ownsAddress?: (address: string, client: string) => boolean;
  /** Resolves a host name to its IP addresses. The list is empty if the name has none. */
  readonly resolve: (host: string) => Promise<readonly string[]>;
  /** Called when the query for `name` has failed and is answered with SERVFAIL. */
  readonly onError: (error: unknown, name: string) => void;
  /** Returns whether a client at this IP address may send queries. If absent, every client may. */
  readonly admits?: (client: string) => boolean;
  /** Answers queries outside the domains. If absent, such queries are refused. */
  readonly forward?: ((query: Buffer, transport: 'udp' | 'tcp') => Promise<Buffer>) | undefined;
}

const RCODE = {
  ok: 0,
  formatError: 1,
  failure: 2,
  noName: 3,
  notImplemented: 4,
  refused: 5,
  badVersion: 16,
} as const;
const OPCODE_MASK = 0x7800;
const HEADER_BYTES = 12;
const PLAIN_UDP_BYTES = 512;
/** The largest answer over UDP with EDNS. It fits in one packet on any IPv6 path. */
const EDNS_UDP_BYTES = 1232;
const TCP_BYTES = 65_535;
/** The largest query that is accepted. A query for one of the cluster's names is shorter, even with padding. */
export const QUERY_LIMIT_BYTES = 1024;
/** The most endpoints in one answer. A name with more is answered with a random choice of them. */
const ENDPOINT_LIMIT = 1000;

interface Found {
  readonly rcode: number;
  readonly answers?: Answer[];
  readonly additionals?: Answer[];
  readonly authorities?: Answer[];
}

/** Answers DNS queries: with authority for the cluster's domains, and through `lookupShort` or `forward` for other names. */
export class Responder {
  private readonly options: ResponderOptions;
  private readonly domains: readonly string[];

  constructor(options: ResponderOptions) {
    this.options = options;
    this.domains = options.domains.toSorted((a, b) => b.length - a.length);
  }

  admits(client: string): boolean {
    return this.options.admits?.(client) ?? true;
  }

  /** Returns the reply to a query, or null if the bytes are too short or are themselves a reply. Never rejects. */
  async answer(bytes: Buffer, transport: 'udp' | 'tcp', client: string): Promise<Buffer | null> {
    if (bytes.length < HEADER_BYTES || (bytes[2]! & 0x80) !== 0) return null;
    const id = bytes.readUInt16BE(0);
    const echoed = bytes.readUInt16BE(2) & (OPCODE_MASK | packets.RECURSION_DESIRED);
    const bare = (rcode: number): Buffer => packets.encode({ type: 'response', id, flags: echoed | rcode });
    if ((echoed & OPCODE_MASK) !== 0) return bare(RCODE.notImplemented);
    const query = decode(bytes);
    if (query?.questions?.length !== 1) return bare(RCODE.formatError);
    const [edns, secondEdns] = query.additionals?.filter((record) => record.type === 'OPT') ?? [];
    if (secondEdns !== undefined) return bare(RCODE.formatError);
    const { forward, onError } = this.options;
    const isAdmitted = this.admits(client);
    const { questions } = query;
    const question = questions[0]!;
    const offered = Math.min(Math.max(edns?.udpPayloadSize ?? 0, PLAIN_UDP_BYTES), EDNS_UDP_BYTES);
    const reply = ({ rcode, ...sections }: Found): Buffer => {
      const isOwn = rcode === RCODE.ok || rcode === RCODE.noName;
      const recursion = isAdmitted && forward !== undefined ? packets.RECURSION_AVAILABLE : 0;
      const flags = echoed | (rcode & 0xf) | recursion | (isOwn ? packets.AUTHORITATIVE_ANSWER : 0);
      // The high bits of the response code travel in the OPT record.
      const option = { type: 'OPT', name: '.', udpPayloadSize: EDNS_UDP_BYTES, extendedRcode: rcode >> 4 };
      const packet: Packet = { type: 'response', id, flags, questions, ...sections };
      return fitted(
        packet,
        edns === undefined ? [] : [option as Answer],
        transport === 'tcp' ? TCP_BYTES : offered,
      );
    };
    try {
      if (edns !== undefined && edns.ednsVersion !== 0) return reply({ rcode: RCODE.badVersion });
      if (!isAdmitted || question.class !== 'IN') return reply({ rcode: RCODE.refused });
      const asked = question.name.toLowerCase();
      const domain = this.domains.find((one) => asked === one || asked.endsWith(`.${one}`));
      if (domain !== undefined) return reply(await this.find(question, domain));
      const address = addressOfReverseName(asked);
      if (address !== null && this.options.ownsAddress?.(address, client) === true)
        return reply({ rcode: RCODE.ok, answers: this.pointers(question, address) });
      const own = this.options.lookupShort?.(asked, client) ?? null;
      // Types other than addresses get an empty answer at once, and so does AAAA for an IPv4 name. A client waits for
      // its AAAA answer even when it has an A record.
      if (own !== null)
        return reply({ rcode: RCODE.ok, ...(await this.addresses(question.name, question.type, own)) });
      const isTransfer = ['AXFR', 'IXFR'].includes(question.type);
      return forward === undefined || isTransfer
        ? reply({ rcode: RCODE.refused })
        : await forward(bytes, transport);
    } catch (error) {
      onError(error, question.name);
      // Repeat the question, or clients ignore the answer. A damaged question may fail to encode, and is then left out.
      try {
        return reply({ rcode: RCODE.failure });
      } catch {
        return bare(RCODE.failure);
      }
    }
  }

  private async find(question: Question, domain: string): Promise<Found> {
    const asked = question.name.toLowerCase();
    const type: string = question.type;
    const ttl = this.options.ttlSeconds;
    const server = `master.${domain}`;
    const zone = { mname: server, rname: `hostmaster.${domain}`, serial: 1, refresh: 3600, retry: 600 };
    const soa: Answer = { type: 'SOA', name: domain, ttl, data: { ...zone, expire: 86_400, minimum: ttl } };
    if (asked === domain && type === 'SOA') return { rcode: RCODE.ok, answers: [soa] };
    if (asked === domain && type === 'NS')
      return { rcode: RCODE.ok, answers: [{ type, name: domain, ttl, data: server }] };
    const endpoints = await this.endpointsOf(asked.slice(0, -domain.length).replace(/\.$/, ''));
    if (endpoints === null) return { rcode: RCODE.noName, authorities: [soa] };
    const chosen = shuffled(endpoints);
    const found =
      type === 'SRV'
        ? this.services(question.name, chosen, domain)
        : await this.addresses(question.name, type, chosen);
    return found.answers.length === 0
      ? { rcode: RCODE.ok, authorities: [soa] }
      : { rcode: RCODE.ok, ...found };
  }

  private pointers({ name, type }: Question, address: string): Answer[] {
    const { domains, ttlSeconds: ttl } = this.options;
    return type === 'PTR' ? [{ type, name, ttl, data: `${addressLabel(address)}.addr.${domains[0]}` }] : [];
  }

  private endpointsOf(name: string): ReturnType<DnsLookup> {
    if (name === '' || name === 'addr') return [];
    const address = name.endsWith('.addr') ? addressOfLabel(name.slice(0, -'.addr'.length)) : null;
    return address === null ? this.options.lookup(name) : [{ host: address }];
  }

  private services(
    name: string,
    endpoints: readonly DnsEndpoint[],
    domain: string,
  ): { answers: Answer[]; additionals: Answer[] } {
    const ttl = this.options.ttlSeconds;
    const targets = new Map<string, Answer>();
    const answers = endpoints.flatMap(({ host, port }): Answer[] => {
      if (port === undefined) return [];
      const label = addressLabel(host);
      const target = label === null ? host : `${label}.addr.${domain}`;
      if (label !== null) targets.set(target, { type: typeOf(host), name: target, ttl, data: host });
      return [{ type: 'SRV', name, ttl, data: { priority: 1, weight: 1, port, target } }];
    });
    return { answers, additionals: [...targets.values()] };
  }

  private async addresses(
    name: string,
    type: string,
    endpoints: readonly DnsEndpoint[],
  ): Promise<{ answers: Answer[] }> {
    if (name.startsWith('_') || !['A', 'AAAA', 'ANY'].includes(type)) return { answers: [] };
    const hosts = [...new Set(endpoints.map(({ host }) => host))];
    const resolved = await Promise.all(
      hosts.map(async (host) => (isIP(host) === 0 ? this.options.resolve(host) : [host])),
    );
    const wanted = [...new Set(resolved.flat())].filter(
      (address) => type === 'ANY' || typeOf(address) === type,
    );
    return {
      answers: wanted.map((data) => ({ type: typeOf(data), name, ttl: this.options.ttlSeconds, data })),
    };
  }
}

function typeOf(address: string): 'A' | 'AAAA' {
  return address.includes(':') ? 'AAAA' : 'A';
}

function decode(bytes: Buffer): Packet | null {
  return orElse(null, () => (bytes.length > QUERY_LIMIT_BYTES ? null : packets.decode(bytes)));
}

function shuffled(endpoints: readonly DnsEndpoint[]): DnsEndpoint[] {
  const all = [...endpoints];
  const count = Math.min(all.length, ENDPOINT_LIMIT);
  for (let i = 0; i < count; i++) {
    const j = randomInt(i, all.length);
    [all[i], all[j]] = [all[j]!, all[i]!];
  }
  return all.slice(0, count);
}

/**
 * Encodes a reply within `limitBytes`, by leaving out additional records and then answers. Over UDP, missing answers
 * set the truncation flag, so that the client asks again over TCP.
 */
function fitted(packet: Packet, option: Answer[], limitBytes: number): Buffer {
  let spare = limitBytes - packets.encodingLength({ ...packet, answers: [], additionals: option });
  const fits = (record: Answer): boolean =>
    (spare -= packets.encodingLength({ answers: [record] }) - HEADER_BYTES) >= 0;
  const answers = (packet.answers ?? []).filter(fits);
  const additionals = [...(packet.additionals ?? []).filter(fits), ...option];
  const truncated = answers.length < (packet.answers?.length ?? 0) && limitBytes < TCP_BYTES;
  const flags = (packet.flags ?? 0) | (truncated ? packets.TRUNCATED_RESPONSE : 0);
  return packets.encode({ ...packet, flags, answers, additionals });
}
