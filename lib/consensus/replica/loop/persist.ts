import { assert, type Clock, type NodeId, type Timing } from '../../../base/primitives/index.js';
import type { Persist } from '../../raft/index.js';
import type { InstalledState, LogPosition, RaftLog } from '../../storage/index.js';
import type { DiskStallWatch } from '../status/disk-stalls.js';

const NOBODY: ReadonlyMap<NodeId, LogPosition> = new Map();

export interface PersistHost {
  readonly log: RaftLog;
  readonly clock: Clock;
  readonly timing: Timing | undefined;
  readonly diskWatch: DiskStallWatch;
  /**
   * Called once the batch is durable, outside the turn that began the write. `installed` is the snapshot that the batch
   * named, if any.
   */
  readonly done: (installed: InstalledState | null) => void;
  readonly fatal: (error: unknown) => void;
}

/**
 * Writes Raft's entries and hard state to the log, one synced batch at a time. Whatever arrives during a write goes
 * into the next batch.
 */
export class Persister {
  private readonly host: PersistHost;
  private busy = false;
  /**
   * The log positions that peers have newly acknowledged. They are written with the next batch, and never cause a write
   * of their own.
   */
  private acknowledged = new Map<NodeId, LogPosition>();

  constructor(host: PersistHost) {
    this.host = host;
  }

  noteAcknowledged(peer: NodeId, point: LogPosition): void {
    this.acknowledged.set(peer, point);
  }

  write(batch: Persist, installed: InstalledState | null): void {
    assert(!this.busy, 'consensus handed out a write while one is in flight');
    this.busy = true;
    const acknowledged = this.takeAcknowledged();
    const { clock, timing, diskWatch } = this.host;
    const beganMs = clock.monotonicMs();
    diskWatch.writeBegan(beganMs);
    this.host.log.append(batch, acknowledged, installed).then(
      () => {
        timing?.observe(clock.monotonicMs() - beganMs);
        diskWatch.writeEnded();
        this.busy = false;
        this.host.done(installed);
      },
      (error: unknown) => this.host.fatal(error),
    );
  }

  private takeAcknowledged(): ReadonlyMap<NodeId, LogPosition> {
    const { acknowledged } = this;
    if (acknowledged.size === 0) return NOBODY;
    this.acknowledged = new Map();
    return acknowledged;
  }
}
