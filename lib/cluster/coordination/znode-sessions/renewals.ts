import type { SessionId, TimerHandle, Timers, Clock } from '../../../base/primitives/index.js';
import type { UnrenewedSessions } from '../../../consensus/replica/index.js';

/** Requests that arrive within this time share a liveness report. */
const BATCH_MS = 5;
/** A report that is not acknowledged within this time may be lost, so its sessions are reported again. */
const LOST_MS = 100;
/** How long an unacknowledged report is kept. A later acknowledgement renews nothing. */
const REPORTS_KEPT_MS = 5_000;

/** A client's request to renew its znode session. */
export interface Renewal {
  readonly session: SessionId;
  /**
   * The time from which an answer is of no use to the client. Reports then stop, or they would keep a dead client's
   * session alive.
   */
  readonly uselessAtMs: number;
  /** Called when a leader has restarted the session's timeout after the request arrived. It may be called again. */
  renewed(): void;
}

export interface RenewalsOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly report: (sessions: readonly SessionId[]) => number;
}

/** Names sessions in liveness reports until a leader acknowledges one of these reports. */
export class Renewals {
  private readonly options: RenewalsOptions;
  /** The unanswered renewals, each with the time at which it is reported next. */
  private readonly waiting = new Map<Renewal, number>();
  /** The unacknowledged reports by their send times, oldest first. */
  private readonly reports = new Map<number, readonly Renewal[]>();
  private timer: { readonly atMs: number; readonly handle: TimerHandle } | null = null;

  constructor(options: RenewalsOptions) {
    this.options = options;
  }

  add(renewal: Renewal): void {
    this.waiting.set(renewal, 0);
    this.reportWithin(BATCH_MS);
  }

  /** Leaves the renewal out of further reports. The acknowledgement of an earlier report still counts for it. */
  remove(renewal: Renewal): void {
    this.waiting.delete(renewal);
  }

  /** Reports all waiting renewals again, because the reports to the previous leader may be lost. */
  leaderChanged(): void {
    for (const renewal of this.waiting.keys()) this.add(renewal);
  }

  acknowledged(sentAtMs: number, { ids }: UnrenewedSessions): void {
    const report = this.reports.get(sentAtMs);
    if (report === undefined) return;
    this.reports.delete(sentAtMs);
    // Leave the sessions that the leader did not renew waiting. They may still be alive: the leader may lag, or their
    // expiry may fail.
    const tooLate = new Set(ids);
    for (const renewal of report) {
      if (tooLate.has(renewal.session)) continue;
      this.waiting.delete(renewal);
      renewal.renewed();
    }
  }

  stop(): void {
    this.timer?.handle.cancel();
    this.timer = null;
    this.waiting.clear();
    this.reports.clear();
  }

  private reportWithin(delayMs: number): void {
    const { clock, timers } = this.options;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.timer !== null && this.timer.atMs <= atMs) return;
    this.timer?.handle.cancel();
    this.timer = { atMs, handle: timers.after(delayMs, () => this.report()) };
  }

  private report(): void {
    this.timer = null;
    const nowMs = this.options.clock.monotonicMs();
    for (const sentAtMs of this.reports.keys()) {
      if (nowMs - sentAtMs < REPORTS_KEPT_MS) break;
      this.reports.delete(sentAtMs);
    }
    const due: Renewal[] = [];
    let nextMs = nowMs + LOST_MS;
    for (const [renewal, atMs] of this.waiting) {
      if (nowMs >= renewal.uselessAtMs) this.waiting.delete(renewal);
      else if (atMs > nowMs) nextMs = Math.min(nextMs, atMs);
      else due.push(renewal);
    }
    for (const renewal of due) this.waiting.set(renewal, nowMs + LOST_MS);
    if (due.length > 0) this.reports.set(this.options.report(due.map(({ session }) => session)), due);
    if (this.waiting.size > 0) this.reportWithin(Math.max(BATCH_MS, nextMs - nowMs));
  }
}
