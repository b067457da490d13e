// Reads one stream of one task as lines. The cursor is the agent's, so it is valid through any master.
import { withoutEscapes } from '../../../base/primitives/text/index.js';
import { call } from './connection.js';
import { ApiError, asApiError, bytesOf, isPassing, type JsonForm, type api } from './http.js';

/** A longer line is broken. */
const LINE_LENGTH = 4000;
const PIECES = new RegExp(`[^]{1,${LINE_LENGTH}}`, 'g');
/** An agent that does not answer must not hold up the other tasks of a log. */
const CALL_MS = 5000;
const RETRY_MS = 10_000;
/** Ends a read of a task that writes faster than the page can read. The calls cover the agent's largest tail. */
const READ_LIMIT = { calls: 300, lines: 5000 };
const ROTATED = '\n[some output was rotated away]\n';

export interface OutputSource {
  readonly task: api.GetTaskRequest;
  readonly stderr: boolean;
  /** Begins each of its lines. */
  readonly prefix: string;
}

export interface LineWithTime {
  readonly timeMs: number;
  readonly text: string;
}

export class OutputReader {
  ended = false;
  /** Whether the stream has lines before the first one that was read. */
  hasEarlier = false;
  error: ApiError | null = null;
  private readonly source: OutputSource;
  private readonly tailLines: number;
  private readonly decoder = new TextDecoder();
  private cursor = '';
  private unfinished = '';
  private retryAtMs = 0;
  private timeMs = 0;

  constructor(source: OutputSource, tailLines: number) {
    this.source = source;
    this.tailLines = tailLines;
  }

  /** Returns the lines that were completed since the last read. The first read returns the last `tailLines`. */
  async read(signal: AbortSignal): Promise<LineWithTime[]> {
    if (this.ended || performance.now() < this.retryAtMs) return [];
    const isFirst = this.cursor === '';
    const mostLines = Math.max(this.tailLines, READ_LIMIT.lines);
    let lines: LineWithTime[] = [];
    for (let calls = 0; calls < READ_LIMIT.calls && lines.length <= mostLines; calls++) {
      const reply = await this.nextReply(signal);
      if (reply !== null) lines = lines.concat(this.linesOf(reply));
      if (reply?.more !== true) break;
    }
    if (!isFirst || lines.length + Number(this.unfinished !== '') <= this.tailLines) return lines;
    this.hasEarlier = true;
    return lines.slice(1);
  }

  /** Returns the line that the task is still writing, if there is one. */
  pendingLines(): string[] {
    return this.unfinished === '' ? [] : [this.source.prefix + visiblePart(this.unfinished)];
  }

  private async nextReply(signal: AbortSignal): Promise<JsonForm<api.AgentReplyOutput> | null> {
    const { task, stderr, prefix } = this.source;
    // One line more than is shown tells whether the stream has earlier lines.
    const from = this.cursor === '' ? { tail_lines: this.tailLines + 1 } : { cursor: this.cursor };
    const request = { task, read_output: { stderr, timed: { since_ms: 0, previous: false }, ...from } };
    const limit = AbortSignal.any([signal, AbortSignal.timeout(CALL_MS)]);
    try {
      const reply = (await call('Relay/CallAgent', request, limit)).output!;
      [this.cursor, this.ended, this.error] = [reply.cursor, reply.ended && !reply.more, null];
      this.hasEarlier ||= reply.tail_cut === true;
      return reply;
    } catch (thrown) {
      const { code, message } = asApiError(thrown);
      this.error = new ApiError({ code, message: prefix === '' ? message : `${task.task_id}: ${message}` });
      // Each refusal is an entry in the audit log.
      if (code === 'PERMISSION_DENIED') this.retryAtMs = Infinity;
      else if (limit.aborted || !isPassing(this.error)) this.retryAtMs = performance.now() + RETRY_MS;
      return null;
    }
  }

  private linesOf(reply: JsonForm<api.AgentReplyOutput>): LineWithTime[] {
    const data = bytesOf(reply.data);
    const marks = [{ offset: 0, time_ms: 0 }, ...(reply.times?.marks ?? [])];
    if (reply.skipped) this.unfinished += ROTATED;
    return marks.flatMap(({ offset, time_ms: markMs }, i) => {
      const end = marks[i + 1]?.offset;
      const isLast = end === undefined && this.ended;
      const text = this.decoder.decode(data.subarray(offset, end), { stream: !isLast });
      const lines = (this.unfinished + text).split('\n');
      this.unfinished = afterLastReturn(lines.pop()!);
      if (this.unfinished.length > (isLast ? 0 : LINE_LENGTH)) {
        lines.push(this.unfinished);
        this.unfinished = '';
      }
      // A clock that is set back must not reorder the lines of one task.
      this.timeMs = Math.max(this.timeMs, markMs);
      return lines
        .flatMap((line) => visiblePart(line).match(PIECES) ?? [''])
        .map((line) => ({ timeMs: this.timeMs, text: this.source.prefix + line }));
    });
  }
}

/** Returns what follows the last carriage return. A terminal shows only that, as progress bars expect. */
function afterLastReturn(line: string): string {
  return line.slice(line.trimEnd().lastIndexOf('\r') + 1);
}

function visiblePart(line: string): string {
  return withoutEscapes(afterLastReturn(line));
}
