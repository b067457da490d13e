import { TepuiError } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { LogPages, logQuery } from './pages.js';
import type { LogEventBatch } from './reader.js';
import type { LogClient } from './selection.js';
import type { LogLine, LogSource, SearchOptions, LogStreamName } from './types.js';

/** The error codes with which an agent fails to serve output that a history store may still have. */
const LOST_OUTPUT: readonly string[] = [
  'NO_FILE',
  'UNKNOWN_TASK',
  'UNKNOWN_AGENT',
  'AGENT_UNREACHABLE',
  'DEADLINE',
];

export function isLostOutput(error: unknown): boolean {
  return error instanceof TepuiError && LOST_OUTPUT.includes(error.code);
}

export function logLine(source: LogSource, { stream, time_ms: timeMs, text, raw }: api.FoundLine): LogLine {
  return {
    kind: 'line',
    source,
    stream: stream as LogStreamName,
    timeMs,
    data: raw ?? Buffer.from(`${text}\n`),
  };
}

/** Reads the output of single tasks from the history stores, when their agents cannot serve it. */
export class StoredOutput {
  private readonly cluster: LogClient;
  private hasStores: Promise<boolean> | undefined;
  /** The first report of a failing store. All tasks and streams repeat it, so that a caller can show it once. */
  private storeGap: api.LogGap | undefined;

  constructor(cluster: LogClient) {
    this.cluster = cluster;
  }

  /**
   * Yields the stored output of one stream of a task. Returns false if the stores have nothing of the task, or cannot
   * be read to the end.
   */
  async *read(
    source: LogSource,
    stream: LogStreamName,
    options: SearchOptions,
    failure: Error,
  ): AsyncGenerator<LogEventBatch, boolean> {
    if (!isLostOutput(failure)) return false;
    const gaps: api.LogGap[] = [];
    const pages = new LogPages(
      this.cluster,
      (gap) => gaps.push(gap.cause === 'store' ? (this.storeGap ??= gap) : gap),
      options,
    );
    const task = { name: source.taskId, framework: source.frameworkId, host: source.agentId };
    const query = { ...logQuery(options), ...task, stream };
    const { tailLines } = options;
    try {
      if (
        !(await (this.hasStores ??= pages.readPage({ ...task, until_ms: 1 }).then(({ history }) => history)))
      )
        return false;
      if ((await pages.readPage({ ...task, list_tasks: true })).tasks.length === 0) return false;
      for await (const lines of tailLines === undefined
        ? pages.readAllPages(query)
        : [await pages.readLastLines(query, tailLines)])
        yield { events: lines.map((line) => logLine(source, line)), more: true };
    } catch {
      return false;
    }
    yield {
      events: gaps.map(({ message }) => ({ kind: 'incomplete', source, error: new Error(message) })),
      more: false,
    };
    return !pages.isUnanswered;
  }
}
