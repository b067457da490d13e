import { openProbe } from '../../../../protocol/net/index.js';

/**
 * An answer from a peer or the leader counts for this many ticks. VRRP's timeout is longer, so a host that is cut off
 * leaves the election before it would elect itself.
 */
const VALID_TICKS = 4;

interface Peer {
  readonly probe: ReturnType<typeof openProbe>;
  answeredTick: number;
}

/** Detects whether this host is cut off: it reaches neither a majority of the load balancers' hosts nor the leading master. */
export class Majority {
  private readonly askLeader: () => Promise<unknown>;
  private readonly peers: Map<string, Peer> = new Map();
  private ticks = 0;
  private leaderTick = -Infinity;
  private isAsking = false;

  constructor(askLeader: () => Promise<unknown>) {
    this.askLeader = askLeader;
  }

  /** Probes the other hosts. Returns false if this host is cut off. */
  tick(others: readonly string[]): boolean {
    this.ticks++;
    this.watch(others);
    const peers = [...this.peers.values()];
    for (const { probe } of peers) probe.send();
    const hadMajority = (withinTicks: number): boolean =>
      2 * (1 + peers.filter(({ answeredTick }) => this.ticks - answeredTick <= withinTicks).length) >
      1 + peers.length;
    if (!hadMajority(1) && !this.isAsking) {
      this.isAsking = true;
      void this.askLeader()
        .then(
          () => (this.leaderTick = this.ticks),
          () => {},
        )
        .finally(() => (this.isAsking = false));
    }
    return hadMajority(VALID_TICKS) || this.ticks - this.leaderTick <= VALID_TICKS;
  }

  close(): void {
    this.watch([]);
  }

  private watch(addresses: readonly string[]): void {
    for (const [address, { probe }] of this.peers) {
      if (addresses.includes(address)) continue;
      probe.close();
      this.peers.delete(address);
    }
    for (const address of addresses.filter((one) => !this.peers.has(one))) {
      const probe = openProbe({ address, router: false }, () => (peer.answeredTick = this.ticks));
      const peer: Peer = { probe, answeredTick: -Infinity };
      this.peers.set(address, peer);
    }
  }
}
