import type { Clock, NodeId, SessionId } from '../../../base/primitives/index.js';
import type { SessionHub } from '../../coordination/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { EnsembleStatistics } from '../ensemble-statistics.js';
import type { RecentFlushes } from '../recent-flushes.js';
import type { Refusals } from '../refusals.js';
import type { Counters, ConnectionTraffic, TrafficTotals } from '../traffic.js';
import type { Word } from './names.js';

/** The facts about a connection that four-letter words show. */
export interface ConnectionView {
  /** The client's `address:port`. */
  readonly remote: string;
  /** Whether the connection uses TLS. */
  readonly isSecure: boolean;
  readonly session: SessionId | null;
  readonly timeoutMs: number;
  /** Milliseconds since the Unix epoch. */
  readonly openedAtMs: number;
  /**
   * Whether the connection accepts requests. False while it is throttled, answers a four-letter word, or is closing.
   */
  readonly reading: boolean;
  readonly traffic: ConnectionTraffic;
}

/** The listener's settings, as `conf` shows them. */
export interface ListenerSettings {
  readonly minTimeoutMs: number;
  readonly maxTimeoutMs: number;
  readonly connections: number;
  readonly perAddress: number;
}

/** The data from which four-letter words and the HTTP commands are answered. */
export interface WordSource {
  readonly replica: Replica;
  readonly hub: SessionHub;
  readonly node: () => NodeId;
  readonly clock: Clock;
  readonly counters: Counters;
  readonly totals: TrafficTotals;
  readonly ensemble: EnsembleStatistics;
  readonly connections: () => readonly ConnectionView[];
  readonly refusals: Pick<Refusals, 'total' | 'byCause'>;
  /** Returns whether this member is in read-only mode, in which it serves only clients that accept that mode. */
  readonly readOnly: () => boolean;
  readonly flushes: RecentFlushes;
  readonly settings: ListenerSettings;
  /** The four-letter words that are enabled. */
  readonly words: ReadonlySet<Word>;
  /** The numbers of the first port that serves clients without TLS, and of the first that serves only TLS. */
  readonly ports: () => { readonly plain: number | null; readonly secure: number | null };
  /** Tepui's release. */
  readonly release: string;
  /** The path of the data directory. `dataBytes` returns its size as last measured. */
  readonly dataDir: string;
  readonly dataBytes: () => number;
  /** The monotonic time at which the listener was created. */
  readonly startedAtMs: number;
}
