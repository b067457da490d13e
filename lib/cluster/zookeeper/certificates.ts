import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { AclIdentity } from '../../consensus/state/index.js';
import { distinguishedName } from './distinguished-name.js';

/** Returns the certificates of a CA file as base64 of their DER. */
export function pinnedCertificates(ca: Buffer | string): ReadonlySet<string> {
  const blocks = ca.toString().matchAll(/-----BEGIN CERTIFICATE-----([^-]*)-----END/g);
  return new Set(Array.from(blocks, ([, base64]) => base64!.replaceAll(/\s/g, '')));
}

/**
 * Returns the subject of the client's certificate as an identity in the scheme `x509`. Returns an empty list if the
 * client sent no certificate, and null if the certificate is invalid, expired or from another CA. As in Java,
 * a certificate that is itself in the CA file needs no issuer there.
 */
export function certificateIdentities(
  socket: TLSSocket,
  pinned: ReadonlySet<string>,
): readonly AclIdentity[] | null {
  // Do not use `getPeerX509Certificate`. In Node 20 it leaks the rest of the chain, whose length an unauthenticated
  // client chooses.
  const {
    raw,
    valid_from: from = '',
    valid_to: to = '',
  } = socket.getPeerCertificate() as Partial<PeerCertificate>;
  if (raw === undefined) return [];
  // OpenSSL checks the dates of other certificates against the host's clock too.
  const nowMs = Date.now();
  const isPinned = (): boolean =>
    pinned.has(raw.toString('base64')) && Date.parse(from) <= nowMs && nowMs <= Date.parse(to);
  if (!socket.authorized && !isPinned()) return null;
  const id = distinguishedName(raw);
  return id === null ? null : [{ scheme: 'x509', id }];
}
