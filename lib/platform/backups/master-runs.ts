// The runs in which the leader itself starts restic: it saves the state, removes old backups and checks repositories.
import { mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { TepuiError, WEEK_MS } from '../../base/primitives/index.js';
import { BACKUP_KINDS, CLUSTER_SUBJECT, type Repository } from '../../workloads/restic/index.js';
import type { BackupHistory, Retention } from '../orchestrator/volumes/index.js';

/** The number of parts into which a repository's data is divided. Each weekly check reads one part. */
const CHECK_PARTS = 8;

export interface StateBackup {
  readonly run: string;
  readonly lineage: string;
  readonly workDir: string;
  readonly writeFiles: (directory: string) => Promise<unknown>;
}

/** Backs up the cluster's state, and resolves with its size in bytes. */
export async function saveState(
  repository: Repository,
  { run, lineage, workDir, writeFiles }: StateBackup,
): Promise<number> {
  const from = path.join(workDir, 'cluster');
  await rm(from, { recursive: true, force: true });
  await mkdir(from, { recursive: true, mode: 0o700 });
  try {
    await writeFiles(from);
    const { id, bytes, unread } = await repository.save({
      name: CLUSTER_SUBJECT,
      kind: 'consistent',
      run,
      lineage,
      from,
      // Ignore ctime: a new hard link changes it on a package's archive, which restic would then read again.
      flags: ['--ignore-ctime'],
    });
    if (unread === null) return bytes;
    await repository.forget([id]);
    throw new TepuiError(
      'BACKUP_FAILED',
      `the leader cannot read its own files (${unread.trim()}). Check its disk`,
    );
  } finally {
    await rm(from, { recursive: true, force: true });
  }
}

/**
 * Deletes the backups that `keep` does not retain, except those whose ids are in `bases`. The rules count backups, not
 * their age, and apply to each kind (such as dumps) separately, so only a newer backup of the same kind displaces one.
 */
export async function pruneRepository(
  repository: Repository,
  keep: Retention & { readonly hourly?: number },
  bases?: ReadonlySet<string>,
): Promise<void> {
  const rules = Object.entries(keep).map(([period, count]) => `--keep-${period}=${count}`);
  for (const kind of BACKUP_KINDS) {
    const forget = ['forget', '--group-by=host', `--tag=${kind}`, ...rules];
    if (bases === undefined || kind !== 'consistent') await repository.run(forget);
    else {
      // Keep the base backups that archives need, whatever the rules say.
      const groups = await repository.query<{ remove: { id: string }[] | null }>([...forget, '--dry-run']);
      await repository.forget(
        groups.flatMap(({ remove }) => remove ?? []).flatMap(({ id }) => (bases.has(id) ? [] : id)),
      );
    }
  }
  await repository.run(['prune']);
}

/**
 * Runs `restic check`, which reads one of `CHECK_PARTS` parts of the data. It reads all data on request, and after a
 * failure, since another part could pass while the damage stays.
 */
export async function checkRepository(
  repository: Repository,
  history: BackupHistory,
  nowMs: number,
  flags: readonly string[] = [],
): Promise<void> {
  const part = (Math.floor(nowMs / WEEK_MS) % CHECK_PARTS) + 1;
  const readsAll = (history.failure ?? history.requested ?? history.running?.requested) !== undefined;
  await repository.run([
    'check',
    ...flags,
    readsAll ? '--read-data' : `--read-data-subset=${part}/${CHECK_PARTS}`,
  ]);
}
