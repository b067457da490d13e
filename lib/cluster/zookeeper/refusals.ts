import type { Clock, Logger } from '../../base/primitives/index.js';

const REASONS = {
  too_many_connections: 'this master has zookeeper.maxConnections connections',
  too_many_from_address: 'its address has zookeeper.maxConnectionsPerAddress connections',
  tls_handshake: 'the TLS handshake failed',
  certificate: 'its certificate is missing or not signed by zookeeper.clientCa',
  handshake_timeout: 'it did not get a session in time',
  zxid_ahead: 'it has seen a higher zxid than this master. If no master has that zxid, restart the client',
  abandoned_sessions: 'its address left too many sessions without a login',
  not_serving: 'this master has no leader, or does not serve',
  session_refused: 'no session could be opened: the cluster has too many, or did not answer',
  session_expired: 'its session has expired, or its password is wrong',
  request_too_large: 'a request is larger than zookeeper.maxRequestBytes',
  malformed: 'it sent something that is not the ZooKeeper protocol',
  unknown_request: 'it sent a request of an unknown type',
  auth_failed: 'its credentials are wrong',
  login_required: 'it sent a request without the login that zookeeper.requireLogin asks for',
  kerberos_unavailable: 'this master could not check its Kerberos ticket',
  wrong_ensemble: 'it asked for an ensemble that is not in zookeeper.ensembleNames',
  too_slow: 'it does not read its replies and events',
  too_many_watches: 'watches use a quarter of the heap, and it has the most',
} as const;

export type RefusalCause = keyof typeof REASONS;
export type RefusalFacts = Readonly<Record<string, string | number>>;

const LOG_EVERY_MS = 10_000;

/** Counts the connections that this listener refuses or closes. Logs each cause at most once in ten seconds. */
export class Refusals {
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly counts: Map<RefusalCause, number> = new Map(
    Object.keys(REASONS).map((cause) => [cause as RefusalCause, 0]),
  );
  private readonly loggedAtMs: Map<RefusalCause, number> = new Map();

  constructor(clock: Clock, logger: Logger) {
    this.clock = clock;
    this.logger = logger;
  }

  get byCause(): ReadonlyMap<RefusalCause, number> {
    return this.counts;
  }

  get total(): number {
    return Array.from(this.counts.values()).reduce((sum, count) => sum + count, 0);
  }

  add(cause: RefusalCause, remote: string, facts: RefusalFacts = {}): void {
    const total = this.count(cause);
    const nowMs = this.clock.monotonicMs();
    if (nowMs - (this.loggedAtMs.get(cause) ?? -Infinity) < LOG_EVERY_MS) return;
    this.loggedAtMs.set(cause, nowMs);
    this.logger.warn({ cause, remote, total, ...facts }, `refused a ZooKeeper client: ${REASONS[cause]}`);
  }

  /** Counts a refusal without logging it, for a caller that logs its own line. Returns the total for the cause. */
  count(cause: RefusalCause): number {
    const total = (this.counts.get(cause) ?? 0) + 1;
    this.counts.set(cause, total);
    return total;
  }
}

export function remoteOf(socket: {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}): string {
  return `${socket.remoteAddress ?? ''}:${socket.remotePort ?? 0}`;
}
