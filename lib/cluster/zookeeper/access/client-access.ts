import type { PeerCertificate } from 'node:tls';
import { isBelowSchedulers, tokenIdOf, accountOf, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { WatchNotification } from '../../coordination/index.js';
import type { TreeCaller } from '../../master/access/index.js';
import {
  OP,
  type AuthRequest,
  type ZkRequest,
  type SetWatchesRequest,
} from '../../../protocol/wire/zookeeper/index.js';
import type { ZooKeeperGate } from './gate.js';
import { requiredPermissions } from './needs.js';

/** The methods of a connection that `ClientAccess` calls. */
export interface AccessConnection {
  /** Resumes the requests that waited while a login was verified. */
  readonly resume: () => void;
  readonly drop: () => void;
}

/** The most logins that an anonymous client may attempt on one connection. Each login is a write to the Raft log. */
const ANONYMOUS_LOGINS = 64;

/**
 * Returns the Authorization header that is equivalent to `addauth token TOKEN` or `addauth digest PRINCIPAL:TOKEN`, or
 * null for any other login.
 */
export function authorizationOf({ scheme, credentials }: AuthRequest): string | null {
  const text = Buffer.from(credentials).toString();
  if (scheme === 'token') return `Bearer ${text}`;
  const isToken = scheme === 'digest' && tokenIdOf(text.slice(text.indexOf(':') + 1)) !== null;
  return isToken ? `Basic ${Buffer.from(text).toString('base64')}` : null;
}

/**
 * The principal of one ZooKeeper connection, and the checks of its requests against the policies. The latest login sets
 * the principal.
 */
export class ClientAccess implements TreeCaller {
  readonly peer: string;
  access: Access;
  account: number;
  /** Whether a login is being verified. The connection holds back its requests meanwhile. */
  verifying: boolean = false;
  private readonly gate: ZooKeeperGate;
  private readonly connection: AccessConnection;
  private release: () => void = () => {};
  private logins = 0;
  private closedSession = false;
  private closed = false;

  constructor(gate: ZooKeeperGate, peer: string, connection: AccessConnection) {
    this.gate = gate;
    this.peer = peer;
    this.connection = connection;
    this.access = gate.anonymous(peer);
    this.account = accountOf(this.access);
  }

  /**
   * Verifies credentials, and calls `done` with the principal's name, or with null if they are wrong. In the auth mode
   * `log`, wrong credentials give the empty name instead.
   */
  verify(
    authorization: string | null,
    certificate: PeerCertificate | null,
    done: (principal: string | null) => void,
  ): void {
    this.verifying = true;
    const settle = (principal: string | null): void => {
      this.verifying = false;
      if (this.closed) return this.release();
      done(principal);
      this.connection.resume();
    };
    this.gate.options.authority.admit(this.gate.requestOf(this.peer, authorization, certificate)).then(
      ({ access, finish }) => {
        const cancel = access.onEnd(() => this.connection.drop());
        this.become(access, () => {
          cancel();
          void finish({ error: null });
        });
        settle(access.principal.name);
      },
      // Clients give up for good after a failed login, so an error that may be temporary only closes the connection.
      (error: unknown) =>
        error instanceof TepuiError && error.code === 'UNAUTHENTICATED'
          ? settle(null)
          : this.connection.drop(),
    );
  }

  /**
   * Sets the principal of a client that logged in with a password from the listener's own configuration (a SASL user, a
   * digest user or the superuser).
   */
  knownAs(name: string): void {
    const request = this.gate.requestOf(this.peer);
    this.become(
      this.gate.options.authority.accessOf({ name, kind: 'password', groups: [] }, request),
      () => {},
    );
  }

  permits(request: ZkRequest): boolean {
    const { access } = this;
    if (request.op === OP.closeSession) this.closedSession = true;
    if (request.op === OP.auth)
      return access.principal.kind !== 'anonymous' || ++this.logins <= ANONYMOUS_LOGINS;
    if (request.op === OP.reconfig) return this.mayReconfigure();
    if (request.op === OP.exists && !request.watch && this.gate.options.tree.mayProbe(this, request.path))
      return true;
    if (request.op === OP.setAcl && this.gate.options.tree.aclRefusal(this, request.path) !== null)
      return false;
    return requiredPermissions(request).every(
      ([action, path]) => this.gate.options.tree.refusal(this, action, path) === null,
    );
  }

  permittedWatches(request: SetWatchesRequest): SetWatchesRequest {
    const readable = (paths: readonly string[]): string[] =>
      paths.filter((path) => this.gate.options.tree.refusal(this, 'tree.read', path) === null);
    return {
      ...request,
      data: readable(request.data),
      exists: readable(request.exists),
      children: readable(request.children),
      persistent: readable(request.persistent),
      persistentRecursive: readable(request.persistentRecursive),
    };
  }

  /**
   * Leaves out the events of paths that the policies hide. A recursive watch is checked only at its own path, and a
   * policy may except paths below it, or change after the watch was set.
   */
  permittedEvents(events: WatchNotification[]): WatchNotification[] {
    if (this.access.allowsAll('tree.read') && !events.some(({ path }) => isBelowSchedulers(path)))
      return events;
    return events.filter(({ path }) => this.gate.options.tree.allows(this, 'tree.read', path));
  }

  close(): void {
    this.closed = true;
    this.release();
    if (!this.closedSession && this.access.principal.kind === 'anonymous')
      this.gate.countAbandonedSession(this.peer);
  }

  private mayReconfigure(): boolean {
    try {
      this.access.check('member.update', {});
      return true;
    } catch {
      return false;
    }
  }

  private become(access: Access, release: () => void): void {
    this.release();
    this.access = access;
    this.account = accountOf(access);
    this.release = release;
  }
}
