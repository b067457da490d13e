import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { MEGABYTE } from '../../../../base/primitives/index.js';
import { announceBulkWork } from '../../../../base/tools/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { Serial } from '../serial.js';
import { hasChanged } from '../store/btrfs.js';
import { parsePosition } from '../store/snapshots.js';
import { readJson, writeHint } from '../store/state.js';
import type { SetParts } from '../types.js';
import { CopyConnection } from './connection.js';
import { startBtrfs, type StreamProcess } from './process.js';
import {
  OFFER_HEADER,
  STATUS,
  TransferError,
  formatOffer,
  parseInventory,
  type SnapshotOffer,
} from './protocol.js';

/** The average rate that retries of a failed transfer may use. It sets their delay, up to `LONGEST_WAIT_MS`. */
const RETRY_BYTES_PER_MS = (20 * MEGABYTE) / 1000;
const LONGEST_WAIT_MS = 300_000;
const BULK_BYTES = 16 * MEGABYTE;

interface Moment {
  readonly snapshot: string;
  readonly members: readonly string[];
  /** The monotonic time up to which the snapshot has all writes. */
  readonly atMs: number;
}

interface Target {
  readonly peer: api.CopyPeer;
  readonly connection: CopyConnection;
  readonly serial: Serial;
  pending: number;
  /** The snapshot being sent and its parent, which must not be deleted meanwhile. */
  pinned: readonly (string | undefined)[];
  acknowledged?: Moment;
  /** How many streams in a row the copy could not apply. After two, it gets a whole snapshot. */
  unusableStreams: number;
  retryAtMs: number;
  sentBytes: number;
  fault: string;
}

/** Reads the last snapshot that each copy has acknowledged, by agent id. */
export function readAcknowledged(directory: string): Map<string, string> {
  return new Map(readJson(acknowledgedFile(directory)) as [string, string][] | undefined);
}

function acknowledgedFile(directory: string): string {
  return path.join(directory, 'acknowledged.json');
}

/**
 * Takes snapshots on the primary and sends them to the copies, for one epoch. A slow copy does not hold up the others.
 */
export class CopySender {
  readonly epoch: number;
  private readonly parts: SetParts;
  private readonly live: string;
  private readonly targets: Map<string, Target> = new Map();
  private readonly bases: Map<string, string>;
  /** Orders the taking and the deletion of snapshots. */
  private readonly serial: Serial = new Serial();
  /** The snapshots of earlier epochs and processes. A copy that has not answered yet may need one as a parent. */
  private inherited: readonly string[];
  private newest: Moment | undefined;
  private sequence: number = 0;
  private isStopped: boolean = false;

  constructor(parts: SetParts, live: string) {
    this.parts = parts;
    this.live = live;
    this.epoch = parts.state.value.liveEpoch;
    this.bases = readAcknowledged(parts.directory);
    this.inherited = parts.snapshots.list();
  }

  setCopies(peers: readonly api.CopyPeer[]): void {
    for (const [id, { peer, connection }] of this.targets) {
      if (peers.some((one) => isDeepStrictEqual({ ...one }, { ...peer }))) continue;
      connection.close();
      this.targets.delete(id);
    }
    for (const peer of peers)
      if (!this.targets.has(peer.agent_id))
        this.targets.set(peer.agent_id, {
          peer,
          connection: new CopyConnection(peer, this.parts),
          serial: new Serial(),
          pending: 0,
          pinned: [],
          unusableStreams: 0,
          retryAtMs: 0,
          sentBytes: 0,
          fault: '',
        });
  }

  /** Starts a transfer to each copy that has none under way. They share one snapshot. */
  round(): void {
    const nowMs = this.parts.clock.monotonicMs();
    for (const target of this.targets.values())
      if (target.pending === 0 && nowMs >= target.retryAtMs) this.update(target, nowMs).catch(() => {});
  }

  /** Sends these agents all that was written before this call. Returns false if one is not yet a planned copy. */
  async flush(agentIds: readonly string[]): Promise<boolean> {
    const targets = agentIds.flatMap((id) => this.targets.get(id) ?? []);
    if (targets.length < agentIds.length) return false;
    await Promise.all(targets.map((target) => this.update(target, Infinity)));
    return true;
  }

  /** Frees the snapshots that only failing copies need. Those copies get a whole snapshot later. */
  giveUpSnapshots(): Promise<void> {
    return this.serial.run(() => {
      const failing = [...this.targets].filter(([, { fault }]) => fault !== '');
      for (const [id] of failing) this.bases.delete(id);
      if (failing.length > 0) this.inherited = [];
      if (failing.length === this.targets.size) this.newest = undefined;
      return this.prune();
    });
  }

  status(): Pick<api.CopySetStatus, 'snapshot' | 'copies'> {
    return {
      ...this.describe(this.newest),
      copies: [...this.targets].map(([id, { acknowledged, fault, sentBytes }]) => ({
        ...this.describe(acknowledged),
        agent_id: id,
        fault,
        sent_bytes: sentBytes,
      })),
    };
  }

  async stop(): Promise<void> {
    const serials = [...this.targets.values()].map(({ serial }) => serial);
    this.isStopped = true;
    this.setCopies([]);
    for (const serial of [...serials, this.serial]) await serial.run(() => {});
  }

  private describe(moment: Moment | undefined): { snapshot?: api.CopySnapshot } {
    if (moment === undefined) return {};
    const ageMs = Math.ceil(this.parts.clock.monotonicMs() - moment.atMs);
    return { snapshot: { ...parsePosition(moment.snapshot), age_ms: ageMs, age_is_estimate: false } };
  }

  private update(target: Target, sinceMs: number): Promise<void> {
    const { clock, logger, state } = this.parts;
    const fields = { set: state.value.plan.id, to: target.peer.agent_id };
    target.pending++;
    return target.serial.run(async () => {
      try {
        await this.transfer(target, sinceMs);
        target.fault = '';
        target.unusableStreams = 0;
      } catch (error) {
        if (target.fault === '' && !this.isStopped)
          logger.warn({ ...fields, error: String(error) }, 'cannot update a copy');
        target.fault = (error as Error).message;
        if (error instanceof TransferError && error.status === STATUS.unusableStream)
          target.unusableStreams++;
        if (target.pinned.length > 0)
          target.retryAtMs =
            clock.monotonicMs() + Math.min(target.sentBytes / RETRY_BYTES_PER_MS, LONGEST_WAIT_MS);
        throw error;
      } finally {
        target.pending--;
        target.pinned = [];
        this.serial
          .run(() => this.prune())
          .catch((error: unknown) =>
            logger.warn({ ...fields, error: String(error) }, 'cannot delete old snapshots'),
          );
      }
    });
  }

  private async transfer(target: Target, sinceMs: number): Promise<void> {
    const { clock, snapshots, directory } = this.parts;
    const inventory = parseInventory(await target.connection.request({ path: this.route }));
    const answeredMs = clock.monotonicMs();
    const { moment, parent } = await this.serial.run(async () => {
      const moment = await this.capture(sinceMs, inventory.snapshots);
      const parent = snapshots.list().find((name) => inventory.snapshots.includes(name));
      target.pinned = [moment.snapshot, parent];
      return { moment, parent };
    });
    const { snapshot, members, atMs } = moment;
    // The copy read its clock before `answeredMs`, so a delay can only make the snapshot seem older.
    const uptimeMs = inventory.uptimeMs + atMs - answeredMs;
    await this.offer(
      target,
      { snapshot, members, keep: this.commonSnapshots(), bootId: inventory.bootId, uptimeMs },
      parent,
    );
    target.acknowledged = moment;
    if (this.bases.get(target.peer.agent_id) === snapshot) return;
    this.bases.set(target.peer.agent_id, snapshot);
    await this.serial.run(() => writeHint(acknowledgedFile(directory), [...this.bases]));
  }

  private async offer(target: Target, offer: SnapshotOffer, parent: string | undefined): Promise<void> {
    const { snapshots } = this.parts;
    const options = { method: 'PUT', path: this.route, headers: { [OFFER_HEADER]: formatOffer(offer) } };
    if (parent === offer.snapshot) return void (await target.connection.request(options));
    const from =
      parent === undefined || target.unusableStreams >= 2 ? [] : ['-p', snapshots.subvolumeOf(parent)];
    let send: StreamProcess | undefined;
    target.sentBytes = 0;
    try {
      await target.connection.request(options, (request) => {
        request.flushHeaders();
        send = startBtrfs('send', [...from, snapshots.subvolumeOf(offer.snapshot)]);
        send.output
          .on('data', (part: Buffer) => {
            if ((target.sentBytes += part.length) >= BULK_BYTES) announceBulkWork();
          })
          .pipe(request, { end: false });
        // End the request only if `btrfs send` succeeded, since the copy takes the end as proof that the stream is
        // whole.
        void send.failure.then((failure) =>
          failure === null ? request.end() : request.destroy(new Error(failure)),
        );
      });
    } finally {
      await send?.stop();
    }
  }

  private async capture(sinceMs: number, ofCopy: readonly string[]): Promise<Moment> {
    const { clock, snapshots, state } = this.parts;
    const { newest, epoch, live } = this;
    // After a crash, a copy may have a snapshot that this agent has lost.
    const known = [...ofCopy, ...this.inherited]
      .filter((name) => name !== newest?.snapshot)
      .map(parsePosition);
    const highest = Math.max(
      0,
      ...known.filter((one) => one.epoch === epoch).map(({ sequence }) => sequence),
    );
    const [atMs, before] = [clock.monotonicMs(), state.value.members];
    if (newest !== undefined && parsePosition(newest.snapshot).sequence > highest) {
      if (newest.atMs >= sinceMs) return newest;
      const hasAll = isDeepStrictEqual(
        newest.members,
        before.map(({ name }) => name),
      );
      if (hasAll && !(await hasChanged(live, snapshots.subvolumeOf(newest.snapshot))))
        return (this.newest = { ...newest, atMs });
    }
    this.sequence = Math.max(this.sequence, highest) + 1;
    const snapshot = await snapshots.take(live, { epoch, sequence: this.sequence });
    // List only the volumes that neither joined nor left meanwhile. The snapshot may have only part of the others.
    const members = before.filter((member) => state.value.members.includes(member)).map(({ name }) => name);
    return (this.newest = { snapshot, members, atMs });
  }

  private get route(): string {
    return `/sets/${this.parts.state.value.plan.id}/${this.epoch}`;
  }

  private commonSnapshots(): string[] {
    return [...this.targets.keys()].flatMap((id) => this.bases.get(id) ?? []);
  }

  private async prune(): Promise<void> {
    if (this.isStopped) return;
    const targets = [...this.targets.values()];
    if (targets.every(({ acknowledged }) => acknowledged !== undefined)) this.inherited = [];
    const pinned = targets.flatMap((target) => target.pinned);
    await this.parts.snapshots.keepOnly([
      this.newest?.snapshot,
      ...this.commonSnapshots(),
      ...this.inherited,
      ...pinned,
    ]);
  }
}
