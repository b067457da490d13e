export type LogStreamName = 'stdout' | 'stderr';

/** A task whose output is read. */
export interface LogSource {
  readonly frameworkId: string;
  readonly taskId: string;
  /** The name of the service or job, followed by `.CONTAINER` for a sidecar. */
  readonly name: string;
  readonly agentId: string;
  readonly ended: boolean;
}

/** The options of `Logs.of` and `Logs.ofTasks`. */
export interface MergeOptions {
  /** The output streams to read. Default: both stdout and stderr. */
  readonly streams?: readonly LogStreamName[];
  /**
   * Set to true to keep yielding new output, including that of restarted and new tasks. The iteration then ends when
   * the services are removed and the jobs' runs have ended.
   */
  readonly follow?: boolean;
  /**
   * Starts each stream this many lines before its end. It applies only to the tasks that exist at the start. Default:
   * all output.
   */
  readonly tailLines?: number;
  /**
   * Leaves out output from before this time, in ms since 1970 by the agents' clocks. Tasks that have ended since this
   * time are read too.
   */
  readonly sinceMs?: number;
  /**
   * Set to true to read only the output of processes and tasks that have failed. It cannot be combined with `follow`.
   */
  readonly previous?: boolean;
  /**
   * How long a master may wait for the history stores for each page, in ms. Default: the client's `timeoutMs` if that
   * is above 10 s, or else 6 s.
   */
  readonly timeoutMs?: number;
  /** Aborting this signal ends the iteration without an error. */
  readonly signal?: AbortSignal;
}

/** The options of `Logs.search`. */
export interface SearchOptions extends MergeOptions {
  /** Leaves out output from this time on, in ms since 1970. It cannot be combined with `follow`. */
  readonly untilMs?: number;
  /** Returns only the lines that contain this text. */
  readonly text?: string;
  /** The id or name of the framework that the searched task belongs to. */
  readonly framework?: string;
  /** Returns only this many lines from the end of the whole result, whereas `tailLines` counts per stream. */
  readonly lastLines?: number;
}

/** One line of a task's output. */
export interface LogLine {
  readonly kind: 'line';
  readonly source: LogSource;
  readonly stream: LogStreamName;
  /** When the line was written, in ms since 1970. It is 0 if the agent does not know. */
  readonly timeMs: number;
  /**
   * The line's bytes, including the line feed. The line feed is missing from an unfinished last line, and from all but
   * the last part of a line over 64 KiB.
   */
  readonly data: Uint8Array;
}

/**
 * An item that `Logs` yields. The first event has the kind `sources` and lists the tasks that are read. Further
 * `sources` events announce tasks that appear later.
 */
export type LogEvent =
  | LogLine
  | { readonly kind: 'sources'; readonly sources: readonly LogSource[] }
  | {
      /**
       * A notice about a task's output:
       * - `skipped`: log rotation deleted some output before it was read.
       * - `untimed`: some output has no timestamps, so `sinceMs` cannot filter it.
       * - `tail-cut`: the last `tailLines` lines are too large, so fewer lines follow.
       */
      readonly kind: 'skipped' | 'untimed' | 'tail-cut';
      readonly source: LogSource;
    }
  | {
      /**
       * A problem with reading a task:
       * - `failed`: the task's output is missing.
       * - `retrying`: reading resumes once the task's agent, or a master, answers again.
       * - `incomplete`: the output came from the history stores, and `error` says what it may lack.
       */
      readonly kind: 'failed' | 'retrying' | 'incomplete';
      readonly source: LogSource;
      readonly error: Error;
    };

/**
 * Describes output that is, or may be, missing from a search's result. `LogGap` in log_search.proto lists the causes.
 */
export interface LogGap {
  readonly kind: 'gap';
  readonly cause: string;
  readonly message: string;
}

export type SearchEvent = LogEvent | LogGap;
