import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { TepuiError, index } from '../../../base/primitives/index.js';
import { certificateFault } from './pem.js';
import type { CertificateClaim } from './plan.js';
import { writePrivateFile } from './private-file.js';

/** The wait before a fetch is repeated. It is long after a denial, since the audit log records each denial. */
const RETRY_MS = { denied: 60_000, failed: 2_000 } as const;

export interface CertificatesOptions {
  /** The file that keeps the last good certificates with their keys, or null to keep none. */
  readonly file: string | null;
  /** Resolves with the secret's private key and certificate chain, as PEM. */
  readonly fetch: (secret: string) => Promise<string>;
  /** Resolves with why HAProxy would refuse a certificate, or null. One refused certificate would fail every reload. */
  readonly check: (pem: string) => Promise<string | null>;
  readonly warn: (message: string) => void;
  /** Called after a fetch, when `select` may have a new result. */
  readonly onFetched: () => void;
}

interface Loaded {
  readonly secret: string;
  readonly version: number;
  readonly pem: string;
  readonly leaf: X509Certificate;
}

/** An entry of the saved file: a certificate, and each pair of service and host name that uses it, as a key of `served`. */
type Saved = [key: string, certificate: Omit<Loaded, 'leaf'>, ...otherKeys: string[]];

interface Failed {
  readonly version: number;
  readonly fault: string;
  readonly retryAtMs: number;
}

/**
 * The certificates that the load balancer serves. A host keeps its last good certificate until its secret has a usable
 * new one.
 */
export class Certificates {
  private readonly options: CertificatesOptions;
  /** Maps each secret's name to its certificate, or to why the last fetch failed. */
  private readonly fetched: Map<string, Loaded | Failed> = new Map();
  /** The certificates in use. The key is the service's owner id and the host name, joined by a space. */
  private served: Map<string, Loaded> = new Map();
  private warnings: ReadonlySet<string> = new Set();
  private savedText = '[]';
  private isFetching = false;

  constructor(options: CertificatesOptions) {
    this.options = options;
  }

  /** Loads the saved certificates. A file that cannot be read causes only a warning. */
  async load(): Promise<void> {
    const { file, warn } = this.options;
    if (file === null) return;
    try {
      const text = await readFile(file, 'utf8');
      for (const [first, one, ...others] of JSON.parse(text) as Saved[]) {
        const loaded = { ...one, leaf: new X509Certificate(one.pem) };
        for (const key of [first, ...others]) this.served.set(key, loaded);
        this.fetched.set(one.secret, loaded);
      }
      this.savedText = text;
    } catch (error) {
      // Report only the code, since the message of a syntax error would quote a private key.
      const { code = 'it is damaged' } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT') warn(`ignoring the saved certificates in ${file}: ${code}`);
    }
  }

  /**
   * Returns the PEM of each host that has a certificate, and fetches missing ones in the background. Calls must not
   * overlap.
   */
  async select(claims: readonly CertificateClaim[]): Promise<Map<string, string>> {
    const nowMs = Date.now();
    const served = new Map<string, Loaded>();
    const pems = new Map<string, string>();
    const warnings = new Set<string>();
    for (const { owner, service, host, secret, version } of claims) {
      const key = `${owner} ${host}`;
      const found = this.fetched.get(secret);
      const current = found?.version === version ? found : undefined;
      const fault =
        current && ('fault' in current ? current.fault : certificateFault(current.leaf, host, nowMs));
      const chosen = fault === null ? (current as Loaded) : this.served.get(key);
      if (chosen !== undefined) {
        served.set(key, chosen);
        pems.set(host, chosen.pem);
      }
      const outcome = chosen === undefined ? 'has no HTTPS' : 'keeps its last certificate';
      if (fault)
        warnings.add(`${host} of ${service} ${outcome}, since the secret ${secret} cannot be used: ${fault}`);
    }
    this.served = served;
    const unsaved = await this.save();
    if (unsaved !== null) warnings.add(unsaved);
    for (const warning of warnings) if (!this.warnings.has(warning)) this.options.warn(warning);
    this.warnings = warnings;
    if (!this.isFetching) void this.fetchMissing(new Map(claims.map((one) => [one.secret, one.version])));
    return pems;
  }

  private async fetchMissing(versions: ReadonlyMap<string, number>): Promise<void> {
    for (const secret of this.fetched.keys()) if (!versions.has(secret)) this.fetched.delete(secret);
    const missing = [...versions].filter(([secret, version]) => {
      const found = this.fetched.get(secret);
      return found?.version !== version || ('fault' in found && found.retryAtMs <= performance.now());
    });
    if (missing.length === 0) return;
    this.isFetching = true;
    for (const [secret, version] of missing) this.fetched.set(secret, await this.fetch(secret, version));
    this.isFetching = false;
    this.options.onFetched();
  }

  private async fetch(secret: string, version: number): Promise<Loaded | Failed> {
    try {
      const pem = await this.options.fetch(secret);
      const fault = await this.options.check(pem);
      if (fault !== null) return { version, fault, retryAtMs: Infinity };
      return { secret, version, pem, leaf: new X509Certificate(pem) };
    } catch (error) {
      const code = error instanceof TepuiError ? error.code : '';
      const isFinal = code === 'INVALID_ARGUMENT' || code === 'UNKNOWN_SECRET';
      const waitMs = isFinal ? Infinity : code === 'PERMISSION_DENIED' ? RETRY_MS.denied : RETRY_MS.failed;
      return { version, fault: (error as Error).message, retryAtMs: performance.now() + waitMs };
    }
  }

  /** Saves the certificates in use. Resolves with a warning if that fails, and otherwise with null. */
  private async save(): Promise<string | null> {
    const { file } = this.options;
    if (file === null) return null;
    const keys = new Map<Loaded, Set<string>>();
    for (const [key, loaded] of this.served) index(keys, loaded, key);
    const text = JSON.stringify(
      [...keys].map(([{ secret, version, pem }, [first, ...others]]): Saved => [
        first!,
        { secret, version, pem },
        ...others,
      ]),
    );
    if (text === this.savedText) return null;
    try {
      await writePrivateFile(file, text);
      this.savedText = text;
      return null;
    } catch (error) {
      return `cannot save the certificates in ${file}: ${(error as Error).message}`;
    }
  }
}
