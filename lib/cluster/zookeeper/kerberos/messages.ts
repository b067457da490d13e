/** What a master and its Kerberos process (`acceptor-main.ts`) send each other. */

export interface NameSettings {
  readonly removeHostFromPrincipal: boolean;
  readonly removeRealmFromPrincipal: boolean;
  /** Absent: the rule `DEFAULT`. */
  readonly authToLocal?: readonly string[] | undefined;
}

export interface KerberosSettings extends NameSettings {
  readonly keytab: string;
  /** The only service principal whose tickets are accepted. Absent: every principal in the keytab. */
  readonly principal?: string | undefined;
}

/** The connection keeps the security context between the two requests, so the process has no state of its own. */
export type AcceptorRequest =
  | { readonly kind: 'ticket'; readonly token: Uint8Array }
  | { readonly kind: 'choice'; readonly token: Uint8Array; readonly context: Uint8Array };

export interface AcceptedTicket {
  readonly kind: 'accepted';
  /** The client's id in the scheme `sasl`. */
  readonly user: string;
  /** Proves the server's identity. It is empty unless the client asked for mutual authentication. */
  readonly proof: Uint8Array;
  /** The signed list of security layers, from which the client must choose. */
  readonly offer: Uint8Array;
  /** The exported security context, which contains the session key. */
  readonly context: Uint8Array;
}

export type LoginFailure =
  /** The client's token is wrong. */
  | { readonly kind: 'failed'; readonly reason: string }
  /** This master could not check the token, so another master or a later attempt may succeed. */
  | { readonly kind: 'unavailable'; readonly reason: string };

export type AcceptorReply = AcceptedTicket | { readonly kind: 'confirmed' } | LoginFailure;
