import { WORDS } from '../../cluster/zookeeper/words/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import {
  DEFAULT_LIMITS,
  LARGEST_REQUEST_BYTES,
  LONGEST_OWN_TIMEOUT_MS,
} from '../../consensus/state/index.js';
import { translateClientTls, type ClientTls } from './client-tls.js';
import { translateLogins } from './logins.js';
import { whyDropped } from './dropped-keys.js';
import { findProtections, type Protections } from './protections.js';
import { ZooKeys, type ZooConfigRemark, type ZooSurroundings } from './zoo-keys.js';

/** JSON of `config import`; fields may be added. */
export interface TranslatedConfig {
  readonly config: Record<string, unknown>;
  readonly dropped: readonly ZooConfigRemark[];
  /** Values that were changed, and what is left to do. */
  readonly notes: readonly ZooConfigRemark[];
}

export interface ZooTranslation extends TranslatedConfig {
  /** The PEM files that the configuration names, by path. They have yet to be written. */
  readonly files: ClientTls['files'];
}

interface Server {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly votes: boolean;
  readonly clientHost: string | undefined;
  readonly clientPort: number | undefined;
  readonly secureHost: string | undefined;
  readonly securePort: number | undefined;
}

interface ClientListener {
  readonly host: string;
  readonly port: number;
}

/** A server's `clientPort` and `secureClientPort`. */
interface ClientListeners {
  readonly plain: ClientListener | null;
  readonly secure: ClientListener | null;
}

const HOST = String.raw`\[[^\]]+\]|[^:;|\s]+`;
const CLIENT = String.raw`\s*(?:(?:(${HOST}):)?(\d+))?`;
const SERVER = new RegExp(
  String.raw`^(${HOST}):(\d+)(?::\d+)?(?:\|[^;]*?)?(?::(participant|observer))?\s*(?:;${CLIENT}(?:;${CLIENT})?)?$`,
  'i',
);
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;
const EVERY_HOST = /^(0\.0\.0\.0|\[::\])$/;
const LOGIN_KEYS = ['sessionRequireClientSASLAuth', 'enforce.auth.enabled', 'enforce.auth.schemes'];
const DEFAULT_TICK_MS = 3_000;
/** Four times the default of `timing.electionMs`. */
const LEAST_TIMEOUT_MS = 1_600;

/** `ownId` is the server's `myid`, if it is known. Throws CONFIG. */
export function translateZooConfig(
  entries: ReadonlyMap<string, string>,
  ownId: number | null,
  dataDir: string,
  surroundings: ZooSurroundings,
): ZooTranslation {
  const keys = new ZooKeys(entries);
  const servers = [...entries.keys()]
    .filter((key) => key.startsWith('server.'))
    .map((key) => serverOf(key, keys.text(key)!));
  const own = ownServer(servers, ownId);
  const clients = clientListeners(keys, own);
  const portUnification = unifiesPort(keys, clients);
  const servesTls = clients.secure !== null || portUnification;
  const protections = findProtections(entries, servesTls);
  Object.assign(keys.unresolved, protections.unresolved);
  if (surroundings.unread?.length)
    keys.unresolved['SERVER_JVMFLAGS'] =
      `The start scripts may take JVM flags, such as a required login, from ${surroundings.unread.join(', ')}. Import again with --jvm-flags and the flags that \`ps -ww -o args= PID\` shows for ZooKeeper.`;
  const voters = servers.filter(({ votes }) => votes);
  // `listen.zookeeper` changes to TLS when the operator sets `tls`, so it suits only a server that had no protection.
  const isProtected = servesTls || protections.needsLogin || protections.protectsPeers;
  const ports = listenersOf(keys, clients, isProtected);
  const { exposed, ...network } = addresses(keys, own, voters, ports);
  const { auth, insecure, http } = securitySettings(keys, protections, clients, exposed);
  const tls = servesTls ? translateClientTls(keys, protections.clientAuth, surroundings) : null;
  const zookeeper = {
    ...clientSettings(keys, protections),
    portUnification: portUnification || undefined,
    ...tls?.settings,
    ...translateLogins(keys, tls?.settings.clientCa !== undefined, surroundings),
    requireLogin: protections.loginSchemes,
    unresolved: Object.keys(keys.unresolved).length > 0 ? keys.unresolved : undefined,
  };
  if (listedClientAddresses(entries, servers))
    keys.notes.push({
      key: 'zookeeper.listClientAddresses',
      why: 'left off, so Curator keeps its connect string and its chroot; set it if clients must learn of new masters from /zookeeper/config',
    });
  for (const [key, advice] of Object.entries(keys.unresolved)) {
    const why = `the master does not start until you remove this entry of \`zookeeper.unresolved\`. ${advice}`;
    keys.notes.push({ key, why });
  }
  const listen = { ...network.listen, http };
  // ZooKeeper served whoever reached its ports.
  const open = [
    ...(auth === undefined && (clients.plain ?? clients.secure) !== null ? Object.keys(ports) : []),
    ...(insecure && own !== null ? ['peer'] : []),
  ];
  const access = { insecure, openListeners: open.length > 0 ? open : undefined, auth };
  const config = { id: `m${own?.id ?? 1}`, dataDir, ...network, listen, ...access, zookeeper };
  const observers = servers
    .filter(({ votes }) => !votes)
    .map(({ id }) => ({ key: `server.${id}`, why: `an observer: ${whyDropped('peerType')}` }));
  const dropped = [...keys.left.keys()].map((key) => ({ key, why: whyDropped(key) }));
  return { config, dropped: [...observers, ...dropped], notes: keys.notes, files: tls?.files ?? new Map() };
}

function serverOf(key: string, value: string): Server {
  const [, host, port, role, clientHost, clientPort, secureHost, securePort] = SERVER.exec(value) ?? [];
  if (host === undefined || !/^server\.\d+$/.test(key))
    throw new TepuiError(
      'CONFIG',
      `${key}=${value} is not of the form server.N=HOST:PORT:PORT[:ROLE][;[HOST:]PORT][;[HOST:]SECURE_PORT]`,
    );
  const votes = role?.toLowerCase() !== 'observer';
  return {
    id: Number(key.slice('server.'.length)),
    host,
    port: Number(port),
    votes,
    clientHost,
    clientPort: clientPort === undefined ? undefined : Number(clientPort),
    secureHost,
    securePort: securePort === undefined ? undefined : Number(securePort),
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

function clientListeners(keys: ZooKeys, own: Server | null): ClientListeners {
  const listener = (key: string, ownHost?: string, ownPort?: number): ClientListener | null => {
    const [givenHost, givenPort] = [keys.text(`${key}Address`), keys.number(key)];
    const [bare, port] = [ownHost ?? givenHost ?? '0.0.0.0', ownPort ?? givenPort];
    const host = bare.includes(':') && !bare.startsWith('[') ? `[${bare}]` : bare;
    return port === undefined ? null : { host, port };
  };
  return {
    plain: listener('clientPort', own?.clientHost, own?.clientPort),
    secure: listener('secureClientPort', own?.secureHost, own?.securePort),
  };
}

/** Only ZooKeeper's Netty server has TLS, so a server with a secure port used it. */
function unifiesPort(keys: ZooKeys, { plain, secure }: ClientListeners): boolean {
  const key = 'client.portUnification';
  if (keys.flag(key) !== true || plain === null) return false;
  if (secure !== null || keys.left.get('serverCnxnFactory')?.includes('Netty') === true) return true;
  keys.notes.push({
    key,
    why: 'not carried over, since ZooKeeper ignores it unless serverCnxnFactory names Netty',
  });
  return false;
}

/** Returns the client ports by their keys in `listen`. */
function listenersOf(
  keys: ZooKeys,
  { plain, secure }: ClientListeners,
  isProtected: boolean,
): Record<string, ClientListener> {
  if (plain === null && secure === null) {
    keys.notes.push({ key: 'clientPort', why: 'none is set, so `listen.zookeeper` is on loopback' });
    return { zookeeper: { host: '127.0.0.1', port: 2181 } };
  }
  return {
    ...(plain && { [isProtected ? 'zookeeperPlain' : 'zookeeper']: plain }),
    ...(secure && { zookeeperTls: secure }),
  };
}

/** ZooKeeper lists only the client ports of `server.N` lines, and a standalone server lists nothing. */
function listedClientAddresses(entries: ReadonlyMap<string, string>, servers: readonly Server[]): boolean {
  const isStandalone = servers.length <= 1 && entries.get('standaloneEnabled')?.toLowerCase() !== 'false';
  return !isStandalone && servers.some(({ clientPort }) => clientPort !== undefined);
}

function securitySettings(
  keys: ZooKeys,
  protections: Protections,
  { plain, secure }: ClientListeners,
  exposed: boolean,
) {
  const { protectsPeers, needsLogin, closesHttp } = protections;
  const note = (key: string, why: string): number => keys.notes.push({ key, why });
  // The peer port gives access to all znodes, so it stays closed unless ZooKeeper served strangers without TLS.
  const needsTls = protectsPeers || needsLogin || (plain === null && secure !== null);
  if (exposed && needsTls)
    note(
      'tls',
      'ZooKeeper was protected, so the master does not start until you set `tls` for the peer port; the clients keep their ports',
    );
  else if (exposed)
    note(
      'insecure',
      'set, since ZooKeeper listened without TLS too; replace it by `tls` when you can, and keep clients without TLS on `listen.zookeeperPlain`',
    );
  note(
    'auth',
    needsLogin
      ? 'set, since ZooKeeper required a login; add `auth.bootstrapToken`, and apply a policy for the clients before you start them'
      : "until you set it, the ports in `openListeners` serve whoever reaches them, as in ZooKeeper, and the other ports only root and the master's user",
  );
  if (needsLogin)
    note(
      'zookeeper.words',
      'with `auth`, only ruok and isro are answered; for srvr and mntr, which `zkServer.sh status` and monitoring use, name a policy with the action `metrics.read` in `auth.anonymous`',
    );
  if (closesHttp)
    note('listen.http', 'off, since the AdminServer was off or protected; /metrics and the web UI need it');
  for (const key of protections.loginSchemes === undefined ? [] : LOGIN_KEYS) keys.text(key);
  return {
    insecure: exposed && !needsTls ? true : undefined,
    auth: needsLogin ? { mode: 'enforce' } : undefined,
    http: closesHttp ? 'off' : undefined,
  };
}

/** `exposed` says whether a listener that needs `tls` or `insecure` is open to other hosts. */
function addresses(
  keys: ZooKeys,
  own: Server | null,
  voters: readonly Server[],
  clients: Readonly<Record<string, ClientListener>>,
) {
  const peerHost = keys.flag('quorumListenOnAllIPs') === true ? '0.0.0.0' : own?.host;
  const exposed = [clients['zookeeper']?.host, own && peerHost].some((host) => host && !LOOPBACK.test(host));
  const written = (hostOf: (host: string) => string): Record<string, string> =>
    Object.fromEntries(
      Object.entries(clients).map(([key, { host, port }]) => [key, `${hostOf(host)}:${port}`]),
    );
  const listen = { zookeeper: 'off', ...written((host) => host) };
  if (own === null) return { listen, exposed };
  if (EVERY_HOST.test(own.host))
    throw new TepuiError(
      'CONFIG',
      `server.${own.id} has the host ${own.host}: write the address at which the other servers reach it, and set quorumListenOnAllIPs=true`,
    );
  return {
    listen: { ...listen, peer: `${peerHost}:${own.port}` },
    advertise: {
      ...written((host) => (EVERY_HOST.test(host) ? own.host : host)),
      peer: `${own.host}:${own.port}`,
    },
    members: Object.fromEntries(voters.map((server) => [`m${server.id}`, `${server.host}:${server.port}`])),
    exposed,
  };
}

function clientSettings(keys: ZooKeys, { hasPlainDigest }: Protections): Record<string, unknown> {
  const readOnly = keys.flag('readonlymode.enabled');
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
    readOnly,
    words: words(keys, readOnly === true),
    superDigest: hasPlainDigest ? keys.text('DigestAuthenticationProvider.superDigest') : undefined,
    ensembleNames: keys.list('ensembleAuthName'),
  };
}

function words(keys: ZooKeys, isReadOnly: boolean): string[] {
  const key = '4lw.commands.whitelist';
  const given = keys.list(key) ?? [];
  const known = new Set<string>([...WORDS, '*']);
  for (const word of given.filter((one) => !known.has(one)))
    keys.notes.push({ key, why: `Tepui has no command ${JSON.stringify(word)}` });
  // ZooKeeper answers these whatever the list says, and by default no others.
  const always = isReadOnly ? ['srvr', 'isro'] : ['srvr'];
  return given.includes('*') ? ['*'] : [...new Set([...given.filter((one) => known.has(one)), ...always])];
}
