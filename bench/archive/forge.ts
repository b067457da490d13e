// Writes files into a local restic repository, in the format of restic's design document. restic needs 0.5 s for each snapshot.
import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

/** The output of `restic cat masterkey`. */
export interface MasterKey {
  readonly encrypt: string;
  readonly mac: { readonly k: string; readonly r: string };
}

const PRIME = 2n ** 130n - 5n;
const CLAMP = 0x0ffffffc0ffffffc0ffffffc0fffffffn;

export function writeEncrypted(directory: string, key: MasterKey, content: object): void {
  const nonce = randomBytes(16);
  const text = createCipheriv('aes-256-ctr', Buffer.from(key.encrypt, 'base64'), nonce).update(
    JSON.stringify(content),
  );
  const file = Buffer.concat([nonce, text, poly1305Aes(key, nonce, text)]);
  fs.writeFileSync(path.join(directory, createHash('sha256').update(file).digest('hex')), file);
}

function poly1305Aes({ mac }: MasterKey, nonce: Buffer, text: Buffer): Buffer {
  const r = littleEndian(Buffer.from(mac.r, 'base64')) & CLAMP;
  let sum = 0n;
  for (let at = 0; at < text.length; at += 16) {
    const block = text.subarray(at, at + 16);
    sum = ((sum + littleEndian(block) + (1n << BigInt(8 * block.length))) * r) % PRIME;
  }
  sum += littleEndian(createCipheriv('aes-128-ecb', Buffer.from(mac.k, 'base64'), null).update(nonce));
  return Buffer.from(BigInt.asUintN(128, sum).toString(16).padStart(32, '0'), 'hex').reverse();
}

function littleEndian(bytes: Buffer): bigint {
  return BigInt(`0x${Buffer.from(bytes).reverse().toString('hex')}`);
}
