import { createHash } from 'node:crypto';
import { TepuiError, type ErrorCode } from '../../../lib/base/primitives/index.js';
import { FILE_PART_BYTES } from '../../../lib/protocol/files/index.js';
import { filesService, type api } from '../../../lib/protocol/wire/index.js';

const { readFile, writeFile } = filesService.methods;

type Request = api.ReadFileRequest | api.WriteFileRequest;

/** A test double of the masters' file store. Requests and replies are encoded, so that they can cross processes. */
export class FilesDouble {
  readonly stored: Map<string, Buffer> = new Map();
  readonly reads: api.ReadFileRequest[] = [];
  readonly writes: api.WriteFileRequest[] = [];
  /** Runs before each call. A test can replace it to delay the call, or to refuse it with an error code. */
  intercept: (request: Request) => ErrorCode | undefined | Promise<ErrorCode | undefined> = () => undefined;
  private readonly partial: Map<string, Buffer> = new Map();

  add(content: Buffer | string, kind: Partial<api.FileReference> = {}): api.FileReference {
    const bytes = Buffer.from(content);
    const sha256 = createHash('sha256').update(bytes).digest('hex');
    this.stored.set(sha256, bytes);
    return { sha256, size: bytes.length, directory: false, executable: false, ...kind };
  }

  textOf(file: api.FileReference | undefined): string | undefined {
    return this.stored.get(file?.sha256 ?? '')?.toString();
  }

  async serve(method: string, body: Uint8Array): Promise<Uint8Array> {
    if (method === readFile.name)
      return readFile.response.encode(await this.read(readFile.request.decode(body)));
    return writeFile.response.encode(await this.write(writeFile.request.decode(body)));
  }

  private async read(request: api.ReadFileRequest): Promise<api.ReadFileReply> {
    this.reads.push(request);
    await this.check(request);
    const bytes = this.stored.get(request.sha256);
    if (bytes === undefined) throw new TepuiError('FILE_MISSING', 'the store lacks the file');
    return { data: bytes.subarray(request.offset, request.offset + FILE_PART_BYTES) };
  }

  private async write(request: api.WriteFileRequest): Promise<api.WriteFileReply> {
    this.writes.push(request);
    await this.check(request);
    const { sha256, size, offset, data } = request;
    const before = this.partial.get(sha256) ?? Buffer.alloc(0);
    const bytes = offset === before.length ? Buffer.concat([before, data]) : before;
    this.partial.set(sha256, bytes);
    if (bytes.length < size) return { offset: bytes.length, complete: false };
    this.partial.delete(sha256);
    if (this.add(bytes).sha256 !== sha256) throw new TepuiError('INVALID_ARGUMENT', 'the checksum differs');
    return { offset: size, complete: true };
  }

  private async check(request: Request): Promise<void> {
    const code = await this.intercept(request);
    if (code !== undefined) throw new TepuiError(code, `the store says ${code}`);
  }
}
