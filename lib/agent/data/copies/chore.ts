import type { CopyPorts } from './types.js';

/** A background job whose runs never overlap, and that backs off after a failure. */
export class Chore {
  /** The error message of the last run, or '' if it succeeded. */
  fault: string = '';
  private readonly ports: Pick<CopyPorts, 'clock' | 'logger'>;
  private readonly retryMs: number;
  private readonly work: () => Promise<void> | void;
  private dueMs: number = -Infinity;
  private running: Promise<void> | undefined;

  constructor(ports: Pick<CopyPorts, 'clock' | 'logger'>, retryMs: number, work: () => Promise<void> | void) {
    this.ports = ports;
    this.retryMs = retryMs;
    this.work = work;
  }

  /** Runs the job or joins its current run. Does nothing during the back-off. Never rejects. */
  async run(): Promise<void> {
    if (this.ports.clock.monotonicMs() < this.dueMs) return;
    await (this.running ??= this.attempt().finally(() => (this.running = undefined)));
  }

  private async attempt(): Promise<void> {
    try {
      await this.work();
      this.fault = '';
    } catch (error) {
      if (this.fault === '') this.ports.logger.warn({ error: String(error) }, 'cannot maintain a copy set');
      this.fault = (error as Error).message;
      this.dueMs = this.ports.clock.monotonicMs() + this.retryMs;
    }
  }
}
