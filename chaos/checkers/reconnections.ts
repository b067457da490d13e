import { evidenceOf } from '../history/evidence.js';
import type { HistoryEvent } from '../history/history.js';
import { faultsOf } from '../history/windows.js';

/**
 * Counts how often a running replica of the user's program reconnected after a fault. A framework does so by subscribing
 * again, and any other program by replacing a closed connection. Each replica counts at most once for each fault, since
 * some clients open a connection for every call. The first connections of a restarted process do not count.
 */
export function countReconnections(events: readonly HistoryEvent[]): number {
  const own = evidenceOf(events, 'replica').toSorted((a, b) => a.atNs - b.atNs);
  const isFramework = own.some(({ event }) => event.kind === 'subscribed');
  const faults = faultsOf(events);
  /** For each replica: `subscription` if its process has had one, and the protocols of which it has lost a connection. */
  const had = new Map<string, Set<string>>();
  const reconnections = new Set<string>();
  for (const { replica, atNs, event } of own) {
    if (event.kind === 'started' || !had.has(replica)) had.set(replica, new Set());
    const before = had.get(replica)!;
    const isAgain = isFramework
      ? event.kind === 'subscribed' && before.has('subscription')
      : event.kind === 'connected' && before.delete(event.protocol);
    if (event.kind === 'subscribed') before.add('subscription');
    if (event.kind === 'disconnected') before.add(event.protocol);
    const fault = isAgain ? faults.findLast(({ beginNs }) => beginNs <= atNs) : undefined;
    if (fault !== undefined) reconnections.add(`${replica} ${fault.number}`);
  }
  return reconnections.size;
}
