import type { Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import type { DiskFault } from '../../common/disk-probe.js';

export interface FitnessOptions {
  /** Checks the disk, with the thresholds multiplied by `margin`. Never rejects. */
  readonly probe: (margin: number) => Promise<DiskFault | null>;
  /** Why the agent's log cannot be written; null if it can. */
  readonly logFault: () => string | null;
  /** Deletes caches and old sandboxes while `isShort` returns true. */
  readonly collect: (isShort: () => Promise<boolean>) => Promise<void>;
  /** Called with the first result and with each change. `fault` is null if the agent can start tasks. */
  readonly onVerdict: (fault: string | null) => void;
  readonly timers: Timers;
  readonly logger: Logger;
}

export const PROBE_MS = 2000;
/** A disk counts as recovered after `probes` good probes in a row, with the free-space thresholds multiplied by `margin`. */
export const RECOVERY = { probes: 3, margin: 1.5 } as const;

/** Decides whether the agent can start tasks: its disk must take writes and have space, and its supervisor must answer. */
export class AgentFitness {
  private readonly options: FitnessOptions;
  private disk: { readonly message: string; passed: number } | null = null;
  private supervisor: string | null = null;
  /** The fault that was last reported, or null for none. Undefined before the first report. */
  private verdict: string | null | undefined;
  private timer: TimerHandle | null = null;
  private busy: Set<'probing' | 'collecting'> = new Set();

  constructor(options: FitnessOptions) {
    this.options = options;
  }

  /** Why the agent cannot start tasks; null if it can. */
  get fault(): string | null {
    return this.verdict ?? null;
  }

  start(): void {
    this.timer = this.options.timers.after(PROBE_MS, () => this.start());
    const logFault = this.options.logFault();
    // A probe of a hanging disk never returns, so report the log's fault without waiting for it.
    if (logFault !== null && this.busy.has('probing')) this.evaluate(logFault);
    void this.once('probing', () => this.probe());
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  /** Deletes caches and old sandboxes while `isShort` returns true. */
  reclaim(isShort: () => Promise<boolean>): Promise<void> {
    return this.options.collect(isShort);
  }

  supervisorChanged(fault: string | null): void {
    this.supervisor = fault;
    this.announce();
  }

  private async probe(): Promise<void> {
    const { probe, logFault, collect } = this.options;
    const found = await probe(this.disk === null ? 1 : RECOVERY.margin);
    if (this.timer === null) return;
    this.evaluate(found?.message ?? logFault());
    if (found?.isShortage !== true) return;
    const isShort = async (): Promise<boolean> =>
      this.timer !== null && (await probe(RECOVERY.margin))?.isShortage === true;
    void this.once('collecting', () => collect(isShort));
  }

  private evaluate(message: string | null): void {
    if (message !== null) this.disk = { message, passed: 0 };
    else if (this.disk !== null && ++this.disk.passed >= RECOVERY.probes) this.disk = null;
    this.announce();
  }

  private announce(): void {
    const { logger, onVerdict } = this.options;
    // Report the disk's fault first, since it is the likely reason why a supervisor cannot start.
    const fault = this.disk?.message ?? this.supervisor;
    if (fault === this.verdict) return;
    if (fault !== null) logger.warn({ why: fault }, 'this agent cannot start tasks');
    else if (this.verdict !== undefined) logger.info({}, 'this agent can start tasks again');
    this.verdict = fault;
    onVerdict(fault);
  }

  private async once(job: 'probing' | 'collecting', work: () => Promise<void>): Promise<void> {
    if (this.busy.has(job)) return;
    this.busy.add(job);
    await work().finally(() => this.busy.delete(job));
  }
}
