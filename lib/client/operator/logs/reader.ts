import { TepuiError, lineHasText, type ErrorCode } from '../../../base/primitives/index.js';
import { isRepeatable } from '../../connection/refusals.js';
import type { api } from '../../../protocol/wire/index.js';
import { LineSplitter } from './lines.js';
import type { LogEvent, LogSource, SearchOptions, LogStreamName } from './types.js';

/**
 * The events of one read. `more` is true if the stream has more output available, which may be older than the other
 * streams' lines, so the merge must wait for it.
 */
export interface LogEventBatch {
  readonly events: readonly LogEvent[];
  readonly more: boolean;
}

export interface ReaderParts {
  readonly read: (source: LogSource, request: api.AgentRequestReadOutput) => Promise<api.AgentReplyOutput>;
  /**
   * Reads a stream from the history stores after the read from its agent has failed. Returns whether that succeeded.
   */
  readonly recover?: (
    source: LogSource,
    stream: LogStreamName,
    options: SearchOptions,
    failure: Error,
  ) => AsyncGenerator<LogEventBatch, boolean>;
  /**
   * Returns how long to pause after a read that reached the end of the output. 0 means that the agent should wait for
   * new output instead.
   */
  readonly idleMs: () => number;
  readonly pause: (ms: number) => Promise<void>;
}

export interface StreamReadOptions extends SearchOptions {
  /** The position to start reading at, as the agent returned it. */
  readonly cursor?: string;
}

const RETRY_MS = 1000;
const GONE: ReadonlySet<ErrorCode> = new Set(['NO_FILE', 'UNKNOWN_TASK', 'UNKNOWN_AGENT']);

/** Reads one output stream of one task as lines. It never throws: a failure becomes its last event. */
export async function* readStream(
  source: LogSource,
  stream: LogStreamName,
  options: StreamReadOptions,
  { read, recover, idleMs, pause }: ReaderParts,
): AsyncGenerator<LogEventBatch, void> {
  const { follow = false, tailLines, sinceMs = 0, untilMs = Infinity, text = '', previous = false } = options;
  const splitter = new LineSplitter();
  const lines = (found: ReturnType<LineSplitter['flush']>): LogEvent[] =>
    found
      .filter(
        ({ timeMs, data }) =>
          timeMs < untilMs && (text === '' || lineHasText(Buffer.from(data).toString(), text)),
      )
      .map(({ timeMs, data }) => ({ kind: 'line', source, stream, timeMs, data }));
  const timed = { since_ms: sinceMs, previous: previous && !source.ended };
  let [cursor, isCaughtUp, isAway, isTimed] = [options.cursor ?? '', false, false, true];
  for (;;) {
    const pauseMs = isCaughtUp ? idleMs() : 0;
    await pause(isAway ? RETRY_MS : pauseMs);
    const wait = isCaughtUp && pauseMs === 0;
    // Apply `tailLines` only until the reader has caught up. If the task had no output file at the first read, all of
    // its lines are new.
    const tail = isCaughtUp || tailLines === undefined ? {} : { tail_lines: tailLines };
    let output: api.AgentReplyOutput;
    try {
      output = await read(source, { stderr: stream === 'stderr', cursor, wait, timed, ...tail });
    } catch (cause) {
      const error = cause as Error;
      const goesOn = follow && !source.ended && isTemporary(error);
      // Under `follow`, a missing sandbox is expected, because an instance that is replaced before it starts never gets
      // one.
      const isExpected = follow && isCaughtUp && error instanceof TepuiError && GONE.has(error.code);
      const mayRecover = recover !== undefined && !goesOn && !isExpected && cursor === '' && !timed.previous;
      if (mayRecover && (yield* recover(source, stream, options, error))) return;
      const updates: LogEvent[] = (goesOn ? isAway : isExpected)
        ? []
        : [{ kind: goesOn ? 'retrying' : 'failed', source, error }];
      yield { events: [...lines(splitter.flush()), ...updates], more: false };
      if (!goesOn) return;
      isAway = true;
      continue;
    }
    const marks = output.times?.marks ?? [];
    const isLast = !output.more && (output.ended || !follow);
    const notices: LogEvent[] = output.skipped ? [{ kind: 'skipped', source }] : [];
    if (output.tail_cut === true) notices.push({ kind: 'tail-cut', source });
    const before = output.skipped ? splitter.flush() : [];
    const found = splitter.push(output.data, marks);
    // Emit an unfinished line, such as a prompt or a progress report, once a read has found nothing after it.
    if (isLast || (isCaughtUp && output.data.length === 0 && text === '')) found.push(...splitter.flush());
    if (
      isTimed &&
      (sinceMs > 0 || untilMs < Infinity) &&
      !isCaughtUp &&
      found.some(({ timeMs }) => timeMs === 0)
    ) {
      isTimed = false;
      notices.push({ kind: 'untimed', source });
    }
    yield { events: [...lines(before), ...notices, ...lines(found)], more: output.more };
    if (isLast || found.some(({ timeMs }) => timeMs >= untilMs)) return;
    ({ cursor } = output);
    isAway = false;
    isCaughtUp = !output.more;
  }
}

export function isTemporary(error: unknown): boolean {
  return error instanceof TepuiError && (error.code === 'AGENT_UNREACHABLE' || isRepeatable(error));
}
