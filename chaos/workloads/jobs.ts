import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Operator, type JobRun } from '../../lib/client/index.js';
import type { JobEvidence } from '../judges/jobs.js';

const PERIOD_MS = 2_000;
const CALL_TIMEOUT_MS = 30_000;
/** The longest history: enough for 33 minutes. */
const HISTORY = 1000;

const JOBS = [
  { name: 'every-slot', rules: { missed: 'all', overlap: 'allow' }, excuses: [] },
  { name: 'latest-slot', rules: { missed: 'latest', overlap: 'skip' }, excuses: ['missed', 'skipped'] },
] as const;

/** By job: how many slots ended in each state. */
export type SlotCounts = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** Two jobs that are due every 2 s. Their tasks record each start outside the sandbox. */
export class ScheduledJobs {
  private readonly operator: Operator;
  private readonly traces: string;
  private firstMs = 0;
  /** Every slot up to this time must be accounted for. */
  private stoppedMs = 0;
  private readonly runs: Map<string, readonly JobRun[]> = new Map();

  constructor(addresses: readonly string[], traces: string) {
    this.operator = new Operator({ addresses, timeoutMs: CALL_TIMEOUT_MS });
    this.traces = traces;
  }

  async start(): Promise<void> {
    this.firstMs = Date.now();
    const specs = JOBS.map(({ name, rules }) => ({
      kind: 'job' as const,
      name,
      schedule: `R/${new Date(this.firstMs).toISOString()}/PT${PERIOD_MS / 1000}S`,
      command: 'echo "$TEPUI_JOB_DUE" >> "$TRACE"',
      env: { TRACE: path.join(this.traces, name) },
      cpus: 0.01,
      mem: 32,
      history: HISTORY,
      ...rules,
    }));
    await this.operator.services.apply(specs);
  }

  stop(): void {
    this.stoppedMs = Date.now();
  }

  /** Pauses each job once it has caught up. True when the runs of both have ended. */
  async settled(): Promise<boolean> {
    const { jobs } = this.operator;
    for (const { name } of JOBS) {
      const { paused, nextRunMs, active } = await jobs.get(name);
      if (!paused && nextRunMs > this.stoppedMs) await jobs.setPaused(name, true);
      if (paused && active.length === 0) this.runs.set(name, await jobs.history(name));
    }
    return this.runs.size === JOBS.length;
  }

  counts(): SlotCounts {
    const countsOf = (runs: readonly JobRun[]): Record<string, number> => {
      const counts: Record<string, number> = {};
      for (const { state, slots } of runs) counts[state] = (counts[state] ?? 0) + slots;
      return counts;
    };
    return Object.fromEntries([...this.runs].map(([name, runs]) => [name, countsOf(runs)]));
  }

  close(): void {
    this.operator.close();
  }

  evidence(): JobEvidence[] {
    return JOBS.flatMap(({ name, excuses }) => {
      const runs = this.runs.get(name);
      if (runs === undefined) return [];
      const file = path.join(this.traces, name);
      const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
      // A full history has lost its oldest runs, which are not pruned strictly in the order of their slots.
      const firstMs = runs.length < HISTORY ? this.firstMs : runs[Math.floor(HISTORY * 0.9)]!.dueMs;
      const isKept = (ms: number): boolean => firstMs === this.firstMs || ms >= firstMs;
      return {
        name,
        excuses,
        periodMs: PERIOD_MS,
        firstMs,
        lastMs: Math.max(this.stoppedMs, ...runs.map((run) => run.lastDueMs)),
        runs: runs.filter((run) => isKept(run.dueMs)),
        startsMs: lines.map((line) => Date.parse(line)).filter(isKept),
      };
    });
  }
}
