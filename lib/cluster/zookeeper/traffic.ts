import { XID } from '../../protocol/wire/zookeeper/index.js';

/** The minimum, average and maximum latency of requests, in milliseconds. */
export class Latency {
  private count = 0;
  private total = 0;
  private least = Infinity;
  private most = 0;

  get minMs(): number {
    return this.count === 0 ? 0 : this.least;
  }

  get maxMs(): number {
    return this.most;
  }

  get averageMs(): number {
    return this.count === 0 ? 0 : this.total / this.count;
  }

  record(tookMs: number, requests: number): void {
    this.count += requests;
    this.total += tookMs * requests;
    if (tookMs < this.least) this.least = tookMs;
    if (tookMs > this.most) this.most = tookMs;
  }

  reset(): void {
    this.count = 0;
    this.total = 0;
    this.least = Infinity;
    this.most = 0;
  }
}

/** The sizes of replies in bytes. As in ZooKeeper, -1 means that there was no reply yet. */
export class ReplySizes {
  last = -1;
  least = -1;
  most = -1;

  /** Records a batch of replies by the sizes of its newest, its smallest and its largest reply. */
  record(last: number, least: number, most: number): void {
    this.last = last;
    if (this.least < 0 || least < this.least) this.least = least;
    if (most > this.most) this.most = most;
  }

  reset(): void {
    this.last = -1;
    this.least = -1;
    this.most = -1;
  }
}

/** The traffic counters of the listener, or of one connection. */
export class Counters {
  /** The number of packets received: requests, connect requests and four-letter words. */
  received = 0;
  /** The number of packets sent: replies and events. */
  sent = 0;
  /** The number of failed logins. */
  authFailed = 0;
  readonly latency: Latency = new Latency();
  readonly sizes: ReplySizes = new ReplySizes();

  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.authFailed = 0;
    this.latency.reset();
    this.sizes.reset();
  }
}

/** The listener's totals that `srst` does not reset, since Prometheus needs counters that only grow. */
export class TrafficTotals {
  receivedBytes = 0;
  connectRequests = 0;
  /** The number of connections that their clients closed or lost without ending the session. */
  dropped = 0;
}

const LENGTH_BYTES = 4;
const ZXID_AT = 8;
const POW32 = 0x1_0000_0000;

/**
 * The request and reply statistics of one connection. To keep the cost per message at a few additions, the clock is
 * read only once for each socket read and each socket write. Replies keep the order of requests, so counting them is
 * enough to match each reply with the arrival time of its request.
 */
export class ConnectionTraffic {
  readonly counters: Counters = new Counters();
  private readonly listener: Counters;
  private asked = 0;
  private answered = 0;
  private noted = 0;
  /** A flat list of pairs, one for each socket read: the total number of requests so far, and the time of the read. */
  private arrivals: number[] = [];
  private oldest = 0;
  private lastRequest: number | null = null;
  private last: LastAnswer | null = null;

  constructor(listener: Counters) {
    this.listener = listener;
  }

  /** The op code of the newest request, or null if there was none since the counters were reset. */
  get lastOp(): number | null {
    return this.lastRequest;
  }

  get lastAnswer(): LastAnswer | null {
    return this.last;
  }

  get outstanding(): number {
    return this.asked - this.answered;
  }

  /** Counts a request with this op code. The connect request has the code 0. */
  request(op: number): void {
    this.asked++;
    this.lastRequest = op;
  }

  /** Counts a four-letter word. */
  word(): void {
    this.counters.received++;
    this.listener.received++;
  }

  /** Records the arrival time of the requests that were counted since the last call. */
  arrived(nowMs: number): void {
    const count = this.asked - this.noted;
    if (count === 0) return;
    this.noted = this.asked;
    this.counters.received += count;
    this.listener.received += count;
    this.arrivals.push(this.asked, nowMs);
  }

  /** Counts the replies and events in `bytes`, which are whole frames that are being sent now. */
  leaves(bytes: Buffer, nowMs: number): void {
    let packets = 0;
    let replies = 0;
    let newest = -1;
    let least = Infinity;
    let most = 0;
    let length = 0;
    let xid = this.last?.xid ?? -1;
    for (let at = 0; at < bytes.length; at += LENGTH_BYTES + length) {
      length = bytes.readInt32BE(at);
      packets++;
      const its = bytes.readInt32BE(at + LENGTH_BYTES);
      if (its === XID.notification) continue;
      if (its >= 0) xid = its;
      replies++;
      newest = at;
      if (length < least) least = length;
      if (length > most) most = length;
    }
    this.counters.sent += packets;
    this.listener.sent += packets;
    if (replies === 0) return;
    this.listener.sizes.record(bytes.readInt32BE(newest), least, most);
    // The first reply is always the connect response, which has no header. Its protocol version reads as the xid 0.
    const greeting = this.answered === 0 && replies === 1;
    const tookMs = this.took(replies, nowMs);
    const zxid = greeting ? 0 : readLong(bytes, newest + ZXID_AT);
    this.last = { xid, zxid, atMs: nowMs, tookMs };
  }

  reset(): void {
    this.counters.reset();
    this.lastRequest = null;
    this.last = null;
  }

  /**
   * Matches replies with the arrival times of their requests and records the latencies. Returns the latency of the
   * newest reply.
   */
  private took(replies: number, nowMs: number): number {
    const { arrivals } = this;
    let left = replies;
    let tookMs = 0;
    while (left > 0 && this.oldest < arrivals.length) {
      const until = arrivals[this.oldest]!;
      const count = Math.min(left, until - this.answered);
      tookMs = Math.max(0, Math.round(nowMs - arrivals[this.oldest + 1]!));
      this.counters.latency.record(tookMs, count);
      this.listener.latency.record(tookMs, count);
      this.answered += count;
      left -= count;
      if (this.answered === until) this.oldest += 2;
    }
    this.tidy();
    return tookMs;
  }

  private tidy(): void {
    if (this.oldest === this.arrivals.length) this.arrivals.length = 0;
    else if (this.oldest > 64 && this.oldest * 2 > this.arrivals.length) this.arrivals.splice(0, this.oldest);
    else return;
    this.oldest = 0;
  }
}

export interface LastAnswer {
  /** As in ZooKeeper, the xid of the last request that the client numbered itself, so not of a ping. -1 for none. */
  readonly xid: number;
  readonly zxid: number;
  /** The monotonic time at which the reply was sent. */
  readonly atMs: number;
  readonly tookMs: number;
}

function readLong(bytes: Buffer, at: number): number {
  return bytes.readInt32BE(at) * POW32 + bytes.readUInt32BE(at + 4);
}
