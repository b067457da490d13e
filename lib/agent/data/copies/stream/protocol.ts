// A primary talks to a copy over HTTPS, at /sets/ID/EPOCH. GET returns an Inventory. PUT has an Offer in a header, and the
// output of `btrfs send` as its body unless the copy has that snapshot already. A failure has its message as the body.
// POST renews the primary's lease. A POST to /sets/ID/EPOCH/announced/VERSION or .../sealed/VERSION is a ShutdownNotice.
import type { ShutdownNotice } from '../../../../workloads/leases/index.js';
import { SNAPSHOT_NAME } from '../store/snapshots.js';

export const OFFER_HEADER = 'tepui-offer';
/** The header of a lease renewal that says how far the copy is behind, in milliseconds by the primary's clock. */
export const LAG_HEADER = 'tepui-lag-ms';
/** A busy receiver sends `102 Processing` this often, so that silence means a broken connection. */
export const HEARTBEAT_MS = 2000;
export const SILENCE_MS = 15_000;
export const STATUS = { malformed: 400, refused: 403, unusableStream: 422, failed: 500 } as const;
const PATH = /^\/sets\/([\w-]+)\/(\d+)(?:\/(announced|sealed)\/(\d{1,16}))?$/;

export interface SnapshotInventory {
  /** The snapshots that the copy has. Each is a possible parent of an incremental stream. */
  readonly snapshots: readonly string[];
  /** The boot id of the copy's host. With `uptimeMs`, it gives the time of the answer on that host's clock. */
  readonly bootId: string;
  readonly uptimeMs: number;
}

export interface SnapshotOffer {
  readonly snapshot: string;
  readonly members: readonly string[];
  /** The snapshots that the other copies have. Keeping them lets the first transfers after a failover be incremental. */
  readonly keep: readonly string[];
  /** The boot id of the copy's host. With `uptimeMs`, it gives the time until which the snapshot has all writes. */
  readonly bootId: string;
  readonly uptimeMs: number;
}

export class TransferError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function formatOffer(offer: SnapshotOffer): string {
  return Buffer.from(JSON.stringify(offer)).toString('base64');
}

export function parseOffer(header: string): SnapshotOffer {
  const { snapshot, members, keep, bootId, uptimeMs } = JSON.parse(
    Buffer.from(header, 'base64').toString(),
  ) as SnapshotOffer;
  if (
    !isList([snapshot], SNAPSHOT_NAME) ||
    !isList(keep, SNAPSHOT_NAME) ||
    !isList(members) ||
    !Number.isFinite(uptimeMs)
  )
    throw new TransferError(STATUS.malformed, 'the offer of a snapshot is malformed');
  return { snapshot, members, keep, bootId, uptimeMs };
}

export function parseInventory(body: string): SnapshotInventory {
  const inventory = JSON.parse(body) as SnapshotInventory;
  if (!isList(inventory.snapshots, SNAPSHOT_NAME))
    throw new Error("the copy's list of snapshots is malformed");
  return inventory;
}

export function formatNoticePath(id: string, epoch: number, { version, isSealed }: ShutdownNotice): string {
  return `/sets/${id}/${epoch}/${isSealed ? 'sealed' : 'announced'}/${version}`;
}

/** Parses a request's path. The id is empty if the path is malformed. */
export function parsePath(path: string): { id: string; epoch: number; notice?: ShutdownNotice } {
  const [, id = '', epoch, stage, version] = PATH.exec(path) ?? [];
  const notice = { version: Number(version), isSealed: stage === 'sealed' };
  return { id, epoch: Number(epoch), ...(stage !== undefined && { notice }) };
}

function isList(value: unknown, pattern: RegExp = /^/): boolean {
  return Array.isArray(value) && value.every((one) => typeof one === 'string' && pattern.test(one));
}
