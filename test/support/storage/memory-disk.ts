import { MESSAGE_ARENA, TepuiError, assert, must } from '../../../lib/base/primitives/index.js';
import {
  SLOT_BYTES,
  type Disk,
  type DiskSource,
  type KvOptions,
  type SlotFile,
} from '../../../lib/consensus/storage/disk/disk.js';
import { FailureLatch, closedError } from '../../../lib/consensus/storage/directory/failure-latch.js';
import { BatchJournal } from './memory-journal.js';
import { scan } from '../../../lib/consensus/storage/disk/scan.js';
import { SortedBytes, copyOf } from './sorted-bytes.js';
import type {
  Kv,
  KvEntries,
  KvOperation,
  KvRange,
  KvSnapshot,
} from '../../../lib/consensus/storage/types.js';

/** The target of a write, by which tests delay it or make it fail, such as `kv raft` or `file identity.json`. */
export type DiskAction = `${'kv' | 'slots' | 'file'} ${string}`;

export interface MemoryDiskOptions {
  /** Called before a write takes effect; the write waits for the promise. Default: no wait. */
  readonly schedule?: (action: DiskAction) => Promise<void>;
  /** The free space that the disk reports. Default: 1 TiB. */
  readonly freeBytes?: number;
  /** How many batches of each database `journals` keeps, to simulate what LevelDB may lose or bring back. Default: none. */
  readonly keepBatches?: number;
}

interface Fault {
  readonly action: DiskAction;
  /** With `write`, nothing reaches the disk. With `sync`, the data is written, but the caller gets an error. */
  readonly kind: 'write' | 'sync';
  readonly error: Error;
}

/**
 * An in-memory data directory, which simulates power cuts and injected faults. A session is one process's view of it,
 * and `powerCut` ends the session. The disk holds every write that was reported to a session as done.
 */
export class MemoryDisk implements DiskSource {
  readonly databases: Map<string, SortedBytes> = new Map();
  readonly files: Map<string, Uint8Array> = new Map();
  /** The sizes of the preallocated files, whose content does not matter. */
  readonly allocated: Map<string, number> = new Map();
  /** The last synced content of each file that has unsynced writes. A power cut may revert the file to this. */
  readonly synced: Map<string, Uint8Array> = new Map();
  readonly locked: Set<string> = new Set();
  /** The last batches of each database; empty unless `keepBatches` is given. */
  readonly journals: Map<string, BatchJournal> = new Map();
  freeBytes: number;
  /** The value that sessions report as `unflushedBytes`: the space that opening the databases would briefly need. */
  unflushedBytes = 0;
  private readonly options: MemoryDiskOptions;
  private faults: Fault[] = [];
  private session: MemorySession | null = null;

  constructor(options: MemoryDiskOptions = {}) {
    this.options = options;
    this.freeBytes = options.freeBytes ?? 2 ** 40;
  }

  /** Begins a session; an earlier one is cut off as by `kill`. */
  attach(onFailure: (error: Error) => void): Disk {
    this.kill();
    this.session = new MemorySession(this, new FailureLatch(onFailure));
    return this.session;
  }

  /**
   * Simulates a power cut. Each pending write for which `lands` is true reaches the disk whole, and the others not at
   * all; none is reported. Unsynced writes to slots are likewise kept or undone. Nothing else is lost. By default no
   * write lands.
   */
  powerCut(lands: (action: DiskAction) => boolean = () => false): void {
    this.endSession(lands);
    for (const [name, bytes] of this.synced) if (!lands(`slots ${name}`)) this.files.set(name, bytes);
    this.synced.clear();
  }

  /** Simulates the death of the process while the host keeps running. No pending write lands, and all else is kept. */
  kill(): void {
    this.endSession(() => false);
  }

  private endSession(lands: (action: DiskAction) => boolean): void {
    const { session } = this;
    this.session = null;
    this.locked.clear();
    session?.powerCut(lands);
  }

  /** Makes the next write of `action` fail, once. */
  failNext(action: DiskAction, kind: 'write' | 'sync', error: Error = new Error('I/O error')): void {
    this.faults.push({ action, kind, error });
  }

  /** Removes the injected faults that no write has met yet, and returns their number. */
  forgetFaults(): number {
    return this.faults.splice(0).length;
  }

  takeFault(action: DiskAction): Fault | null {
    const at = this.faults.findIndex((fault) => fault.action === action);
    return at < 0 ? null : (this.faults.splice(at, 1)[0] ?? null);
  }

  scheduled(action: DiskAction): Promise<void> | undefined {
    return this.options.schedule?.(action);
  }

  /** Simulates damage by changing a database directly, outside any session. */
  tamper(database: string, operations: readonly KvOperation[]): void {
    must(this.databases.get(database), `no database ${database}`).apply(operations.map(copyOf));
  }

  /**
   * Simulates a damaged LevelDB log file by undoing `count` batches, but not the last `kept` batches after them. Unlike
   * `powerCut`, this loses synced writes. No session may be attached.
   */
  loseBatches(database: string, count: number, kept: number = 0): void {
    assert(this.session === null, `batches of ${database} cannot be lost while a process uses it`);
    const journal = must(this.journals.get(database), `no journal of ${database}: keepBatches is not set`);
    this.databases.set(database, journal.without(count, kept));
    this.journals.delete(database);
  }

  /** Applies a batch, and records it if `keepBatches` is set. The caller must not change the batch afterwards. */
  applyBatch(database: string, contents: SortedBytes, operations: readonly KvOperation[]): void {
    const { keepBatches = 0 } = this.options;
    if (keepBatches > 0) {
      const journal = this.journals.get(database) ?? new BatchJournal(contents.copy(), keepBatches);
      this.journals.set(database, journal);
      journal.record(operations);
    }
    contents.apply(operations);
  }

  /** Returns another disk with the same contents and nobody attached, for stale copies and wiped directories. */
  image(): MemoryDisk {
    const copy = new MemoryDisk(this.options);
    for (const [name, contents] of this.databases) copy.databases.set(name, contents.copy());
    for (const [name, bytes] of this.files) copy.files.set(name, bytes.slice());
    return copy;
  }
}

class MemorySession implements Disk {
  readonly where = 'memory';
  private readonly disk: MemoryDisk;
  private readonly latch: FailureLatch;
  private gone = false;
  private readonly inFlight = new Map<() => void, DiskAction>();

  constructor(disk: MemoryDisk, latch: FailureLatch) {
    this.disk = disk;
    this.latch = latch;
  }

  powerCut(lands: (action: DiskAction) => boolean): void {
    this.gone = true;
    for (const [effect, action] of this.inFlight) if (lands(action)) effect();
    this.inFlight.clear();
  }

  /** Throws if a write has failed or the power was cut. Calls on the session check this first. */
  check(): void {
    this.latch.check();
    assert(!this.gone, 'a session was used after its power cut: this process should be gone');
  }

  /** Makes one durable change. The promise never settles if the power is cut meanwhile. */
  async change(action: DiskAction, effect: () => void): Promise<void> {
    this.check();
    this.inFlight.set(effect, action);
    await this.disk.scheduled(action);
    if (this.gone) await new Promise<never>(() => undefined);
    this.inFlight.delete(effect);
    const fault = this.disk.takeFault(action);
    if (fault?.kind !== 'write') effect();
    if (fault !== null) throw this.latch.fail(`injected ${fault.kind} fault in ${action}`, fault.error);
  }

  write(name: string, contents: SortedBytes, operations: readonly KvOperation[]): Promise<void> {
    return this.change(`kv ${name}`, () => this.disk.applyBatch(name, contents, operations));
  }

  async openKv(name: string, options: KvOptions): Promise<Kv> {
    this.check();
    const { databases, locked } = this.disk;
    if (locked.has(name)) throw new TepuiError('FOLDER_IN_USE', `${name} is open already`);
    locked.add(name);
    const contents = databases.get(name) ?? new SortedBytes();
    databases.set(name, contents);
    return new MemoryKv(name, contents, this, options, () => locked.delete(name));
  }

  async listKv(): Promise<string[]> {
    this.check();
    return [...this.disk.databases.keys()].sort();
  }

  async removeKv(name: string): Promise<void> {
    await this.change(`kv ${name}`, () => {
      this.disk.databases.delete(name);
      this.disk.journals.delete(name);
    });
  }

  async setAsideKv(name: string): Promise<void> {
    await this.change(`kv ${name}`, () => {
      const { databases, journals } = this.disk;
      journals.delete(name);
      databases.set(`${name}-damaged`, must(databases.get(name), `no database ${name}`));
      databases.delete(name);
    });
  }

  async openSlots(name: string): Promise<SlotFile> {
    this.check();
    const { files, synced } = this.disk;
    const before = files.get(name);
    const whole = new Uint8Array(2 * SLOT_BYTES);
    if (before !== undefined) whole.set(before);
    files.set(name, whole);
    const half = (slot: number): Uint8Array =>
      (before ?? whole).slice(slot * SLOT_BYTES, (slot + 1) * SLOT_BYTES);
    return {
      found: before === undefined ? null : [half(0), half(1)],
      write: (slot, bytes, isSynced) => {
        const copy = bytes.slice();
        return this.change(`slots ${name}`, () => {
          if (isSynced) synced.delete(name);
          else if (!synced.has(name)) synced.set(name, whole.slice());
          whole.set(copy, slot * SLOT_BYTES);
        });
      },
      rest: () => Promise.resolve(),
      close: () => Promise.resolve(),
    };
  }

  async readFile(name: string): Promise<Uint8Array | null> {
    this.check();
    return this.disk.files.get(name)?.slice() ?? null;
  }

  async replaceFile(name: string, bytes: Uint8Array): Promise<void> {
    const copy = bytes.slice();
    await this.change(`file ${name}`, () => this.disk.files.set(name, copy));
  }

  async removeFile(name: string): Promise<void> {
    await this.change(`file ${name}`, () => {
      this.disk.files.delete(name);
      this.disk.allocated.delete(name);
    });
  }

  async allocate(name: string, sizeBytes: number): Promise<void> {
    await this.change(`file ${name}`, () => this.disk.allocated.set(name, sizeBytes));
  }

  async sizeOf(name: string): Promise<number> {
    this.check();
    return this.disk.allocated.get(name) ?? this.disk.files.get(name)?.length ?? 0;
  }

  async unflushedBytes(): Promise<number> {
    return this.disk.unflushedBytes;
  }

  async freeBytes(): Promise<number> {
    return this.disk.freeBytes;
  }

  pause(): Promise<void> {
    return Promise.resolve();
  }

  syncDirectory(): Promise<void> {
    this.check();
    return Promise.resolve();
  }
}

class MemoryKv implements Kv {
  private readonly name: string;
  private readonly contents: SortedBytes;
  private readonly session: MemorySession;
  private readonly options: KvOptions;
  private readonly onClose: () => void;
  private writing = false;
  private open = true;

  constructor(
    name: string,
    contents: SortedBytes,
    session: MemorySession,
    options: KvOptions,
    onClose: () => void,
  ) {
    this.name = name;
    this.contents = contents;
    this.session = session;
    this.options = options;
    this.onClose = onClose;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.check();
    const value = this.contents.get(key);
    return value === undefined ? undefined : MESSAGE_ARENA.copy(value);
  }

  async read(range: KvRange, limit: number, maxBytes: number): Promise<[Uint8Array, Uint8Array][]> {
    this.check();
    return this.contents.read(range, limit, maxBytes);
  }

  async *scan(range: KvRange, maxBytes: number): AsyncGenerator<KvEntries, void> {
    yield* scan(this.snapshot(), range, maxBytes);
  }

  async write(operations: Iterable<KvOperation>): Promise<void> {
    this.check();
    assert(!this.writing, () => `two batches in flight in ${this.name}`);
    this.writing = true;
    try {
      const batch: KvOperation[] = [];
      for (const operation of operations) batch.push(copyOf(operation));
      await this.session.write(this.name, this.contents, batch);
    } finally {
      this.writing = false;
    }
    this.options.onWriteMs?.(0);
  }

  snapshot(): KvSnapshot {
    this.check();
    const copy = this.contents.copy();
    return {
      get: (key) => {
        this.check();
        return copy.get(key)?.slice();
      },
      read: async (range, limit, maxBytes) => {
        this.check();
        return copy.read(range, limit, maxBytes);
      },
      close: () => Promise.resolve(),
    };
  }

  compact(): Promise<void> {
    this.check();
    return Promise.resolve();
  }

  markFullyRead(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    if (this.open) this.onClose();
    this.open = false;
    return Promise.resolve();
  }

  private check(): void {
    this.session.check();
    if (!this.open) throw closedError(this.name);
  }
}
