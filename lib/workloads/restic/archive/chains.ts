// Links archived files into chains. Each file names its predecessor. After a failover two files may name the same
// predecessor, so the files form trees.
import { index } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import {
  fileKey,
  type ArchiveBatch,
  type ArchivedFile,
  type IdleMark,
  type ArchivePosition,
} from './files.js';

/** The end of the unbroken chain of files that follows a position. */
export interface ChainEnd {
  readonly key: string;
  /** The rank of the last file. Undefined if the archive has neither the position's own file nor a successor. */
  readonly rank: number | undefined;
  readonly untilMs: number;
  readonly length: number;
  /** The first file after the position, if there is one. */
  readonly next?: ArchivedFile;
}

/** The files of one archive, linked into chains. */
export class Chains {
  private readonly files: Map<string, ArchivedFile> = new Map();
  private readonly times: Map<string, number> = new Map();
  private readonly ends: Map<string, ChainEnd> = new Map();

  static async build(batches: readonly ArchiveBatch[], marks: readonly IdleMark[] = []): Promise<Chains> {
    const chains = new Chains();
    await mapInSlices(batches, ({ files }) => files.map((file) => chains.add(file)));
    for (const mark of [...marks, ...batches.flatMap(({ idle }) => idle ?? [])])
      chains.extend(positionKey(mark), mark.untilMs);
    await chains.link();
    return chains;
  }

  endFrom(position: ArchivePosition): ChainEnd {
    return this.endAt(positionKey(position));
  }

  /** Returns the files after the position, up to the first file that covers `untilMs`. */
  pathFrom(position: ArchivePosition, untilMs = Infinity): ArchivedFile[] {
    const path: ArchivedFile[] = [];
    for (let key = positionKey(position); (this.times.get(key) ?? 0) < untilMs;) {
      const { next } = this.endAt(key);
      if (next === undefined) break;
      path.push(next);
      key = fileKey(next);
    }
    return path;
  }

  /** Returns the files after the position, up to the file `last`, or null if one of them is missing. */
  pathTo({ stream, after }: ArchivePosition, last: string): ArchivedFile[] | null {
    const path: ArchivedFile[] = [];
    for (let name = last; name !== after;) {
      const file = this.files.get(fileKey({ stream, name }));
      if (file === undefined || path.length > this.files.size) return null;
      path.push(file);
      name = file.after;
    }
    return path.reverse();
  }

  /** Returns the keys of the positions' own files, and of all files on the chains that follow them. */
  keysFrom(positions: readonly ArchivePosition[]): Set<string> {
    const keys = new Set<string>();
    for (const position of positions)
      for (let key = positionKey(position); !keys.has(key);) {
        keys.add(key);
        const { next } = this.endAt(key);
        if (next !== undefined) key = fileKey(next);
      }
    return keys;
  }

  private add(file: ArchivedFile): void {
    const key = fileKey(file);
    this.files.set(key, file);
    this.extend(key, file.untilMs);
  }

  private extend(key: string, untilMs: number): void {
    this.times.set(key, Math.max(untilMs, this.times.get(key) ?? 0));
  }

  /** Computes the end of each position's chain. Files that name each other in a cycle have no root, and join no chain. */
  private async link(): Promise<void> {
    const successors = new Map<string, Set<ArchivedFile>>();
    const ordered: ArchivedFile[] = [];
    await mapInSlices(this.files.values(), (file) => {
      if (this.files.has(positionKey(file))) index(successors, positionKey(file), file);
      else ordered.push(file);
    });
    await mapInSlices(ordered, (file) => {
      this.extend(fileKey(file), this.times.get(positionKey(file)) ?? 0);
      for (const one of successors.get(fileKey(file)) ?? []) ordered.push(one);
    });
    await mapInSlices(ordered.reverse(), (file) => {
      const { key, rank, untilMs, length } = this.endAt(fileKey(file));
      const end = { key, rank, untilMs, length: length + 1, next: file };
      const rival = this.ends.get(positionKey(file));
      if (
        rival === undefined ||
        (rank! - rival.rank! || untilMs - rival.untilMs || end.length - rival.length) > 0
      )
        this.ends.set(positionKey(file), end);
    });
  }

  private endAt(key: string): ChainEnd {
    return (
      this.ends.get(key) ?? {
        key,
        rank: this.files.get(key)?.rank,
        untilMs: this.times.get(key) ?? 0,
        length: 0,
      }
    );
  }
}

function positionKey({ stream, after }: ArchivePosition): string {
  return fileKey({ stream, name: after });
}
