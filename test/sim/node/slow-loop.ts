import { MS, type Schedule } from '../schedule.js';
import type { Host } from './host.js';

/** Makes work take time in a process. As Node does, it accepts one connection in each round of its event loop. */
export class SlowLoop {
  private readonly host: Host;
  private readonly schedule: Schedule;
  private readonly backlog: (() => void)[] = [];
  /** Of the round that is under way; null if none is. */
  private owedMs: number | null = null;

  constructor(host: Host, schedule: Schedule) {
    this.host = host;
    this.schedule = schedule;
  }

  queueConnection(accept: () => void, costMs: number): void {
    this.backlog.push(() => {
      this.work(costMs);
      accept();
    });
    this.work(0);
  }

  work(costMs: number): void {
    if (this.owedMs === null) this.schedule.after(1, () => this.endRound());
    this.owedMs = (this.owedMs ?? 0) + costMs;
  }

  private endRound(): void {
    const accept = this.backlog.shift();
    if (accept !== undefined) this.host.deliver(accept);
    this.host.stop();
    this.schedule.after(this.owedMs! * MS, () => {
      this.owedMs = null;
      this.host.resume();
      if (this.backlog.length > 0) this.work(0);
    });
  }
}
