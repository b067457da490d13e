import { leaseOffset, type PortLease } from '../../chaos/cluster/ports.js';

/** Leases a `--port-offset` for the calling suite. Call the returned function in hooks and tests to get it. */
export function suiteOffset(masters: number, agents: number = 0): () => number {
  let lease: PortLease | undefined;
  before(async () => {
    lease = await leaseOffset(masters, agents);
  });
  after(() => lease?.release());
  return () => lease!.start;
}
