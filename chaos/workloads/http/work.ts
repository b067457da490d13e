/** What the executor does for one task. It travels as JSON in `TaskInfo.data`. */
export interface TaskWork {
  /** Gets a line when the task starts and one when it ends. */
  readonly traceFile: string;
  readonly durationMs: number;
  readonly exitCode: number;
}
