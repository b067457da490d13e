import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import type { Desired, EngineStep, Write } from '../../../../../lib/platform/orchestrator/engine/core.js';
import {
  encodeRecord,
  ownerOf,
  splitOwner,
} from '../../../../../lib/platform/orchestrator/engine/records.js';
import {
  Mirror,
  type EngineAgent,
  type TaskFacts,
} from '../../../../../lib/platform/orchestrator/engine/world.js';
import { stepJob } from '../../../../../lib/platform/orchestrator/jobs/core.js';
import { JobDraft } from '../../../../../lib/platform/orchestrator/jobs/draft.js';
import { desiredOf } from '../../../../../lib/platform/orchestrator/jobs/records.js';
import { JobView } from '../../../../../lib/platform/orchestrator/jobs/views.js';
import { parseSpec, type JobInput, type JobSpec } from '../../../../../lib/workloads/spec/index.js';
import type { api, mesos } from '../../../../../lib/protocol/wire/index.js';

export const START_MS = Date.parse('2027-01-01T00:00:00Z');

export const AGENT: EngineAgent = {
  id: 'a1',
  hostname: 'host1',
  ip: '192.0.2.1',
  attributes: {},
  region: '',
  zone: '',
  resources: [],
  status: 'connected',
  mode: 'active',
};

export interface Started {
  readonly id: string;
  readonly env: Readonly<Record<string, string>>;
  readonly command: mesos.CommandInfo;
}

/** How far a leader gets with a step before it dies. */
export type Reach = 'nothing' | 'records' | 'everything';

/** The core of jobs on the engine's real mirror, with a clock and tasks that the test controls. */
export class JobRig {
  readonly world: Mirror = new Mirror();
  readonly started: Started[] = [];
  nowMs: number = START_MS;
  /** How many tasks fit on the agents. */
  capacity = Infinity;
  protected revision = 0;
  private readonly alarmsMs: Map<string, number> = new Map();

  constructor() {
    this.world.apply({ records: [], tasks: [], agents: [[AGENT.id, AGENT]] });
  }

  apply(input: Omit<JobInput, 'kind'>): void {
    const spec = parseSpec({ kind: 'job', command: 'work', ...input }) as JobSpec;
    const { version = 0, createdMs = this.nowMs } = desiredOf(this.world, spec.name) ?? {};
    const value: Desired<JobSpec> = {
      spec,
      version: version + 1,
      manager: '',
      grant: UNRESTRICTED,
      createdMs,
      updatedMs: this.nowMs,
    };
    this.commit([{ key: ownerOf('job', spec.name), value }]);
    this.settle();
  }

  remove(name: string): void {
    this.commit([{ key: ownerOf('job', name), value: { ...desiredOf(this.world, name), deleted: true } }]);
    this.settle();
  }

  /** A call of the API. */
  change<T>(name: string, command: (draft: JobDraft) => T): T {
    const draft = new JobDraft(this.world, desiredOf(this.world, name)!, this.nowMs);
    const result = command(draft);
    this.commit(draft.writes());
    this.settle();
    return result;
  }

  /** Lets time pass with a leader, which steps only at the times that the core asked for. */
  pass(seconds: number): void {
    const untilMs = this.nowMs + seconds * 1000;
    for (
      let ms = Math.min(...this.alarmsMs.values());
      ms <= untilMs;
      ms = Math.min(...this.alarmsMs.values())
    ) {
      assert.ok(ms > this.nowMs, 'the core asked to be woken in the past');
      this.nowMs = ms;
      this.settle();
    }
    this.nowMs = untilMs;
  }

  /** Lets time pass without a leader. */
  outage(seconds: number): void {
    this.nowMs += seconds * 1000;
    this.settle();
  }

  /** The present state is a snapshot, which is restored this much later. */
  restoreAfter(seconds: number): void {
    this.world.apply({
      records: [],
      tasks: [],
      agents: [],
      restoredMs: this.nowMs + seconds * 1000,
      historyStart: ++this.revision,
    });
    this.outage(seconds);
  }

  settle(): void {
    for (let round = 0; this.step('everything'); round++)
      assert.ok(round < 1000, 'the core does not come to rest');
  }

  /** Steps every job once. True if that changed something. */
  step(reach: Reach): boolean {
    const before = this.revision;
    this.alarmsMs.clear();
    for (const owner of this.world.owners()) {
      const step = stepJob(splitOwner(owner).name, this.world, this.nowMs);
      if (typeof step.wakeAtMs === 'number') this.alarmsMs.set(owner, step.wakeAtMs);
      if (reach !== 'nothing') this.carryOut(step, reach);
    }
    return this.revision !== before;
  }

  live(): TaskFacts[] {
    return this.world.tasks().filter(({ terminal }) => !terminal);
  }

  /** Changes a task without stepping. */
  report(id: string, change: Partial<TaskFacts> | null): void {
    this.revision++;
    const facts = change && { ...this.world.task(id)!, stateMs: this.nowMs, ...change };
    this.world.apply({ records: [], agents: [], tasks: [[id, facts]] });
  }

  /** Ends a task without stepping. One that was asked to stop is killed. */
  end({ id, killRequested }: TaskFacts, code: number): void {
    const state = killRequested ? 'TASK_KILLED' : code === 0 ? 'TASK_FINISHED' : 'TASK_FAILED';
    this.report(id, { state, terminal: true, message: `exit code ${code}` });
  }

  /** Ends the live tasks, or those of one job. */
  finish(code: number = 0, job: string = ''): void {
    for (const task of this.live()) if (task.id.startsWith(job)) this.end(task, code);
    this.settle();
  }

  status(name: string): api.JobStatus {
    return new JobView(this.world, desiredOf(this.world, name)!).status(false);
  }

  /** The oldest first. */
  runs(name: string): api.JobRun[] {
    const view = new JobView(this.world, desiredOf(this.world, name)!);
    return view.runs.map((run) => view.run(run, 'all'));
  }

  /** Each run as `STATE@SECONDS`, or `STATE@FIRST-LAST` for several slots. */
  summary(name: string): string[] {
    const at = (ms: number): number => (ms - START_MS) / 1000;
    return this.runs(name).map(
      ({ state, due_ms, last_due_ms }) =>
        `${state}@${at(due_ms)}${last_due_ms === due_ms ? '' : `-${at(last_due_ms)}`}`,
    );
  }

  protected carryOut({ writes = [], kills = [], wants = [] }: EngineStep, reach: Reach): void {
    const granted = wants.slice(0, Math.max(0, this.capacity - this.live().length)).map((want, i) =>
      want.grant({
        agent: AGENT,
        role: '*',
        ports: [],
        unique: `${this.revision}-${i}`,
        nowMs: this.nowMs,
        take: (all) => all,
      }),
    );
    this.commit([...writes, ...granted.flatMap((one) => one.writes)]);
    if (reach === 'records') return;
    for (const id of kills) this.report(id, { killRequested: true });
    for (const { launch } of granted.flatMap(({ operations }) => operations))
      this.launch(launch!.task_infos![0]!);
  }

  protected launch({ task_id: { value: id }, agent_id, command = {} }: mesos.TaskInfo): void {
    const variables = command.environment?.variables ?? [];
    this.started.push({
      id,
      command,
      env: Object.fromEntries(variables.map(({ name, value = '' }) => [name, value])),
    });
    const unchecked = { healthy: null, checkPassed: null, checkStatus: null, address: null };
    const running = {
      state: 'TASK_RUNNING',
      terminal: false,
      killRequested: false,
      exit: null,
      reason: null,
    } as const;
    const place = { agentId: agent_id.value, role: '*', resources: [] };
    this.report(id, { id, ...place, ...running, ...unchecked, launchedMs: this.nowMs, message: '' });
  }

  protected commit(writes: readonly Write[]): void {
    if (writes.length === 0) return;
    const version = ++this.revision;
    const latest = new Map(writes.map(({ key, value }) => [key, value]));
    const records = [...latest].map(([key, value]) => [key, version, value && encodeRecord(value)] as const);
    this.world.apply({ records, tasks: [], agents: [] });
  }
}
