import type { BlobOptions } from '../disk.js';
import { ahead } from '../scan.js';
import type { KvEntries, KvRange, KvSnapshot } from '../types.js';
import type { HeldFiles } from './files.js';
import { pointerIn, type Pointer } from './pointer.js';

type Entry = [key: Uint8Array, value: Uint8Array];
type Stored = Pick<KvSnapshot, 'get' | 'read'>;

export interface ReaderHost {
  readonly options: BlobOptions;
  /** Throws once the database is closed, or has failed. */
  check(): void;
  /** What to throw for this error of a file. */
  failure(error: unknown): unknown;
}

/** Puts values in the place of pointers. What is stored must be of the moment at which the files were taken hold of. */
export class BlobReader {
  private readonly files: HeldFiles;
  private readonly host: ReaderHost;

  constructor(files: HeldFiles, host: ReaderHost) {
    this.files = files;
    this.host = host;
  }

  get(stored: Stored, key: Uint8Array): Uint8Array | undefined {
    const found = stored.get(key);
    const pointer = found === undefined ? null : this.pointerOf([key, found]);
    if (pointer === null) return found;
    try {
      const file = this.files.fileOf(pointer);
      const value = Buffer.allocUnsafe(pointer.sizeBytes);
      file.readNow(pointer.at, value);
      return value;
    } catch (error) {
      throw this.host.failure(error);
    }
  }

  async read(stored: Stored, range: KvRange, limit: number, maxBytes: number): Promise<Entry[]> {
    // Pointers are small: LevelDB would give far more of them than there is room for their values.
    const most = Math.min(limit, 1 + Math.floor(maxBytes / this.host.options.leastBytes));
    const first = await this.groups([await stored.read(range, most, maxBytes)], maxBytes).next();
    return this.resolve(first.value ?? []);
  }

  /** The next values are read while these are taken in. */
  async *scan(scanned: AsyncIterable<KvEntries>, maxBytes: number): AsyncGenerator<KvEntries, void> {
    let reading: Promise<Entry[]> | null = null;
    for await (const group of this.groups(scanned, maxBytes)) {
      const before = reading;
      reading = ahead(this.resolve(group));
      if (before !== null) yield await before;
    }
    if (reading !== null) yield await reading;
  }

  /** All reads begin at once: one after the other, each would wait for a turn of a busy loop. */
  async resolve(entries: KvEntries): Promise<Entry[]> {
    this.host.check();
    const reads: Promise<void>[] = [];
    try {
      const resolved = entries.map((entry): Entry => {
        const pointer = this.pointerOf(entry);
        if (pointer === null) return [entry[0], entry[1]];
        const file = this.files.fileOf(pointer);
        const value = Buffer.allocUnsafe(pointer.sizeBytes);
        reads.push(ahead(file.read(pointer.at, value)));
        return [entry[0], value];
      });
      await Promise.all(reads);
      return resolved;
    } catch (error) {
      throw this.host.failure(error);
    }
  }

  release(): void {
    this.files.release();
  }

  /** Each ends with the entry that makes it as large as `maxBytes` once it is resolved. */
  private async *groups(
    steps: AsyncIterable<KvEntries> | KvEntries[],
    maxBytes: number,
  ): AsyncGenerator<KvEntries, void> {
    const group: KvEntries[number][] = [];
    let sizeBytes = 0;
    for await (const entries of steps) {
      for (const entry of entries) {
        group.push(entry);
        sizeBytes += entry[0].length + (this.pointerOf(entry)?.sizeBytes ?? entry[1].length);
        if (sizeBytes < maxBytes) continue;
        sizeBytes = 0;
        yield group.splice(0);
      }
    }
    if (group.length > 0) yield group;
  }

  private pointerOf([key, stored]: KvEntries[number]): Pointer | null {
    return pointerIn(this.host.options, key, stored);
  }
}
