// Reads Java's key and trust stores. JKS and PEM are read here. The host's `keytool` converts any other format to JKS,
// because PKCS12 files use ciphers that Node lacks, and only Java knows which of their certificates it trusts.
import { spawnSync } from 'node:child_process';
import { createHash, createPrivateKey, randomBytes, X509Certificate, type KeyObject } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import { readInput } from '../../base/documents/input/index.js';
import type { ProcessEnvironment } from '../node/config/index.js';

interface KeyEntry {
  /** The certificate of the key comes first. */
  readonly chain: readonly X509Certificate[];
  /** Decrypts the key. Throws CONFIG. */
  readonly key: () => KeyObject;
}

export interface KeyStore {
  readonly keys: readonly KeyEntry[];
  /** What ZooKeeper trusts if this is its trust store. */
  readonly trusted: readonly X509Certificate[];
}

const MAX_STORE_BYTES = 16 << 20;
const JKS_MAGIC = 'feedfeed';
const SHA1_BYTES = 20;
const KEYTOOL_TIMEOUT_MS = 60_000;
const WRONG_PASSWORD = 'its password is wrong, or the file is damaged';

/** Throws CONFIG. */
export function readKeyStore(file: string, password: string, env: ProcessEnvironment): KeyStore {
  try {
    const bytes = readInput(file, MAX_STORE_BYTES);
    if (bytes.length > MAX_STORE_BYTES) throw new Error('it is larger than 16 MiB');
    if (bytes.toString('hex', 0, 4) === JKS_MAGIC) return readJks(file, checked(bytes, password), password);
    if (bytes.includes('-----BEGIN ')) return readPem(file, bytes.toString('latin1'), password);
    return readJks(file, convertToJks(file, password, env), password);
  } catch (cause) {
    throw unreadable(file, (cause as Error).message);
  }
}

function unreadable(file: string, why: string): TepuiError {
  return new TepuiError('CONFIG', `${file} cannot be read: ${why}`);
}

function readPem(file: string, text: string, passphrase: string): KeyStore {
  const blocks = (label: string): string[] =>
    text.match(new RegExp(`-----BEGIN ${label}-----[^]*?-----END ${label}-----`, 'g')) ?? [];
  const chain = blocks('CERTIFICATE').map((pem) => new X509Certificate(pem));
  const decrypt = (key: string): KeyObject => {
    try {
      return createPrivateKey({ key, passphrase });
    } catch {
      throw unreadable(file, WRONG_PASSWORD);
    }
  };
  const keys = blocks('[A-Z ]*PRIVATE KEY').map((pem) => ({ chain, key: () => decrypt(pem) }));
  return { keys, trusted: chain };
}

function passwordBytes(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16();
}

/** Verifies the checksum of a JKS file. A trust store can be read without its password. */
function checked(bytes: Buffer, password: string): Buffer {
  const digest = sha1(
    passwordBytes(password),
    Buffer.from('Mighty Aphrodite'),
    bytes.subarray(0, -SHA1_BYTES),
  );
  if (password !== '' && !digest.equals(bytes.subarray(-SHA1_BYTES))) throw new Error(WRONG_PASSWORD);
  return bytes;
}

/** The format is that of Java's sun.security.provider.JavaKeyStore. */
function readJks(file: string, bytes: Buffer, keyPassword: string): KeyStore {
  let at = 4;
  const take = (size: number): Buffer => {
    if (at + size > bytes.length) throw new Error('it is truncated');
    return bytes.subarray(at, (at += size));
  };
  const int = (): number => take(4).readUInt32BE();
  const skipText = (): Buffer => take(take(2).readUInt16BE());
  const version = int();
  const certificate = (): X509Certificate => {
    if (version > 1) skipText();
    return new X509Certificate(take(int()));
  };
  const keys: KeyEntry[] = [];
  const trusted: X509Certificate[] = [];
  for (let left = int(); left > 0; left--) {
    const isKey = int() === 1;
    // The alias and the date.
    skipText();
    take(8);
    if (!isKey) {
      trusted.push(certificate());
      continue;
    }
    const encrypted = take(int());
    const chain: X509Certificate[] = [];
    for (let count = int(); count > 0; count--) chain.push(certificate());
    keys.push({ chain, key: () => decryptJksKey(file, encrypted, passwordBytes(keyPassword)) });
  }
  return { keys, trusted };
}

/** Reverses Java's KeyProtector. Its data is a salt, the key XORed with a chain of SHA-1 digests, and a checksum. */
function decryptJksKey(file: string, info: Buffer, secret: Buffer): KeyObject {
  // `info` is a DER sequence of the algorithm, which is short, and an octet string with the data.
  const content = (der: Buffer): Buffer => der.subarray(der[1]! < 0x80 ? 2 : 2 + (der[1]! & 0x7f));
  const fields = content(info);
  const data = content(fields.subarray(2 + fields[1]!));
  let pad = data.subarray(0, SHA1_BYTES);
  const key = Buffer.from(data.subarray(SHA1_BYTES, -SHA1_BYTES));
  for (let i = 0; i < key.length; i++) {
    if (i % SHA1_BYTES === 0) pad = sha1(secret, pad);
    key[i]! ^= pad[i % SHA1_BYTES]!;
  }
  if (!sha1(secret, key).equals(data.subarray(-SHA1_BYTES))) throw unreadable(file, WRONG_PASSWORD);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

function sha1(...parts: readonly Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.concat(parts)).digest();
}

/** The keys keep their password. The passwords go through the environment, because other users can read a command line. */
function convertToJks(file: string, password: string, env: ProcessEnvironment): Buffer {
  const keytool = env['JAVA_HOME'] ? path.join(env['JAVA_HOME'], 'bin', 'keytool') : 'keytool';
  const directory = mkdtempSync(path.join(tmpdir(), 'tepui-keys-'));
  const jks = path.join(directory, 'store.jks');
  const source = [
    '-srckeystore',
    path.resolve(file),
    '-srcstoretype',
    'PKCS12',
    '-srcstorepass:env',
    'OLD_PASSWORD',
  ];
  const target = ['-destkeystore', jks, '-deststoretype', 'JKS', '-deststorepass:env', 'NEW_PASSWORD'];
  try {
    const { error, status, stdout, stderr } = spawnSync(
      keytool,
      ['-importkeystore', '-noprompt', ...source, ...target],
      {
        env: { ...env, OLD_PASSWORD: password, NEW_PASSWORD: randomBytes(16).toString('hex') },
        stdio: ['ignore', 'pipe', 'pipe'],
        encoding: 'utf8',
        timeout: KEYTOOL_TIMEOUT_MS,
      },
    );
    if (error !== undefined)
      throw new Error(`a PKCS12 store needs Java's keytool on PATH or in JAVA_HOME (${error.message})`);
    if (status !== 0) throw new Error((stdout.trim() || stderr.trim()).split('\n').at(-1));
    return readFileSync(jks);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
