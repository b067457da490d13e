import { WORDS } from '../api/index.js';
import { TepuiError } from '../base/index.js';
import { DEFAULT_LIMITS, LARGEST_REQUEST_BYTES, LONGEST_OWN_TIMEOUT_MS } from '../state/index.js';
import { whyDropped } from './dropped-keys.js';

export interface Remark {
  readonly key: string;
  readonly why: string;
}

/** JSON of `config import`; fields may be added. */
export interface TranslatedConfig {
  readonly config: Record<string, unknown>;
  readonly dropped: readonly Remark[];
  /** Values that were changed, and what is left to do. */
  readonly notes: readonly Remark[];
}

interface Server {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly votes: boolean;
  readonly clientHost: string | undefined;
  readonly clientPort: number | undefined;
}

const HOST = String.raw`\[[^\]]+\]|[^:;|\s]+`;
const SERVER = new RegExp(
  String.raw`^(${HOST}):(\d+)(?::\d+)?(?:\|[^;]*?)?(?::(participant|observer))?\s*(?:;\s*(?:(${HOST}):)?(\d+))?$`,
  'i',
);
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;
const EVERY_HOST = /^(0\.0\.0\.0|\[::\])$/;
const DEFAULT_TICK_MS = 3_000;
/** Four times the default of `timing.electionMs`. */
const LEAST_TIMEOUT_MS = 1_600;
const PROTECTIONS = [
  'sslQuorum',
  'quorum.auth.enableSasl',
  'sessionRequireClientSASLAuth',
  'enforce.auth.enabled',
];

/** The keys of a zoo.cfg. Those that nobody takes are the dropped ones. */
class Keys {
  readonly left: Map<string, string>;
  readonly notes: Remark[] = [];

  constructor(entries: ReadonlyMap<string, string>) {
    this.left = new Map(entries);
  }

  text(key: string): string | undefined {
    const value = this.left.get(key);
    this.left.delete(key);
    return value;
  }

  flag(key: string): boolean | undefined {
    const value = this.text(key);
    return value === undefined ? undefined : value.toLowerCase() === 'true';
  }

  list(key: string): string[] | undefined {
    return this.text(key)
      ?.split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '');
  }

  /** -1 stands for the default. */
  number(key: string): number | undefined {
    const value = this.text(key);
    if (value === undefined || value === '-1') return undefined;
    if (/^(\d+|0x[\da-f]+)$/i.test(value)) return Number(value);
    throw new TepuiError('CONFIG', `${key} must be a whole number, not ${JSON.stringify(value)}`);
  }

  within(
    key: string,
    least: number,
    most: number,
    value: number | undefined = this.number(key),
  ): number | undefined {
    if (value === undefined) return undefined;
    const kept = Math.min(most, Math.max(least, value));
    if (kept !== value)
      this.notes.push({ key, why: `${value} became ${kept}, the nearest value that Tepui allows` });
    return kept;
  }
}

/** `ownId` is the server's `myid`, if it is known. Throws CONFIG. */
export function translateZooConfig(
  entries: ReadonlyMap<string, string>,
  ownId: number | null,
  dataDir: string,
): TranslatedConfig {
  const keys = new Keys(entries);
  const servers = [...entries.keys()]
    .filter((key) => key.startsWith('server.'))
    .map((key) => serverOf(key, keys.text(key)!));
  const own = ownServer(servers, ownId);
  const config = {
    id: `m${own?.id ?? 1}`,
    dataDir,
    ...addresses(
      keys,
      own,
      servers.filter(({ votes }) => votes),
    ),
    zookeeper: clientSettings(keys),
  };
  const observers = servers
    .filter(({ votes }) => !votes)
    .map(({ id }) => ({ key: `server.${id}`, why: `an observer: ${whyDropped('peerType')}` }));
  const dropped = [...keys.left.keys()].map((key) => ({ key, why: whyDropped(key) }));
  return { config, dropped: [...observers, ...dropped], notes: keys.notes };
}

function serverOf(key: string, value: string): Server {
  const [, host, port, role, clientHost, clientPort] = SERVER.exec(value) ?? [];
  if (host === undefined || !/^server\.\d+$/.test(key))
    throw new TepuiError(
      'CONFIG',
      `${key}=${value} is not of the form server.N=HOST:PORT:PORT[:ROLE][;[HOST:]PORT]`,
    );
  const votes = role?.toLowerCase() !== 'observer';
  return {
    id: Number(key.slice('server.'.length)),
    host,
    port: Number(port),
    votes,
    clientHost,
    clientPort: clientPort === undefined ? undefined : Number(clientPort),
  };
}

function ownServer(servers: readonly Server[], ownId: number | null): Server | null {
  if (servers.length === 0) return null;
  const own = servers.find(({ id }) => id === (ownId ?? (servers.length === 1 ? id : null)));
  if (own?.votes === true) return own;
  const voters = servers
    .filter(({ votes }) => votes)
    .map(({ id }) => id)
    .join(', ');
  const why = ownId === null ? 'myid was not found in its dataDir' : `server ${ownId} is not a voter in it`;
  throw new TepuiError('CONFIG', `${why}: give --server-id, one of ${voters}`);
}

function addresses(keys: Keys, own: Server | null, voters: readonly Server[]): Record<string, unknown> {
  const [givenHost, givenPort] = [keys.text('clientPortAddress'), keys.number('clientPort')];
  const securePort = keys.left.has('secureClientPort')
    ? Number(keys.left.get('secureClientPort'))
    : undefined;
  const plainPort = own?.clientPort ?? givenPort;
  const port = plainPort ?? securePort ?? 2181;
  const bare = own?.clientHost ?? givenHost ?? '0.0.0.0';
  const host = bare.includes(':') && !bare.startsWith('[') ? `[${bare}]` : bare;
  const peerHost = keys.flag('quorumListenOnAllIPs') === true ? '0.0.0.0' : own?.host;
  const isProtected =
    (plainPort === undefined && securePort !== undefined) ||
    PROTECTIONS.some((key) => keys.left.get(key)?.toLowerCase() === 'true');
  const exposed = !LOOPBACK.test(host) || (own !== null && !LOOPBACK.test(peerHost ?? ''));
  if (exposed && isProtected)
    keys.notes.push({
      key: 'tls',
      why: 'ZooKeeper was protected, so the master does not start until you set `tls`, and `auth` for logins',
    });
  else if (exposed)
    keys.notes.push({
      key: 'insecure',
      why: 'set, since ZooKeeper listened without TLS too; replace it by `tls` when you can',
    });
  const insecure = exposed && !isProtected ? true : undefined;
  if (own === null) return { listen: { zookeeper: `${host}:${port}` }, insecure };
  if (EVERY_HOST.test(own.host))
    throw new TepuiError(
      'CONFIG',
      `server.${own.id} has the host ${own.host}: write the address at which the other servers reach it, and set quorumListenOnAllIPs=true`,
    );
  return {
    listen: { zookeeper: `${host}:${port}`, peer: `${peerHost}:${own.port}` },
    advertise: {
      zookeeper: `${EVERY_HOST.test(host) ? own.host : host}:${port}`,
      peer: `${own.host}:${own.port}`,
    },
    members: Object.fromEntries(voters.map((server) => [`m${server.id}`, `${server.host}:${server.port}`])),
    insecure,
  };
}

function clientSettings(keys: Keys): Record<string, unknown> {
  const tickMs = keys.number('tickTime') ?? DEFAULT_TICK_MS;
  const least = keys.within(
    'minSessionTimeout',
    LEAST_TIMEOUT_MS,
    LONGEST_OWN_TIMEOUT_MS,
    keys.number('minSessionTimeout') ?? 2 * tickMs,
  );
  return {
    minSessionTimeoutMs: least,
    maxSessionTimeoutMs: keys.within(
      'maxSessionTimeout',
      least ?? 0,
      DEFAULT_LIMITS.sessionTimeoutMaxMs,
      keys.number('maxSessionTimeout') ?? 20 * tickMs,
    ),
    maxConnections: keys.within('maxCnxns', 0, 1_000_000),
    maxConnectionsPerAddress: keys.within('maxClientCnxns', 0, 1_000_000),
    maxRequestBytes: keys.within('jute.maxbuffer', 1024, LARGEST_REQUEST_BYTES),
    containerCheckIntervalMs: keys.within('znode.container.checkIntervalMs', 50, 2 ** 31 - 1),
    readOnly: keys.flag('readonlymode.enabled'),
    words: words(keys),
    superDigest: keys.text('DigestAuthenticationProvider.superDigest'),
    ensembleNames: keys.list('ensembleAuthName'),
  };
}

function words(keys: Keys): string[] | undefined {
  const key = '4lw.commands.whitelist';
  const given = keys.list(key);
  if (given === undefined) return undefined;
  const known = new Set<string>([...WORDS, '*']);
  for (const word of given.filter((one) => !known.has(one)))
    keys.notes.push({ key, why: `Tepui has no command ${JSON.stringify(word)}` });
  // ZooKeeper answers `srvr` whatever the list says.
  return given.includes('*') ? ['*'] : [...new Set([...given.filter((one) => known.has(one)), 'srvr'])];
}
