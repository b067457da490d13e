import { TepuiError, type Clock, type SessionId } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { provesSession, sessionLost, type SessionProof } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ReplySink, ServedStream } from '../sink.js';
import type { StreamMonitor, StreamRegistration } from '../stream-monitor.js';
import { parseSessionKey } from './key.js';
import type { Renewal, Renewals } from './renewals.js';

const LONGEST_RENEW_MS = 2_000;

/**
 * Returns how long a client may rely on a renewal, and when it should renew. The leader waits for the whole timeout, so
 * the last third allows for a client whose clock is slow, and gives it time to stop its work.
 */
export function renewalTimes(timeoutMs: number): Pick<api.KeepAliveReply, 'valid_ms' | 'renew_ms'> {
  return {
    valid_ms: Math.floor((timeoutMs * 2) / 3),
    renew_ms: Math.min(LONGEST_RENEW_MS, Math.floor(timeoutMs / 6)),
  };
}

export interface KeepAliveHost {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly monitor: StreamMonitor;
  readonly renewals: Renewals;
  /** The streams of each znode session. A stream adds itself at its first request. */
  readonly streams: Map<SessionId, Set<KeepAliveStream>>;
}

/** One client's stream of renewals. Only its latest request waits for an answer. */
export class KeepAliveStream implements ServedStream {
  private readonly host: KeepAliveHost;
  private readonly sink: ReplySink<api.KeepAliveReply>;
  private readonly registration: StreamRegistration;
  private named: { readonly key: string; readonly proof: SessionProof } | null = null;
  private latest: { readonly number: number; readonly id: number } | null = null;
  private renewal: Renewal | null = null;
  /** The number of the latest request that the leader has acknowledged. */
  private renewedNumber = 0;
  /** The reply that waits for `drained`. */
  private unsent: api.KeepAliveReply | null = null;
  private isFull = false;
  private isReading = false;
  private hasLastRequest = false;
  private isClosed = false;

  constructor(host: KeepAliveHost, sink: ReplySink<api.KeepAliveReply>) {
    this.host = host;
    this.sink = sink;
    this.registration = host.monitor.add({ heartbeat: () => {}, fail: (error) => this.end(error) });
  }

  /**
   * Handles a client's request to renew its session. Throws INVALID_ARGUMENT, with which the caller must fail the
   * stream.
   */
  request({ znode_session: key, id }: api.KeepAliveRequest): void {
    if (this.isClosed) return;
    if (this.named === null) {
      const proof = parseSessionKey(key);
      const { streams } = this.host;
      this.named = { key, proof };
      streams.set(proof.session, (streams.get(proof.session) ?? new Set()).add(this));
    } else if (key !== this.named.key) {
      throw new TepuiError('INVALID_ARGUMENT', 'all requests of a stream must name the same znode session');
    }
    this.latest = { number: (this.latest?.number ?? 0) + 1, id };
    this.review();
  }

  /** Notes that the client will send no more requests. The stream ends after the reply to the last one. */
  requestsEnded(): void {
    this.hasLastRequest = true;
    this.flush();
  }

  /**
   * Renews the session if a request waits. If this master's state lacks the session, a linearizable read decides whether
   * the session is lost or the master lags.
   */
  review(isStateCurrent: boolean = false): void {
    const { named, latest } = this;
    if (this.isClosed || this.isReading || named === null || latest === null) return;
    const open = this.host.replica.stateMachine.coordination.get(named.proof.session);
    if (provesSession(named.proof, open)) {
      if (latest.number > this.renewedNumber) this.renew(named.proof.session, latest, open.timeoutMs);
      return;
    }
    if (isStateCurrent) return this.lost();
    this.isReading = true;
    this.host.monitor.confirm((error) => {
      this.isReading = false;
      if (error === null) this.review(true);
      else this.end(error);
    });
  }

  /** Ends the stream, because its znode session has ended. */
  lost(): void {
    const { code, message } = sessionLost(this.named!.proof);
    this.end(new TepuiError(code, message));
  }

  drained(): void {
    this.isFull = false;
    this.flush();
  }

  closed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.registration.remove();
    const { renewals, streams } = this.host;
    if (this.renewal !== null) renewals.remove(this.renewal);
    if (this.named === null) return;
    const { session } = this.named.proof;
    const others = streams.get(session)!;
    others.delete(this);
    if (others.size === 0) streams.delete(session);
  }

  private renew(session: SessionId, { number, id }: { number: number; id: number }, timeoutMs: number): void {
    const { renewals, clock } = this.host;
    const { valid_ms, renew_ms } = renewalTimes(timeoutMs);
    if (this.renewal !== null) renewals.remove(this.renewal);
    this.renewal = {
      session,
      uselessAtMs: clock.monotonicMs() + valid_ms,
      renewed: () => {
        if (number <= this.renewedNumber) return;
        this.renewedNumber = number;
        this.unsent = { id, valid_ms, renew_ms };
        this.flush();
      },
    };
    renewals.add(this.renewal);
  }

  private flush(): void {
    if (this.isClosed || this.isFull) return;
    const reply = this.unsent;
    this.unsent = null;
    if (reply !== null) this.isFull = !this.sink.write(reply);
    if (this.hasLastRequest && this.renewedNumber === (this.latest?.number ?? 0)) this.end(null);
  }

  private end(error: TepuiError | null): void {
    if (this.isClosed) return;
    this.closed();
    this.sink.end(error);
  }
}
