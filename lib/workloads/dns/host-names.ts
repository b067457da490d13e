import { lookup } from 'node:dns/promises';

const KEEP_MS = 30_000;

/**
 * Returns a caching resolver for the host names of masters and agents. It runs one lookup at a time, because each takes
 * a thread of the pool that also syncs the Raft log.
 */
export function hostNameResolver(): (host: string) => Promise<readonly string[]> {
  const known = new Map<string, Promise<readonly string[]>>();
  let last: Promise<unknown> = Promise.resolve();
  return (host) => {
    const kept = known.get(host);
    if (kept !== undefined) return kept;
    const found = last
      .then(() => lookup(host, { all: true }))
      .then(
        (all) => all.map(({ address }) => address),
        () => [],
      )
      .finally(() => setTimeout(() => known.delete(host), KEEP_MS).unref());
    last = found;
    known.set(host, found);
    return found;
  };
}
