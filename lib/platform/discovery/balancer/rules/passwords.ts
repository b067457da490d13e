import { readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { api } from '../../../../protocol/wire/index.js';
import { writePrivateFile } from '../private-file.js';
import { declaredRoutes } from '../routes.js';
import { writeForHaproxy } from '../unprivileged.js';

/** How long an update of HAProxy waits for new digests. If the masters answer in this time, a password change fails no request. */
const WAIT_MS = 1000;
/** The wait before a fetch is repeated. It is long after a denial, since the audit log records each denial. */
const RETRY_MS = { denied: 60_000, failed: 2000 } as const;

/** The password digests of one secret, as a file with one digest per line, and the salt of their HMAC. */
export interface PasswordList {
  readonly file: string;
  readonly salt: string;
}

export interface PasswordsOptions {
  readonly directory: string;
  /** The file that keeps the digests for a start without masters, or null to keep none. */
  readonly file: string | null;
  readonly fetch: (secret: string) => Promise<api.PasswordDigests>;
  readonly warn: (message: string) => void;
  /** Called after a fetch, when `select` may have a new result. */
  readonly onFetched: () => void;
}

interface Entry {
  readonly version: number;
  /** The digests, or the reason why there are none. */
  value: api.PasswordDigests | string;
  retryAtMs: number;
}

/** The digests for `lb.basicAuth`. Unlike a certificate, an outdated list is never used: it may have a revoked password. */
export class Passwords {
  private readonly options: PasswordsOptions;
  /** Maps each secret's name to its version, and to its digests or the reason why there are none. */
  private readonly entries: Map<string, Entry> = new Map();
  private files: ReadonlySet<string> = new Set();
  private savedSalts = '';

  constructor(options: PasswordsOptions) {
    this.options = options;
  }

  /** Loads the saved digests. A file that cannot be read causes only a warning. */
  async load(): Promise<void> {
    const { file, warn } = this.options;
    if (file === null) return;
    try {
      for (const [secret, { version, value }] of JSON.parse(await readFile(file, 'utf8')) as [
        string,
        Entry,
      ][])
        this.entries.set(secret, {
          version,
          value: checked(value as api.PasswordDigests),
          retryAtMs: Infinity,
        });
      this.savedSalts = this.salts();
    } catch (error) {
      const { code = 'it is damaged' } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT') warn(`ignoring the saved password digests in ${file}: ${code}`);
    }
  }

  /** Maps each `basicAuth` secret of the services to its file of digests, or to why it has none. Calls must not overlap. */
  async select(services: readonly api.DiscoveredService[]): Promise<Map<string, PasswordList | string>> {
    const named = services.flatMap(declaredRoutes).flatMap(({ rules }) => rules?.basic_auth ?? []);
    await this.refresh(new Map(named.map(({ secret, version }) => [secret, version])));
    const lists = new Map<string, PasswordList | string>();
    const files = new Set<string>();
    for (const [secret, { value }] of this.entries) {
      if (typeof value === 'string') {
        lists.set(secret, value);
        continue;
      }
      const file = path.join(this.options.directory, `${value.salt}.digests`);
      if (!this.files.has(file)) await writeForHaproxy(file, `${value.digests.join('\n')}\n`);
      files.add(file);
      lists.set(secret, { file, salt: value.salt });
    }
    for (const file of this.files) if (!files.has(file)) await rm(file, { force: true });
    this.files = files;
    await this.save();
    return lists;
  }

  private async refresh(versions: ReadonlyMap<string, number>): Promise<void> {
    for (const [secret, entry] of this.entries) {
      if (versions.get(secret) !== entry.version) this.entries.delete(secret);
      else if (entry.retryAtMs <= performance.now()) void this.fetch(secret, entry);
    }
    const first: Promise<void>[] = [];
    for (const [secret, version] of versions) {
      if (this.entries.has(secret)) continue;
      const value = version === 0 ? 'it does not exist' : 'no master has sent it yet';
      const entry = { version, value, retryAtMs: Infinity };
      this.entries.set(secret, entry);
      if (version !== 0) first.push(this.fetch(secret, entry));
    }
    if (first.length > 0) await Promise.race([Promise.all(first), delay(WAIT_MS, null, { ref: false })]);
  }

  private async fetch(secret: string, entry: Entry): Promise<void> {
    entry.retryAtMs = Infinity;
    try {
      entry.value = checked(await this.options.fetch(secret));
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      entry.value = message;
      if (code !== 'INVALID_ARGUMENT')
        entry.retryAtMs =
          performance.now() + (code === 'PERMISSION_DENIED' ? RETRY_MS.denied : RETRY_MS.failed);
    }
    this.options.onFetched();
  }

  /** Returns a fingerprint of all lists. Their salts suffice, since each answer of a master has a new salt. */
  private salts(): string {
    return [...this.entries.values()]
      .map(({ value }) => (typeof value === 'string' ? '' : value.salt))
      .join('');
  }

  private async save(): Promise<void> {
    const { file, warn } = this.options;
    if (file === null || this.salts() === this.savedSalts) return;
    this.savedSalts = this.salts();
    const fetched = [...this.entries].filter(([, { value }]) => typeof value !== 'string');
    await writePrivateFile(file, JSON.stringify(fetched)).catch((error: Error) =>
      warn(`cannot save the password digests in ${file}: ${error.message}`),
    );
  }
}

/** Returns the digests, or throws unless they are hex, since they go into HAProxy's configuration. */
function checked({ salt, digests }: api.PasswordDigests): api.PasswordDigests {
  if (/^[\da-f]{32}$/.test(salt) && digests.every((one) => /^[\dA-F]{64}$/.test(one)))
    return { salt, digests };
  throw new Error('its digests are damaged');
}
