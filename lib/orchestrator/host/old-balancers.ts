import { utf8Decode, utf8Encode, type TimerHandle, type Timers } from '../../base/index.js';
import { PUSH_TOPICS } from '../../master/index.js';
import type { Replica } from '../../replica/index.js';

const REPEAT_MS = 2000;
const FORGET_MS = 7000;
const MOST_NAMED = 5;
/** A master below it takes no rules, and does not know the topic. */
const RULES_LEVEL = 15;

/** The load balancers of release 0.3.0 or older that are connected to any master. They know no rules of routes. */
export class OldBalancers {
  private readonly replica: Replica;
  private readonly timers: Timers;
  private readonly own: Set<{ readonly address: string }> = new Set();
  /** By master. */
  private readonly reported: Map<string, { addresses: string[]; expiry: TimerHandle }> = new Map();
  private repeat: TimerHandle | null = null;

  constructor(replica: Replica, timers: Timers) {
    this.replica = replica;
    this.timers = timers;
  }

  /** The first few. */
  addresses(): string[] {
    const others = [...this.reported.values()].flatMap((one) => one.addresses);
    return [...new Set([...this.ownAddresses(), ...others])].slice(0, MOST_NAMED);
  }

  /** Returns its removal. */
  add(address: string): () => void {
    const entry = { address };
    this.own.add(entry);
    this.report();
    return () => {
      this.own.delete(entry);
      this.report();
    };
  }

  pushed(from: string, topic: number, body: Uint8Array): void {
    if (topic !== PUSH_TOPICS.oldBalancers) return;
    this.reported.get(from)?.expiry.cancel();
    const expiry = this.timers.after(FORGET_MS, () => this.reported.delete(from));
    this.reported.set(from, { addresses: JSON.parse(utf8Decode(body)) as string[], expiry });
  }

  private ownAddresses(): string[] {
    return [...this.own].slice(0, MOST_NAMED).map(({ address }) => address);
  }

  private report(): void {
    const { replica } = this;
    this.repeat?.cancel();
    this.repeat = this.own.size === 0 ? null : this.timers.after(REPEAT_MS, () => this.report());
    if (!replica.allKnow(RULES_LEVEL)) return;
    const body = utf8Encode(JSON.stringify(this.ownAddresses()));
    for (const { member } of replica.machine.cluster.members())
      if (member !== replica.memberId) replica.push(member, PUSH_TOPICS.oldBalancers, body);
  }
}
