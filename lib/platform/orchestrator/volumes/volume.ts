// A volume, whether it belongs to a stateful instance or is shared, and its name.
import type { BackupSpec } from '../../../workloads/spec/index.js';
import type { ReleaseRecord } from '../services/records.js';
import { isRestoring, type VolumeMove } from './core/move-records.js';

/** A "holder" of volumes: a stateful instance, or a shared volume (ordinal 0). Its volumes are placed and moved together. */
export interface HolderRef {
  /** The name of the stateful service, or of the shared volume itself. Access rules use this name. */
  readonly name: string;
  readonly ordinal: number;
}

export interface WorkloadVolume {
  /** A shared volume's own name, or `SERVICE:ORDINAL/PATH`. */
  readonly name: string;
  readonly role: string;
  readonly holder: HolderRef;
  /** The volume's path, which tells the volumes of one holder apart. */
  readonly path: string;
  /** Whether specs may list the volume in `sharedVolumes`. */
  readonly isShared: boolean;
  /** Whether a spec asks for the volume. If none does, the volume just keeps its files until it is removed. */
  readonly isDeclared: boolean;
  /** The size that is reserved, or is to be. */
  readonly sizeMb: number;
  /** The most that the volume may hold. Absent if it may hold any amount. */
  readonly limitMb: number | undefined;
  /** Where the volume is, or null until it has been created on an agent. */
  readonly place: VolumeLocation | null;
  /** Whether a task has ever mounted the volume, so that a missing directory means lost data. */
  readonly wasUsed: boolean;
  /** The volume's backup settings. Undefined if its spec has none, or the volume has no spec. */
  readonly backup: BackupSpec | undefined;
  readonly lastMove: VolumeMove | undefined;
}

export interface VolumeLocation extends ReleaseRecord {
  readonly host: string;
  /** The id of the Mesos persistent volume. Null if that was destroyed, or its agent was removed. */
  readonly id: string | null;
}

/** Returns `SERVICE:ORDINAL/PATH`, or without a path the name for all volumes of the instance. No service has a colon in its name. */
export function instanceVolumeName({ name, ordinal }: HolderRef, path?: string): string {
  return `${name}:${ordinal}${path === undefined ? '' : `/${path}`}`;
}

/** Splits a volume's name into its parts. A shared volume's name has only `name`. */
export function parseVolumeName(text: string): { name: string; ordinal?: number; path?: string | undefined } {
  const plain = text.replace(/^\//, '');
  const [, name, ordinal, path] = /^([^:]+):(\d{1,6})(?:\/(.+))?$/.exec(plain) ?? [];
  return name === undefined ? { name: plain } : { name, ordinal: Number(ordinal), path };
}

/** Whether no task may start with the volume, because it is being copied or is about to be. */
export function isClosed({ lastMove }: WorkloadVolume): boolean {
  return ['stopping', 'copying', 'copied'].includes(lastMove?.state ?? '');
}

export function isBeingRestored({ lastMove }: WorkloadVolume): boolean {
  return isRestoring(lastMove);
}
