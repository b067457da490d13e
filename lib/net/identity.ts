import type { PeerCertificate } from 'node:tls';

/** Whom a certificate was issued to. It is written as the subject alternative name `URI:tepui://KIND/NAME`. */
export interface CertificateIdentity {
  readonly kind: 'master' | 'agent' | 'client';
  readonly name: string;
}

export function identityUri({ kind, name }: CertificateIdentity): string {
  return `tepui://${kind}/${name}`;
}

const AGENT_DOMAIN = 'agent.tepui.internal';

/**
 * The host names in an agent's certificate: one that all agents share, and its own. They are never those of its host, which the
 * agent could choose: a client that expects a master accepts any server certificate of the CA for the master's address.
 */
export function agentServerNames(name: string): string[] {
  const isHostName = /^[\w-]+(\.[\w-]+)*$/.test(name);
  return isHostName ? [AGENT_DOMAIN, `${name}.${AGENT_DOMAIN}`] : [AGENT_DOMAIN];
}

/** Node quotes a name that has a comma, and escapes the comma, so no name can pass for two. */
const IDENTITY = /(?:^|, )URI:tepui:\/\/(master|agent|client)\/([^,\s]+)(?=, |$)/;

/** Null without a certificate, and for one that names no identity, as those of a user's own CA need not. */
export function identityOf(
  certificate: Pick<PeerCertificate, 'subjectaltname'> | null | undefined,
): CertificateIdentity | null {
  const [, kind, name] = IDENTITY.exec(certificate?.subjectaltname ?? '') ?? [];
  return name === undefined ? null : { kind: kind as CertificateIdentity['kind'], name };
}
