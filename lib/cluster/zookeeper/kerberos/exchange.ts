import { assert } from '../../../base/primitives/index.js';
import type { AcceptorProcess } from './acceptor-process.js';
import type { AcceptedTicket, AcceptorReply, AcceptorRequest, LoginFailure } from './messages.js';

/** The first byte of a GSS-API initial token (RFC 2743, 3.1). DIGEST-MD5 begins with an empty token or with text. */
const INITIAL_TOKEN_TAG = 0x60;
/** Active Directory issues the largest tickets, of at most 65,535 bytes. */
const LARGEST_TOKEN_BYTES = 65_536;

export type GssapiStep =
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  | { readonly kind: 'done'; readonly user: string }
  | LoginFailure;

type Phase =
  | { readonly kind: 'fresh' | 'verifying' | 'over' }
  /** The client has been sent the server's proof, or the offer of security layers. */
  | { readonly kind: 'proved' | 'offered'; readonly ticket: AcceptedTicket };

export function beginsGssapi(token: Uint8Array): boolean {
  return token[0] === INITIAL_TOKEN_TAG;
}

/** The server's side of one SASL GSSAPI exchange (RFC 4752, 3.2). */
export class GssapiExchange {
  private readonly acceptor: AcceptorProcess | null;
  private readonly isGone: () => boolean;
  private phase: Phase = { kind: 'fresh' };

  /** `acceptor` is null on a master without Kerberos. */
  constructor(acceptor: AcceptorProcess | null, isGone: () => boolean) {
    this.acceptor = acceptor;
    this.isGone = isGone;
  }

  /** Whether the last step has yet to call `done`. The connection holds back its requests meanwhile. */
  get verifying(): boolean {
    return this.phase.kind === 'verifying';
  }

  /** Calls `done` at once or in a later turn, but not after the client is gone. */
  step(token: Uint8Array, done: (step: GssapiStep) => void): void {
    const { phase, acceptor, isGone } = this;
    const fail = (reason: string): void => done(this.end({ kind: 'failed', reason }));
    if (acceptor === null) return fail('the client uses Kerberos, but this master has no zookeeper.kerberos');
    if (token.length > LARGEST_TOKEN_BYTES)
      return fail(`the token has more than ${LARGEST_TOKEN_BYTES} bytes`);
    const ask = (request: AcceptorRequest): void => {
      this.phase = { kind: 'verifying' };
      acceptor.ask(request, isGone, (reply) => {
        if (!isGone()) done(this.advance(phase, reply));
      });
    };
    switch (phase.kind) {
      // The token is copied, because it is a view of the socket's input buffer.
      case 'fresh':
        return ask({ kind: 'ticket', token: Uint8Array.from(token) });
      case 'proved':
        return token.length === 0 ? done(this.offer(phase.ticket)) : fail('an empty token was expected');
      case 'offered':
        return ask({ kind: 'choice', token: Uint8Array.from(token), context: phase.ticket.context });
      case 'verifying':
      case 'over':
        return fail('the exchange is over');
    }
  }

  private advance(before: Phase, reply: AcceptorReply): GssapiStep {
    switch (reply.kind) {
      case 'accepted':
        if (reply.proof.length === 0) return this.offer(reply);
        this.phase = { kind: 'proved', ticket: reply };
        return { kind: 'challenge', token: reply.proof };
      case 'confirmed':
        assert(before.kind === 'offered', 'a choice was confirmed before the offer');
        return this.end({ kind: 'done', user: before.ticket.user });
      case 'failed':
      case 'unavailable':
        return this.end(reply);
    }
  }

  private offer(ticket: AcceptedTicket): GssapiStep {
    this.phase = { kind: 'offered', ticket };
    return { kind: 'challenge', token: ticket.offer };
  }

  private end(step: GssapiStep): GssapiStep {
    this.phase = { kind: 'over' };
    return step;
  }
}
