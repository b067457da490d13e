import { isDeepStrictEqual } from 'node:util';
import { shellWord, type TepuiError, type TimerHandle, type Timers } from '../../base/primitives/index.js';
import type { SchedulerConnectOptions, SchedulerCounts, SchedulerNotice } from './types.js';

const REDRAW_MS = 100;
const ERASE_LINE = '\r\u001B[K';

/** The functions that Ctrl-C calls, one for each scheduler that has had open tasks. */
const interruptible = new Set<() => void>();

/** Runs before the program's own listeners. If there are none, it raises the signal again, which ends the process. */
function onInterrupt(): void {
  process.off('SIGINT', onInterrupt);
  for (const report of interruptible) report();
  interruptible.clear();
  if (process.listenerCount('SIGINT') === 0) process.kill(process.pid, 'SIGINT');
}

export interface SchedulerReporterPorts {
  readonly timers: Timers;
  /** Whether the scheduler may draw on the process's terminal, and listen for Ctrl-C. */
  readonly usesProcess: boolean;
  /** Returns how many of the program's tasks would go on without it. */
  readonly openTasks: () => number;
}

/** Reports notices and progress to the program's callbacks, or else to standard error. */
export class SchedulerReporter {
  counts: SchedulerCounts = { waiting: 0, running: 0, uncommitted: 0, succeeded: 0, failed: 0 };
  /** How many of the program's calls have got a result of an earlier run. */
  earlierResults: number = 0;
  private readonly options: SchedulerConnectOptions;
  private readonly ports: SchedulerReporterPorts;
  /** The latest notice about the client's own state, so that none is repeated. */
  private state: { readonly kind: SchedulerNotice['kind']; readonly code: string } | null = null;
  private redraw: TimerHandle | null = null;
  private isLineShown = false;
  private hasReportedOpenTasks = false;

  constructor(options: SchedulerConnectOptions, ports: SchedulerReporterPorts) {
    this.options = options;
    this.ports = ports;
  }

  notify(notice: SchedulerNotice): void {
    const { onNotice } = this.options;
    // The program's callback runs later, so that it cannot interrupt the scheduler by throwing.
    if (onNotice === undefined) this.print(notice);
    else queueMicrotask(() => onNotice(notice));
  }

  standby(): void {
    this.enter({ kind: 'standby', message: 'another replica is active, so this one is a standby' });
  }

  trouble(message: string, error: TepuiError): void {
    this.enter({ kind: 'trouble', message, error }, error.code);
  }

  /** Says that the client works again, if an earlier notice has said otherwise. */
  active(message: string): void {
    if (this.state !== null) this.enter({ kind: 'active', message });
  }

  /** The masters' `running` includes the uncommitted tasks. */
  progress({ waiting, running, uncommitted, succeeded, failed }: SchedulerCounts): void {
    const counts = { waiting, running: running - uncommitted, uncommitted, succeeded, failed };
    const { onProgress } = this.options;
    if (!isDeepStrictEqual(counts, this.counts)) {
      this.counts = counts;
      if (onProgress !== undefined) queueMicrotask(() => onProgress(counts));
    }
    if (!this.ports.usesProcess) return;
    if (onProgress === undefined && process.stderr.isTTY)
      this.redraw ??= this.ports.timers.after(REDRAW_MS, () => this.drawLine());
    if (this.hasReportedOpenTasks || this.ports.openTasks() === 0) return;
    if (interruptible.size === 0) process.prependListener('SIGINT', onInterrupt);
    interruptible.add(this.interrupted);
  }

  get cancelCommand(): string {
    const { name, principal } = this.options;
    const owner = principal === undefined ? '' : ` --principal ${shellWord(principal)}`;
    return `tepui schedulers cancel ${shellWord(name)} --all${owner}`;
  }

  /** Removes the progress line until the next reply, because the program may print something. */
  eraseLine(): void {
    if (this.isLineShown) process.stderr.write(ERASE_LINE);
    this.isLineShown = false;
  }

  /** `tasksGoOn` is false if the scheduler was removed, or has ended this client. */
  close(tasksGoOn: boolean): void {
    this.redraw?.cancel();
    this.eraseLine();
    if (interruptible.delete(this.interrupted) && interruptible.size === 0)
      process.off('SIGINT', onInterrupt);
    const count = this.earlierResults;
    if (count > 0) {
      const message = `took ${count} ${count === 1 ? 'result' : 'results'} from earlier runs; give reuse: false to a task that must run every time`;
      this.notify({ kind: 'reuse', message });
    }
    const notice = tasksGoOn ? this.takeOpenTasksNotice() : null;
    if (notice !== null) this.notify(notice);
  }

  /** The process may end before a queued callback runs, so this notice is given at once. */
  private readonly interrupted = (): void => {
    const notice = this.takeOpenTasksNotice();
    const { onNotice } = this.options;
    this.eraseLine();
    if (notice === null) return;
    if (onNotice === undefined) this.print(notice);
    else onNotice(notice);
  };

  private takeOpenTasksNotice(): SchedulerNotice | null {
    const count = this.ports.openTasks();
    if (count === 0 || this.hasReportedOpenTasks) return null;
    this.hasReportedOpenTasks = true;
    const what = count === 1 ? '1 task goes on' : `${count} tasks go on`;
    const message = `${what} without this program; to cancel all tasks, run: ${this.cancelCommand}`;
    return { kind: 'detached', message };
  }

  private enter(notice: SchedulerNotice, code: string = ''): void {
    if (notice.kind !== this.state?.kind || code !== this.state.code) this.notify(notice);
    this.state = { kind: notice.kind, code };
  }

  private print({ message }: SchedulerNotice): void {
    this.eraseLine();
    process.stderr.write(`${this.options.name}: ${message}\n`);
  }

  private drawLine(): void {
    this.redraw = null;
    if (this.ports.openTasks() === 0) return this.eraseLine();
    const { waiting, running, uncommitted, succeeded, failed } = this.counts;
    const open = `${running} running, ${waiting} waiting${uncommitted > 0 ? `, ${uncommitted} uncommitted` : ''}`;
    const line = `${this.options.name}: ${succeeded} done, ${open}, ${failed} failed`;
    // A line that wraps could not be erased.
    process.stderr.write(ERASE_LINE + line.slice(1 - (process.stderr.columns || 80)));
    this.isLineShown = true;
  }
}
