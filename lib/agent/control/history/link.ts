import { setTimeout as pause } from 'node:timers/promises';
import { utf8Decode, type Clock } from '../../../base/primitives/index.js';
import { StoreSet, type HistoryPlan, type RouteOwners } from '../../../workloads/history/index.js';
import type { Questions } from '../../common/questions.js';

const ASK_AGAIN_MS = 2000;

/** Keeps the list of history stores up to date by asking the master. Without a master, the last known list stays in use. */
export class HistoryLink extends StoreSet {
  routes: RouteOwners = {};
  private readonly questions: Questions;
  private readonly clock: Clock;
  private digest = '';
  private stream: AbortController | undefined;

  constructor(questions: Questions, clock: Clock) {
    super();
    this.questions = questions;
    this.clock = clock;
  }

  connected(): void {
    this.disconnected();
    this.stream = new AbortController();
    void this.follow(this.stream.signal);
  }

  disconnected(): void {
    this.stream?.abort();
  }

  close(): void {
    this.disconnected();
    this.setAddresses([]);
    this.notify();
  }

  private async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const answer = await this.questions.ask({ kind: 'history', digest: this.digest }, signal);
        signal.throwIfAborted();
        this.adopt(JSON.parse(utf8Decode(answer.history!)) as HistoryPlan);
      } catch {
        await pause(ASK_AGAIN_MS, undefined, { ref: false });
      }
    }
  }

  private adopt({ digest, nowMs, stores, routes }: HistoryPlan): void {
    const shiftMs = this.clock.monotonicMs() - nowMs;
    this.digest = digest;
    this.routes = routes ?? this.routes;
    this.setAddresses(stores.map(({ address }) => address));
    for (const [i, { state }] of stores.entries())
      this.all[i]!.state = {
        ...state,
        ...(state.seenMs !== undefined && { seenMs: state.seenMs + shiftMs }),
      };
    this.notify();
  }
}
