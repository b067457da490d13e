// Records the failures and returns of masters. The Raft log has none, so each master notes what it sees, by its own
// clock.
import type { MemberId, TimerHandle } from '../../../base/primitives/index.js';
import { PUSH_TOPICS, type MasterContext } from '../../../cluster/master/index.js';
import { eventOf, type EventDescription, type TimelineEntry } from './event.js';

/** A lost connection is no failure if it comes back to the same process within this time. */
export const RECONNECT_MS = 2000;
/** Two masters note the same event at most this far apart. */
const SAME_EVENT_MS = 10_000;

type Peer = { readonly boot: number } & (
  | { readonly kind: 'connected' | 'unreachable' | 'stopped' }
  | { readonly kind: 'reconnecting'; readonly sinceMs: number; readonly timer: TimerHandle }
);

export class MasterEvents {
  private readonly context: Pick<MasterContext, 'replica' | 'clock' | 'timers'>;
  private readonly add: (event: TimelineEntry) => void;
  private readonly peers = new Map<MemberId, Peer>();

  constructor(context: MasterEvents['context'], add: (event: TimelineEntry) => void) {
    this.context = context;
    this.add = add;
  }

  /** Starts to watch the other masters, and returns a function that stops it. */
  start(): () => void {
    const forget = this.context.replica.listen({
      peerUp: ({ memberId, boot }) => this.connected(memberId, boot),
      peerDown: (id) => this.disconnected(id),
      push: (from, topic) => {
        if (topic === PUSH_TOPICS.stopping) this.stopped(from);
      },
    });
    return () => {
      forget();
      for (const peer of this.peers.values()) if (peer.kind === 'reconnecting') peer.timer.cancel();
    };
  }

  /** Tells the other masters that this one stops on request, so that they record no failure. */
  announceStop(): void {
    for (const id of this.peers.keys()) this.context.replica.push(id, PUSH_TOPICS.stopping, new Uint8Array());
  }

  private connected(id: MemberId, boot: number): void {
    const peer = this.peers.get(id);
    const hasRestarted = peer?.boot !== boot;
    if (peer?.kind === 'stopped' && !hasRestarted) return;
    if (peer?.kind === 'reconnecting') {
      peer.timer.cancel();
      if (hasRestarted) this.lost(id, peer.boot, peer.sinceMs);
    }
    if (peer !== undefined && (hasRestarted || peer.kind === 'unreachable'))
      this.record(id, boot, ['returned', hasRestarted ? 'after a restart' : 'without a restart']);
    this.peers.set(id, { kind: 'connected', boot });
  }

  private disconnected(id: MemberId): void {
    const peer = this.peers.get(id);
    if (peer?.kind !== 'connected') return;
    const sinceMs = this.context.clock.wallMs();
    const timer = this.context.timers.after(RECONNECT_MS, () => this.lost(id, peer.boot, sinceMs));
    this.peers.set(id, { kind: 'reconnecting', boot: peer.boot, sinceMs, timer });
  }

  private lost(id: MemberId, boot: number, sinceMs: number): void {
    const { replica } = this.context;
    // A master that was removed from the cluster has not failed.
    if (!replica.status().members.some((member) => member.id === id)) return void this.peers.delete(id);
    this.peers.set(id, { kind: 'unreachable', boot });
    const detail = `without announcing a stop; master ${replica.memberId} lost the connection`;
    this.record(id, boot, ['unreachable', detail, 'error'], sinceMs);
  }

  private stopped(id: MemberId): void {
    const peer = this.peers.get(id);
    if (peer?.kind !== 'connected') return;
    this.peers.set(id, { kind: 'stopped', boot: peer.boot });
    this.record(id, peer.boot, ['stopped', 'on request']);
  }

  private record(
    id: MemberId,
    boot: number,
    what: EventDescription,
    timeMs = this.context.clock.wallMs(),
  ): void {
    this.add({ ...eventOf({ kind: 'cluster', id, name: id }, what, timeMs, 0), boot });
  }
}

/** Keeps only the first of several masters' reports of one event. The events must be in order. */
export function withoutRepeatedReports(events: readonly TimelineEntry[]): TimelineEntry[] {
  const firstMs = new Map<string, number>();
  return events.filter(({ id, event, boot, timeMs }) => {
    if (boot === undefined) return true;
    const key = `${id} ${event} ${boot}`;
    if (timeMs - (firstMs.get(key) ?? -Infinity) < SAME_EVENT_MS) return false;
    firstMs.set(key, timeMs);
    return true;
  });
}
