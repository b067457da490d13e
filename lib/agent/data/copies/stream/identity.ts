import { createPublicKey } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { newKeyPair, replaceFile, selfSignedPeer } from '../../../../cluster/pki/index.js';
import { hashKey } from './fingerprint.js';

/** The TLS key by which other agents know this one. The masters vouch for it, so its certificate needs no CA or renewal. */
export class CopyIdentity {
  private readonly file: string;

  constructor(directory: string) {
    this.file = path.join(directory, 'identity.pem');
  }

  fingerprint(): string {
    return hashKey(createPublicKey(this.read()));
  }

  /** Returns the TLS key and certificate. The certificate is created at first use, since that loads a large library. */
  async credentials(nowMs: number): Promise<{ readonly cert: string; readonly key: string }> {
    const key = this.read();
    if (key.includes('BEGIN CERTIFICATE')) return { cert: key, key };
    const { cert } = await selfSignedPeer(nowMs, { publicKey: createPublicKey(key), privateKey: key });
    replaceFile(this.file, key + cert);
    return { cert, key };
  }

  private read(): string {
    if (!fs.existsSync(this.file)) replaceFile(this.file, newKeyPair().privateKey);
    return fs.readFileSync(this.file, 'utf8');
  }
}
