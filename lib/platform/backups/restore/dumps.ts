// Reads dumps from a repository at the pace of their clients.
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, type TimerHandle } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { nameSome } from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';
import { throwInvalidArgument, noBackupError, selectBackups } from './named.js';
import { backupView } from './status.js';

/**
 * The limits for reading dumps. Each reader is a restic process. A client whose reader was closed gets a new one, which
 * skips to the client's offset.
 */
const LIMITS = { readers: 4, idleMs: 60_000, chunkBytes: 512 << 10, callMs: 5_000 } as const;

interface Reader {
  readonly role: string;
  readonly id: string;
  readonly chunks: AsyncIterator<Buffer, undefined>;
  readonly closed: AbortController;
  /** How many bytes have been read from restic. */
  position: number;
  /** The offset that the client's next call will ask for. Null during a call. */
  next: number | null;
  timer?: TimerHandle;
}

export class DumpReaders {
  private readonly parts: BackupParts;
  private readonly readers: Set<Reader> = new Set();

  constructor(parts: BackupParts) {
    this.parts = parts;
  }

  async find(access: Access, choice: api.BackupChoice): Promise<api.Backup> {
    const dumps = (await selectBackups(this.parts, access, 'volume.export', choice)).flatMap(
      ({ role, names, backups }) =>
        backups
          .filter(({ kind, name }) => kind === 'dump' && names.includes(name))
          .map((one) => backupView(one, role)),
    );
    const exact =
      choice.backup_id === '' ? undefined : dumps.find(({ id }) => id.startsWith(choice.backup_id));
    if (exact !== undefined) return exact;
    const [newest] = dumps;
    if (newest === undefined) throw noBackupError(choice, 'dump');
    if (dumps.some(({ role }) => role !== newest.role))
      throwInvalidArgument(`several roles have dumps of ${choice.name}; add --role`);
    if (dumps.some(({ name }) => name !== newest.name))
      throwInvalidArgument(
        `several volumes have dumps; name one of ${nameSome(dumps.map(({ name }) => name))}`,
      );
    return newest;
  }

  async read(access: Access, { role, id, offset }: api.ReadDumpRequest): Promise<api.DumpChunk> {
    if (role === '' || !/^[\da-f]{64}$/.test(id))
      throwInvalidArgument("give the role and the id of FindDump's reply");
    if (!access.allows('volume.export', { role })) access.check('volume.export', { role });
    const reader =
      [...this.readers].find((one) => one.role === role && one.id === id && one.next === offset) ??
      this.open(access, role, id);
    reader.next = null;
    reader.timer?.cancel();
    reader.timer = this.parts.timers.after(LIMITS.idleMs, () => this.close(reader));
    try {
      const chunk = await this.take(reader, offset);
      reader.next = offset + chunk.data.length;
      if (chunk.last) this.close(reader);
      return chunk;
    } catch (error) {
      this.close(reader);
      throw error;
    }
  }

  private async take(reader: Reader, offset: number): Promise<api.DumpChunk> {
    const { clock } = this.parts;
    const untilMs = clock.monotonicMs() + LIMITS.callMs;
    const pieces: Buffer[] = [];
    while (reader.position < offset + LIMITS.chunkBytes && clock.monotonicMs() < untilMs) {
      const { value } = await reader.chunks.next();
      if (value === undefined) return { data: Buffer.concat(pieces), last: true };
      if (reader.position + value.length > offset)
        pieces.push(value.subarray(Math.max(0, offset - reader.position)));
      reader.position += value.length;
    }
    return { data: Buffer.concat(pieces), last: false };
  }

  private open(access: Access, role: string, id: string): Reader {
    access.check('volume.export', { role, id });
    if (this.readers.size >= LIMITS.readers)
      throw new TepuiError(
        'OVERLOADED',
        `this master is reading ${LIMITS.readers} dumps; try again in a minute`,
      );
    const closed = new AbortController();
    const { signal } = closed;
    const output = new PassThrough().on('error', () => {});
    // End the output only after restic has succeeded, since only its exit code says that the dump is whole.
    this.parts.repositories
      .open(role, signal)
      .then((repository) =>
        repository.run(['dump', '--no-lock', '--', id, '/dump'], {
          read: (stdout) => pipeline(stdout, output, { end: false, signal }),
        }),
      )
      .then(
        () => output.end(),
        (error: Error) => output.destroy(error),
      );
    const reader: Reader = {
      role,
      id,
      chunks: output[Symbol.asyncIterator](),
      closed,
      position: 0,
      next: null,
    };
    this.readers.add(reader);
    return reader;
  }

  private close(reader: Reader): void {
    this.readers.delete(reader);
    reader.timer?.cancel();
    reader.closed.abort(
      new TepuiError('BACKUP_FAILED', 'the repository has sent nothing for a minute; check its server'),
    );
  }
}
