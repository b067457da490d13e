import {
  X509Certificate,
  createHash,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import { DAY_MS, HOUR_MS, TepuiError } from '../../../base/primitives/index.js';
import { CLUSTER_CA_PREFIX, type CertificateIdentity } from '../../../protocol/net/index.js';
import {
  KEY_ID_BYTES,
  currentKey,
  liveKeys,
  nextGeneration,
  type KeySet,
  type LiveKey,
} from '../keys/key-set.js';

const AUTHORITY_MS = 3650 * DAY_MS;
/** Certificates are backdated by this much, so that hosts whose clocks are behind accept them. */
const SKEW_MS = HOUR_MS;

export interface KeyPair {
  readonly publicKey: KeyObject;
  /** The private key in PEM format. */
  readonly privateKey: string;
}

export function newKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return { publicKey, privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/**
 * Parses a P-256 public key in DER format. Throws INVALID_ARGUMENT for anything else, because other kinds of key could
 * make every TLS handshake slow.
 */
export function parsePublicKey(der: Uint8Array): KeyObject {
  try {
    const key = createPublicKey({ key: Buffer.from(der), type: 'spki', format: 'der' });
    if (key.asymmetricKeyDetails?.namedCurve === 'prime256v1') return key;
  } catch {
    // A key that cannot be parsed gets the same error, below, as a key of the wrong kind.
  }
  throw new TepuiError('INVALID_ARGUMENT', 'public_key must be a P-256 key, as SubjectPublicKeyInfo in DER');
}

/**
 * Creates a self-signed server certificate for `host` and its key, both as PEM. It is not signed by the cluster's CA,
 * so the masters' clients do not trust it.
 */
export async function selfSignedServer(host: string, nowMs: number): Promise<{ cert: string; key: string }> {
  const { signServer } = await import('./x509.js');
  const signing = selfSigning(nowMs);
  return { cert: await signServer(host, signing), key: signing.signingKey };
}

/**
 * Creates a self-signed certificate and its key, like `selfSignedServer`. The certificate names no real host, and is valid
 * for both TLS clients and servers.
 */
export async function selfSignedPeer(nowMs: number, pair?: KeyPair): Promise<{ cert: string; key: string }> {
  const { signPeer } = await import('./x509.js');
  const signing = selfSigning(nowMs, pair);
  return { cert: await signPeer(signing), key: signing.signingKey };
}

function selfSigning(nowMs: number, { publicKey, privateKey: signingKey }: KeyPair = newKeyPair()) {
  return { publicKey, signingKey, issuer: null, fromMs: nowMs - DAY_MS, untilMs: nowMs + AUTHORITY_MS };
}

/** Creates a new CA. If `keys` already has a current CA, that CA cross-signs the new one. */
export async function newAuthority(keys: KeySet, nowMs: number): Promise<LiveKey> {
  const { signAuthority } = await import('./x509.js');
  const id = randomBytes(KEY_ID_BYTES).toString('hex');
  const { publicKey, privateKey } = newKeyPair();
  const signedBy = (signingKey: string, issuer: string | null): Promise<string> =>
    signAuthority(CLUSTER_CA_PREFIX + id, {
      publicKey,
      fromMs: nowMs - SKEW_MS,
      untilMs: nowMs + AUTHORITY_MS,
      signingKey,
      issuer,
    });
  const former = currentKey(keys, 'ca');
  return {
    id,
    kind: 'ca',
    generation: nextGeneration(keys, 'ca'),
    createdMs: nowMs,
    revision: 1,
    secret: privateKey,
    certificate: await signedBy(privateKey, null),
    crossSigned: former && { by: former.id, certificate: await signedBy(former.secret, former.certificate!) },
  };
}

export interface CertificateOrder {
  readonly identity: CertificateIdentity;
  readonly publicKey: KeyObject;
  readonly hosts?: readonly string[];
  readonly nowMs: number;
  readonly lifetimeMs: number;
}

/**
 * The certificate authorities (CAs) in a key set. The newest CA signs new certificates, and all CAs that are not
 * retired are trusted.
 */
export class CertificateAuthority {
  private readonly all: readonly LiveKey[];
  private readonly signer: LiveKey;

  /** Throws KEY_MISSING if `keys` has no live CA. */
  constructor(keys: KeySet) {
    this.all = liveKeys(keys, 'ca');
    const signer = this.all.at(-1);
    if (signer === undefined)
      throw new TepuiError('KEY_MISSING', "this master does not have the key of the cluster's CA");
    this.signer = signer;
  }

  get id(): string {
    return this.signer.id;
  }

  get bundle(): string {
    return this.all.map(({ certificate }) => certificate).join('');
  }

  /** The fingerprint of the root CA certificate with which the chain of every new master certificate ends. */
  get fingerprint(): string {
    return fingerprintOf(new X509Certificate(this.root.certificate!).raw);
  }

  get expiresMs(): number {
    return Date.parse(new X509Certificate(this.signer.certificate!).validTo);
  }

  /** Returns whether one of the trusted CAs signed the certificate. Does not check the validity dates. */
  hasSigned(certificate: X509Certificate): boolean {
    return this.all.some((ca) => certificate.verify(new X509Certificate(ca.certificate!).publicKey));
  }

  /**
   * Signs a certificate, and resolves with its chain as PEM. A master's chain includes the root CA, so that a joining
   * host can compare the root with the fingerprint in its join token.
   */
  async issue({ identity, publicKey, hosts = [], nowMs, lifetimeMs }: CertificateOrder): Promise<string> {
    const { signLeaf } = await import('./x509.js');
    const { signer, root } = this;
    const dates = { fromMs: nowMs - SKEW_MS, untilMs: nowMs + lifetimeMs };
    const leaf = await signLeaf(identity, hosts, {
      ...dates,
      publicKey,
      signingKey: signer.secret,
      issuer: signer.certificate!,
    });
    const bridge = root === signer ? '' : signer.crossSigned!.certificate;
    return leaf + bridge + (identity.kind === 'master' ? root.certificate! : '');
  }

  private get root(): LiveKey {
    return this.all.find(({ id }) => id === this.signer.crossSigned?.by) ?? this.signer;
  }
}

/**
 * Returns the SHA-256 fingerprint of a DER certificate, the same digest that `openssl x509 -fingerprint -sha256` shows.
 */
export function fingerprintOf(der: Uint8Array): string {
  return `sha256:${createHash('sha256').update(der).digest('hex')}`;
}

/**
 * Returns how often to renew a certificate: often enough that it always has two thirds of its lifetime left, and that a
 * new CA signs it within an hour of a rotation.
 */
export function renewalIntervalMs(lifetimeMs: number): number {
  return Math.floor(Math.min(lifetimeMs / 3, HOUR_MS));
}
