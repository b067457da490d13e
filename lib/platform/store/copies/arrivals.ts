import { TepuiError, type Clock } from '../../../base/primitives/index.js';
import type { FileContent } from '../../../protocol/files/index.js';
import { SOFTWARE_CHECKSUM } from '../../../protocol/wire/index.js';
import { partialName, type IncomingFile, type StoreDisk } from './disk.js';

/** An interrupted transfer can be continued for this long, and counts against the limits meanwhile. */
export const ABANDONED_MS = 600_000;

export interface FilePart {
  readonly sha256: string;
  readonly size: number;
  readonly offset: number;
  readonly data: Uint8Array;
}

export function checkPart({ sha256, size, offset, data }: FilePart, partBytes: number): void {
  if (!SOFTWARE_CHECKSUM.test(sha256))
    throw new TepuiError('INVALID_ARGUMENT', 'sha256 must be 64 hexadecimal digits, in lower case');
  if (data.length > partBytes || offset + data.length > size)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `a part must have at most ${partBytes} bytes and end within the file's ${size}, but this has ${data.length} at offset ${offset}`,
    );
}

/** One sender's transfer of a file to this master. It can be read meanwhile: `read` waits for the bytes that this sender sends. */
export class Arrival implements IncomingFile, FileContent {
  readonly sha256: string;
  readonly size: number;
  readonly sender: string | null;
  /** The bytes stored so far. The count reaches `size` only once the file is verified and in place. */
  stored = 0;
  touchedMs = 0;
  private readonly disk: StoreDisk;
  private lastWrite: Promise<unknown> = Promise.resolve();
  private waiting: ((added: Uint8Array | null) => void)[] = [];
  private hasEnded = false;

  constructor({ sha256, size, sender }: IncomingFile, disk: StoreDisk) {
    this.sha256 = sha256;
    this.size = size;
    this.sender = sender;
    this.disk = disk;
  }

  append(offset: number, data: Uint8Array): Promise<void> {
    const written = this.lastWrite.then(async () => {
      if (this.hasEnded && this.stored < this.size) throw interrupted();
      const before = this.stored;
      if (before < this.size) this.stored = await this.disk.append(this, offset, data);
      this.wake(offset === before && this.stored === before + data.length ? data : null);
    });
    this.lastWrite = written.catch(() => this.end());
    return written;
  }

  async read(offset: number): Promise<Uint8Array> {
    while (this.stored <= offset && this.stored < this.size && !this.hasEnded) {
      const isNext = this.stored === offset;
      const added = await new Promise<Uint8Array | null>((resolve) => this.waiting.push(resolve));
      // A reader that keeps up with the sender gets the part from memory.
      if (isNext && added !== null && added.length > 0) return added;
    }
    const isPartial = this.stored < this.size;
    const part =
      isPartial && !this.hasEnded ? await this.disk.read(partialName(this), offset, this.stored) : null;
    if (part !== null) return part;
    // Wait for the write of the last part, which may just have renamed the file.
    await this.lastWrite;
    const whole = this.stored === this.size ? await this.disk.read(this.sha256, offset, this.size) : null;
    if (whole === null) throw interrupted();
    return whole;
  }

  end(): void {
    this.hasEnded = true;
    this.wake(null);
  }

  private wake(added: Uint8Array | null): void {
    for (const resolve of this.waiting.splice(0)) resolve(added);
  }
}

function interrupted(): TepuiError {
  return new TepuiError('UNREACHABLE', 'the transfer of the file was interrupted; send it again');
}

/** The transfers of files to this master that are under way. An upload stays here until its file has a record. */
export class Arrivals {
  private readonly disk: StoreDisk;
  private readonly clock: Clock;
  /** The transfers, by the name of their partial file. */
  private readonly open: Map<string, Arrival> = new Map();

  constructor(disk: StoreDisk, clock: Clock) {
    this.disk = disk;
    this.clock = clock;
  }

  find(delivery: IncomingFile): Arrival | undefined {
    return this.open.get(partialName(delivery));
  }

  list(): Arrival[] {
    return [...this.open.values()];
  }

  /** Whether a transfer is writing the partial file of this name, or is for the file with this checksum. */
  uses(name: string): boolean {
    return this.open.has(name) || this.list().some(({ sha256 }) => sha256 === name);
  }

  /** Adds a part, and begins the transfer if it is new. A failure ends the transfer. */
  async append(delivery: IncomingFile, offset: number, data: Uint8Array): Promise<Arrival> {
    const arrival = this.find(delivery) ?? new Arrival(delivery, this.disk);
    this.open.set(partialName(delivery), arrival);
    arrival.touchedMs = this.clock.monotonicMs();
    await arrival.append(offset, data).catch((error: unknown) => {
      this.close(arrival);
      throw error;
    });
    return arrival;
  }

  close(arrival: Arrival): void {
    if (this.find(arrival) === arrival) this.open.delete(partialName(arrival));
    arrival.end();
  }

  async dropAbandoned(): Promise<void> {
    for (const [name, arrival] of this.open) {
      if (this.clock.monotonicMs() - arrival.touchedMs < ABANDONED_MS) continue;
      this.close(arrival);
      await this.disk.remove(name);
    }
  }
}
