// Reads a cluster's backups. It writes nothing to the repositories, and takes no lock.
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import { CLUSTER_FILES, type PortableSettings } from '../../node/index.js';
import { drillDoubts } from '../../../platform/orchestrator/index.js';
import { STORE_DIRECTORIES } from '../../../platform/store/index.js';
import { parseKeySet, type KeySet } from '../../../cluster/pki/index.js';
import {
  RecoveryArchive,
  CLUSTER_SUBJECT,
  Repository,
  archiveName,
  isBase,
  resticCause,
  roleAccess,
  type StoredBackup,
} from '../../../workloads/restic/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';

export interface RebuildDownload {
  readonly access: api.RepositoryAccess;
  /** Later backups do not count. */
  readonly untilMs: number;
  /** A private directory. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

export interface ClusterBackup extends PortableSettings {
  readonly timeMs: number;
  readonly snapshotFile: string;
  readonly keys: KeySet;
  /** The packages' archives and the tasks' files may not fit into the scratch directory. */
  readonly restoreStore: (dataDir: string) => Promise<void>;
}

/** Throws BACKUP_FAILED. */
export async function downloadCluster({
  access,
  untilMs,
  scratch,
  signal,
}: RebuildDownload): Promise<ClusterBackup> {
  const repository = new Repository(access, scratch, signal);
  const { location } = access.storage!;
  const listed = await repository.list().catch((cause: unknown) => {
    if (resticCause(cause) === 'missing') return [];
    if (resticCause(cause) !== 'password') throw cause;
    throw new TepuiError(
      'BACKUP_FAILED',
      `the password does not open ${location}; give the one that \`tepui backups configure\` was given. If that came from --env-file, give that file unchanged`,
      { cause },
    );
  });
  const all = listed.filter(({ name }) => name === CLUSTER_SUBJECT);
  const backup = all.find(({ timeMs }) => timeMs <= untilMs);
  if (backup === undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      all.length === 0
        ? `${location} has no backup of a cluster; give the address that \`tepui backups configure\` was given`
        : `the oldest backup of the cluster is from ${new Date(all.at(-1)!.timeMs).toISOString()}; give a later time with --at`,
    );
  const dir = path.join(scratch, 'files');
  const restore = (target: string, filter: 'include' | 'exclude'): Promise<unknown> =>
    repository.run([
      'restore',
      '--no-lock',
      `--target=${target}`,
      ...STORE_DIRECTORIES.map((name) => `--${filter}=/${name}`),
      '--',
      backup.id,
    ]);
  await restore(dir, 'exclude');
  const textOf = (name: string): string => readFileSync(path.join(dir, name), 'utf8');
  return {
    ...(JSON.parse(textOf(CLUSTER_FILES.settings)) as PortableSettings),
    timeMs: backup.timeMs,
    snapshotFile: path.join(dir, CLUSTER_FILES.state),
    keys: parseKeySet(textOf(CLUSTER_FILES.keys), "the backup's keys"),
    async restoreStore(dataDir) {
      mkdirSync(dataDir, { recursive: true, mode: 0o700 });
      await restore(dataDir, 'include');
    },
  };
}

/** By role, newest first. */
export async function listVolumeBackups(
  { access, untilMs, scratch, signal }: RebuildDownload,
  roles: readonly string[],
): Promise<Map<string, StoredBackup[]>> {
  const byRole = new Map<string, StoredBackup[]>();
  for (const role of roles) {
    const all = await new Repository(await roleAccess(access, role), scratch, signal)
      .list()
      .catch((error: unknown) => {
        // A role gets its repository with its first backup.
        if (resticCause(error) === 'missing') return [];
        throw error;
      });
    byRole.set(
      role,
      all.filter(({ timeMs }) => timeMs <= untilMs),
    );
  }
  return byRole;
}

/** By role: the latest state of each archive that has a base among `backups`. */
export async function listRecoveries(
  { access, untilMs, scratch, signal }: RebuildDownload,
  backups: ReadonlyMap<string, readonly StoredBackup[]>,
  stateMachine: StateMachine,
): Promise<Map<string, StoredBackup[]>> {
  const byRole = new Map<string, StoredBackup[]>();
  for (const [role, all] of backups) {
    const names = [...new Set(all.filter(isBase).map(({ name }) => archiveName(name)))];
    if (names.length === 0) continue;
    const repository = new Repository(await roleAccess(access, role, 'archives'), scratch, signal);
    const batches = (await repository.exists()) ? await repository.listBatches() : [];
    const archives = await Promise.all(names.map((name) => RecoveryArchive.read(name, all, batches)));
    byRole.set(
      role,
      archives.flatMap((one) => one.latestRecovery(untilMs, drillDoubts(stateMachine, role)) ?? []),
    );
  }
  return byRole;
}
