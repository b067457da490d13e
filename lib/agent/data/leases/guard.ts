import { RENEW_MS, grantEndMs } from '../../../workloads/leases/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { CopyConnection } from '../copies/stream/connection.js';
import { LAG_HEADER } from '../copies/stream/protocol.js';
import {
  hostClockMs,
  type GuardState,
  type HeldLease,
  type LeaseFiles,
} from '../../tasks/supervisor/lease-files.js';

/**
 * How long a renewal may take before its connection is replaced. After a partition, reconnecting beats TCP's
 * retransmissions.
 */
const ANSWER_MS = 2.5 * RENEW_MS;

interface Link {
  readonly connection: CopyConnection;
  /** When the pending request was sent, if there is one. */
  sentMs?: number | undefined;
}

/** Renews this host's leases on its volumes by asking their copies. It needs neither the agent nor a master. */
export class LeaseGuard {
  private readonly files: LeaseFiles;
  private readonly release: string;
  private readonly connect: (peer: api.CopyPeer) => CopyConnection;
  private readonly links: Map<string, Link> = new Map();
  private copiesUntilMs: GuardState['copiesUntilMs'];

  constructor(files: LeaseFiles, release: string, connect: (peer: api.CopyPeer) => CopyConnection) {
    this.files = files;
    this.release = release;
    this.connect = connect;
    this.copiesUntilMs = files.readGuard()?.copiesUntilMs ?? {};
  }

  /** Sends a renewal to each copy that has none pending, and publishes the results. Call it every `RENEW_MS`. */
  renewAll(leases: readonly HeldLease[]): void {
    const wanted = new Map(
      leases.flatMap((lease) =>
        lease.peers.map((peer) => [JSON.stringify([lease.id, peer]), { lease, peer }] as const),
      ),
    );
    for (const [key, { connection, sentMs = Infinity }] of this.links) {
      if (wanted.has(key) && hostClockMs() - sentMs < ANSWER_MS) continue;
      connection.close();
      this.links.delete(key);
    }
    for (const [key, { lease, peer }] of wanted) {
      const link: Link = this.links.get(key) ?? { connection: this.connect(peer) };
      this.links.set(key, link);
      if (link.sentMs === undefined) void this.renew(lease, peer.agent_id, link);
    }
    this.publish(Object.fromEntries(leases.map(({ id }) => [id, this.copiesUntilMs[id] ?? {}])));
  }

  private async renew({ id, epoch, copiedMs }: HeldLease, agentId: string, link: Link): Promise<void> {
    const sentMs = (link.sentMs = hostClockMs());
    const headers = copiedMs[agentId] === undefined ? {} : { [LAG_HEADER]: sentMs - copiedMs[agentId] };
    try {
      await link.connection.request({ method: 'POST', path: `/sets/${id}/${epoch}`, headers });
      this.publish({
        ...this.copiesUntilMs,
        [id]: { ...this.copiesUntilMs[id], [agentId]: grantEndMs(sentMs) },
      });
    } catch {
      // The error is not logged, because snapshot transfers take the same network path and report its faults.
    }
    link.sentMs = undefined;
  }

  private publish(copiesUntilMs: GuardState['copiesUntilMs']): void {
    this.copiesUntilMs = copiesUntilMs;
    this.files.writeGuard({ release: this.release, aliveMs: hostClockMs(), copiesUntilMs });
  }
}
