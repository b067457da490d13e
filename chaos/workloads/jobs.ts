import path from 'node:path';
import { text } from 'node:stream/consumers';
import { Operator, type ConnectionOptions, type JobRun } from '../../lib/client/index.js';
import type { JobEvidence } from '../judges/jobs.js';
import { wordsIn } from './ledger.js';
import { ROLE } from './names.js';

const PERIOD_MS = 2_000;
const CALL_TIMEOUT_MS = 30_000;
const READ_TIMEOUT_MS = 5000;
/** The longest history: enough for 33 minutes. */
const HISTORY = 1000;

const JOBS = [
  { name: 'every-slot', rules: { missed: 'all', overlap: 'allow' }, excuses: [] },
  { name: 'latest-slot', rules: { missed: 'latest', overlap: 'skip' }, excuses: ['missed', 'skipped'] },
] as const;

export const REMOTE_JOBS: readonly string[] = JOBS.map(({ name }) => `${ROLE}-${name}`);

/** By job: how many slots ended in each state. */
export type SlotCounts = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** Two jobs that are due every 2 s. Their tasks record each start outside the sandbox, or else in their output. */
export class ScheduledJobs {
  private readonly operator: Operator;
  private readonly traces: string | null;
  private readonly jobs: readonly (Omit<(typeof JOBS)[number], 'name'> & { readonly name: string })[];
  private firstMs = 0;
  private lastSlotMs = Infinity;
  /** Every slot up to this time must be accounted for. */
  private stoppedMs = 0;
  private readonly runs: Map<string, readonly JobRun[]> = new Map();
  /** Without traces: the slot of each start, by job. */
  private readonly startsMs: Map<string, number[]> = new Map();

  /** `traces` is null where the agents are on other hosts. */
  constructor(connection: ConnectionOptions, traces: string | null) {
    this.operator = new Operator({ ...connection, timeoutMs: CALL_TIMEOUT_MS });
    this.traces = traces;
    this.jobs = traces === null ? JOBS.map((job, i) => ({ ...job, name: REMOTE_JOBS[i]! })) : JOBS;
  }

  /** The schedule ends after `lifeMs`, even if this process is gone. */
  async start(lifeMs = Infinity): Promise<void> {
    const { traces } = this;
    const slots = Math.ceil(lifeMs / PERIOD_MS);
    this.firstMs = Date.now();
    this.lastSlotMs = this.firstMs + (slots - 1) * PERIOD_MS;
    const specs = this.jobs.map(({ name, rules }) => ({
      kind: 'job' as const,
      name,
      schedule: `R${slots === Infinity ? '' : slots}/${new Date(this.firstMs).toISOString()}/PT${PERIOD_MS / 1000}S`,
      ...(traces === null
        ? { command: 'echo "$TEPUI_JOB_DUE"', role: ROLE }
        : { command: 'echo "$TEPUI_JOB_DUE" >> "$TRACE"', env: { TRACE: path.join(traces, name) } }),
      cpus: 0.01,
      mem: 32,
      history: HISTORY,
      ...rules,
    }));
    await this.operator.services.apply(specs);
  }

  stop(): void {
    this.stoppedMs = Math.min(Date.now(), this.lastSlotMs);
  }

  /** Pauses each job once it has caught up. True when the runs of both have ended. */
  async settled(): Promise<boolean> {
    const { jobs } = this.operator;
    for (const { name } of this.jobs) {
      const { paused, nextRunMs, active } = await jobs.get(name);
      if (!paused && (nextRunMs > this.stoppedMs || (nextRunMs === 0 && Date.now() > this.lastSlotMs)))
        await jobs.setPaused(name, true);
      if (paused && active.length === 0) this.runs.set(name, await jobs.history(name));
    }
    return this.runs.size === JOBS.length;
  }

  /**
   * Without traces, once settled: reads what the task of each run printed, through the masters. Where the sandbox is gone, a run
   * that succeeded counts as one start. Resolves to the reasons why the run says nothing about jobs.
   */
  async readOutputs(): Promise<string[]> {
    const problems: string[] = [];
    for (const [name, runs] of this.runs) {
      const startsMs: number[] = [];
      let readable = 0;
      // Runs come newest first: an agent that is away, or has deleted a sandbox, is not asked for older ones.
      const exhausted = new Set<string>();
      for (const { number, state, dueMs, tasks } of runs.filter((run) => run.tasks.length > 0)) {
        const { agentId } = tasks[0]!;
        const printed = exhausted.has(agentId)
          ? null
          : await this.printedSlots(name, number).catch(() => null);
        if (printed !== null) readable++;
        else if (state === 'succeeded') exhausted.add(agentId);
        startsMs.push(...(printed ?? (state === 'succeeded' ? [dueMs] : [])));
      }
      this.startsMs.set(name, startsMs);
      if (readable === 0) problems.push(`the output of no run of ${name} could be read`);
    }
    return problems;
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
    return this.jobs.flatMap(({ name, excuses }) => {
      const runs = this.runs.get(name);
      if (runs === undefined) return [];
      const startsMs =
        this.traces === null
          ? (this.startsMs.get(name) ?? [])
          : wordsIn(path.join(this.traces, name)).map(([due = '']) => Date.parse(due));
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
        startsMs: startsMs.filter(isKept),
      };
    });
  }

  private async printedSlots(name: string, number: number): Promise<number[]> {
    const { jobs } = this.operator;
    const { tasks } = await jobs.getRun(name, number);
    const outputs = await Promise.all(
      tasks.map((task) => text(jobs.taskFiles(task, READ_TIMEOUT_MS).logs())),
    );
    return (outputs.join('').match(/\S+/g) ?? []).map((due) => Date.parse(due));
  }
}
