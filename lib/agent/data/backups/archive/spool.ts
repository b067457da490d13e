// The spool is the directory in which a task hands its database log to the agent. The task can change it at any moment.
import fs from 'node:fs';
import { pipeline } from 'node:stream/promises';
import {
  ARCHIVE_WORD,
  parseSpoolName,
  type ArchivedFile,
  type BasePosition,
} from '../../../../workloads/restic/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import {
  addEntry,
  openConfined,
  readAt,
  removeFile,
  statEntry,
  type OpenFile,
} from '../../../common/confined/index.js';

const LIMITS = { stateBytes: 4096, problemChars: 300, entries: 100_000, fileBytes: 256 * 2 ** 20 } as const;
const ON_FILE = 'on';

export interface SpooledFile extends ArchivedFile {
  readonly entry: string;
}

export class Spool {
  private readonly volume: string;
  private readonly name: string;

  constructor(volumeDirectory: string, name: string) {
    this.volume = volumeDirectory;
    this.name = name;
  }

  /**
   * Creates or deletes the file `on`, which tells the task whether its spool is archived. The task itself creates the
   * spool.
   */
  announce(isOn: boolean): void {
    if (this.isOn() === isOn) return;
    if (!isOn) removeFile(this.volume, `${this.name}/${ON_FILE}`);
    else if (statEntry(this.volume, this.name)?.isDirectory())
      addEntry(this.volume, `${this.name}/${ON_FILE}`, 'file');
  }

  /** Reads the task's state.json. Returns undefined if it is missing or invalid, or has expired by `validAtMs`. */
  readState(validAtMs: number = 0): api.ArchiveState | undefined {
    const file = this.open('state.json');
    if (file === null) return undefined;
    try {
      const {
        stream,
        after,
        base = 'first',
        untilMs,
        expiresMs,
        problem,
      } = JSON.parse(readAt(file, 0, LIMITS.stateBytes).toString()) as Record<string, unknown>;
      if (!isWord(stream) || !isWord(after) || !isWord(base)) return undefined;
      if (typeof expiresMs === 'number' && expiresMs < validAtMs) return undefined;
      return {
        stream,
        after,
        base,
        until_ms: Number.isSafeInteger(untilMs) ? Math.max(0, untilMs as number) : 0,
        problem:
          typeof problem === 'string'
            ? problem.replaceAll(/\p{Cc}/gu, ' ').slice(0, LIMITS.problemChars)
            : '',
      };
    } catch {
      return undefined;
    } finally {
      fs.closeSync(file.fd);
    }
  }

  /**
   * Notes the position in the database's log before a backup copies the volume. Call the result after the copy: it
   * returns that position, or undefined if the log is not archived or the database was replaced meanwhile.
   */
  watchPosition(nowMs: number): () => BasePosition | undefined {
    const before = this.isOn() ? this.readState(nowMs) : undefined;
    if (before === undefined) return () => undefined;
    return () => {
      const now = this.readState();
      const isSame = now?.stream === before.stream && now.base === before.base;
      return isSame ? { directory: this.name, stream: before.stream, after: before.after } : undefined;
    };
  }

  /** Returns the spooled files, oldest first. */
  async list(): Promise<SpooledFile[]> {
    const directory = this.open('');
    if (directory === null) return [];
    const files: SpooledFile[] = [];
    try {
      let count = 0;
      for await (const entry of await fs.promises.opendir(directory.handle)) {
        const file = entry.isFile() ? parseSpoolName(entry.name) : null;
        if (file !== null) files.push({ ...file, entry: entry.name });
        if (++count >= LIMITS.entries) break;
      }
    } finally {
      fs.closeSync(directory.fd);
    }
    return files.sort((a, b) => a.untilMs - b.untilMs || (a.entry < b.entry ? -1 : 1));
  }

  writtenMs({ entry }: SpooledFile): number | undefined {
    return statEntry(this.volume, `${this.name}/${entry}`)?.mtimeMs;
  }

  /** Copies a spooled file to `target`, and resolves with its size. */
  async copy({ entry }: SpooledFile, target: string): Promise<number> {
    const file = this.open(entry);
    if (file === null) throw new Error(`${this.name}/${entry} cannot be read. Check the task that writes it`);
    const { fd, stats } = file;
    if (stats.size > LIMITS.fileBytes) {
      fs.closeSync(fd);
      throw new Error(
        `${this.name}/${entry} has more than ${LIMITS.fileBytes / 2 ** 20} MB. Spool smaller files`,
      );
    }
    await pipeline(
      fs.createReadStream('', { fd, end: stats.size }),
      fs.createWriteStream(target, { mode: 0o600 }),
    );
    return stats.size;
  }

  remove({ entry }: SpooledFile): void {
    removeFile(this.volume, `${this.name}/${entry}`);
  }

  private isOn(): boolean {
    return statEntry(this.volume, `${this.name}/${ON_FILE}`) !== undefined;
  }

  private open(entry: string): OpenFile | null {
    if (statEntry(this.volume, this.name)?.isDirectory() !== true) return null;
    return openConfined(
      { directory: fs.realpathSync.native(this.volume), volumes: [] },
      `${this.name}/${entry}`,
    );
  }
}

function isWord(value: unknown): value is string {
  return typeof value === 'string' && ARCHIVE_WORD.test(value);
}
