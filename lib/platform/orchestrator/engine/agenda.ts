import { index, unindex, type TimerHandle } from '../../../base/primitives/index.js';
import type { EngineStep } from './core.js';
import type { EnginePorts } from './ports.js';
import type { Owner } from './records.js';

/** The longest delay of a timer. Timers run on the monotonic clock, so a long one would miss a step of the wall clock. */
const LONGEST_SLEEP_MS = 60_000;

/** Tracks which services and jobs (owners) need a step. Each becomes due by a change or its own timer, so nothing is scanned. */
export class Agenda {
  private readonly ports: Pick<EnginePorts, 'clock' | 'timers'>;
  private readonly onDue: () => void;
  private readonly due: Set<Owner> = new Set();
  /** The services and jobs whose last step's writes, launches and kills are still under way. They get no new step meanwhile. */
  private readonly busy: Set<Owner> = new Set();
  private readonly alarms: Map<Owner, TimerHandle> = new Map();
  private readonly watchers: Map<string, Set<Owner>> = new Map();
  private readonly watches: Map<Owner, readonly string[]> = new Map();

  constructor(ports: Agenda['ports'], onDue: () => void) {
    this.ports = ports;
    this.onDue = onDue;
  }

  add(owner: Owner): void {
    this.due.add(owner);
    if (!this.busy.has(owner)) this.onDue();
  }

  changed(subject: Owner | 'agents' | 'balancers'): void {
    if (subject !== 'agents' && subject !== 'balancers') this.add(subject);
    for (const owner of this.watchers.get(subject) ?? []) this.add(owner);
  }

  /** Whether the service or job is neither due for a step nor carrying one out, so that its requests for resources are current. */
  isSettled(owner: Owner): boolean {
    return !this.due.has(owner) && !this.busy.has(owner);
  }

  /** Removes and returns the services and jobs to step now: at most `limit`, less those whose last step is under way. */
  take(limit: number): Owner[] {
    const taken: Owner[] = [];
    for (const owner of this.due) {
      if (taken.length + this.busy.size >= limit) break;
      if (!this.busy.has(owner)) taken.push(owner);
    }
    for (const owner of taken) this.due.delete(owner);
    if (taken.length > 0 && this.due.size > 0) this.onDue();
    return taken;
  }

  stepped(owner: Owner, { wakeAtMs = null, watches = [], alerts = false }: EngineStep): void {
    if (alerts) for (const watcher of this.watchers.get(`alerts:${owner}`) ?? []) this.add(watcher);
    for (const subject of this.watches.get(owner) ?? []) unindex(this.watchers, subject, owner);
    for (const subject of watches) index(this.watchers, subject, owner);
    if (watches.length === 0) this.watches.delete(owner);
    else this.watches.set(owner, watches);
    this.alarms.get(owner)?.cancel();
    this.alarms.delete(owner);
    if (wakeAtMs === null) return;
    const delayMs = Math.min(Math.max(1, wakeAtMs - this.ports.clock.wallMs()), LONGEST_SLEEP_MS);
    this.alarms.set(
      owner,
      this.ports.timers.after(delayMs, () => this.add(owner)),
    );
  }

  begin(owner: Owner): void {
    this.busy.add(owner);
  }

  end(owner: Owner, pauseMs: number): void {
    const release = (): void => {
      this.busy.delete(owner);
      this.add(owner);
    };
    if (pauseMs === 0) release();
    else this.ports.timers.after(pauseMs, release);
  }
}
