import {
  PASSWORD_BYTES,
  equalBytes,
  randomHex,
  type Clock,
  type NodeId,
  type Random,
  type SessionId,
} from '../../../base/primitives/index.js';
import {
  encodeCharged,
  type ProposalOutcome,
  type Replica,
  type UnrenewedSessions,
  type StillWanted,
} from '../../../consensus/replica/index.js';
import { encodeCommand, type StateEvent } from '../../../consensus/state/index.js';
import { WatchTable } from '../watches/index.js';
import { AttachedSession, type AttachedSessionParts } from './attached-session.js';
import { SessionCoverage } from './coverage.js';
import type { ConnectingClient, EndCause, SessionKey } from './types.js';
import { WatcherNumbers } from './watcher-numbers.js';

const ID_BYTES = 8;
/** How many random session ids are tried if the id is already taken. More collisions than this are not chance. */
const DRAWS = 3;

export interface SessionHubOptions {
  readonly replica: Replica;
  /**
   * Returns this member's Raft node id. The replicated state records it as the member at which a session is attached.
   */
  readonly node: () => NodeId;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Asks for the next liveness report to be sent ahead of schedule. That report tells the leader which sessions'
   * clients were heard from (see `SessionCoverage`).
   */
  readonly reportSoon: () => void;
}

/** The result of opening a session or attaching to one. */
export type AttachResult =
  | { readonly kind: 'attached'; readonly session: AttachedSession }
  /** The session does not exist or the password is wrong. The client is not told which. */
  | { readonly kind: 'no-session' }
  /**
   * The command was not applied, its outcome is unknown, or the state machine refused it, for example at the limit on
   * sessions.
   */
  | { readonly kind: 'refused' };

/**
 * The ZooKeeper sessions that are connected to this member. Their writes go through the member's proposal queue. As the
 * member applies the log, the hub fires the watches on changed znodes, and closes the connection of a session that has
 * expired or moved. `SessionCoverage` decides for how long a session may be answered.
 */
export class SessionHub {
  private readonly options: SessionHubOptions;
  private readonly attached: Map<SessionId, AttachedSession> = new Map();
  private readonly byWatcher: Map<number, AttachedSession> = new Map();
  /**
   * The read-only sessions, which other members do not know of, each with the monotonic time of its client's last
   * message.
   */
  private readonly readOnlySessions: Map<AttachedSession, number> = new Map();
  private readonly numbers: WatcherNumbers = new WatcherNumbers();
  private readonly coverage: SessionCoverage = new SessionCoverage();
  readonly watches: WatchTable = new WatchTable((watcher) =>
    this.sessionOfWatcher(watcher)?.link.eventsWait(),
  );

  constructor(options: SessionHubOptions) {
    this.options = options;
  }

  get size(): number {
    return this.attached.size;
  }

  sessions(): Iterable<AttachedSession> {
    return this.attached.values();
  }

  /**
   * Returns the session that currently has this watcher number, which identifies a connection in the watch table.
   * Numbers are reused after a connection closes.
   */
  sessionOfWatcher(watcher: number): AttachedSession | undefined {
    return this.byWatcher.get(watcher);
  }

  /** Opens a session with a new random id. */
  open(arrival: ConnectingClient, done: (arrived: AttachResult) => void, draws: number = DRAWS): void {
    const { random, clock } = this.options;
    const key = drawSessionKey(random);
    const atMs = clock.monotonicMs();
    const ended = (outcome: ProposalOutcome): void => {
      const taken =
        outcome.kind === 'applied' && !outcome.result.ok && outcome.result.code === 'SESSION_EXISTS';
      if (taken && draws > 1) this.open(arrival, done, draws - 1);
      else done(this.arrived(key, arrival, atMs, outcome));
    };
    this.options.replica.propose(this.command('coordination-open', key, arrival), ended, 'within-apply');
  }

  /**
   * Attaches an existing session to this connection. Its previous connection, on any member, is closed, unless the
   * password is wrong.
   *
   * `waits` returns whether the client is still connected. Without it, a member that was briefly partitioned could
   * commit the command afterwards, and take the session away from the client's newer connection.
   */
  attach(
    key: SessionKey,
    arrival: ConnectingClient,
    waits: StillWanted,
    done: (arrived: AttachResult) => void,
  ): void {
    const atMs = this.options.clock.monotonicMs();
    if (key.password.length !== PASSWORD_BYTES) return done({ kind: 'no-session' });
    const attach = this.command('coordination-attach', key, arrival);
    const ended = (outcome: ProposalOutcome): void => done(this.arrived(key, arrival, atMs, outcome));
    this.options.replica.proposeWhile(waits, attach, ended, 'within-apply');
  }

  /** Opens a read-only session, for use while the cluster accepts no writes. Other members never learn of it. */
  openReadOnly(arrival: ConnectingClient): AttachedSession {
    return this.admitReadOnly(drawSessionKey(this.options.random), arrival);
  }

  /**
   * Attaches a read-only connection to a replicated session. The connection does not keep the session alive, and the
   * session may already have ended. Returns null unless this member's state has the session with that password. Null
   * does not prove that the session has ended, since the state may be stale.
   */
  attachReadOnly(key: SessionKey, arrival: ConnectingClient): AttachedSession | null {
    const known = this.options.replica.stateMachine.coordination.get(key.session);
    if (known === null || !equalBytes(known.password, key.password)) return null;
    const former = this.attached.get(key.session);
    if (former !== undefined) this.end(former, 'moved');
    return this.admitReadOnly({ session: key.session, password: known.password }, arrival);
  }

  /**
   * Releases a session whose connection has closed. A replicated session stays alive, so that its client can attach
   * again. Repeated calls are harmless.
   */
  detach(session: AttachedSession): void {
    if (this.byWatcher.get(session.watcher) !== session) return;
    session.release();
    this.byWatcher.delete(session.watcher);
    this.numbers.release(session.watcher);
    this.readOnlySessions.delete(session);
    if (this.attached.get(session.session) !== session) return;
    this.attached.delete(session.session);
    this.coverage.detached(session.session);
  }

  /**
   * Fires watches, and closes the connections of moved or expired sessions. Must be called for each event as it is
   * applied, before later commands are answered.
   */
  applied(event: StateEvent): void {
    switch (event.kind) {
      case 'tree-changed':
        if (!event.silent) this.watches.changed(event);
        break;
      case 'coordination-attached': {
        const here = this.attached.get(event.session);
        if (here !== undefined && here.attachment < event.attachment) this.end(here, 'moved');
        break;
      }
      case 'coordination-ended': {
        const here = this.attached.get(event.session);
        if (here !== undefined && event.cause === 'expired') this.end(here, 'expired');
        break;
      }
      // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the others do not concern sessions
      default:
    }
  }

  /** Closes all connections after the whole state was replaced, because their clients may have missed watch events. */
  reset(): void {
    const all = [...this.attached.values(), ...this.readOnlySessions.keys()];
    for (const session of all) this.end(session, 'reset');
  }

  /** Returns the sessions for the next liveness report, and resets the set. */
  takeHeard(): ReadonlySet<SessionId> {
    return this.coverage.takeHeard();
  }

  reported(sentAtMs: number, sessions: ReadonlySet<SessionId>): void {
    this.coverage.reported(sentAtMs, sessions);
  }

  acknowledged(sentAtMs: number, { ids, revision }: UnrenewedSessions): void {
    // `ids` lists the sessions that the leader did not renew. A lagging leader includes sessions that were attached
    // after its revision, because it does not know them yet. Those count as renewed, since they get a whole timeout
    // when the leader applies their entry.
    const ended = ids.filter((id) => (this.attached.get(id as SessionId)?.revision ?? 0) <= revision);
    this.coverage.acknowledged(sentAtMs, new Set(ended));
  }

  /** Records that the leader has changed or was lost. */
  leaderChanged(): void {
    this.coverage.leaderChanged(this.options.clock.monotonicMs());
  }

  /**
   * Returns whether replies and events may be sent to the session now, which is always true for a read-only session. If
   * not, asks for an early liveness report where that helps, so the caller should try again soon.
   */
  mayAnswer(session: AttachedSession): boolean {
    if (session.readOnly) return true;
    const nowMs = this.options.clock.monotonicMs();
    if (this.coverage.mayAnswer(session.session, session.timeoutMs, nowMs)) return true;
    if (this.coverage.repeatIfLost(session.session, nowMs)) this.options.reportSoon();
    return false;
  }

  /**
   * Closes the connections that have passed a deadline (see `EndCause`), so that their clients do not assume that all
   * is well. Called several times a second.
   */
  tick(): void {
    const nowMs = this.options.clock.monotonicMs();
    for (const session of this.attached.values())
      if (nowMs >= session.nextCheckAtMs) this.checkDeadlines(session, nowMs);
    if (this.readOnlySessions.size > 0) this.tickReadOnly(nowMs);
  }

  private checkDeadlines(session: AttachedSession, nowMs: number): void {
    const { timeoutMs, waitingSinceMs } = session;
    const silentAtMs = this.coverage.closesAtMs(session.session, timeoutMs);
    const parkedAtMs = (waitingSinceMs ?? nowMs) + timeoutMs / 3;
    if (nowMs >= silentAtMs) this.end(session, 'silent');
    else if (nowMs >= parkedAtMs) this.end(session, 'parked');
    else session.nextCheckAtMs = Math.min(silentAtMs, parkedAtMs);
  }

  private tickReadOnly(nowMs: number): void {
    const { replica } = this.options;
    const writable = replica.leadership().kind !== 'none' && replica.stateMachine.alarm === null;
    const all = Array.from(this.readOnlySessions);
    for (const [session, heardMs] of all) {
      if (writable) this.end(session, 'writable');
      else if (nowMs - heardMs >= session.timeoutMs) this.end(session, 'silent');
    }
  }

  private command(
    kind: 'coordination-open' | 'coordination-attach',
    key: SessionKey,
    { timeoutMs, identities }: ConnectingClient,
  ): Uint8Array {
    return encodeCommand({ kind, ...key, timeoutMs, identities, member: this.options.node() });
  }

  private arrived(
    key: SessionKey,
    arrival: ConnectingClient,
    atMs: number,
    outcome: ProposalOutcome,
  ): AttachResult {
    if (outcome.kind !== 'applied') return { kind: 'refused' };
    const { result } = outcome;
    if (!result.ok) {
      const unknown = result.code === 'SESSION_EXPIRED' || result.code === 'AUTH_FAILED';
      return { kind: unknown ? 'no-session' : 'refused' };
    }
    if (result.value.kind !== 'attached') return { kind: 'refused' };
    return { kind: 'attached', session: this.admit(key, result.value.attachment, arrival, atMs) };
  }

  private admit(
    key: SessionKey,
    attachment: number,
    arrival: ConnectingClient,
    atMs: number,
  ): AttachedSession {
    const heard = (id: SessionId): void => this.coverage.heard(id);
    const session = this.make(key, attachment, arrival, { heard });
    this.attached.set(key.session, session);
    this.coverage.attached(key.session, atMs);
    // The attach may have taken long, and the client sends nothing until it gets the reply. So name the session in the
    // next report.
    session.heard();
    return session;
  }

  private admitReadOnly(key: SessionKey, arrival: ConnectingClient): AttachedSession {
    const session: AttachedSession = this.make(key, 0, arrival, {
      readOnlyIdentities: arrival.identities,
      heard: () => void this.readOnlySessions.set(session, this.options.clock.monotonicMs()),
    });
    session.heard();
    return session;
  }

  private make(
    key: SessionKey,
    attachment: number,
    arrival: ConnectingClient,
    kind: Pick<AttachedSessionParts, 'heard' | 'readOnlyIdentities'>,
  ): AttachedSession {
    const { replica, clock } = this.options;
    const session = new AttachedSession({
      ...kind,
      key,
      attachment,
      timeoutMs: arrival.timeoutMs,
      link: arrival.link,
      watcher: this.numbers.take(),
      watches: this.watches,
      stateMachine: () => replica.stateMachine,
      encode: (command, account) => encodeCharged(replica, command, account),
      confirm: (done) => replica.read((refusal) => done(refusal === null)),
      propose: (command, done, order) => replica.propose(command, done, 'within-apply', order),
      nowMs: () => clock.monotonicMs(),
      full: () => arrival.link.full(),
    });
    this.byWatcher.set(session.watcher, session);
    return session;
  }

  private end(session: AttachedSession, cause: EndCause): void {
    this.detach(session);
    session.link.ended(cause);
  }
}

export function drawSessionKey(random: Random): SessionKey {
  return { session: drawId(random), password: drawBytes(random, PASSWORD_BYTES) };
}

/** Returns a session id of 63 random bits that is not 0. ZooKeeper's ids are positive, and 0 asks for a new session. */
function drawId(random: Random): SessionId {
  for (;;) {
    const id = randomHex(random, ID_BYTES);
    const positive = (parseInt(id[0]!, 16) & 7).toString(16) + id.slice(1);
    if (!/^0+$/.test(positive)) return positive as SessionId;
  }
}

function drawBytes(random: Random, count: number): Uint8Array {
  return Uint8Array.from({ length: count }, () => random.uint32() & 0xff);
}
