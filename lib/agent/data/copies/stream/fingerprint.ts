import { X509Certificate, createHash, type KeyObject } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { orElse } from '../../../../base/primitives/index.js';

/** Returns the hash of the peer's public key, or null if the peer has shown no certificate. */
export function peerFingerprint(socket: TLSSocket): string | null {
  return orElse(null, () => hashKey(new X509Certificate(socket.getPeerCertificate().raw).publicKey));
}

export function hashKey(key: KeyObject): string {
  return createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}
