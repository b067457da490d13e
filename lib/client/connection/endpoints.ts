import {
  TepuiError,
  assert,
  backoffMs,
  formatDuration,
  type BackoffOptions,
} from '../../base/primitives/index.js';
import type { Dial, MasterConnection } from './master-connection.js';
import { isDenial } from './refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The delays between rounds over all addresses. Within a round, the next address is tried at once. */
const BACKOFF: BackoffOptions = { firstMs: 30, maxMs: 400, factor: 1.6 };

/**
 * The timeout for connecting in the first round. It is needed because a stopped process accepts TCP connections but
 * never replies. It doubles with every round, for networks on which every connection takes longer.
 */
const CONNECT_TIMEOUT_MS = 300;
const MAX_CONNECT_TIMEOUT_MS = 3000;

/** If a connection served for at least this long, its failure resets the backoff. */
const SETTLED_MS = 1000;

interface EndpointState {
  readonly address: string;
  /** One of several addresses of the host's name. Undefined if the connection goes to the name itself. */
  readonly ip: string | undefined;
  connection: MasterConnection | null;
  /** The error of the last attempt at this address. Null before the first attempt and after a success. */
  lastError: TepuiError | null;
}

/**
 * Holds the masters' addresses, and chooses which master to use. Every master serves every request, because followers
 * forward to the leader. Any master that replies and knows a leader will therefore do, and the client stays with it
 * until it fails. A name with several IP addresses counts as that many masters, and is resolved again in each round.
 */
export class Endpoints {
  readonly addresses: string[] = [];
  private states: EndpointState[] = [];
  /** The `ip` of each master behind a name, by the last successful lookup. */
  private readonly resolved: Map<string, readonly (string | undefined)[]> = new Map();
  private readonly resolving: Set<string> = new Set();
  private readonly dial: Dial;
  private readonly world: SystemPorts;
  /** The callbacks of `whenReady` that wait for each connection. */
  private readonly probes: Map<MasterConnection, ((error: TepuiError | null) => void)[]> = new Map();
  /** The current connection, once `whenReady` has found it ready. */
  private probed: MasterConnection | null = null;
  private position = 0;
  private leastConnectMs = 0;
  /** The number of failed attempts since a connection last served for `SETTLED_MS`. */
  private attempts = 0;
  /** The monotonic time at which the current master began to serve. Null while no master serves. */
  private servingSince: number | null = null;
  /**
   * The monotonic time since which no master has served. Null while a master serves, and before the first connection
   * attempt.
   */
  private lostAt: number | null = null;

  constructor(addresses: readonly string[], dial: Dial, world: SystemPorts) {
    assert(addresses.length > 0, 'a client needs at least one address, got 0');
    this.add(addresses);
    this.dial = dial;
    this.world = world;
  }

  add(addresses: readonly string[]): void {
    for (const address of addresses) {
      if (this.addresses.includes(address)) continue;
      this.addresses.push(address);
      this.states.push({ address, ip: undefined, connection: null, lastError: null });
    }
  }

  /** The number of masters in a round. It changes when a name is resolved. */
  get masterCount(): number {
    return this.states.length;
  }

  /**
   * Returns the connection to the current master, and dials it if necessary. The result stays the same until it is
   * passed to `failed`.
   */
  current(): MasterConnection {
    const place = this.states[this.position]!;
    if (this.servingSince === null) this.lostAt ??= this.world.clock.monotonicMs();
    if (this.attempts === 0 && place.connection === null) this.resolve(place.address);
    place.connection ??= this.dial(place.address, place.ip);
    return place.connection;
  }

  /** Returns the current connection if its master is serving, or else null. */
  servingConnection(): MasterConnection | null {
    return this.servingSince === null ? null : this.states[this.position]!.connection;
  }

  /**
   * Waits for a connection like its method `ready`, but all callers share one probe until the client leaves that
   * master.
   */
  whenReady(connection: MasterConnection, done: (error: TepuiError | null) => void): void {
    if (connection === this.probed || connection === this.servingConnection()) return done(null);
    const waiting = this.probes.get(connection);
    if (waiting !== undefined) return void waiting.push(done);
    const callbacks = [done];
    this.probes.set(connection, callbacks);
    connection.ready(this.connectTimeoutMs(), (error) => {
      this.probes.delete(connection);
      if (error === null && this.isCurrent(connection)) this.probed = connection;
      for (const callback of callbacks) callback(error);
    });
  }

  /** Returns how long to wait after this many failed attempts in a row, in ms. It is 0 within a round. */
  delayAfter(attempts: number): number {
    if (attempts % this.states.length !== 0) return 0;
    return backoffMs(BACKOFF, attempts / this.states.length - 1, this.world.random);
  }

  /** Returns how long the current connection may take to become ready. */
  connectTimeoutMs(): number {
    const laps = Math.floor(this.attempts / this.states.length);
    return Math.min(MAX_CONNECT_TIMEOUT_MS, Math.max(this.leastConnectMs, CONNECT_TIMEOUT_MS * 2 ** laps));
  }

  /**
   * Raises the connect timeout to at least half of `silenceMs`. Masters that may be silent for that long under load are
   * also slow to accept connections, and a second attempt would only queue up again.
   */
  expectSilence(silenceMs: number): void {
    this.leastConnectMs = silenceMs / 2;
  }

  /** Records that the master on this connection replies and serves requests. */
  markServing(connection: MasterConnection): void {
    if (!this.isCurrent(connection) || this.servingSince !== null) return;
    this.servingSince = this.world.clock.monotonicMs();
    this.lostAt = null;
    this.states[this.position]!.lastError = null;
  }

  /**
   * Records a failure of this connection, moves to the next address, and returns how many ms to wait before trying it.
   * If several users of a connection report its failure, only the first report moves on.
   *
   * Pass `keep` if the master merely refused a request, to reuse the connection in the next round. A broken or stuck
   * connection is closed, because a gRPC channel may never recover.
   */
  failed(connection: MasterConnection, error: TepuiError, keep = false): number {
    const current = this.isCurrent(connection);
    const delayMs = current ? this.advance(error, keep) : 0;
    // Close only after advancing. Closing notifies the connection's other users at once, and they must see the next
    // address.
    if (!keep) connection.close();
    return delayMs;
  }

  /**
   * Returns whether there is another address whose last attempt ended in neither a TLS failure nor a refused
   * connection.
   */
  hasAlternativeTo(connection: MasterConnection): boolean {
    return this.states.some(
      ({ connection: other, lastError }) =>
        other !== connection && lastError?.code !== 'TLS' && reasonOf(lastError) !== 'refused',
    );
  }

  /** Returns how long no master has served, in ms, or 0 while a master serves. */
  outageMs(): number {
    return this.lostAt === null ? 0 : this.world.clock.monotonicMs() - this.lostAt;
  }

  /** Returns whether no master serves, and an attempt to reach one has failed. */
  isFailing(): boolean {
    return this.lostAt !== null && this.states.some(({ lastError }) => lastError !== null);
  }

  /** Returns a message that says how long no master has served, and what went wrong at each address. */
  describeOutage(): string {
    return `no serving master for ${formatDuration(this.outageMs())}: ${this.describeFailures()}`;
  }

  /**
   * Returns the error for a request that no master served. A refusal of the credentials takes precedence. Otherwise the
   * code is DIVERGED or NO_LEADER if some master was reached, and TLS or UNREACHABLE if none was. All of these codes
   * mean that nothing was done.
   */
  outageError(): TepuiError {
    const troubles = this.states.map((place) => place.lastError);
    const denial = troubles.find((lastError) => lastError !== null && isDenial(lastError));
    if (denial) return denial;
    const answered = troubles.some((lastError) => lastError !== null && wasReached(lastError));
    const untrusted = troubles.some((lastError) => lastError?.code === 'TLS');
    const diverged = troubles.some((lastError) => lastError?.code === 'DIVERGED');
    const code = diverged ? 'DIVERGED' : answered ? 'NO_LEADER' : untrusted ? 'TLS' : 'UNREACHABLE';
    return new TepuiError(code, this.describeOutage(), {
      fields: {
        addresses: this.addresses,
        forMs: Math.round(this.outageMs()),
        ...(code === 'NO_LEADER' && { answers: this.describeFailures() }),
      },
    });
  }

  close(): void {
    for (const place of this.states) {
      place.connection?.close();
      place.connection = null;
    }
    this.servingSince = null;
  }

  private describeFailures(): string {
    return this.states.map((place) => `${nameOf(place)} ${reasonOf(place.lastError)}`).join('; ');
  }

  private advance(error: TepuiError, keep: boolean): number {
    const now = this.world.clock.monotonicMs();
    const place = this.states[this.position]!;
    place.lastError = error;
    this.probed = null;
    if (!keep) place.connection = null;
    if (this.servingSince !== null && now - this.servingSince >= SETTLED_MS) this.attempts = 0;
    this.servingSince = null;
    this.lostAt ??= now;
    this.position = (this.position + 1) % this.states.length;
    this.attempts++;
    this.dropObsolete();
    // Once for each name in a round: on arriving at its first address.
    const { address } = this.states[this.position]!;
    if (this.states.findIndex((one) => one.address === address) === this.position) this.resolve(address);
    return this.delayAfter(this.attempts);
  }

  /** Looks a name up in the background, so that a slow or failed lookup leaves the known masters in use. */
  private resolve(address: string): void {
    if (this.dial.resolve === undefined || this.resolving.has(address)) return;
    this.resolving.add(address);
    void this.dial.resolve(address).then((ips) => {
      this.resolving.delete(address);
      // A connection to the name itself goes to its first address, so that one gets its next turn last.
      if (ips.length > 0) this.setIps(address, ips.length === 1 ? [undefined] : [...ips.slice(1), ips[0]]);
    });
  }

  private setIps(address: string, ips: readonly (string | undefined)[]): void {
    this.resolved.set(address, ips);
    const known = this.states.filter((one) => one.address === address);
    const added = ips.filter((ip) => !known.some((one) => one.ip === ip));
    const at = this.states.indexOf(known.at(-1)!) + 1;
    this.states.splice(at, 0, ...added.map((ip) => ({ address, ip, connection: null, lastError: null })));
    if (this.position >= at) this.position += added.length;
    this.dropObsolete();
  }

  /**
   * Forgets the masters that their name no longer leads to. One that is current or still has a connection stays until it
   * fails. Its error passes to the name's last master if that has none, so that an outage keeps its cause.
   */
  private dropObsolete(): void {
    const current = this.states[this.position]!;
    const isObsolete = (place: EndpointState): boolean =>
      place !== current &&
      place.connection === null &&
      this.resolved.get(place.address)?.includes(place.ip) === false;
    const obsolete = this.states.filter(isObsolete);
    this.states = this.states.filter((place) => !isObsolete(place));
    this.position = this.states.indexOf(current);
    for (const { address, lastError } of obsolete)
      this.states.findLast((place) => place.address === address)!.lastError ??= lastError;
  }

  private isCurrent(connection: MasterConnection): boolean {
    return this.states[this.position]!.connection === connection;
  }
}

function nameOf({ address, ip }: EndpointState): string {
  return ip === undefined ? address : `${address} (${ip})`;
}

/** Returns a short reason for an address's failure, such as `refused`, for a message that lists all addresses. */
function reasonOf(error: TepuiError | null): string {
  if (error === null) return 'not answered yet';
  const reason = error.fields['reason'];
  if (typeof reason === 'string') return reason;
  if (error.code === 'DEADLINE') return 'gave no answer in time';
  if (error.code === 'OUTCOME_UNKNOWN') return 'lost the connection';
  return `says ${error.code} (${error.message})`;
}

function wasReached({ code }: TepuiError): boolean {
  return code !== 'UNREACHABLE' && code !== 'TLS';
}
