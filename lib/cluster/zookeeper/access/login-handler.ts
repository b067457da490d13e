import {
  DigestMd5Exchange,
  digestIdentities,
  type AttachedSession,
  type SaslUsers,
} from '../../coordination/index.js';
import { tokenIdOf } from '../../../protocol/auth/index.js';
import { isSaslSuper, SASL_SUPER_IDENTITY, type AclIdentity } from '../../../consensus/state/index.js';
import {
  beginReply,
  writeBareReply,
  ZK_ERROR,
  type AuthRequest,
  type SaslRequest,
  type ZkRequest,
} from '../../../protocol/wire/zookeeper/index.js';
import type { AcceptorProcess } from '../kerberos/acceptor-process.js';
import { beginsGssapi, GssapiExchange } from '../kerberos/exchange.js';
import type { OrderedReplies } from '../ordered-replies.js';
import type { ReadAnswer } from '../reads.js';
import { errorOf } from '../replies.js';
import type { ReplyChannel } from '../reply-channel.js';
import { authorizationOf, type ClientAccess } from './client-access.js';
import { digestPrincipal, LoginRequirement, withSuperUser } from './logins.js';

export interface ZkAuthSettings {
  /** The superuser's id in the scheme `digest`, or null if there is no superuser. */
  readonly superDigest: string | null;
  readonly saslUsers: SaslUsers;
  /** Further superusers, as `sasl:NAME` or `x509:SUBJECT`. */
  readonly superUsers: readonly string[];
  /** Whether the SASL user `super` matches every `sasl` entry. */
  readonly saslSuper: boolean;
  /** The `digest` ids whose logins set the connection's principal. */
  readonly digestUsers: readonly string[];
  /** A client needs an identity in one of these schemes. If the list is empty, it needs none. */
  readonly requireLogin: readonly string[];
  readonly kerberos: AcceptorProcess | null;
  /** The names that `addauth ensemble` accepts. If the list is empty, it accepts every name. */
  readonly ensembleNames: readonly string[];
  readonly nonce: () => string;
}

/** Handles one connection's logins, by `addauth` or SASL, and adds the identities that they prove to its session. */
export class LoginHandler {
  private readonly session: AttachedSession;
  private readonly to: ReplyChannel;
  private readonly replies: OrderedReplies;
  private readonly credentials: ZkAuthSettings;
  private readonly access: ClientAccess | null;
  private readonly login: LoginRequirement;
  private sasl: DigestMd5Exchange | GssapiExchange | null = null;

  constructor(
    session: AttachedSession,
    to: ReplyChannel,
    replies: OrderedReplies,
    credentials: ZkAuthSettings,
    access: ClientAccess | null,
  ) {
    this.session = session;
    this.to = to;
    this.replies = replies;
    this.credentials = credentials;
    this.access = access;
    this.login = new LoginRequirement(credentials.requireLogin);
    this.login.add(session.identities);
  }

  /** Whether a Kerberos login is being verified. The connection holds back its requests meanwhile. */
  get verifying(): boolean {
    return this.sasl instanceof GssapiExchange && this.sasl.verifying;
  }

  /** Returns false if `zookeeper.requireLogin` asks for a login before this request, and the client has none. */
  admits(request: ZkRequest): boolean {
    return this.login.admits(request);
  }

  /** Handles `addauth`. */
  authenticate(xid: number, request: AuthRequest): void {
    if (request.scheme === 'ensemble')
      return this.checkEnsemble(xid, Buffer.from(request.credentials).toString());
    const { access } = this;
    const identities = this.proven(request.scheme, request.credentials);
    const known = digestPrincipal(identities, this.credentials.digestUsers);
    if (known !== null) access?.knownAs(known);
    const authorization = access && authorizationOf(request);
    if (access === null || authorization === null) return this.addIdentities(xid, identities);
    access.verify(authorization, null, (principal) => {
      if (principal === null) this.refuseCredentials(xid);
      else this.addIdentities(xid, [...identities, this.identityOf(principal)]);
    });
  }

  /**
   * Handles `addauth ensemble`. A wrong name closes the connection without a reply, because AuthFailed would stop the
   * client for good, when it should try its next address.
   */
  private checkEnsemble(xid: number, name: string): void {
    const { ensembleNames } = this.credentials;
    if (name === '' || ensembleNames.length === 0 || ensembleNames.includes(name)) {
      return this.session.read(() => {
        writeBareReply(this.to.out, xid, 0, ZK_ERROR.ok);
        this.to.answered();
      });
    }
    this.to.refused('wrong_ensemble');
    this.replies.refuse(() => undefined);
  }

  /**
   * Returns the ACL identity for a principal. It uses the scheme `sasl` and the principal's name, so that ACLs stay
   * valid when the token is replaced. The empty name adds no new identity.
   */
  private identityOf(principal: string): AclIdentity {
    return principal === '' ? this.session.identities[0]! : { scheme: 'sasl', id: principal };
  }

  private addIdentities(xid: number, identities: readonly AclIdentity[]): void {
    const last = identities.at(-1);
    if (last === undefined) return this.refuseCredentials(xid);
    this.login.add(identities);
    for (const identity of withSuperUser(identities, this.credentials.superUsers)) {
      this.session.authenticate(identity, (outcome) => {
        this.replies.applied(outcome, ({ result }) => {
          if (identity === last || !result.ok) writeBareReply(this.to.out, xid, 0, errorOf(result));
        });
      });
    }
  }

  /**
   * Returns the identities that an `addauth` proves. For `ip` and `x509`, these are only the identities that the
   * connection already got from its address and certificate.
   */
  private proven(scheme: string, credentials: Uint8Array): readonly AclIdentity[] {
    if (scheme === 'digest') return digestIdentities(credentials, this.credentials.superDigest);
    if (scheme !== 'ip' && scheme !== 'x509') return [];
    return this.session.identities.filter((one) => one.scheme === scheme);
  }

  /** Refuses a request that `admits` has not admitted, and closes the connection. */
  refuseWithoutLogin(xid: number): void {
    this.to.refused('login_required');
    this.replies.refuse(() => writeBareReply(this.to.out, xid, 0, ZK_ERROR.sessionClosedRequireSasl));
  }

  /** Replies with AuthFailed, and closes the connection. */
  refuseCredentials(xid: number): void {
    this.replies.refuse(() => {
      this.to.authFailed();
      writeBareReply(this.to.out, xid, 0, ZK_ERROR.authFailed);
    });
  }

  /**
   * Handles one step of a SASL login. DIGEST-MD5 needs the plain password, but only a token's hash is stored. So a
   * client logs in with its token as both the user name and the password.
   */
  saslStep(xid: number, { token }: SaslRequest): void {
    const { access, credentials } = this;
    const isToken = (user: string): boolean => access !== null && tokenIdOf(user) !== null;
    const users = { get: (user: string) => (isToken(user) ? user : credentials.saslUsers.get(user)) };
    this.sasl ??= beginsGssapi(token)
      ? new GssapiExchange(credentials.kerberos, () => this.to.isGone())
      : new DigestMd5Exchange(users, credentials.nonce());
    if (this.sasl instanceof GssapiExchange) return this.kerberosStep(xid, this.sasl, token);
    const step = this.sasl.step(token);
    if (step.kind === 'challenge') return this.replies.read(xid, () => (w) => void w.buffer(step.token));
    if (step.kind === 'failed') return this.refuseSasl(xid, step.reason);
    if (isToken(step.user)) {
      return access?.verify(`Bearer ${step.user}`, null, (principal) =>
        principal === null
          ? this.refuseSasl(xid, 'the token is not valid')
          : this.finishSasl(xid, principal, step.token),
      );
    }
    access?.knownAs(step.user);
    this.finishSasl(xid, step.user, step.token);
  }

  private kerberosStep(xid: number, exchange: GssapiExchange, token: Uint8Array): void {
    exchange.step(token, (step) => {
      // Clients give up for good after a failed login, so a fault of this master only closes the connection.
      if (step.kind === 'unavailable') return this.to.refuse('kerberos_unavailable', { reason: step.reason });
      if (step.kind === 'failed') this.refuseSasl(xid, step.reason);
      else if (step.kind === 'challenge') this.replies.read(xid, () => (w) => void w.buffer(step.token));
      else {
        this.access?.knownAs(step.user);
        // The Java client waits for a null token, not an empty one.
        this.finishSasl(xid, step.user, null);
      }
      this.to.resume();
    });
  }

  private refuseSasl(xid: number, reason: string): void {
    this.replies.refuse((stateMachine) => {
      this.to.authFailed({ reason });
      const reply = beginReply(this.to.out, xid, stateMachine.revision, ZK_ERROR.authFailed);
      this.to.out.buffer(null);
      this.to.out.end(reply);
    });
  }

  private finishSasl(xid: number, user: string, proof: Uint8Array | null): void {
    const identity = this.identityOf(user);
    const matchesAllSasl = user === 'super' && this.credentials.saslSuper;
    this.login.add([identity]);
    const own = matchesAllSasl ? [SASL_SUPER_IDENTITY, identity] : [identity];
    for (const more of withSuperUser(own, this.credentials.superUsers).slice(0, -1))
      this.session.authenticate(more, (outcome) => outcome.kind === 'applied' || this.to.drop());
    this.session.authenticate(identity, (outcome) => {
      this.replies.applied(outcome, ({ result }) => {
        const reply = beginReply(this.to.out, xid, result.revision, errorOf(result));
        if (result.ok) this.to.out.buffer(proof);
        this.to.out.end(reply);
      });
    });
  }

  /** Returns the reply to `whoAmI`, which lists the session's identities. */
  whoAmI(): ReadAnswer {
    const identities = this.session.identities.filter((one) => !isSaslSuper(one));
    return (w) => void w.vector(identities, ({ scheme, id }) => w.text(scheme).text(shown(scheme, id)));
  }
}

/** Returns an id as whoAmI shows it. For a `digest` id, that is only the user name. */
function shown(scheme: string, id: string): string {
  return scheme === 'digest' ? id.slice(0, id.indexOf(':')) : id;
}
