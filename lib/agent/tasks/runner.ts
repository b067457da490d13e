import type { AgentTask } from './ledger.js';

/** Runs tasks, either in their own processes (`commands.ts`) or through an executor (`executors/table.ts`). */
export interface TaskRunner {
  /** Resumes a task that an earlier agent process recorded. */
  recover(task: AgentTask): void;
  /** Starts a task, once its launch is durable. */
  start(task: AgentTask): void;
  /** Kills a task that was started or recovered, and has not ended. */
  kill(task: AgentTask, graceMs: number): void;
  /** Called when the task's record has been removed. */
  removed(task: AgentTask): void;
}
