import { formatDuration, type TimerHandle, type Timers } from '../../../base/primitives/index.js';
import type { HeldTask, Supervisor, SupervisorEvents } from '../supervisor/port.js';
import { refOf, taskKey, type TaskRef } from '../../common/types.js';
import type { StartOrder } from './order.js';

export interface TimedSupervisorOptions {
  readonly limitMs: number;
  /** Whether the start is at a step with its own time limit, such as a fetch. That time does not count towards `limitMs`. */
  readonly isProgressing: (name: TaskRef) => boolean;
  readonly timers: Timers;
}

const TICK_MS = 1000;

/**
 * Wraps the task supervisor with a time limit for each start. A start that exceeds it is killed and fails at once,
 * since a start that hangs may not answer the kill either.
 */
export class TimedSupervisor implements Supervisor {
  private readonly supervisor: Supervisor;
  private readonly options: TimedSupervisorOptions;
  private readonly starting: Map<string, { readonly name: TaskRef; waitedMs: number }> = new Map();
  /** The keys of the starts that timed out and were reported as failed, although the supervisor may still have them. */
  private readonly givenUp: Set<string> = new Set();
  private events: SupervisorEvents | undefined;
  private timer: TimerHandle | null = null;

  constructor(supervisor: Supervisor, options: TimedSupervisorOptions) {
    this.supervisor = supervisor;
    this.options = options;
  }

  start(events: SupervisorEvents): void {
    this.events = events;
    this.supervisor.start({
      ...events,
      onTasks: (held) => events.onTasks(this.align(held)),
      onStarted: (name, ...rest) => {
        if (this.givenUp.has(taskKey(name))) return this.supervisor.kill(name, 0);
        this.starting.delete(taskKey(name));
        events.onStarted(name, ...rest);
      },
      onEnded: (name, outcome) => {
        this.starting.delete(taskKey(name));
        this.givenUp.delete(taskKey(name));
        events.onEnded(name, outcome);
      },
    });
  }

  run(order: StartOrder): void {
    this.watch(refOf(order));
    this.supervisor.run(order);
  }

  kill(...order: Parameters<Supervisor['kill']>): void {
    this.supervisor.kill(...order);
  }

  forget(name: TaskRef): void {
    this.supervisor.forget(name);
  }

  shutDown(deadlineMs: number): Promise<void> {
    return this.supervisor.shutDown(deadlineMs);
  }

  close(): void {
    this.timer?.cancel();
    this.supervisor.close();
  }

  private align(held: readonly HeldTask[]): readonly HeldTask[] {
    const kinds = new Map(held.map((one) => [taskKey(one), one.state.kind]));
    for (const key of this.starting.keys()) if (kinds.get(key) !== 'starting') this.starting.delete(key);
    for (const key of this.givenUp) if ((kinds.get(key) ?? 'ended') === 'ended') this.givenUp.delete(key);
    for (const one of held) {
      if (this.givenUp.has(taskKey(one))) this.supervisor.kill(refOf(one), 0);
      else if (one.state.kind === 'starting') this.watch(refOf(one));
    }
    return held;
  }

  private watch(name: TaskRef): void {
    if (!this.starting.has(taskKey(name))) this.starting.set(taskKey(name), { name, waitedMs: 0 });
    this.schedule();
  }

  private schedule(): void {
    if (this.starting.size > 0) this.timer ??= this.options.timers.after(TICK_MS, () => this.tick());
  }

  private tick(): void {
    const { limitMs, isProgressing } = this.options;
    this.timer = null;
    for (const [key, start] of Array.from(this.starting)) {
      if (isProgressing(start.name)) continue;
      start.waitedMs += TICK_MS;
      if (start.waitedMs <= limitMs || !this.starting.delete(key)) continue;
      this.givenUp.add(key);
      this.supervisor.kill(start.name, 0);
      const message = `the start took longer than ${formatDuration(limitMs)} (startTimeoutMs), and was aborted`;
      this.events?.onEnded(start.name, { kind: 'not-started', code: 'TIMEOUT', message });
    }
    this.schedule();
  }
}
