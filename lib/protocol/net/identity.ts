import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions, type PeerCertificate } from 'node:tls';

/**
 * The master, agent or client to which a certificate was issued. The certificate holds it as the subject alternative
 * name `URI:tepui://KIND/NAME`.
 */
export interface CertificateIdentity {
  readonly kind: 'master' | 'agent' | 'client';
  readonly name: string;
}

export function identityUri({ kind, name }: CertificateIdentity): string {
  return `tepui://${kind}/${name}`;
}

const AGENT_DOMAIN = 'agent.tepui.internal';

/**
 * Returns the host names for an agent's certificate: one that all agents share, and one for this agent. They are never
 * real host names, which the agent could choose. With a master's host name it could pose as that master, because
 * browsers and earlier releases check only the CA and the address.
 */
export function agentServerNames(name: string): string[] {
  const isHostName = /^[\w-]+(\.[\w-]+)*$/.test(name);
  return isHostName ? [AGENT_DOMAIN, `${name}.${AGENT_DOMAIN}`] : [AGENT_DOMAIN];
}

/**
 * Finds the identity in Node's comma-separated list of subject alternative names. Node quotes a name that contains a
 * comma and escapes the comma, so one name cannot be read as two.
 */
const IDENTITY = /(?:^|, )URI:tepui:\/\/(master|agent|client)\/([^,\s]+)(?=, |$)/;

/**
 * Returns the identity in a certificate. Returns null if there is no certificate or it has no identity, as a client's
 * certificate from an operator's own CA need not have.
 */
export function identityOf(
  certificate: Pick<PeerCertificate, 'subjectaltname'> | null | undefined,
): CertificateIdentity | null {
  const [, kind, name] = IDENTITY.exec(certificate?.subjectaltname ?? '') ?? [];
  return name === undefined ? null : { kind: kind as CertificateIdentity['kind'], name };
}

/** The common name of a cluster's own CA is this prefix, followed by the id of the CA's key. */
export const CLUSTER_CA_PREFIX = 'Tepui CA ';
const CLUSTER_CA = new RegExp(`^${CLUSTER_CA_PREFIX}[0-9a-f]{8,}$`);

/**
 * Returns the TLS options for connecting to a master at `host`. An IP address is not sent as the server name, because
 * SNI forbids that (RFC 6066, section 3).
 */
export function masterTlsOptions(host: string): ConnectionOptions {
  return { host, ...(isIP(host) === 0 && { servername: host }), checkServerIdentity: checkMaster };
}

/**
 * Checks that the server is a master; Node calls this after it has verified the chain. A cluster's own CA signs only
 * for that cluster, so a master's identity is required and the address is ignored. An operator's CA may serve several
 * clusters, so its certificates must match the address.
 */
function checkMaster(host: string, certificate: PeerCertificate): Error | undefined {
  const { issuer } = certificate;
  if (issuer?.O !== 'Tepui' || !CLUSTER_CA.test(String(issuer.CN)))
    return checkServerIdentity(host, certificate);
  const identity = identityOf(certificate);
  if (identity?.kind === 'master') return undefined;
  const owner = identity === null ? 'another server' : `${identity.kind} ${identity.name}`;
  return new Error(`the certificate is for ${owner}, not for a master: check the address and the port`);
}
