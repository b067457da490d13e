import type { SessionId } from '../../../base/primitives/index.js';
import type { ProposalOutcome } from '../../../consensus/replica/index.js';
import {
  PERMISSION,
  MAX_SEQUENCE_SUFFIX_LENGTH,
  allows,
  hasIdentity,
  identitiesFault,
  type AclIdentity,
  type StateMachine,
  type PlainCommand,
  type TreeOp,
} from '../../../consensus/state/index.js';
import type { WatchNotification, WatchKind, WatchTable } from '../watches/index.js';
import { RequestPipeline, type PipelineHost } from './pipeline.js';
import type { ClientLink, SessionKey } from './types.js';
import { extraWorkBytes } from './weight.js';

export interface AttachedSessionParts extends PipelineHost {
  readonly key: SessionKey;
  readonly attachment: number;
  readonly timeoutMs: number;
  readonly link: ClientLink;
  /** The number that identifies this connection in the watch table. */
  readonly watcher: number;
  readonly watches: WatchTable;
  readonly stateMachine: () => StateMachine;
  readonly encode: (command: PlainCommand, account: number) => Uint8Array;
  /**
   * Makes a linearizable read: calls back once this member has applied every write that any member acknowledged before
   * the call. Passes false if the read failed.
   */
  readonly confirm: (done: (confirmed: boolean) => void) => void;
  /**
   * Records that the session's client sent something. The next liveness report, a periodic message to the leader that
   * keeps sessions from expiring, then names the session.
   */
  readonly heard: (session: SessionId) => void;
  /** The client's identities. Set only for a read-only connection, which is not recorded in the replicated state. */
  readonly readOnlyIdentities?: readonly AclIdentity[];
}

/** A ZooKeeper session for the lifetime of one connection to this member. It runs the client's requests in order. */
export class AttachedSession {
  private readonly parts: AttachedSessionParts;
  private readonly pipeline: RequestPipeline;
  /** The state's revision when the session was attached. */
  readonly revision: number;
  /**
   * The earliest time at which one of the session's deadlines can pass. `SessionHub` sets it, and skips the session
   * until then.
   */
  nextCheckAtMs = 0;
  /** Returns the account that pays for these writes. Without writes, it is the client's own. */
  accountFor: (ops: readonly TreeOp[]) => number = () => 0;
  private known: readonly AclIdentity[];
  /** The identities of logins that are proposed but not yet applied, oldest first. */
  private readonly pendingLogins: AclIdentity[] = [];
  private readonly claimed = (): readonly AclIdentity[] => [...this.identities, ...this.pendingLogins];
  /** Whether the client has asked to close the session. */
  private closing = false;
  private released = false;

  constructor(parts: AttachedSessionParts) {
    this.parts = parts;
    this.revision = parts.stateMachine().revision;
    this.pipeline = new RequestPipeline(parts);
    this.known =
      parts.readOnlyIdentities ?? parts.stateMachine().coordination.get(parts.key.session)?.identities ?? [];
  }

  /** Whether the connection can only read. Other members do not know of a read-only connection. */
  get readOnly(): boolean {
    return this.parts.readOnlyIdentities !== undefined;
  }

  get session(): SessionId {
    return this.parts.key.session;
  }

  get password(): Uint8Array {
    return this.parts.key.password;
  }

  get attachment(): number {
    return this.parts.attachment;
  }

  get timeoutMs(): number {
    return this.parts.timeoutMs;
  }

  get watcher(): number {
    return this.parts.watcher;
  }

  get link(): ClientLink {
    return this.parts.link;
  }

  /** The number of unanswered requests. */
  get depth(): number {
    return this.pipeline.depth;
  }

  /** The total weight of the unanswered requests (see `weigh`). */
  get waitingBytes(): number {
    return this.pipeline.bytes;
  }

  /**
   * Adds `bytes` to the weight of the newest request, unless it is already answered. The weight estimates a request's
   * cost, and counts against the connection's limit on outstanding bytes until the request is answered.
   */
  weigh(bytes: number): void {
    this.pipeline.weigh(bytes);
  }

  /** Whether reads are paused until the client has read more of its replies. */
  get waitsForCapacity(): boolean {
    return this.pipeline.waitsForCapacity;
  }

  /** Resumes the paused reads. Call it when the client has read enough of its replies. */
  proceed(): void {
    this.pipeline.proceed();
  }

  get waitingSinceMs(): number | null {
    return this.pipeline.waitingSinceMs;
  }

  /**
   * The client's current identities. After the session has ended, returns the last known identities, so that the client
   * still gets the events for the deletion of its ephemeral nodes.
   */
  get identities(): readonly AclIdentity[] {
    // The identities in the replicated state belong to another connection of the same session.
    if (this.readOnly) return this.known;
    this.known = this.parts.stateMachine().coordination.get(this.session)?.identities ?? this.known;
    return this.known;
  }

  heard(): void {
    this.parts.heard(this.session);
  }

  write(ops: readonly TreeOp[], multi: boolean, done: (outcome: ProposalOutcome) => void): void {
    const { session, attachment } = this;
    this.propose({ kind: 'coordination-write', session, attachment, ops, multi }, done);
    this.weigh(extraWorkBytes(this.parts.stateMachine().tree, ops, this.claimed));
  }

  /**
   * Makes the znode persistent before the next request, if it is provisional (created by a lock). A client such as
   * kazoo checks only once that a path exists, so the znode must not vanish afterwards.
   */
  keepIfProvisional(path: string, done: (outcome: ProposalOutcome) => void): void {
    if (!this.readOnly && this.parts.stateMachine().tree.isProvisional(path))
      this.write([{ op: 'check', path, version: -1 }], false, done);
  }

  deleteContainer(path: string, done: (outcome: ProposalOutcome) => void): void {
    const { session, attachment } = this;
    this.propose({ kind: 'coordination-delete-container', session, attachment, path }, done);
  }

  authenticate(identity: AclIdentity, done: (outcome: ProposalOutcome) => void): void {
    const { session, attachment } = this;
    if (this.readOnly)
      return this.read((stateMachine) => done(this.authenticateLocally(stateMachine, identity)));
    this.pendingLogins.push(identity);
    this.propose({ kind: 'coordination-authenticate', session, attachment, identity }, (outcome) => {
      this.pendingLogins.shift();
      this.known = this.identities;
      done(outcome);
    });
  }

  close(done: (outcome: ProposalOutcome) => void): void {
    this.closing = true;
    const { session, attachment } = this;
    if (this.readOnly) return this.read((stateMachine) => done(localSuccess(stateMachine)));
    this.propose({ kind: 'coordination-close', session, attachment }, done);
  }

  /** Calls `run` with a state that includes this connection's earlier writes and none of its later writes. */
  read(run: (stateMachine: StateMachine) => void): void {
    this.pipeline.read(() => run(this.parts.stateMachine()));
  }

  /**
   * Like `read`, for an expensive read. The read runs when `later` calls back, and this connection's later requests
   * wait behind it. A thousand pipelined reads therefore do not block other clients.
   */
  readLater(later: (callback: () => void) => void, run: (stateMachine: StateMachine) => void): void {
    this.pipeline.barrier((ended) => {
      later(() => {
        if (this.released) return;
        run(this.parts.stateMachine());
        ended();
      });
    });
  }

  /**
   * Calls `done` with a state that includes every write acknowledged to any client before the call, or with null if the
   * linearizable read failed.
   */
  sync(done: (stateMachine: StateMachine | null) => void): void {
    this.exclusive((stateMachine, ended) => {
      done(stateMachine);
      ended();
    });
  }

  /** Like `sync`, but this connection's later requests wait until the caller calls `ended`. */
  exclusive(begin: (stateMachine: StateMachine | null, ended: () => void) => void): void {
    this.pipeline.barrier((ended) => {
      this.parts.confirm((confirmed) => {
        // If the connection has closed, its client may have reconnected to another member, so the waiting request must
        // not start.
        if (!this.released) begin(confirmed ? this.parts.stateMachine() : null, ended);
      });
    });
  }

  /** The approximate heap size of this connection's watches. */
  get watchBytes(): number {
    return this.parts.watches.bytesOf(this.watcher);
  }

  /**
   * Sets a watch, unless the path is longer than any node's path can be. V8 hashes very long strings by their length
   * alone, so such paths would collide in the watch table.
   */
  watch(path: string, kind: WatchKind): void {
    if (path.length > this.parts.stateMachine().limits.pathBytes + MAX_SEQUENCE_SUFFIX_LENGTH) return;
    this.parts.watches.add(this.watcher, path, kind);
  }

  watches(path: string, kind: WatchKind | 'any'): boolean {
    return this.parts.watches.has(this.watcher, path, kind);
  }

  unwatch(path: string, kind: WatchKind | 'any'): boolean {
    return this.parts.watches.remove(this.watcher, path, kind);
  }

  /**
   * Returns the events that this connection's watches have fired since the last call. Leaves out events for nodes that
   * the client may not read, as ZooKeeper does since 3.8.4 (CVE-2024-23944).
   */
  takeEvents(): WatchNotification[] {
    // After the release, the watcher number may belong to another connection.
    if (this.released) return [];
    const { identities } = this;
    let checked: WatchNotification['acl'] | null = null;
    let allowed = false;
    return this.parts.watches.take(this.watcher).filter(({ acl }) => {
      if (acl !== checked) allowed = allows((checked = acl), PERMISSION.read, identities);
      return allowed;
    });
  }

  /**
   * Handles a client that has disconnected. If the client asked to close its session, proposes all queued writes and
   * the close at once. Some clients, such as ZooKeeper's C library, do not wait for the reply to the close, and their
   * ephemeral nodes would otherwise stay for the whole session timeout.
   */
  abandon(): void {
    if (this.closing) this.pipeline.proposeAll();
  }

  /**
   * Drops the queued requests and the watches once the connection is gone. Writes that were already proposed may still
   * be applied.
   */
  release(): void {
    this.released = true;
    this.pipeline.close();
    this.parts.watches.removeWatcher(this.watcher);
  }

  /**
   * Adds an identity to a read-only connection, with the same limits that the state machine applies to replicated
   * sessions.
   */
  private authenticateLocally(stateMachine: StateMachine, identity: AclIdentity): ProposalOutcome {
    const identities = hasIdentity(this.known, identity) ? this.known : [...this.known, identity];
    const fault = identitiesFault(stateMachine.limits, identities);
    if (fault !== null)
      return { kind: 'applied', result: { ok: false, revision: stateMachine.revision, ...fault }, term: 0 };
    this.known = identities;
    return localSuccess(stateMachine);
  }

  private propose(command: PlainCommand, done: (outcome: ProposalOutcome) => void): void {
    const account = this.accountFor(command.kind === 'coordination-write' ? command.ops : []);
    this.pipeline.write(this.parts.encode(command, account), done);
  }
}

/** Returns a successful outcome for a request of a read-only connection, which needs no log entry. */
function localSuccess({ revision }: StateMachine): ProposalOutcome {
  return { kind: 'applied', result: { ok: true, revision, value: { kind: 'nothing' } }, term: 0 };
}
