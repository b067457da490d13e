import type { AgentTask } from './ledger.js';

/** What gets a task done: a process of its own (`commands.ts`) or an executor (`executors/table.ts`). */
export interface TaskRunner {
  /** An earlier agent process recorded the task. */
  recover(task: AgentTask): void;
  /** The launch is durable. */
  start(task: AgentTask): void;
  /** For a task that was started or recovered, and has not ended. */
  kill(task: AgentTask, graceMs: number): void;
  /** The task's record is gone. */
  removed(task: AgentTask): void;
}
