// This is the only file that loads the X.509 library. Import it lazily, because a process needs the library only when
// it signs a certificate, whether with the cluster's CA or self-signed.
import 'reflect-metadata';
import { createPrivateKey, randomBytes, webcrypto, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { agentServerNames, identityUri, type CertificateIdentity } from '../../../protocol/net/index.js';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export interface Signing {
  readonly publicKey: KeyObject;
  readonly fromMs: number;
  readonly untilMs: number;
  /** The issuer's private key, as PEM. */
  readonly signingKey: string;
  /** The issuer's certificate as PEM, or null for a self-signed certificate. */
  readonly issuer: string | null;
}

export function signAuthority(commonName: string, signing: Signing): Promise<string> {
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  return sign([{ O: ['Tepui'] }, { CN: [commonName] }], signing, [
    // A path length of 1 allows one CA below this CA, so that it can cross-sign its successor.
    new x509.BasicConstraintsExtension(true, 1, true),
    new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
  ]);
}

/**
 * Signs the certificate of a master, agent or client. Only a master's certificate names real hosts, so that no other
 * certificate can pose as a master to a client.
 */
export function signLeaf(
  identity: CertificateIdentity,
  hosts: readonly string[],
  signing: Signing,
): Promise<string> {
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const names = (identity.kind === 'agent' ? agentServerNames(identity.name) : hosts).map(
    (value): x509.JsonGeneralName => ({
      type: isIP(value) === 0 ? 'dns' : 'ip',
      value,
    }),
  );
  return sign([{ O: ['Tepui'] }, { OU: [identity.kind] }, { CN: [identity.name] }], signing, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(identity.kind === 'client' ? [clientAuth] : [serverAuth, clientAuth]),
    new x509.SubjectAlternativeNameExtension([{ type: 'url', value: identityUri(identity) }, ...names]),
  ]);
}

/**
 * Signs a certificate for a server that is not part of the cluster. The certificate is not a CA, so a client that
 * trusts it trusts only `host`.
 */
export function signServer(host: string, signing: Signing): Promise<string> {
  return sign([{ O: ['Tepui'] }, { OU: ['server'] }], signing, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
    new x509.SubjectAlternativeNameExtension([{ type: isIP(host) === 0 ? 'dns' : 'ip', value: host }]),
  ]);
}

/**
 * Signs a certificate that is valid for both TLS clients and servers, and names no real host. It is for a package's
 * programs, which share one key, and for the streams of volume copies, where each agent has its own key that its peers
 * pin.
 */
export function signPeer(signing: Signing): Promise<string> {
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  return sign([{ O: ['Tepui'] }, { OU: ['peer'] }], signing, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
    // Some clients cannot verify a certificate without checking a name.
    new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'tepui.internal' }]),
  ]);
}

async function sign(subject: x509.JsonName, signing: Signing, extensions: x509.Extension[]): Promise<string> {
  const publicKey = new x509.PublicKey(signing.publicKey.export({ type: 'spki', format: 'der' }));
  const issuer = signing.issuer === null ? null : new x509.X509Certificate(signing.issuer);
  const pkcs8 = createPrivateKey(signing.signingKey).export({ type: 'pkcs8', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: `01${randomBytes(15).toString('hex')}`,
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore: new Date(signing.fromMs),
    notAfter: new Date(signing.untilMs),
    signingAlgorithm: ALGORITHM,
    publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']),
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer?.publicKey ?? publicKey),
    ],
  });
  return `${certificate.toString('pem').trim()}\n`;
}
