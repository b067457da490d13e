import type { JobSpec } from '../../workloads/spec/index.js';
import { decodeSpec } from '../../workloads/spec/compat/index.js';
import { TepuiError, nextBackoffMs } from '../../base/primitives/index.js';
import { jobsService, orchestratorService, type api } from '../../protocol/wire/index.js';
import { camel, type Camel } from './camel.js';
import type { Invoker } from './invoker.js';
import { TaskFiles, type AskAgent } from './task-files.js';

/**
 * The status of a job. protos/tepui/v1/jobs.proto describes the fields. `spec` is null in the result of `Jobs.list`.
 */
export type JobStatus = Camel<Omit<api.JobStatus, 'spec_json'>> & { readonly spec: JobSpec | null };
/** One run of a job. protos/tepui/v1/jobs.proto describes the fields. */
export type JobRun = Camel<api.JobRun>;
/** One attempt of a run's task. protos/tepui/v1/jobs.proto describes the fields. */
export type JobTask = Camel<api.JobTask>;
/** The gangs that wait for resources. `ListQueueReply` in protos/tepui/v1/jobs.proto describes the fields. */
export type GangQueue = Camel<api.ListQueueReply>;

type AskAgentOf = (frameworkId: string, taskId: string, endedOn: string, timeoutMs?: number) => AskAgent;

const FRAMEWORK_ID = 'tepui-orchestrator';
const { methods } = jobsService;
const POLL = { firstMs: 50, maxMs: 1_000 };

function jobOf({ spec_json, ...status }: api.JobStatus): JobStatus {
  return { ...camel(status), spec: spec_json === '' ? null : (decodeSpec(spec_json) as JobSpec) };
}

/**
 * The built-in orchestrator's jobs and their runs, as `operator.jobs`. To create or change a job, use
 * `operator.services.apply`. A call that names an unknown job rejects with UNKNOWN_SERVICE.
 */
export class Jobs {
  private readonly operator: Invoker;
  private readonly pause: (ms: number) => Promise<void>;
  private readonly askAgentOf: AskAgentOf;

  constructor(operator: Invoker, pause: (ms: number) => Promise<void>, askAgentOf: AskAgentOf) {
    this.askAgentOf = askAgentOf;
    this.operator = operator;
    this.pause = pause;
  }

  /** Lists the jobs whose names start with `prefix`, by default all jobs, without their specs. */
  async list(prefix: string = ''): Promise<{ readonly index: number; readonly items: JobStatus[] }> {
    const { index, jobs } = await this.operator.invoke(methods.listJobs, { prefix });
    return { index, items: jobs.map(jobOf) };
  }

  /** Returns the status of a job, with its spec. */
  async get(name: string): Promise<JobStatus> {
    return jobOf(await this.operator.invoke(methods.getJob, { name }));
  }

  /**
   * Returns up to `limit` runs of a job, newest first. The default, 0, returns all runs that are kept. Each run lists
   * only its last task.
   */
  async history(name: string, limit: number = 0): Promise<readonly JobRun[]> {
    return camel(await this.operator.invoke(methods.listRuns, { name, limit })).runs;
  }

  /**
   * Returns a run with its tasks. The default `number`, 0, means the newest run that was not missed or skipped. Rejects
   * with UNKNOWN_RUN if there is no such run.
   */
  async getRun(name: string, number: number = 0): Promise<JobRun> {
    return camel(await this.operator.invoke(methods.getRun, { name, number }));
  }

  /**
   * Returns the gangs that wait for resources, in the order of the queue. With `name` it returns only that job's gangs,
   * and otherwise all that the caller may read.
   */
  async queue(name: string = ''): Promise<GangQueue> {
    return camel(await this.operator.invoke(methods.listQueue, { name }));
  }

  /**
   * Returns a reader for the output and the sandbox of a run's task. It works for as long as the agent keeps the
   * sandbox.
   */
  taskFiles({ taskId, agentId, endedMs }: JobTask, timeoutMs?: number): TaskFiles {
    return new TaskFiles(this.askAgentOf(FRAMEWORK_ID, taskId, endedMs > 0 ? agentId : '', timeoutMs));
  }

  /** Starts a run now, even if the job is paused, and resolves with the run's number. */
  async run(name: string): Promise<number> {
    return (await this.operator.invoke(methods.runJob, { name })).number;
  }

  /**
   * Records a successful run without starting a task, so that the jobs that depend on this job can run. Resolves with
   * the run's number.
   */
  async markSucceeded(name: string): Promise<number> {
    return (await this.operator.invoke(methods.runJob, { name, mark_succeeded: true })).number;
  }

  /**
   * Polls a run until it has ended or `until` returns true, and resolves with the run. It also resolves if the run
   * failed, so check its `state`. If `number` is 0, it waits for the newest run, or for the first run if the job has
   * had none.
   */
  async wait(name: string, number: number, until: (run: JobRun) => boolean = () => false): Promise<JobRun> {
    let chosen = number;
    for (let ms = POLL.firstMs; ; ms = nextBackoffMs(POLL, ms)) {
      const run = await this.getRun(name, chosen).catch((error: unknown) => {
        if (chosen === 0 && error instanceof TepuiError && error.code === 'UNKNOWN_RUN') return null;
        throw error;
      });
      if (run !== null && (run.endedMs > 0 || until(run))) return run;
      chosen = run?.number ?? 0;
      await this.pause(ms);
    }
  }

  /**
   * Stops the run with this number, or by default all runs that have not ended. Resolves with the numbers of the
   * stopped runs.
   */
  async stop(name: string, number: number = 0): Promise<readonly number[]> {
    return (await this.operator.invoke(methods.stopRuns, { name, number })).numbers;
  }

  /**
   * Pauses or resumes a job. While the job is paused, its schedule and its parents start no runs, but active runs
   * continue.
   */
  async setPaused(name: string, paused: boolean): Promise<void> {
    await this.operator.invoke(methods.pauseJob, { name, paused });
  }

  /** Stops the runs of these jobs, and deletes the jobs with their history, in one commit. */
  async remove(...names: readonly string[]): Promise<void> {
    const remove = await Promise.all(
      names.map(async (one) => ({ kind: 'job', name: (await this.get(one)).name })),
    );
    await this.operator.invoke(orchestratorService.methods.apply, { remove });
  }
}
