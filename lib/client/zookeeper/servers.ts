import {
  TepuiError,
  assert,
  backoffMs,
  below,
  exactBackoffMs,
  formatDuration,
  type BackoffOptions,
} from '../../base/primitives/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import { CLOSED_BY_SERVER } from './wire.js';

/** The delays between rounds over all servers. Within a round, the next server is tried at once. */
const BACKOFF: BackoffOptions = { firstMs: 30, maxMs: 1000, factor: 1.8 };

/**
 * The timeout for connecting and getting a session, which an ensemble grants only with a quorum. It doubles with every
 * round over the servers, and with every server that accepts the connection but is too slow: the next server would wait
 * for the same slow leader.
 */
const HANDSHAKE_TIMEOUT = { firstMs: 1000, maxMs: 8000 };

interface ServerState {
  readonly address: string;
  /** Why the last attempt at this server failed. Null if none has failed since the session was last connected. */
  trouble: string | null;
  untrusted: boolean;
}

/** If a server served for at least this long, its failure resets the backoff. */
const SETTLED_MS = 1000;

/**
 * Chooses which server of an ensemble to use. The order is shuffled once at the start, so that clients spread over the
 * servers.
 */
export class Servers {
  private readonly places: readonly ServerState[];
  private readonly world: SystemPorts;
  private position = 0;
  private attempts = 0;
  /** How many servers have accepted a connection and not answered in time, since the session was last connected. */
  private slowAnswers = 0;
  /** Whether any server has accepted a connection since the session was last connected. */
  private reached = false;
  private servingSince = 0;
  /** The monotonic time since which no server has served the session. Null while a server does. */
  private lostAt: number | null;

  constructor(addresses: readonly string[], world: SystemPorts) {
    assert(addresses.length > 0, 'a client needs at least one server, got 0');
    this.world = world;
    this.places = shuffled([...new Set(addresses)], world).map((address) => {
      return { address, trouble: null, untrusted: false };
    });
    this.lostAt = world.clock.monotonicMs();
  }

  get current(): string {
    return this.places[this.position]!.address;
  }

  /** Returns how long the current server may take to accept the connection and grant the session. */
  handshakeTimeoutMs(): number {
    const rounds = Math.floor(this.attempts / this.places.length);
    return exactBackoffMs(HANDSHAKE_TIMEOUT, Math.max(rounds, this.slowAnswers));
  }

  /** Records that the current server has accepted the connection, but has not granted the session in time. */
  slow(): void {
    this.slowAnswers++;
  }

  /** Records that the current server has granted the session. */
  serving(): void {
    this.servingSince = this.world.clock.monotonicMs();
    this.lostAt = null;
    this.reached = false;
    this.slowAnswers = 0;
    for (const place of this.places) place.trouble = null;
  }

  /**
   * Records a failure, moves on to the next server, and returns how many ms to wait before trying it. `reached` is true
   * if the failed server had accepted the connection.
   */
  failed(error: TepuiError, reached: boolean): number {
    const place = this.places[this.position]!;
    place.trouble = reasonOf(error);
    place.untrusted = error.code === 'TLS';
    this.reached ||= reached && !place.untrusted;
    const nowMs = this.world.clock.monotonicMs();
    if (this.lostAt === null && nowMs - this.servingSince >= SETTLED_MS) this.attempts = 0;
    this.lostAt ??= nowMs;
    this.position = (this.position + 1) % this.places.length;
    this.attempts++;
    if (this.attempts % this.places.length !== 0) return 0;
    return backoffMs(BACKOFF, this.attempts / this.places.length - 1, this.world.random);
  }

  /**
   * Returns the error that explains why no server is available. It is NO_LEADER if a server was reached but granted no
   * session, and otherwise TLS or UNREACHABLE.
   */
  outageError(): TepuiError {
    const forMs = this.lostAt === null ? 0 : this.world.clock.monotonicMs() - this.lostAt;
    const each = this.places.map(({ address, trouble }) => `${address} ${trouble ?? 'not answered yet'}`);
    const untrusted = this.places.every((place) => place.untrusted);
    const code = this.reached ? 'NO_LEADER' : untrusted ? 'TLS' : 'UNREACHABLE';
    const since = this.lostAt === null ? 'no answer' : `no server available for ${formatDuration(forMs)}`;
    // A port that refuses a client closes the connection, just as a server without a leader does.
    const isClosed = this.places.every(({ trouble }) => trouble === CLOSED_BY_SERVER);
    const hint = isClosed ? '; either there is no leader, or the port needs TLS or a client certificate' : '';
    return new TepuiError(code, `${since}: ${each.join('; ')}${hint}`, {
      fields: { forMs: Math.round(forMs) },
    });
  }
}

function reasonOf(error: TepuiError): string {
  const { reason } = error.fields;
  return typeof reason === 'string' ? reason : error.message;
}

function shuffled(list: readonly string[], { random }: SystemPorts): string[] {
  const order = Array.from(list);
  for (let i = order.length - 1; i > 0; i--) {
    const j = below(random, i + 1);
    [order[i], order[j]] = [order[j]!, order[i]!];
  }
  return order;
}
