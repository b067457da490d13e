import { ORCHESTRATOR_ID, TepuiError } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { LogPages, logQuery, type LogQuery } from './pages.js';
import type { LogEventBatch, StreamReadOptions } from './reader.js';
import type { LogClient } from './selection.js';
import { isLostOutput, logLine } from './stored.js';
import type {
  LogEvent,
  LogGap,
  LogLine,
  LogSource,
  SearchEvent,
  SearchOptions,
  LogStreamName,
} from './types.js';

/** The most tasks that a master lists in a reply. Its search still covers all tasks. */
const LISTED_TASKS = 5000;

/**
 * Supplies the log lines that the masters' `SearchLogs` call finds. All other lines are read from the agents task by
 * task: new output under `follow`, and the output of tasks that the search does not cover.
 */
export class LogSearch {
  private readonly options: SearchOptions;
  private readonly query: LogQuery;
  private readonly pages: LogPages;
  private readonly gaps: LogGap[] = [];
  private readonly covered: Map<string, api.SearchedTask> = new Map();
  private readonly sources: Map<string, LogSource> = new Map();
  /**
   * The time of the newest stored line, by stream and task id, for tasks that only the history stores answered for. It
   * filters out duplicates that the agent sends later.
   */
  private readonly newestMs: Map<string, number> = new Map();
  private readonly stored: WeakSet<LogLine> = new WeakSet();
  private hasHistory = false;
  private isListTruncated = false;

  constructor(cluster: LogClient, name: string, options: SearchOptions) {
    if (options.previous === true)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'a search cannot be combined with `previous`, because it always covers all processes of a task',
      );
    this.options = options;
    this.query = { ...logQuery(options), name };
    this.pages = new LogPages(cluster, (gap) => this.gaps.push({ kind: 'gap', ...gap }), options);
  }

  /**
   * Asks which tasks the search covers. Returns the `known` tasks, plus the tasks that only the agents or the history
   * stores still know.
   */
  async start(known: readonly LogSource[]): Promise<LogSource[]> {
    try {
      const { tasks, history } = await this.pages.readPage({ ...this.query, list_tasks: true });
      this.hasHistory = history;
      this.isListTruncated = tasks.length >= LISTED_TASKS;
      for (const task of tasks) {
        this.covered.set(task.id, task);
        this.sources.set(task.id, forgottenSource(task.id, task.name));
      }
    } catch (error) {
      // Fall back to reading task by task. Each refusal then names the permission that its task needs.
      if (error instanceof TepuiError && error.code === 'PERMISSION_DENIED') return [...known];
      throw error;
    }
    for (const source of known) this.sources.set(source.taskId, source);
    return [...this.sources.values()];
  }

  /**
   * Returns the options for reading from the agent the part of a stream that the search does not cover. Returns null if
   * the search covers the whole stream.
   */
  leftToRead(
    { taskId, agentId, ended }: LogSource,
    stream: LogStreamName,
    given: StreamReadOptions,
  ): StreamReadOptions | null {
    const task = this.covered.get(taskId);
    if (task === undefined) return given;
    if (given.follow !== true || agentId === '') return null;
    const { tailLines: _, ...all } = given;
    const end = task.ends.find((one) => one.stream === stream);
    if (end !== undefined) return { ...all, cursor: end.cursor };
    return task.on_agent || ended ? null : all;
  }

  async *batches(): AsyncGenerator<LogEventBatch, void> {
    const { lastLines, tailLines } = this.options;
    if (this.covered.size === 0) return;
    const batch = (lines: readonly api.FoundLine[]): LogEventBatch => ({
      events: lines.map((line) => this.event(line)),
      more: true,
    });
    const counts = (line: api.FoundLine): boolean => this.shouldEmit(line);
    if (lastLines !== undefined) yield batch(await this.pages.readLastLines(this.query, lastLines, counts));
    else if (tailLines !== undefined) yield batch(await this.tails(tailLines));
    else for await (const lines of this.pages.readAllPages(this.query)) yield batch(lines.filter(counts));
  }

  async *withGaps(events: AsyncIterable<LogEvent>): AsyncGenerator<SearchEvent, void> {
    const { lastLines, follow = false } = this.options;
    // Tasks that the search does not cover deliver all of their lines, so `lastLines` is applied here again.
    let last: LogLine[] = [];
    for await (const event of events) {
      if (this.gaps.length > 0) yield* this.gaps.splice(0);
      if (this.isRedundant(event)) continue;
      if (event.kind !== 'line' || lastLines === undefined || follow) yield event;
      else if (last.push(event) > 2 * lastLines) last = last.slice(last.length - lastLines);
    }
    yield* last.slice(Math.max(0, last.length - (lastLines ?? 0)));
    yield* this.gaps.splice(0);
  }

  private isRedundant(event: LogEvent): boolean {
    // Hide the failure, because the history stores have this task's output, and a gap reports an unreachable agent.
    if (event.kind === 'failed') return this.hasHistory && isLostOutput(event.error);
    if (event.kind !== 'line' || this.newestMs.size === 0 || this.stored.has(event)) return false;
    return event.timeMs <= (this.newestMs.get(event.stream + event.source.taskId) ?? -1);
  }

  /**
   * Returns whether to emit a line that the search found. Returns false if the line will be read from its agent
   * instead.
   */
  private shouldEmit({ source, stream, key }: api.FoundLine): boolean {
    const task = this.covered.get(source);
    if (task === undefined)
      return !this.sources.has(source) && (this.isListTruncated || this.options.follow !== true);
    const end = this.options.follow === true ? task.ends.find((one) => one.stream === stream) : undefined;
    return end === undefined || key <= end.key;
  }

  /**
   * Returns the last `count` lines of each stream. One page often covers all streams, and the rest are searched one by
   * one.
   */
  private async tails(count: number): Promise<api.FoundLine[]> {
    if (count === 0) return [];
    const { lines, next } = await this.pages.readPage({ ...this.query, backward: true });
    const tails: api.FoundLine[][] = [];
    for (const name of this.covered.keys())
      for (const stream of this.options.streams ?? ['stdout', 'stderr']) {
        const counts = (line: api.FoundLine): boolean =>
          line.source === name && line.stream === stream && this.shouldEmit(line);
        const tail = lines.filter(counts).slice(-count);
        tails.push(
          tail.length === count || next === ''
            ? tail
            : await this.pages.readLastLines({ ...this.query, name, stream }, count, counts),
        );
      }
    return tails.flat().sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  private event(found: api.FoundLine): LogLine {
    const { source: taskId, name, stream, time_ms: timeMs } = found;
    const line = logLine(this.sources.get(taskId) ?? forgottenSource(taskId, name), found);
    if (this.options.follow === true && this.covered.get(taskId)?.on_agent === false) {
      this.newestMs.set(stream + taskId, timeMs);
      this.stored.add(line);
    }
    return line;
  }
}

function forgottenSource(taskId: string, name: string): LogSource {
  return { frameworkId: ORCHESTRATOR_ID, taskId, name, agentId: '', ended: true };
}
