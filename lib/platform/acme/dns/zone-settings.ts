import { isIP } from 'node:net';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Zone } from '../../orchestrator/acme/index.js';
import { roleFault } from '../../../base/resources/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { DnsProvider } from './command.js';
import { DNS_NAME, parseServer } from './exchange.js';
import { parseTsigKey } from './tsig.js';

const MOST = { roles: 100, roleCharacters: 255, servers: 16, textBytes: 16_384 } as const;
const TIMEOUT_SECONDS = {
  '--command-timeout': { standard: 60, most: 600 },
  '--propagation-timeout': { standard: 180, most: 3600 },
} as const;

export function parseZoneName(text: string): string {
  const name = text.toLowerCase().replace(/\.$/, '');
  if (!DNS_NAME.test(name) || /^[\d.]+$|_/.test(name))
    refuse(
      `${JSON.stringify(text.slice(0, 253))} is no DNS zone; write a domain such as example.com, without a wildcard`,
    );
  return name;
}

/** Returns the stored zone with the request's changes. Throws INVALID_ARGUMENT. */
export function mergeZone(before: Zone | undefined, request: api.AddDnsZoneRequest, nowMs: number): Zone {
  const roles = request.roles.length > 0 ? [...new Set(request.roles)] : (before?.roles ?? []);
  if (roles.length === 0 || roles.length > MOST.roles)
    refuse(`--role must list the roles that may have names in the zone, at most ${MOST.roles}`);
  for (const role of roles) {
    const fault =
      role.length > MOST.roleCharacters
        ? `a role may have ${MOST.roleCharacters} characters`
        : roleFault(role);
    if (fault !== null) refuse(`--role: ${fault}`);
  }
  const resolvers = mergeServers('--resolver', request.resolvers, before?.resolvers);
  if (resolvers.some((one) => isIP(parseServer(one)!.host) === 0))
    refuse('--resolver takes IP addresses, not names');
  return {
    name: parseZoneName(request.name),
    roles,
    resolvers,
    nameServers: mergeServers('--name-server', request.name_servers, before?.nameServers),
    commandTimeoutMs: timeoutMs('--command-timeout', request.command_timeout_ms || before?.commandTimeoutMs),
    propagationTimeoutMs: timeoutMs(
      '--propagation-timeout',
      request.propagation_timeout_ms || before?.propagationTimeoutMs,
    ),
    updatedMs: nowMs,
  };
}

/**
 * Returns the stored provider with the request's changes. Throws INVALID_ARGUMENT, and never quotes the command or the
 * secret.
 */
export function mergeProvider(before: DnsProvider | undefined, request: api.AddDnsZoneRequest): DnsProvider {
  const { command, rfc2136 } = request.command + request.rfc2136 === '' ? (before ?? request) : request;
  const secret = request.secret || (before?.secret ?? '');
  if ((command === '') === (rfc2136 === ''))
    refuse("give either --rfc2136 with the zone's primary server, or a --command that changes TXT records");
  for (const [flag, text] of Object.entries({ '--command': command, '--secret': secret }))
    if (/^\s+$|\p{Cs}/u.test(text) || text.includes('\0') || Buffer.byteLength(text) > MOST.textBytes)
      refuse(`${flag} must be text that is not blank, of at most ${MOST.textBytes} bytes`);
  if (rfc2136 !== '' && parseServer(rfc2136) === null)
    refuse('--rfc2136 must be a server such as ns1.example.com or 192.0.2.53:5353');
  if (rfc2136 !== '' && parseTsigKey(secret) === null)
    refuse(
      '--rfc2136 needs a --secret with a TSIG key for HMAC-SHA1 or HMAC-SHA2: hmac-sha256:NAME:BASE64, or the output of tsig-keygen',
    );
  return { command, rfc2136, secret };
}

function mergeServers(
  flag: string,
  given: readonly string[],
  before: readonly string[] = [],
): readonly string[] {
  if (given.length === 0) return before;
  if (given.join() === 'auto') return [];
  if (given.length > MOST.servers || given.some((one) => one === 'auto' || parseServer(one) === null))
    refuse(
      `${flag} must be auto, or at most ${MOST.servers} servers such as 192.0.2.53 or [2001:db8::53]:5353`,
    );
  return given;
}

function timeoutMs(
  flag: keyof typeof TIMEOUT_SECONDS,
  ms: number = 1000 * TIMEOUT_SECONDS[flag].standard,
): number {
  const { most } = TIMEOUT_SECONDS[flag];
  if (ms < 1000 || ms > 1000 * most) refuse(`${flag} must be from 1 to ${most} seconds`);
  return ms;
}

function refuse(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
