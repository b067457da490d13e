// The repositories below a storage's location, their passwords, and the tags of their snapshots. This is a stored format:
// docs/guides/backups.md shows users how to read it with restic alone.
import { scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import type { api } from '../../protocol/wire/index.js';

/** The name under which the masters' state and keys are backed up. No volume can have this name. */
export const CLUSTER_SUBJECT = '@cluster';

/** The only file in the backup of an empty volume, since restic saves no empty directory. */
export const EMPTY_MARKER = '.tepui-empty-volume';

export const BACKUP_KINDS = ['consistent', 'inconsistent', 'dump'] as const;
export type BackupKind = (typeof BACKUP_KINDS)[number];

/** Whether a repository holds backups (`volumes`) or archived logs. Pruning backups thus never locks the archives. */
export type RepositoryArea = 'volumes' | 'archives';

/**
 * A base backup's position in its database's log. A recovery needs only the files of `stream` that follow `after`, and
 * puts them in `directory` of the volume.
 */
export interface BasePosition {
  readonly directory: string;
  readonly stream: string;
  readonly after: string;
}

/** The archived files that a recovery adds to a backup. */
export interface Replay {
  readonly archive: string;
  readonly last: string;
  /** The time to recover to, or undefined to replay to the end of the file `last`. */
  readonly targetMs: number | undefined;
  /** The time of the database's state after the recovery. */
  readonly untilMs: number;
  /** Set if the base backup may be damaged, and no other base leads as far. */
  readonly isInDoubt?: true;
}

export interface BackupLabels {
  readonly position?: BasePosition | undefined;
  readonly kind: BackupKind;
  /** The id of the backup run. The backups of one run show the same moment. */
  readonly run: string;
  /** The size that was reserved for the volume. */
  readonly sizeMb?: number | undefined;
  /** The owner and mode of the volume's root directory, which restic does not save. */
  readonly root?: { readonly uid: number; readonly gid: number; readonly mode: number } | undefined;
  /** In a backup of the state, the id that a cluster shares with all clusters that are rebuilt from its backups. */
  readonly lineage?: string | undefined;
}

export interface StoredBackup extends BackupLabels {
  readonly id: string;
  readonly name: string;
  readonly timeMs: number;
  /** The archived files to replay on top of the backup. Set only in the plan of a recovery. */
  readonly replay?: Replay;
}

/** An item of `restic snapshots --json`. */
export interface ResticSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname?: string;
  readonly tags?: readonly string[];
}

export function clusterAccess(storage: api.BackupStorage, password: string): api.RepositoryAccess {
  return { storage, path: 'cluster', password };
}

/**
 * Returns the path and password of a role's repository. The role's name is escaped, so that the repository of `a/data`
 * does not lie inside that of `a`.
 */
export async function roleAccess(
  cluster: api.RepositoryAccess,
  role: string,
  area: RepositoryArea = 'volumes',
): Promise<api.RepositoryAccess> {
  const directory = role.replaceAll(/[^A-Za-z\d-]+/g, (text) =>
    Buffer.from(text).toString('hex').replaceAll(/../g, '_$&'),
  );
  const path = `${area}/${directory}`;
  // Agents learn the derived password, so scrypt makes it slow to guess the operator's password from it.
  const key = (await promisify(scrypt)(cluster.password, `tepui/${path}`, 32)) as Buffer;
  return { ...cluster, path, password: key.toString('hex').toUpperCase() };
}

/** Returns the repository to which each host writes a few bytes to test its access. It holds nothing secret. */
export function probeAccess(storage: api.BackupStorage): api.RepositoryAccess {
  return { storage, path: 'probe', password: 'probe' };
}

export function backupTags({ kind, run, sizeMb, root, lineage, position }: BackupLabels): string[] {
  const values = {
    run,
    size: sizeMb,
    root: root && `${root.uid}:${root.gid}:${(root.mode & 0o7777).toString(8)}`,
    lineage,
    position: position && `${position.directory}:${position.stream}:${position.after}`,
  };
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined);
  return [kind, ...pairs.map(([key, value]) => `${key}=${value}`)];
}

/** Reads a backup from a restic snapshot. Returns null for a snapshot that Tepui did not make, or did not finish. */
export function parseSnapshot({ id, time, hostname = '', tags = [] }: ResticSnapshot): StoredBackup | null {
  const valueOf = (key: string): string | undefined =>
    tags.find((tag) => tag.startsWith(`${key}=`))?.slice(key.length + 1);
  const kind = BACKUP_KINDS.find((one) => tags.includes(one));
  const run = valueOf('run');
  if (kind === undefined || run === undefined) return null;
  const [, uid, gid, mode] = /^(\d{1,10}):(\d{1,10}):([0-7]{1,4})$/.exec(valueOf('root') ?? '') ?? [];
  const [, directory, stream, after] =
    /^(\w[\w.-]{0,63}):([\w.-]{1,64}):([\w.-]{1,64})$/.exec(valueOf('position') ?? '') ?? [];
  return {
    id,
    name: hostname,
    timeMs: Date.parse(time),
    kind,
    run,
    sizeMb: Number(valueOf('size')) || undefined,
    root:
      mode === undefined ? undefined : { uid: Number(uid), gid: Number(gid), mode: Number.parseInt(mode, 8) },
    lineage: valueOf('lineage'),
    ...(after !== undefined && { position: { directory: directory!, stream: stream!, after } }),
  };
}
