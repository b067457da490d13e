// The repositories below a storage's location, their passwords, and the tags of their snapshots. This is a stored format:
// docs/guides/backups.md shows users how to read it with restic alone.
import { scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import type { api } from '../wire/index.js';

/** The name of the backups of the state and the keys. No volume can have it. */
export const CLUSTER_SUBJECT = '@cluster';

/** The only file in the backup of an empty volume, since restic saves no empty directory. */
export const EMPTY_MARKER = '.tepui-empty-volume';

export const BACKUP_KINDS = ['consistent', 'inconsistent', 'dump'] as const;
export type BackupKind = (typeof BACKUP_KINDS)[number];

export interface BackupLabels {
  readonly kind: BackupKind;
  /** Backups of one run show one moment. */
  readonly run: string;
  /** What the volume had reserved. */
  readonly sizeMb?: number | undefined;
  /** Of the volume's own directory, which restic does not save. */
  readonly root?: { readonly uid: number; readonly gid: number; readonly mode: number } | undefined;
  /** For the state: what a cluster shares with those that are rebuilt from it. */
  readonly lineage?: string | undefined;
}

export interface StoredBackup extends BackupLabels {
  readonly id: string;
  readonly name: string;
  readonly timeMs: number;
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

/** The repository of a role's volumes. Escaping keeps that of `a/data` out of that of `a`. */
export async function roleAccess(cluster: api.RepositoryAccess, role: string): Promise<api.RepositoryAccess> {
  const directory = role.replaceAll(/[^A-Za-z\d-]+/g, (text) =>
    Buffer.from(text).toString('hex').replaceAll(/../g, '_$&'),
  );
  const path = `volumes/${directory}`;
  // Agents learn this password. scrypt makes it slow to guess the operator's from it.
  const key = (await promisify(scrypt)(cluster.password, `tepui/${path}`, 32)) as Buffer;
  return { ...cluster, path, password: key.toString('hex').toUpperCase() };
}

/** The repository to which each host writes a few bytes, to show that it can. It holds nothing secret. */
export function probeAccess(storage: api.BackupStorage): api.RepositoryAccess {
  return { storage, path: 'probe', password: 'probe' };
}

export function backupTags({ kind, run, sizeMb, root, lineage }: BackupLabels): string[] {
  const values = {
    run,
    size: sizeMb,
    root: root && `${root.uid}:${root.gid}:${(root.mode & 0o7777).toString(8)}`,
    lineage,
  };
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined);
  return [kind, ...pairs.map(([key, value]) => `${key}=${value}`)];
}

/** Null for a snapshot that Tepui did not make, or did not finish. */
export function parseSnapshot({ id, time, hostname = '', tags = [] }: ResticSnapshot): StoredBackup | null {
  const valueOf = (key: string): string | undefined =>
    tags.find((tag) => tag.startsWith(`${key}=`))?.slice(key.length + 1);
  const kind = BACKUP_KINDS.find((one) => tags.includes(one));
  const run = valueOf('run');
  if (kind === undefined || run === undefined) return null;
  const [, uid, gid, mode] = /^(\d{1,10}):(\d{1,10}):([0-7]{1,4})$/.exec(valueOf('root') ?? '') ?? [];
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
  };
}
