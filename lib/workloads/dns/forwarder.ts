import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { on, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, isIP, isIPv6 } from 'node:net';
import { TepuiError } from '../../base/primitives/index.js';
import { parseAddress, subnetMatcher } from '../../protocol/net/index.js';
import { isOwnAddress } from './addresses.js';

type Upstream = ReturnType<typeof parseAddress>;

const DNS_PORT = 53;
const ATTEMPT_MS = 2000;
/**
 * The most queries that are forwarded at once, each with its own socket. The limit keeps the rest of the listener's
 * queue free for the cluster's names.
 */
const IN_FLIGHT_LIMIT = 256;
const REREAD_MS = 5000;
const HEADER_BYTES = 12;
const SERVFAIL = 2;
const REFUSED = 5;

/**
 * Matches the wildcard addresses. A listener on one gets packets for any address of the host, and a packet that is sent
 * to one arrives on loopback.
 */
const isUnspecified = subnetMatcher(['0.0.0.0', '::']);

/**
 * Returns a function that lists the resolvers to forward to: the configured ones, or else those that `file` currently
 * names, without the listener itself. Throws CONFIG if a configured resolver is the listener itself.
 */
export function upstreamsOf(
  listen: string,
  configured: readonly string[] | undefined,
  file: string = '/etc/resolv.conf',
): () => readonly Upstream[] {
  const own = parseAddress(listen);
  const isSelf = ({ host, port }: Upstream): boolean =>
    port === own.port &&
    (isUnspecified(host) || (isUnspecified(own.host) ? isOwnAddress(host) : subnetMatcher([own.host])(host)));
  if (configured !== undefined) {
    const all = configured.map((text) =>
      isIP(text) === 0 ? parseAddress(text) : { host: text, port: DNS_PORT },
    );
    const self = all.findIndex(isSelf);
    if (self < 0) return () => all;
    throw new TepuiError(
      'CONFIG',
      `dns.forwarders has ${configured[self]}, which is this agent's own listen.dns; name another resolver`,
    );
  }
  let known: { readonly readMs: number; readonly all: readonly Upstream[] } | null = null;
  return () => {
    if (known === null || performance.now() - known.readMs > REREAD_MS) {
      const all = nameserversIn(file).map((host) => ({ host, port: DNS_PORT }));
      known = { readMs: performance.now(), all: all.filter((one) => !isSelf(one)) };
    }
    return known.all;
  };
}

function nameserversIn(file: string): string[] {
  try {
    const lines = readFileSync(file, 'utf8').matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm);
    return [...lines].map(([, host]) => host!).filter((host) => isIP(host) !== 0);
  } catch {
    return [];
  }
}

/** Passes queries to other resolvers, and their answers back. It caches nothing. */
export class Forwarder {
  private readonly upstreams: () => readonly Upstream[];
  private readonly skipsFailures: boolean;
  /** The index of the resolver to ask first, which is the one that answered last. */
  private preferred = 0;
  private inFlight = 0;

  /**
   * With `skipsFailures`, a SERVFAIL sends the query on to the next resolver. Do not set it for a listener that other
   * resolvers forward to, because it would multiply the queries in a forwarding loop.
   */
  constructor(
    upstreams: () => readonly Upstream[],
    { skipsFailures = false }: { readonly skipsFailures?: boolean } = {},
  ) {
    this.skipsFailures = skipsFailures;
    this.upstreams = upstreams;
  }

  /** Returns another resolver's answer to the query. Rejects with UNREACHABLE or OVERLOADED. */
  async forward(query: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer> {
    if (this.inFlight >= IN_FLIGHT_LIMIT)
      throw new TepuiError(
        'OVERLOADED',
        `${IN_FLIGHT_LIMIT} queries wait for other resolvers; check that none of those forwards to this agent`,
      );
    this.inFlight++;
    try {
      return await this.askInTurn(query, transport);
    } finally {
      this.inFlight--;
    }
  }

  private async askInTurn(query: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer> {
    const [all, first] = [this.upstreams(), this.preferred];
    const failures: string[] = [];
    let failed: Buffer | undefined;
    for (let i = 0; i < all.length; i++) {
      const at = (first + i) % all.length;
      try {
        const reply = await ask(all[at]!, query, transport);
        if (this.skipsFailures && (reply[3]! & 0x0f) === SERVFAIL) failed = reply;
        else {
          // A SERVFAIL for one name says nothing about other names, so it does not change the preferred resolver.
          if (failed === undefined) this.preferred = at;
          return reply;
        }
      } catch (error) {
        const { name, message } = error as Error;
        failures.push(`${all[at]!.host}: ${name === 'AbortError' ? 'no answer' : message}`);
      }
    }
    if (failed !== undefined) return failed;
    const why = failures.join('; ') || 'the host has none but this agent';
    throw new TepuiError('UNREACHABLE', `no resolver answered (${why}); check dns.forwarders`);
  }
}

/** Asks one resolver. Each query gets a random id and a port of its own, so that an answer is hard to forge. */
async function ask(upstream: Upstream, query: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer> {
  const sent = Buffer.from(query);
  const id = randomInt(0x10000);
  sent.writeUInt16BE(id);
  const exchange = transport === 'udp' ? overUdp : overTcp;
  for await (const reply of exchange(upstream, sent, AbortSignal.timeout(ATTEMPT_MS))) {
    if (reply.length < HEADER_BYTES || reply.readUInt16BE(0) !== id || (reply[2]! & 0x80) === 0) continue;
    if ((reply[3]! & 0x0f) === REFUSED) throw new Error('refused');
    reply.writeUInt16BE(query.readUInt16BE(0));
    return reply;
  }
  throw new Error('closed the connection');
}

async function* overUdp(
  { host, port }: Upstream,
  query: Buffer,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4').on('error', () => {});
  try {
    socket.connect(port, host);
    await once(socket, 'connect', { signal });
    socket.send(query);
    for await (const [reply] of on(socket, 'message', { signal })) yield reply as Buffer;
  } finally {
    socket.close();
  }
}

async function* overTcp(
  { host, port }: Upstream,
  query: Buffer,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const socket = connect({ host, port, signal });
  socket.write(Buffer.concat([Buffer.of(query.length >> 8, query.length & 0xff), query]));
  let input = Buffer.alloc(0);
  for await (const chunk of socket) {
    input = Buffer.concat([input, chunk as Buffer]);
    const end = input.length < 2 ? Infinity : 2 + input.readUInt16BE(0);
    if (input.length >= end) return yield input.subarray(2, end);
  }
}
