import type { ChildProcess } from 'node:child_process';
import { Semaphore } from '../../../base/tools/index.js';
import type { Item } from './item.js';
import type { CopyJob } from './job.js';
import { runJob, startWorker } from './workers.js';

/** The most bytes of inputs for a shared worker. Larger inputs get their own worker, so they delay no other task. */
const SMALL_BYTES = 4 << 20;
const COPIERS = 2;
const IDLE_MS = 10_000;

/** Returns whether the items are inputs of a task that take less time to copy than a worker takes to start. */
export function areSmallInputs(items: readonly Item[]): boolean {
  const sizes = items.map(({ source }) => (source.kind === 'input' ? source.file.size : Infinity));
  return sizes.reduce((sum, size) => sum + size, 0) <= SMALL_BYTES;
}

/** Copies small inputs into sandboxes. Its worker processes serve one task after another, and exit when none comes. */
export class Copiers {
  private readonly permits: Semaphore = new Semaphore(COPIERS);
  /** The workers without a job, each with the timer that ends it. */
  private readonly idle: Map<ChildProcess, NodeJS.Timeout> = new Map();

  /** Runs a copy job. Nothing writes to the sandbox once the promise has settled: a failed worker has exited by then. */
  run(job: CopyJob, signal: AbortSignal, onStarted: (label: string) => void): Promise<void> {
    return this.permits.run(async () => {
      const [worker = this.start()] = this.idle.keys();
      this.take(worker);
      await runJob(worker, job, signal, onStarted);
      this.release(worker);
    }, signal);
  }

  private start(): ChildProcess {
    const worker = startWorker('copier', '/', []);
    return worker.on('error', () => {}).on('exit', () => this.take(worker));
  }

  private take(worker: ChildProcess): void {
    clearTimeout(this.idle.get(worker));
    this.idle.delete(worker);
    worker.ref();
    worker.channel?.ref();
  }

  /** Marks a worker as idle. It then does not keep the agent running, and exits with the agent. */
  private release(worker: ChildProcess): void {
    if (!worker.connected) return;
    const end = (): void => {
      this.take(worker);
      worker.kill('SIGKILL');
    };
    this.idle.set(worker, setTimeout(end, IDLE_MS).unref());
    worker.unref();
    worker.channel?.unref();
  }
}
