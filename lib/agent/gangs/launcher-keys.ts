import {
  createHmac,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import fs from 'node:fs';

const SEED_BYTES = 32;
/** The bytes that precede the 32 bytes of an X25519 private key in its PKCS #8 form (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex');

/**
 * Derives an X25519 key for each container, from which two ranks agree on a secret. Only public keys leave the agent.
 * All keys come from one seed, so a task that is prepared again has the key that the other ranks were given.
 */
export class LauncherKeys {
  private readonly file: string;
  private seed: Buffer | undefined;

  constructor(file: string) {
    this.file = file;
  }

  publicKey(containerId: string): string {
    return createPublicKey(this.privateKey(containerId)).export({ format: 'jwk' }).x!;
  }

  /** Returns the secret that the container shares with the owner of `peerKey`, in hexadecimal. */
  sharedSecret(containerId: string, peerKey: string): string {
    const publicKey = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'X25519', x: peerKey } });
    const shared = diffieHellman({ privateKey: this.privateKey(containerId), publicKey });
    return createHmac('sha256', shared).update('tepui mpi launcher').digest('hex');
  }

  private privateKey(containerId: string): KeyObject {
    const raw = createHmac('sha256', (this.seed ??= this.loadSeed()))
      .update(containerId)
      .digest();
    return createPrivateKey({ format: 'der', type: 'pkcs8', key: Buffer.concat([PKCS8_PREFIX, raw]) });
  }

  private loadSeed(): Buffer {
    const stored = fs.existsSync(this.file) ? fs.readFileSync(this.file) : undefined;
    // A host crash may leave the file short or zeroed. The crash also ended all tasks, so a new seed is safe.
    if (stored?.length === SEED_BYTES && stored.some((byte) => byte !== 0)) return stored;
    const seed = randomBytes(SEED_BYTES);
    fs.writeFileSync(this.file, seed, { mode: 0o600 });
    return seed;
  }
}
