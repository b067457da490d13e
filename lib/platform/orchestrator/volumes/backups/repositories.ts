import { availableParallelism } from 'node:os';
import { TepuiError } from '../../../../base/primitives/index.js';
import {
  SECRETS_NAMESPACE,
  secretWrite,
  type SecretStore,
} from '../../../../cluster/master/secrets/index.js';
import type { KeySet } from '../../../../cluster/pki/index.js';
import {
  Repository,
  resticCause,
  roleAccess,
  type ArchiveBatch,
  type RepositoryArea,
  type StoredBackup,
} from '../../../../workloads/restic/index.js';
import type { StateMachine, RecordWrite } from '../../../../consensus/state/index.js';
import { ownCodec, type api } from '../../../../protocol/wire/index.js';
import { BACKUPS_NAMESPACE, SETTINGS_KEY } from './records.js';

/**
 * The secret with the repositories' credentials. No user's secret can have this name, so
 * neither a policy on secrets nor a task reaches it.
 */
const ACCESS_SECRET = '@backups/repository';
/** The records that `tepui backups configure` writes together. */
export const BACKUP_CONFIGURATION: readonly Pick<RecordWrite, 'namespace' | 'key'>[] = [
  { namespace: BACKUPS_NAMESPACE, key: SETTINGS_KEY },
  { namespace: SECRETS_NAMESPACE, key: ACCESS_SECRET },
];
const ACCESS = ownCodec<api.RepositoryAccess>('tepui.v1.RepositoryAccess');
/** The most listings of backups that may be queued. A limit is needed because a caller may name any role. */
const QUEUED_LISTINGS = 1_000;

type Listing<Item> = (repository: Repository) => Promise<Item[]>;

/**
 * Returns how many of the host's cores restic may use. A nice level would not do, since the master's cgroup outweighs
 * all tasks together.
 */
export function resticCores(hostCores: number): number {
  return hostCores === 1 ? 0.5 : Math.ceil(hostCores / 2);
}

export function notConfigured(): TepuiError {
  return new TepuiError(
    'BACKUP_FAILED',
    'backups are off; an admin turns them on with `tepui backups configure`',
  );
}

/** Returns the write that stores the repositories' credentials, for editing a saved state that no master is running. */
export function accessWrite(keys: KeySet, cluster: api.RepositoryAccess, nowMs: number): RecordWrite {
  return secretWrite(keys, ACCESS_SECRET, ACCESS.encode(cluster), nowMs);
}

/** Returns the write that deletes the stored credentials, or none if there are none. */
export function accessDeletion({ store }: StateMachine): RecordWrite[] {
  const record = store.get(SECRETS_NAMESPACE, ACCESS_SECRET);
  if (record === null) return [];
  return [{ namespace: SECRETS_NAMESPACE, key: ACCESS_SECRET, expectedVersion: record.version, value: null }];
}

/** Opens, creates and lists the restic repositories: one for each role, and under the role '' one for the cluster's state. */
export class Repositories {
  readonly workDir: string;
  private readonly secrets: SecretStore;
  /** The end of the queue of listings. They run one at a time, since each restic process needs about 100 MB. */
  private lastListing: Promise<unknown> = Promise.resolve();
  private readonly queuedListings: Map<string, Promise<unknown[]>> = new Map();
  private readonly creations: Map<string, Promise<void>> = new Map();

  constructor(secrets: SecretStore, workDir: string) {
    this.secrets = secrets;
    this.workDir = workDir;
  }

  /** Stores the cluster's credentials for the storage. `alongside` returns other writes for the same commit. */
  async store(
    cluster: api.RepositoryAccess,
    principal: string,
    alongside: (stateMachine: StateMachine) => RecordWrite[],
  ): Promise<void> {
    await this.secrets.set(ACCESS_SECRET, ACCESS.encode(cluster), principal, alongside);
  }

  /**
   * Returns the credentials of a role's repository, which takes about 50 ms off the event
   * loop. Never give an agent those of the role ''.
   */
  async access(role: string, area?: RepositoryArea): Promise<api.RepositoryAccess> {
    const stored = await this.secrets.valueOf(ACCESS_SECRET).catch((error: unknown) => {
      throw error instanceof TepuiError && error.code === 'UNKNOWN_SECRET' ? notConfigured() : error;
    });
    return role === '' ? ACCESS.decode(stored) : roleAccess(ACCESS.decode(stored), role, area);
  }

  async open(role: string, signal?: AbortSignal, area?: RepositoryArea): Promise<Repository> {
    const cores = resticCores(availableParallelism());
    return new Repository(await this.access(role, area), this.workDir, signal, cores);
  }

  /**
   * Creates a role's repository if it is missing. Concurrent calls share one `restic init`,
   * since two would leave two different keys.
   */
  create(role: string, signal: AbortSignal, area: RepositoryArea = 'volumes'): Promise<void> {
    const key = `${area}/${role}`;
    const creation =
      this.creations.get(key) ?? this.createNow(role, signal, area).finally(() => this.creations.delete(key));
    this.creations.set(key, creation);
    return creation;
  }

  private async createNow(role: string, signal: AbortSignal, area: RepositoryArea): Promise<void> {
    const repository = await this.open(role, signal, area);
    if (await repository.exists()) return;
    // Require the cluster's repository, or backups would go to the local disk below a mount point that has lost its storage.
    if (!(await (await this.open('', signal)).exists()))
      throw new TepuiError(
        'BACKUP_FAILED',
        'the storage no longer has the backups. Mount it, or run `tepui backups configure --repository` to begin anew',
      );
    await repository.createIfMissing();
  }

  /** Lists a role's backups, the newest first, as of a moment after this call. It takes a second or more. */
  list(role: string): Promise<StoredBackup[]> {
    return this.queueListing(role, 'volumes', (repository) => repository.list());
  }

  listBatches(role: string): Promise<ArchiveBatch[]> {
    return this.queueListing(role, 'archives', (repository) => repository.listBatches());
  }

  private async queueListing<Item>(role: string, area: RepositoryArea, list: Listing<Item>): Promise<Item[]> {
    const key = `${area}/${role}`;
    const queued = this.queuedListings.get(key) as Promise<Item[]> | undefined;
    if (queued !== undefined) return queued;
    if (this.queuedListings.size >= QUEUED_LISTINGS)
      throw new TepuiError(
        'OVERLOADED',
        `${QUEUED_LISTINGS} listings of backups wait at this master; try again`,
      );
    const listing = this.lastListing.then(() => {
      this.queuedListings.delete(key);
      return this.listNow(role, area, list);
    });
    this.queuedListings.set(key, listing);
    this.lastListing = listing.catch(() => {});
    return listing;
  }

  private async listNow<Item>(role: string, area: RepositoryArea, list: Listing<Item>): Promise<Item[]> {
    try {
      return await list(await this.open(role, undefined, area));
    } catch (error) {
      // Treat a role's missing repository as empty, since it is created with the first backup. If the cluster's repository is
      // missing too, the storage is at fault.
      if (resticCause(error) === 'missing' && (await (await this.open('')).exists())) return [];
      throw error;
    }
  }
}
