import type { Clock } from '../../base/primitives/index.js';
import type { SessionHub } from '../coordination/index.js';
import type { AclIdentity, StateMachine } from '../../consensus/state/index.js';
import type { Text } from '../../base/offload/index.js';
import type { ZooKeeperGate } from './access/gate.js';
import type { ZkAuthSettings } from './access/login-handler.js';
import type { WaitingLine } from './waiting-line.js';
import type { ConnectionLimits } from './limits.js';
import type { OutputBacklog } from './output-buffer.js';
import type { Availability } from './read-only.js';
import type { Refusals } from './refusals.js';
import type { Reconfigure } from './request-handler.js';
import type { Counters, TrafficTotals } from './traffic.js';
import type { Word } from './words/index.js';

/** The services that the listener provides to each of its connections. */
export interface ConnectionHost<Connection> {
  readonly hub: SessionHub;
  readonly stateMachine: () => StateMachine;
  readonly clock: Clock;
  readonly limits: ConnectionLimits;
  readonly credentials: ZkAuthSettings;
  /** Null if the master has no `auth` configured. */
  readonly gate: ZooKeeperGate | null;
  readonly reconfigure: Reconfigure;
  /** The counters of the whole listener. */
  readonly counters: Counters;
  readonly totals: TrafficTotals;
  readonly refusals: Refusals;
  readonly backlog: OutputBacklog;
  readonly waitingLine: WaitingLine;
  /** Returns whether this member can serve clients now: fully, read-only or not at all. */
  readonly availability: () => Availability;
  /** Returns the answer to a four-letter word. */
  readonly word: (word: Word) => Text;
  /** The identities that the client's TLS certificate proves. */
  readonly identities: readonly AclIdentity[];
  /** Runs the callback in a later turn of the event loop. */
  readonly later: (callback: () => void) => void;
  /** Marks the connection as having output. The listener calls its `flush` at the end of the turn. */
  readonly dirty: (connection: Connection) => void;
  /**
   * Marks the connection as having watch events. The listener calls its `writeEvents` and then its `flush`, taking the
   * connections in order.
   */
  readonly eventsWait: (connection: Connection) => void;
  /**
   * Marks the connection as unable to send until the leader confirms its session. The listener calls its `flush` after
   * the next acknowledgement of a liveness report.
   */
  readonly awaitsConfirmation: (connection: Connection) => void;
  /** Marks the connection as holding back requests, so that the listener calls its `tick`. */
  readonly needsTicks: (connection: Connection) => void;
  readonly closed: (connection: Connection) => void;
}
