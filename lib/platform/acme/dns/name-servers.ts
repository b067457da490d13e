// Finds where the CA will look for a challenge's record, and whether it is there. The questions about that record go to
// authoritative servers, since a resolver would cache its absence, and a private CA may use the same resolver.
import { randomUUID } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import type { DecodedPacket } from 'dns-packet';
import type { Zone } from '../../orchestrator/acme/index.js';
import { DNS_NAME, query } from './exchange.js';

const MOST = { aliases: 8, servers: 16, addressesPerFamily: 4 } as const;
export const VIEW_REMEDY =
  'If the masters see other DNS than the CA does, an admin sets --resolver or --name-server with `tepui dns-zones add`';

interface NameServer {
  readonly name: string;
  readonly addresses: readonly string[];
}

export interface ChallengeLocation {
  /** The TXT record's name, after following any CNAME records. */
  readonly name: string;
  readonly servers: readonly NameServer[];
}

export interface Propagation {
  /** The names of the servers that answer, but do not have the challenge's TXT value yet. */
  readonly lacking: readonly string[];
  /** The servers that answer at none of their addresses. */
  readonly silent: readonly string[];
  readonly ttlMs: number;
}

export async function locateChallenge(
  zone: Pick<Zone, 'resolvers' | 'nameServers'>,
  host: string,
): Promise<ChallengeLocation> {
  const resolver = new Resolver({ timeout: 2000, tries: 2 });
  if (zone.resolvers.length > 0) resolver.setServers(zone.resolvers);
  const given = zone.nameServers.map((name) => ({ name, addresses: [name] }));
  let name = `_acme-challenge.${host.replace(/^\*\./, '')}`;
  for (let aliases = 0; aliases <= MOST.aliases; aliases++) {
    if (!DNS_NAME.test(name))
      throw new Error(`${JSON.stringify(name)} is too long or no valid name for a TXT record`);
    const servers = given.length > 0 ? given : await findServers(resolver, parentName(name));
    // If no name server answers, ask the resolvers, since a firewall may let the masters reach nothing else.
    const ask = (asked: string): Promise<DecodedPacket> =>
      firstReply(
        servers.flatMap(({ addresses }) => addresses),
        asked,
      ).catch((error: unknown) => {
        if (given.length > 0 && zone.resolvers.length === 0) throw error;
        return firstReply(resolver.getServers(), asked);
      });
    const reply = await ask(name);
    const target = aliasTarget(reply, name);
    // Ask for a random sibling too. If it has the same CNAME, that comes from a wildcard record, which the TXT record
    // will override.
    const sibling = `_${randomUUID().slice(0, 8)}.${parentName(name)}`;
    if (target === undefined || target === aliasTarget(await ask(sibling), sibling)) {
      const delegated = given.length > 0 ? [] : referral(reply);
      return { name, servers: delegated.length > 0 ? await withAddresses(resolver, delegated) : servers };
    }
    name = target;
  }
  throw new Error(`the CNAME records at ${name} form a loop, or a chain of more than ${MOST.aliases}`);
}

export async function checkPropagation(
  { name, servers }: ChallengeLocation,
  value: string,
): Promise<Propagation> {
  const found = { lacking: [] as string[], silent: [] as string[], ttlMs: 0 };
  const check = async (server: NameServer): Promise<void> => {
    const replies = await successes(server.addresses.map((address) => query(address, name, 'TXT')));
    const ttls = replies.map(({ answers = [] }) =>
      answers.flatMap((one) => (one.type === 'TXT' && [one.data].flat().join('') === value ? one.ttl! : [])),
    );
    if (replies.length === 0) found.silent.push(server.name);
    if (ttls.some(({ length }) => length === 0)) found.lacking.push(server.name);
    found.ttlMs = Math.max(found.ttlMs, ...ttls.flat().map((seconds) => 1000 * seconds));
  };
  await Promise.all(servers.map(check));
  return found;
}

async function findServers(resolver: Resolver, name: string): Promise<NameServer[]> {
  const orNone = ({ code }: NodeJS.ErrnoException): string[] => {
    if (code === 'ENODATA' || code === 'ENOTFOUND') return [];
    throw new Error(`the look-up of the name servers of ${name} failed with ${code}. ${VIEW_REMEDY}`);
  };
  for (let rest = name; rest !== ''; rest = parentName(rest)) {
    // Skip a name that is an alias, since a resolver would give the name servers of its target.
    if ((await resolver.resolveCname(rest).catch(orNone)).length > 0) continue;
    const names = await resolver.resolveNs(rest).catch(orNone);
    if (names.length > 0) return withAddresses(resolver, names);
  }
  throw new Error(`${name} has no name servers. ${VIEW_REMEDY}`);
}

function withAddresses(resolver: Resolver, names: readonly string[]): Promise<NameServer[]> {
  return Promise.all(
    names.slice(0, MOST.servers).map(async (name) => {
      const families = await successes([resolver.resolve4(name), resolver.resolve6(name)]);
      return { name, addresses: families.flatMap((some) => some.slice(0, MOST.addressesPerFamily)) };
    }),
  );
}

function firstReply(addresses: readonly string[], name: string): Promise<DecodedPacket> {
  return Promise.any(addresses.map((address) => query(address, name, 'TXT'))).catch(
    ({ errors }: AggregateError) => {
      const why = (errors[0] as Error | undefined)?.message ?? 'no server has an address';
      throw new Error(`the look-up of ${name} failed: ${why}. ${VIEW_REMEDY}`);
    },
  );
}

function aliasTarget({ answers = [] }: DecodedPacket, name: string): string | undefined {
  return answers.flatMap((one) =>
    one.type === 'CNAME' && one.name.toLowerCase() === name ? one.data.toLowerCase() : [],
  )[0];
}

function referral({ flag_aa: isAuthoritative, authorities = [] }: DecodedPacket): string[] {
  return isAuthoritative ? [] : authorities.flatMap((one) => (one.type === 'NS' ? one.data : []));
}

function parentName(name: string): string {
  return name.replace(/^[^.]*\.?/, '');
}

async function successes<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  return (await Promise.allSettled(promises)).flatMap((one) =>
    one.status === 'fulfilled' ? [one.value] : [],
  );
}
