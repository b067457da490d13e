import type { Clock, Random, SessionId, Timers } from '../../../base/primitives/index.js';
import { encodeCharged, type Replica } from '../../../consensus/replica/index.js';
import {
  encodeCommand,
  provesSession,
  sessionLost,
  type SessionProof,
  type StateEvent,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ZnodeCaller } from '../caller.js';
import { drawSessionKey } from '../connections/index.js';
import { toCoordinationResult, refusedBy, type CoordinationResult } from '../service.js';
import type { ReplySink } from '../sink.js';
import type { StreamMonitor } from '../stream-monitor.js';
import { KeepAliveStream, renewalTimes, type KeepAliveHost } from './keep-alive.js';
import { formatSessionKey, parseSessionKey } from './key.js';
import { Renewals } from './renewals.js';

const DEFAULT_TIMEOUT_MS = 10_000;
/**
 * The shortest session timeout, in election timeouts. With less, an ordinary election could cost a client its znode
 * session.
 */
const ELECTIONS_PER_TIMEOUT = 3;

export interface ZnodeSessionsOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly electionMs: number;
  readonly report: (sessions: readonly SessionId[]) => number;
}

/**
 * Opens, renews and closes the sessions that own the ephemeral znodes of gRPC clients. They are coordination sessions,
 * like those of ZooKeeper clients, but are not attached to a master: any master renews them.
 */
export class ZnodeSessions {
  private readonly options: ZnodeSessionsOptions;
  private readonly host: KeepAliveHost;
  private unlisten: (() => void) | null = null;

  constructor(options: ZnodeSessionsOptions, monitor: StreamMonitor) {
    const { replica, clock } = options;
    this.options = options;
    this.host = { replica, clock, monitor, renewals: new Renewals(options), streams: new Map() };
  }

  start(): void {
    const { replica, renewals, streams } = this.host;
    this.unlisten = replica.listen({
      applied: (events) => this.applied(events),
      reset: () => {
        for (const stream of [...streams.values()].flatMap((some) => [...some])) stream.review();
      },
      leadership: () => renewals.leaderChanged(),
      livenessAcknowledged: (sentAtMs, tooLate) => renewals.acknowledged(sentAtMs, tooLate),
    });
  }

  stop(): void {
    this.unlisten?.();
    this.host.renewals.stop();
  }

  /** Opens a znode session. A `wantedMs` of 0 means the default timeout. */
  open(
    caller: ZnodeCaller,
    wantedMs: number,
    done: (answer: CoordinationResult<api.OpenZnodeSessionReply>) => void,
  ): void {
    const error = this.host.monitor.refusal();
    if (error !== null) return done(refusedBy(error));
    const { replica, random, electionMs } = this.options;
    const { sessionTimeoutMinMs, sessionTimeoutMaxMs } = replica.stateMachine.limits;
    const shortestMs = Math.max(sessionTimeoutMinMs, ELECTIONS_PER_TIMEOUT * electionMs);
    const timeoutMs = Math.min(sessionTimeoutMaxMs, Math.max(shortestMs, wantedMs || DEFAULT_TIMEOUT_MS));
    const proof = drawSessionKey(random);
    const { identities } = caller;
    const member = replica.status().self.nodeId;
    const reply = {
      id: proof.session,
      key: formatSessionKey(proof),
      timeout_ms: timeoutMs,
      ...renewalTimes(timeoutMs),
    };
    const command = { kind: 'coordination-open', ...proof, timeoutMs, identities, member } as const;
    replica.propose(encodeCharged(replica, command, caller.accountFor([])), (outcome) =>
      done(toCoordinationResult(outcome, () => reply)),
    );
  }

  /** Serves a stream of renewals. Throws if this master cannot serve streams. */
  keepAlive(sink: ReplySink<api.KeepAliveReply>): KeepAliveStream {
    const error = this.host.monitor.refusal();
    if (error !== null) throw error;
    return new KeepAliveStream(this.host, sink);
  }

  /** Ends a znode session, unless it has ended. Throws INVALID_ARGUMENT for a malformed key. */
  close(key: string, done: (answer: CoordinationResult<api.CloseZnodeSessionReply>) => void): void {
    const proof = parseSessionKey(key);
    const error = this.host.monitor.refusal();
    if (error === null) this.closeIfOpen(proof, false, done);
    else done(refusedBy(error));
  }

  private closeIfOpen(
    proof: SessionProof,
    isStateCurrent: boolean,
    done: (answer: CoordinationResult<api.CloseZnodeSessionReply>) => void,
  ): void {
    const { replica, monitor } = this.host;
    const { session } = proof;
    const open = replica.stateMachine.coordination.get(session);
    if (open === null) {
      if (isStateCurrent) return done({ kind: 'done', value: { index: replica.stateMachine.revision } });
      return monitor.confirm((error) =>
        error === null ? this.closeIfOpen(proof, true, done) : done(refusedBy(error)),
      );
    }
    const { attachment } = open;
    if (!provesSession(proof, open)) return done(refusedBy(sessionLost(proof)));
    replica.propose(encodeCommand({ kind: 'coordination-close', session, attachment }), (outcome) => {
      const code = outcome.kind === 'applied' && !outcome.result.ok ? outcome.result.code : null;
      // The session has ended meanwhile, or a ZooKeeper client with its password has attached it.
      if (code === 'SESSION_EXPIRED' || code === 'SESSION_MOVED') this.closeIfOpen(proof, true, done);
      else done(toCoordinationResult(outcome, (index) => ({ index })));
    });
  }

  private applied(events: readonly StateEvent[]): void {
    const { streams } = this.host;
    if (streams.size === 0) return;
    for (const event of events) {
      if (event.kind !== 'coordination-ended') continue;
      for (const stream of streams.get(event.session) ?? []) stream.lost();
    }
  }
}
