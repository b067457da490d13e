import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { MEGABYTE } from '../../../../base/primitives/index.js';
import { announceBulkWork, syncFileSystem } from '../../../../base/tools/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { Serial } from '../serial.js';
import { isReceivedSnapshot } from '../store/btrfs.js';
import { SUBVOLUME, comparePositions, parsePosition } from '../store/snapshots.js';
import { readJson, writeHint } from '../store/state.js';
import type { SetParts } from '../types.js';
import { startBtrfs } from './process.js';
import { STATUS, TransferError, type SnapshotInventory, type SnapshotOffer } from './protocol.js';

const RECEIPT = 'receipt.json';
/** A stream pauses for a space check after this many bytes, so that it cannot outrun the growth of the image. */
const SPACE_CHECK_BYTES = 16 * MEGABYTE;
const UPTIME_STEP_MS = 10;
/** The most queued requests. A request that the primary has given up stays queued while the disk hangs. */
const QUEUE_LIMIT = 16;

interface Receipt extends SnapshotOffer {
  /** The snapshot's time on the wall clock, for use after a reboot. */
  readonly wallMs: number;
}

/** Receives and stores the primary's snapshots on a copy. */
export class CopyReceiver {
  /** The name, volumes and time of the last snapshot that is complete and synced. */
  last: Receipt | undefined;
  private readonly parts: SetParts;
  private readonly open: () => Promise<void>;
  private readonly transfers: Serial = new Serial();
  private readonly hintFile: string;
  private current: AbortController | undefined;

  constructor(parts: SetParts, open: () => Promise<void>) {
    this.parts = parts;
    this.open = open;
    this.hintFile = path.join(parts.directory, 'contact.json');
  }

  get isBusy(): boolean {
    return this.current !== undefined;
  }

  /** Sets `last` from the snapshots on disk. Those from before this agent was last the primary do not count. */
  load(): void {
    const { snapshots, state } = this.parts;
    const { live, liveEpoch } = state.value;
    const stored = snapshots
      .list()
      .filter((name) => parsePosition(name).epoch >= liveEpoch + Number(live !== null))
      .map((name) => this.receiptOf(name))
      .find((receipt) => receipt !== undefined);
    const hint = readJson(this.hintFile) as Receipt | undefined;
    this.last = hint?.snapshot === stored?.snapshot ? hint : stored;
  }

  /**
   * Snapshots a demoted primary's files as if it had received them, so that it can be promoted again until a newer
   * snapshot arrives.
   */
  async keepOwn(live: string): Promise<void> {
    const { snapshots, state, clock, bootId, disk } = this.parts;
    const { liveEpoch: epoch, members } = state.value;
    const [newest] = snapshots.list();
    // The snapshot exists already if a crash interrupted the demotion after this step.
    if (newest !== undefined && parsePosition(newest).epoch === epoch && this.receiptOf(newest)) return;
    // Give the snapshot the previous one's time, since the new primary began to write at some unknown time after that.
    const wallMs = Math.min(
      clock.wallMs(),
      fs.statSync(newest === undefined ? live : snapshots.directoryOf(newest)).mtimeMs,
    );
    const sequence = newest === undefined ? 1 : parsePosition(newest).sequence + 1;
    const receipt: Receipt = {
      snapshot: await snapshots.take(live, { epoch, sequence }),
      members: members.map(({ name }) => name),
      keep: [],
      bootId,
      uptimeMs: uptimeMs() - (clock.wallMs() - wallMs),
      wallMs,
    };
    await fs.promises.writeFile(
      path.join(snapshots.directoryOf(receipt.snapshot), RECEIPT),
      JSON.stringify(receipt),
    );
    await syncFileSystem(disk.mount);
  }

  status(): api.CopySnapshot | undefined {
    const { last, parts } = this;
    if (last === undefined) return undefined;
    const hasRebooted = last.bootId !== parts.bootId;
    const ageMs = hasRebooted
      ? Math.max(parts.clock.wallMs() - last.wallMs, uptimeMs())
      : uptimeMs() - last.uptimeMs;
    return {
      ...parsePosition(last.snapshot),
      age_ms: Math.ceil(ageMs) + UPTIME_STEP_MS,
      age_is_estimate: hasRebooted,
    };
  }

  /** Returns the copy's snapshots and the time on its clock. Aborts any earlier transfer, which the primary has given up. */
  inventory(epoch: number): Promise<SnapshotInventory> {
    this.check(epoch);
    this.abort();
    this.checkQueue();
    return this.transfers.run(async () => {
      await this.parts.serial.run(this.open);
      return { snapshots: this.parts.snapshots.list(), bootId: this.parts.bootId, uptimeMs: uptimeMs() };
    });
  }

  /**
   * Receives the offered snapshot, and resolves once it is durable. If the copy has it already, only its time is
   * updated.
   */
  async accept(epoch: number, offer: SnapshotOffer, stream: Readable): Promise<void> {
    const { bootId, clock } = this.parts;
    this.check(epoch);
    const ageMs = uptimeMs() - offer.uptimeMs;
    if (offer.bootId !== bootId || parsePosition(offer.snapshot).epoch !== epoch)
      throw new TransferError(STATUS.refused, 'the offer of a snapshot is out of date');
    const receipt = {
      ...offer,
      uptimeMs: Math.min(offer.uptimeMs, uptimeMs()),
      wallMs: clock.wallMs() - ageMs,
    };
    if (offer.snapshot === this.last?.snapshot) {
      this.last = receipt;
      return writeHint(this.hintFile, receipt);
    }
    this.abort();
    this.checkQueue();
    const transfer = (this.current = new AbortController());
    const stored = this.transfers.run(() => this.store(receipt, stream, transfer));
    void this.transfers.run(async () => {
      await this.prune().catch((error: unknown) =>
        this.parts.logger.warn({ error: String(error) }, 'cannot delete old snapshots'),
      );
      if (this.current === transfer) this.current = undefined;
    });
    await stored;
  }

  abort(): void {
    this.current?.abort(new Error('the copy has given up the transfer'));
  }

  private receiptOf(name: string): Receipt | undefined {
    return readJson(path.join(this.parts.snapshots.directoryOf(name), RECEIPT)) as Receipt | undefined;
  }

  private checkQueue(): void {
    if (this.transfers.size >= QUEUE_LIMIT)
      throw new TransferError(
        STATUS.failed,
        `${QUEUE_LIMIT} earlier requests wait for the copy's disk; check that disk`,
      );
  }

  private check(epoch: number): void {
    const { epoch: known, plan, live } = this.parts.state.value;
    this.parts.closed.throwIfAborted();
    if (epoch !== known || epoch !== plan.epoch)
      throw new TransferError(
        STATUS.refused,
        `the copy is at epoch ${known}, and refuses a primary of epoch ${epoch}`,
      );
    if (live !== null)
      throw new TransferError(STATUS.refused, 'the former primary is still stopping its tasks');
  }

  private async store(receipt: Receipt, stream: Readable, transfer: AbortController): Promise<void> {
    const { snapshots, serial, disk, need } = this.parts;
    const position = parsePosition(receipt.snapshot);
    await serial.run(this.open);
    if (this.last !== undefined && comparePositions(position, parsePosition(this.last.snapshot)) <= 0)
      throw new TransferError(STATUS.refused, 'the copy has a newer snapshot');
    await disk.makeSpace(need());
    const incoming = snapshots.directoryOf(snapshots.makeDirectory('incoming'));
    await this.unpack(stream, incoming, transfer);
    if (fs.readdirSync(incoming).length !== 1 || !isReceivedSnapshot(path.join(incoming, SUBVOLUME)))
      throw new TransferError(STATUS.unusableStream, 'the stream is not one whole snapshot');
    await fs.promises.writeFile(path.join(incoming, RECEIPT), JSON.stringify(receipt), { flag: 'wx' });
    await syncFileSystem(incoming);
    await serial.run(async () => {
      this.check(position.epoch);
      await fs.promises.rename(incoming, snapshots.directoryOf(receipt.snapshot));
      await syncFileSystem(disk.mount);
      this.last = receipt;
    });
  }

  /**
   * Pipes the stream into `btrfs receive`. That tool accepts some truncated streams, so the request must also end
   * properly.
   */
  private async unpack(stream: Readable, directory: string, transfer: AbortController): Promise<void> {
    const { disk, need } = this.parts;
    const { signal } = transfer;
    signal.throwIfAborted();
    const receive = startBtrfs('receive', ['-e', '--chroot', directory]);
    receive.output.resume();
    const copy = async (): Promise<void> => {
      let [bytes, checkedBytes] = [0, 0];
      for await (const part of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
        if (signal.aborted) continue;
        if ((bytes += part.length) - checkedBytes >= SPACE_CHECK_BYTES) {
          announceBulkWork();
          if (bytes > need().mostBytes)
            throw new Error('the snapshot is far larger than the size of its volumes. Make them larger');
          await disk.makeSpace(need());
          checkedBytes = bytes;
        }
        await new Promise((resolve) => receive.input.write(part, resolve));
      }
      await finished(stream);
      receive.input.end();
    };
    const exit = async (): Promise<void> => {
      const failure = await receive.failure;
      signal.throwIfAborted();
      if (failure === null) return;
      if (!failure.includes('No space left')) throw new TransferError(STATUS.unusableStream, failure);
      // The file system filled up between two checks. One more check grows it, or throws an error that names the
      // shortage.
      await syncFileSystem(disk.mount);
      await disk.makeSpace(need());
      throw new TransferError(STATUS.failed, failure);
    };
    try {
      await new Promise((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error));
        Promise.all([copy(), exit()]).then(resolve, reject);
      });
    } finally {
      transfer.abort();
      await receive.stop();
    }
  }

  private prune(): Promise<void> {
    const { serial, snapshots, state, closed, disk, need } = this.parts;
    return serial.run(async () => {
      if (state.value.live !== null || closed.aborted) return;
      // A former primary keeps all snapshots until it receives one, since any may be the parent of the first stream.
      if (this.last === undefined || parsePosition(this.last.snapshot).epoch === state.value.liveEpoch)
        return snapshots.keepOnly(snapshots.list());
      const { snapshot, keep } = this.last;
      const spare = await disk.makeSpace(need()).then(
        () => keep,
        () => [],
      );
      await snapshots.keepOnly([snapshot, ...spare]);
    });
  }
}

/**
 * Returns the host's uptime. Unlike the agent's monotonic clock, it continues across agent restarts and while the host
 * is suspended.
 */
function uptimeMs(): number {
  return os.uptime() * 1000;
}
