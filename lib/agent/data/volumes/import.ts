import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { TepuiError } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import { syncFileSystem } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { TreeReader, TreeWriter, removeTree } from '../../common/confined/index.js';
import { unpackTar } from './tar.js';
import { copyFailure } from './waiting.js';
import { unlessAborted } from '../../common/abort.js';

const BUFFER_BYTES = 256 << 10;

export interface VolumeImportOptions extends Pick<api.VolumeCall, 'exact' | 'privileged'> {
  readonly maxBytes: number;
}

/** Unpacks one tar file into a staging directory beside its volume. */
export class VolumeImport {
  readonly staging: string;
  state: 'receiving' | 'ended' | 'staged' | 'committed' = 'receiving';
  offset = 0;
  private readonly input: PassThrough = new PassThrough({ highWaterMark: BUFFER_BYTES });
  private readonly writer: TreeWriter;
  private readonly closed: AbortController = new AbortController();
  private readonly work: Promise<void>;
  private failure: TepuiError | null = null;
  private digest = '';
  private privileged: boolean;

  constructor(staging: string, { exact, privileged, maxBytes }: VolumeImportOptions) {
    this.privileged = privileged;
    this.staging = staging;
    this.writer = new TreeWriter(staging, {
      exact,
      maxBytes,
      keepsPrivileges: () => exact || this.privileged,
    });
    this.work = this.stage().catch(async (error: unknown) => {
      this.failure = copyFailure(error);
      this.closed.abort();
      // Delete the files at once, since they may have filled the disk.
      await removeTree(staging).catch(() => {});
    });
  }

  async write(call: api.VolumeCall, signal: AbortSignal): Promise<Partial<api.TransferReply>> {
    announceBulkWork();
    if (this.input.writableNeedDrain)
      await once(this.input, 'drain', { signal: AbortSignal.any([signal, this.closed.signal]) }).catch(
        () => {},
      );
    if (this.state === 'receiving' && call.offset === this.offset && !this.input.writableNeedDrain) {
      // The import stays privileged only if every chunk's caller is, since anyone with the transfer's id can add to the
      // archive.
      this.privileged &&= call.privileged;
      this.offset += call.data.length;
      this.input.write(Buffer.from(call.data));
      if (call.last) {
        [this.state, this.digest] = ['ended', call.digest];
        this.input.end();
      }
    }
    if (this.state === 'ended') await unlessAborted(this.work, signal);
    if (this.failure !== null) throw this.failure;
    const done = this.state === 'staged' || this.state === 'committed';
    return { offset: this.offset, done, warnings: done ? this.writer.notes.lines() : [] };
  }

  /** Stops the import and deletes its files, unless they have been moved into the volume. */
  async close(): Promise<void> {
    this.closed.abort();
    this.input.destroy();
    await this.work;
    await removeTree(this.staging);
  }

  private async stage(): Promise<void> {
    await this.writer.write(unpackTar(this.input, (text, path) => this.writer.notes.add(text, path)));
    // One flush of the file system costs far less than one for each file.
    await syncFileSystem(this.staging, this.closed.signal);
    if (this.digest !== '' && this.digest !== (await this.readAgain()))
      throw new Error('the copy differs from the original');
    this.state = 'staged';
  }

  private async readAgain(): Promise<string> {
    const reader = new TreeReader(this.staging);
    for await (const entry of reader.entries())
      if (entry.type === 'file') for await (const _ of entry.data) this.closed.signal.throwIfAborted();
    return reader.digest;
  }
}
