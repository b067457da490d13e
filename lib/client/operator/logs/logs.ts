import { TepuiError, type Timers } from '../../../base/primitives/index.js';
import { requireReplyField, type AskAgent } from '../task-files.js';
import type { api } from '../../../protocol/wire/index.js';
import { AgentCallLimiter } from './agent-call-limiter.js';
import { LogMerge } from './merge.js';
import {
  isTemporary,
  readStream,
  type LogEventBatch,
  type StreamReadOptions,
  type ReaderParts,
} from './reader.js';
import { LogSearch } from './search.js';
import { findTasks, findWorkloads, selectSources, sourceOf, type LogClient } from './selection.js';
import { StoredOutput } from './stored.js';
import type {
  LogEvent,
  LogSource,
  MergeOptions,
  SearchEvent,
  SearchOptions,
  LogStreamName,
} from './types.js';

const LIMITS = {
  /** The most tasks that a read may start with. Each of their streams may buffer 128 KiB. */
  tasks: 1000,
  /**
   * With up to this many streams, each stream long-polls its agent. With more, each stream pauses at least `pollMs`
   * between reads.
   */
  waitingStreams: 16,
  pollMs: 500,
  /** The polling interval grows by this much per stream, which limits all streams together to 200 calls a second. */
  pollMsPerStream: 5,
  /** The pause between two searches for new tasks. */
  searchMs: 1000,
} as const;

/**
 * Yields the tasks that appear after the read has started. `size` returns the number of streams that are being read.
 */
type Search = (size: () => number, pause: ReaderParts['pause']) => AsyncGenerator<readonly LogSource[], void>;

/**
 * Reads the output of several tasks as one stream of lines, ordered by time, as `operator.logs`. Output is fetched only
 * as fast as the caller consumes it.
 */
export class Logs {
  private readonly cluster: LogClient;
  private readonly timers: () => Timers;
  private readonly askAgentOf: (source: LogSource) => AskAgent;

  constructor(cluster: LogClient, timers: () => Timers, askAgentOf: (source: LogSource) => AskAgent) {
    this.cluster = cluster;
    this.timers = timers;
    this.askAgentOf = askAgentOf;
  }

  /** Returns whether the caller can see a service or job with this name, or in this group. */
  async exists(name: string): Promise<boolean> {
    const { services, jobs } = await findWorkloads(this.cluster, name);
    return services.length + jobs.length > 0;
  }

  /**
   * Yields the output of a service, a job, or a group such as `shop/`. Throws UNKNOWN_SERVICE if the caller can see
   * nothing with that name, and TOO_LARGE for more than 1,000 tasks.
   */
  async *of(name: string, options: MergeOptions = {}): AsyncGenerator<LogEvent, void> {
    const { sources, search } = await this.select(name, options);
    yield* this.merge(sources, options, search);
  }

  /** Yields the merged output of these tasks, which may belong to any framework. */
  ofTasks(sources: readonly LogSource[], options: MergeOptions = {}): AsyncGenerator<LogEvent, void> {
    return this.merge(sources, options);
  }

  /**
   * Searches the agents and the history stores for the output of a service, job, group or task, even a deleted one. If
   * `name` is not that of a service or job, pass the tasks that the masters know by that name as `tasks`.
   */
  async *search(
    name: string,
    options: SearchOptions = {},
    tasks?: readonly LogSource[],
  ): AsyncGenerator<SearchEvent, void> {
    const { sources, search } =
      tasks === undefined && (await this.exists(name))
        ? await this.select(name, { sinceMs: 0, ...options })
        : { sources: tasks ?? [], search: undefined };
    const found = new LogSearch(this.cluster, name, options);
    yield* found.withGaps(this.merge(await found.start(sources), options, search, found));
  }

  private async select(
    name: string,
    options: MergeOptions,
  ): Promise<{ sources: LogSource[]; search: Search }> {
    const { cluster } = this;
    const workloads = await findWorkloads(cluster, name);
    if (workloads.services.length + workloads.jobs.length === 0)
      throw new TepuiError(
        'UNKNOWN_SERVICE',
        `no service or job ${name.endsWith('/') ? 'is in the group' : 'has the name'} ${JSON.stringify(name)}`,
      );
    const rows = await findTasks(cluster, name);
    const sources = await selectSources(cluster, workloads, rows, options);
    // Running tasks count as known only if they are among the sources. The first search then finds a task that was
    // launched between the two listings.
    const known = [...rows.map(sourceOf).filter(({ ended }) => ended), ...sources].map(
      ({ taskId }) => taskId,
    );
    return { sources, search: (size, pause) => newTasks(cluster, name, new Set(known), size, pause) };
  }

  private async *merge(
    first: readonly LogSource[],
    options: SearchOptions,
    search?: Search,
    past?: LogSearch,
  ): AsyncGenerator<LogEvent, void> {
    const { streams = ['stdout', 'stderr'], follow = false, signal, tailLines: _, ...rest } = options;
    const left = (
      source: LogSource,
      stream: LogStreamName,
      given: StreamReadOptions,
    ): StreamReadOptions | null => (past === undefined ? given : past.leftToRead(source, stream, given));
    checkReadOptions(
      first.filter((source) => left(source, 'stdout', options) !== null),
      options,
    );
    const merge = new LogMerge();
    const pauses = new Set<() => void>();
    const stored = new StoredOutput(this.cluster);
    const parts = {
      ...this.readerParts(merge, pauses),
      ...(past === undefined && { recover: stored.read.bind(stored) }),
    };
    const add = (sources: readonly LogSource[], given: MergeOptions): void => {
      for (const source of sources)
        for (const stream of streams) {
          const read = left(source, stream, given);
          if (read !== null) merge.add(readStream(source, stream, read, parts), true);
        }
    };
    async function* announce(found: ReturnType<Search>): AsyncGenerator<LogEventBatch, void> {
      for await (const sources of found) {
        yield { events: sources.length === 0 ? [] : [{ kind: 'sources', sources }], more: false };
        add(sources, { ...rest, follow });
      }
    }
    const stop = (): void => merge.stop();
    signal?.addEventListener('abort', stop);
    try {
      yield { kind: 'sources', sources: first };
      if (signal?.aborted === true) return;
      if (past !== undefined) merge.add(past.batches(), true);
      add(first, options);
      if (follow && search !== undefined)
        merge.add(announce(search(() => merge.size - 1, parts.pause)), false);
      yield* merge.events();
    } finally {
      signal?.removeEventListener('abort', stop);
      stop();
      for (const cancel of pauses) cancel();
    }
  }

  /**
   * Builds the functions that the stream readers use. A cancelled pause never resolves, so its reader makes no further
   * calls.
   */
  private readerParts(merge: LogMerge, pauses: Set<() => void>): ReaderParts {
    const turns = new AgentCallLimiter();
    return {
      read: async (source, request) => {
        const ask = (): Promise<api.AgentReply> =>
          merge.isStopped
            ? Promise.reject(new TepuiError('SHUTTING_DOWN', 'the logs are no longer read'))
            : this.askAgentOf(source)({ read_output: request });
        return requireReplyField((await turns.run(source.agentId, ask)).output);
      },
      idleMs: () =>
        merge.size <= LIMITS.waitingStreams
          ? 0
          : Math.max(LIMITS.pollMs, merge.size * LIMITS.pollMsPerStream),
      pause: (ms) =>
        new Promise((resolve) => {
          if (ms === 0) return resolve();
          const cancel = (): void => timer.cancel();
          const timer = this.timers().after(ms, () => {
            pauses.delete(cancel);
            resolve();
          });
          pauses.add(cancel);
        }),
    };
  }
}

function checkReadOptions(sources: readonly LogSource[], { follow, previous, untilMs }: SearchOptions): void {
  if (follow === true && untilMs !== undefined)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      '`follow` cannot be combined with an end time (`untilMs`); remove one of them',
    );
  if (follow === true && previous === true)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      '`follow` cannot be combined with `previous`, because the previous process writes no more output',
    );
  if (sources.length > LIMITS.tasks)
    throw new TepuiError(
      'TOO_LARGE',
      `these are the logs of ${sources.length} tasks, and the limit is ${LIMITS.tasks}; name one service or task`,
    );
}

async function* newTasks(
  cluster: LogClient,
  name: string,
  first: ReadonlySet<string>,
  size: () => number,
  pause: ReaderParts['pause'],
): AsyncGenerator<readonly LogSource[], void> {
  const known = new Set(first);
  for (let isOver = false; !isOver;) {
    await pause(LIMITS.searchMs);
    let found: LogSource[] = [];
    try {
      // Check this before listing the tasks, so that the final listing includes the last tasks.
      const mayEnd = size() === 0 && !(await expectsTasks(cluster, name));
      found = (await findTasks(cluster, name)).filter(({ id }) => !known.has(id)).map(sourceOf);
      isOver = mayEnd;
    } catch (error) {
      if (!isTemporary(error)) throw error;
    }
    for (const { taskId } of found) known.add(taskId);
    yield found;
  }
}

/**
 * Returns whether more tasks may appear under this name. A job that is named directly is followed only until its
 * current runs end. A job in a named group is followed through its later runs too.
 */
async function expectsTasks(cluster: LogClient, name: string): Promise<boolean> {
  const { services, jobs } = await findWorkloads(cluster, name);
  const isGroup = name.endsWith('/');
  return services.length > 0 || jobs.some(({ active, lastRun }) => isGroup || active.length > 0 || !lastRun);
}
