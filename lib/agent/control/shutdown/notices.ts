import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import { SHUTDOWN_PLAN, type api } from '../../../protocol/wire/index.js';
import type { Questions } from '../../common/questions.js';

/** The delay before the stop order is fetched again after a launch. It batches launches, and is shorter than a task's start. */
const REFRESH_MS = 20;
const REFRESH_RETRY_MS = 1_000;
const RETRY_MS = 100;

/**
 * Tells the masters whether this host is shutting down. It also fetches the order in which tasks stop ahead of time,
 * since no master may be reachable during the shutdown.
 */
export class ShutdownNotices {
  private readonly questions: Questions;
  private readonly timers: Timers;
  private ranks: ReadonlyMap<string, number> = new Map();
  /** Present while the agent has a stream to a master, and aborted when that ends. */
  private stream: AbortController | null = null;
  private timer: TimerHandle | undefined;
  private isStopping = false;

  constructor(questions: Questions, timers: Timers) {
    this.questions = questions;
    this.timers = timers;
  }

  connected(): void {
    this.disconnected();
    this.stream = new AbortController();
    this.refresh();
  }

  disconnected(): void {
    this.stream?.abort();
    this.stream = null;
    this.timer?.cancel();
    this.timer = undefined;
  }

  refreshSoon(delayMs: number = REFRESH_MS): void {
    if (this.stream === null) return;
    this.timer ??= this.timers.after(delayMs, () => {
      this.timer = undefined;
      this.refresh();
    });
  }

  /** Returns the stop rank that the masters gave to a service's task. Lower ranks stop first. */
  rankOf(taskId: string): number | undefined {
    return this.ranks.get(taskId);
  }

  /**
   * Announces the shutdown, and resolves with what the masters are still moving. It retries across a change of leader
   * or master.
   */
  async announce(signal: AbortSignal): Promise<readonly string[]> {
    this.isStopping = true;
    for (;;) {
      signal.throwIfAborted();
      const { stream } = this;
      const plan = stream === null ? null : await this.ask(stream.signal).catch(() => null);
      if (plan !== null) return plan.awaited;
      await new Promise<void>((resolve) => this.timers.after(RETRY_MS, resolve));
    }
  }

  private refresh(): void {
    if (this.stream !== null) this.ask(this.stream.signal).catch(() => this.refreshSoon(REFRESH_RETRY_MS));
  }

  private async ask(signal: AbortSignal): Promise<api.ShutdownPlan> {
    const answer = await this.questions.ask({ kind: 'shutdown', stopping: this.isStopping }, signal);
    const plan = SHUTDOWN_PLAN.decode(answer.shutdown ?? new Uint8Array(0));
    this.ranks = new Map(
      plan.ranks.flatMap(({ task_ids: ids, rank }) => ids.map((id) => [id, rank] as const)),
    );
    return plan;
  }
}
