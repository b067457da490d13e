import { endOfLine, type api } from '../../../protocol/wire/index.js';

const NO_BYTES: Buffer = Buffer.alloc(0);

export interface TimedLine {
  readonly timeMs: number;
  readonly data: Uint8Array;
}

/** Splits one output stream into lines without losing a byte. Each line gets the timestamp of its first byte. */
export class LineSplitter {
  private rest: Buffer = NO_BYTES;
  private restMs = 0;

  push(data: Uint8Array, marks: readonly api.AgentReplyOutputMark[]): TimedLine[] {
    const lines: TimedLine[] = [];
    const spans = [{ offset: 0, time_ms: 0, restart: false }, ...marks];
    for (const [i, { offset, time_ms: timeMs, restart }] of spans.entries()) {
      // If a process crashed in the middle of a line, end that line before the next process's output.
      if (restart) lines.push(...this.flush());
      this.add(data.subarray(offset, spans[i + 1]?.offset), timeMs, lines);
    }
    return lines;
  }

  /** Returns and clears the incomplete last line, if there is one. */
  flush(): TimedLine[] {
    const { rest: data, restMs: timeMs } = this;
    this.rest = NO_BYTES;
    return data.length === 0 ? [] : [{ timeMs, data }];
  }

  private add(bytes: Uint8Array, timeMs: number, lines: TimedLine[]): void {
    if (bytes.length === 0) return;
    if (this.rest.length === 0) this.restMs = timeMs;
    let data = Buffer.concat([this.rest, bytes]);
    for (let end = endOfLine(data); end > 0; end = endOfLine(data)) {
      lines.push({ timeMs: this.restMs, data: data.subarray(0, end) });
      data = data.subarray(end);
      this.restMs = timeMs;
    }
    this.rest = data;
  }
}
