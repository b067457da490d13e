import { isUtf8 } from 'node:buffer';
import { TepuiError } from '../../../base/primitives/index.js';
import { Gssapi, GssError, type KerberosService } from './gssapi.js';
import type { AcceptorReply, AcceptorRequest, KerberosSettings } from './messages.js';
import { PrincipalMapper } from './names.js';

/** The bit for "no security layer" (RFC 4752, 3.3), which is all that ZooKeeper offers. */
const NO_LAYER = 1;
/** The layers, and three bytes for the largest message of a layer. */
const OFFER = Uint8Array.of(NO_LAYER, 0, 0, 0);
/** An error may quote a name from the client's token. */
const LONGEST_REASON = 500;

/** Verifies the tokens of Kerberos logins with a keytab. It never contacts the KDC. */
export class KerberosAcceptor {
  private readonly gssapi: Gssapi = new Gssapi();
  private readonly service: KerberosService;
  private readonly mapper: PrincipalMapper;

  /** Throws CONFIG. */
  constructor(settings: KerberosSettings, replayCache: string | null) {
    const { keytab, principal } = settings;
    this.service = { keytab, principal, replayCache };
    const realm = this.gssapi.defaultRealm() ?? principal?.split('@')[1];
    if (realm === undefined) {
      const remedy = 'set default_realm in /etc/krb5.conf, or end zookeeper.kerberos.principal with @REALM';
      throw new TepuiError('CONFIG', `zookeeper.kerberos: the host has no default realm: ${remedy}`);
    }
    this.mapper = new PrincipalMapper(settings, realm);
  }

  /** Throws CONFIG unless the keytab has a key of the service. */
  checkKeytab(): void {
    this.withCredential(() => undefined);
  }

  /** Throws if the fault is not the client's. */
  answer(request: AcceptorRequest): AcceptorReply {
    try {
      if (request.kind === 'choice') return this.confirm(request.context, request.token);
      return this.withCredential((credential) => this.accept(credential, request.token));
    } catch (error) {
      if (error instanceof GssError && !error.isOfFile) return failed(error.message);
      throw error;
    }
  }

  private withCredential<T>(use: (credential: unknown) => T): T {
    let isAcquired = false;
    try {
      return this.gssapi.withCredential(this.service, (credential) => {
        isAcquired = true;
        return use(credential);
      });
    } catch (cause) {
      if (isAcquired || !(cause instanceof GssError)) throw cause;
      const { keytab, principal = 'the service' } = this.service;
      const message = `zookeeper.kerberos.keytab: ${keytab} must be a keytab with a key of ${principal}, which the master's user can read: ${cause.message}`;
      throw new TepuiError('CONFIG', message, { cause });
    }
  }

  private accept(credential: unknown, token: Uint8Array): AcceptorReply {
    const { client, proof, signed, context } = this.gssapi.accept(credential, token, OFFER);
    const user = isUtf8(client) ? this.mapper.saslId(client.toString()) : null;
    if (user === null) return failed(`the principal ${client.toString()} cannot be mapped to a sasl id`);
    return { kind: 'accepted', user, proof, offer: signed, context };
  }

  /** The authorization id that follows the choice is ignored: a client acts only as its own principal. */
  private confirm(context: Uint8Array, token: Uint8Array): AcceptorReply {
    const choice = this.gssapi.unwrap(context, token);
    if (choice.length >= OFFER.length && (choice[0]! & NO_LAYER) !== 0) return { kind: 'confirmed' };
    return failed(
      'the client asks for a SASL security layer, but only the quality of protection `auth` is offered',
    );
  }
}

function failed(reason: string): AcceptorReply {
  return { kind: 'failed', reason: reason.slice(0, LONGEST_REASON) };
}
