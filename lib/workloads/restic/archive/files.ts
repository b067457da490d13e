// The files of an archive, and the snapshots that hold them. This is a stored format: see docs/reference/archive.md.
import { appendAt } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { ResticSnapshot } from '../layout.js';

const WORD = String.raw`[A-Za-z\d][\w.-]{0,63}`;
const SPOOL_NAME = new RegExp(String.raw`^(${WORD}),(${WORD}),(${WORD}),(\d{1,10}),(\d{1,15})$`);
const IDLE_TAG = new RegExp(String.raw`^idle=(${WORD}):(${WORD}):(\d{1,15})$`);
const FILE_TAG = 'file=';

export const ARCHIVE_WORD = new RegExp(`^${WORD}$`);

/** A position in a database's log: the end of the file `after`. `stream` identifies the database. */
export interface ArchivePosition {
  readonly stream: string;
  readonly after: string;
}

/** Records that a database has committed nothing from the position until `untilMs`. */
export interface IdleMark extends ArchivePosition {
  readonly untilMs: number;
}

export interface ArchivedFile extends ArchivePosition {
  readonly name: string;
  /** Decides between two branches of a stream: the branch with the higher rank is used. */
  readonly rank: number;
  /** Every commit up to this time is in the file or its predecessors. */
  readonly untilMs: number;
}

/**
 * A batch of archived files. An agent saves a new restic snapshot with all files of the batch whenever it adds one, and
 * this describes the snapshot with the most files.
 */
export interface ArchiveBatch {
  readonly id: string;
  readonly archive: string;
  readonly timeMs: number;
  readonly files: readonly ArchivedFile[];
  /** Set in a batch without files, which only records that a stream stayed idle after its last file. */
  readonly idle?: IdleMark;
  /** The ids of the batch's other snapshots, which this one makes redundant. */
  readonly superseded: readonly string[];
}

/** Returns the name of a volume's archive. The instances of a service share one: `db:1/data` gives `db:data`. */
export function archiveName(volumeName: string): string {
  return volumeName.replace(/:\d+\//, ':');
}

export function parseSpoolName(text: string): ArchivedFile | null {
  const [, stream, name, after, rank, untilMs] = SPOOL_NAME.exec(text) ?? [];
  if (stream === undefined) return null;
  return { stream, name: name!, after: after!, rank: Number(rank), untilMs: Number(untilMs) };
}

/** Returns a file's key, which is unique in an archive. The key is also the file's name in a snapshot. */
export function fileKey({ stream, name }: Pick<ArchivedFile, 'stream' | 'name'>): string {
  return `${stream},${name}`;
}

/** Returns the snapshot tag that describes a file. It uses colons, because restic splits tags at commas. */
export function fileTag({ stream, name, after, rank, untilMs }: ArchivedFile): string {
  return FILE_TAG + [stream, name, after, rank, untilMs].join(':');
}

export function idleTag({ stream, after, untilMs }: IdleMark): string {
  return `idle=${stream}:${after}:${untilMs}`;
}

export function parseBatches(snapshots: readonly ResticSnapshot[]): Promise<ArchiveBatch[]> {
  const byBatch = new Map<string, Required<ResticSnapshot>[]>();
  for (const { id, time, hostname = '', tags = [] } of snapshots) {
    const key = `${hostname} ${tags.find((tag) => tag.startsWith('run=')) ?? id}`;
    appendAt(byBatch, key, { id, time, hostname, tags });
  }
  return mapInSlices(byBatch.values(), (all) => {
    all.sort((a, b) => a.tags.length - b.tags.length || Date.parse(a.time) - Date.parse(b.time));
    const { id, time, hostname, tags } = all.pop()!;
    const files = tags
      .filter((tag) => tag.startsWith(FILE_TAG))
      .flatMap((tag) => parseSpoolName(tag.slice(FILE_TAG.length).replaceAll(':', ',')) ?? []);
    const [, stream, after, untilMs] = IDLE_TAG.exec(tags.find((tag) => tag.startsWith('idle=')) ?? '') ?? [];
    const idle = stream !== undefined && { idle: { stream, after: after!, untilMs: Number(untilMs) } };
    return {
      id,
      archive: hostname,
      timeMs: Date.parse(time),
      files,
      ...idle,
      superseded: all.map((one) => one.id),
    };
  });
}
