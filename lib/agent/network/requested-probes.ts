import { isIP, isIPv4 } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { TepuiError, type Clock } from '../../base/primitives/index.js';
import { openProbe } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';

/** How often a probe is sent. Counting tries instead of time keeps a stall of this process from looking like silence. */
const TRIES = 12;
const TRY_MS = 150;
const ADDRESSES_KEPT = 256;

/** Probes other hosts for the leader, and remembers when each last answered. */
export class RequestedProbes {
  private readonly clock: Clock;
  /** The monotonic time at which each address last answered, the oldest first. */
  private readonly answeredMs: Map<string, number> = new Map();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  async serve({ address, router }: api.ProbeCall): Promise<api.ProbeReply> {
    if (router ? !isIPv4(address) : isIP(address) === 0)
      throw new TepuiError('INVALID_ARGUMENT', `a probe needs an IP address, not ${JSON.stringify(address)}`);
    const reply = { answered: false };
    const probe = openProbe({ address, router }, () => (reply.answered = true));
    for (let left = TRIES; left > 0 && !reply.answered; left--) {
      probe.send();
      await pause(TRY_MS, undefined, { ref: false });
    }
    probe.close();
    if (reply.answered) this.noteAnswer(address);
    const lastMs = this.answeredMs.get(address);
    return lastMs === undefined
      ? reply
      : { ...reply, silent_ms: Math.round(this.clock.monotonicMs() - lastMs) };
  }

  private noteAnswer(address: string): void {
    const { answeredMs } = this;
    answeredMs.delete(address);
    answeredMs.set(address, this.clock.monotonicMs());
    if (answeredMs.size > ADDRESSES_KEPT) answeredMs.delete(answeredMs.keys().next().value!);
  }
}
