// The records of backups, as JSON in a namespace of their own. The repositories say which backups exist; the records
// say what is due, and how the last attempt ended.
import { utf8Decode, utf8Encode } from '../../../../base/primitives/index.js';
import type { RecoveryGap, IdleMark } from '../../../../workloads/restic/index.js';
import type { StateMachine, RecordWrite } from '../../../../consensus/state/index.js';

export const BACKUPS_NAMESPACE = 'backups';

export const SETTINGS_KEY = 'settings';
/** The key of a record that exists in a cluster which was rebuilt from a backup, until the operator resumes the cluster. */
export const REHEARSAL_KEY = 'rehearsal';
export const CLUSTER_KEY = 'cluster';
export const VOLUME_PREFIX = 'volume/';

export interface Retention {
  readonly last: number;
  readonly daily: number;
  readonly weekly: number;
  readonly monthly: number;
}

export interface BackupSettings {
  readonly enabled: boolean;
  readonly location: string;
  /** Marks the backups of this cluster and of those that are rebuilt from it, so that no other cluster uses the location. */
  readonly lineage: string;
  readonly schedule: string;
  readonly timeZone: string;
  readonly keep: Retention;
}

/** The history of the backups of a volume or of the cluster's state, or of the maintenance of a repository. */
export interface BackupHistory {
  readonly name: string;
  readonly role: string;
  /** When the leader first saw the volume, state or repository. The first run is scheduled from this time. */
  readonly sinceMs: number;
  /** Whether the volume's last spec had `backup: false`. The setting still applies once no spec declares the volume. */
  readonly optedOut?: true | undefined;
  /** Whether a user waits for a run that has not begun yet. */
  readonly requested?: true | undefined;
  readonly running?: Running | undefined;
  readonly last?: Completed | undefined;
  readonly archive?: ArchiveHistory | undefined;
  readonly lastConsistentMs?: number | undefined;
  /** The last failure since `last`, and the number of such failures. */
  readonly failure?: Failure | undefined;
}

export interface ArchiveHistory {
  /** The last report of the volume's lost agent that the database had committed nothing since its last archived file. */
  readonly idle?: IdleMark | undefined;
  readonly sinceMs: number;
  /** The stream and id of the task's last request for a base backup that was acted on, so that no request counts twice. */
  readonly base?: string | undefined;
  readonly failure?: string | undefined;
  readonly gap?: RecoveryGap | undefined;
}

interface Failure {
  readonly atMs: number;
  readonly count: number;
  readonly message: string;
  /** Whether a user cancelled the last attempt. The next one then waits for the schedule. */
  readonly cancelled?: true;
  /** Since when every attempt has found the repository locked. */
  readonly lockedSinceMs?: number;
}

export interface Running {
  readonly id: string;
  readonly startedMs: number;
  readonly requested?: true | undefined;
  readonly doneBytes?: number;
  readonly totalBytes?: number;
}

export interface Completed {
  readonly startedMs: number;
  readonly bytes: number;
  /** For a backup of the cluster's state: a digest of its secrets' and specs' versions, to tell whether they have changed since. */
  readonly digest?: string;
  /** Whether the volume had no files, so that the repository has no snapshot of this run. */
  readonly empty?: true | undefined;
  /** Whether the spec's dump was left out because no instance was running. */
  readonly withoutDump?: true | undefined;
  readonly inconsistency?: string | undefined;
}

type Records = Pick<StateMachine, 'store'>;

/**
 * Returns the key of a volume's history. It includes the role, since another role may use the name later. No role contains a space.
 */
export function volumeKey({ role, name }: { readonly role: string; readonly name: string }): string {
  return `${VOLUME_PREFIX}${role} ${name}`;
}

export function readRecord({ store }: Records, key: string): unknown {
  const record = store.get(BACKUPS_NAMESPACE, key);
  return record === null ? undefined : JSON.parse(utf8Decode(record.value));
}

export function readSettings(stateMachine: Records): BackupSettings | undefined {
  return readRecord(stateMachine, SETTINGS_KEY) as BackupSettings | undefined;
}

export function readHistory(stateMachine: Records, key: string): BackupHistory | undefined {
  return readRecord(stateMachine, key) as BackupHistory | undefined;
}

/** Returns the histories of all volumes, including removed ones that still have backups. */
export function volumeHistories({ store }: Records): BackupHistory[] {
  return store
    .list(BACKUPS_NAMESPACE, VOLUME_PREFIX)
    .map(({ value }) => JSON.parse(utf8Decode(value)) as BackupHistory);
}

export function isRehearsal({ store }: Records): boolean {
  return store.get(BACKUPS_NAMESPACE, REHEARSAL_KEY) !== null;
}

/** Returns a write that replaces the record's current version. A null value deletes the record. */
export function backupsWrite({ store }: Records, key: string, value: object | null): RecordWrite {
  return {
    namespace: BACKUPS_NAMESPACE,
    key,
    expectedVersion: store.get(BACKUPS_NAMESPACE, key)?.version ?? 0,
    value: value && utf8Encode(JSON.stringify(value)),
  };
}
