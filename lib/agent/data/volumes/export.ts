import { TepuiError } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import { RELAY_CHUNK_BYTES, VOLUME_PART_BYTES, type api } from '../../../protocol/wire/index.js';
import { TreeReader } from '../../common/confined/index.js';
import type { VolumeMoment } from '../backups/moment.js';
import { packTar } from './tar.js';
import { copyFailure } from './waiting.js';
import { unlessAborted } from '../../common/abort.js';

type TarFormat = Pick<api.VolumeCall, 'sparse' | 'large_parts'>;

/** Streams a volume as a tar file. It keeps the last chunk, which the client may ask for again, and reads one ahead. */
export class VolumeExport {
  readonly moment: VolumeMoment | undefined;
  /** The reader of the volume's files. It is set before the first chunk. */
  private reader!: TreeReader;
  private readonly chunks: AsyncGenerator<Buffer>;
  private readonly exact: boolean;
  private readonly closed: AbortController = new AbortController();
  private last: Buffer = Buffer.alloc(0);
  private offset = 0;
  private next: Promise<IteratorResult<Buffer>>;

  constructor(source: string | VolumeMoment, exact: boolean, format: TarFormat = {}) {
    this.moment = typeof source === 'string' ? undefined : source;
    this.chunks = this.pack(source, format);
    this.exact = exact;
    this.next = this.fetch();
  }

  async read(offset: number, signal: AbortSignal): Promise<Partial<api.TransferReply>> {
    const next = offset === this.offset ? await unlessAborted(this.next, signal) : undefined;
    // Check the offset after the wait, during which a repeat of this call may have been answered.
    if (offset !== this.offset) {
      if (offset === this.offset - this.last.length) return { data: this.last, offset: this.offset };
      throw new TepuiError('COPY_LOST', `the export is at byte ${this.offset}, not ${offset}`);
    }
    if (next === undefined) return { offset };
    if (next.done === true)
      return { offset, done: true, warnings: this.reader.notes.lines(), digest: this.reader.digest };
    announceBulkWork();
    this.last = next.value;
    this.offset += this.last.length;
    this.next = this.fetch();
    return { data: this.last, offset: this.offset };
  }

  close(): void {
    this.closed.abort();
    this.chunks.return(undefined).catch(() => {});
    this.moment?.close();
  }

  private async *pack(source: string | VolumeMoment, format: TarFormat): AsyncGenerator<Buffer> {
    const directory = typeof source === 'string' ? source : await source.files;
    this.reader = new TreeReader(directory, { sparse: format.sparse === true, signal: this.closed.signal });
    yield* packTar(
      this.reader.entries(),
      format.large_parts === true ? VOLUME_PART_BYTES : RELAY_CHUNK_BYTES,
    );
  }

  private fetch(): Promise<IteratorResult<Buffer>> {
    const next = this.chunks
      .next()
      .then((result) => {
        this.moment?.check(this.reader);
        if (this.exact && this.reader.changed)
          throw new Error(`a process still writes to the volume: ${this.reader.notes.lines().join('; ')}`);
        if (this.exact && this.reader.isIncomplete)
          throw new Error(
            `the copy is incomplete: ${this.reader.notes.lines().join('; ')}; remove those attributes first`,
          );
        return result;
      })
      .catch((error: unknown) => Promise.reject(copyFailure(error)));
    // Avoid an unhandled rejection. The next `read` reports the error.
    next.catch(() => {});
    return next;
  }
}
