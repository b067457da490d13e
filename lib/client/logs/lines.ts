import type { api } from '../../wire/index.js';

export const LONGEST_LINE_BYTES: number = 64 << 10;
const LINE_FEED = 0x0a;
const NO_BYTES: Buffer = Buffer.alloc(0);

export interface TimedLine {
  readonly timeMs: number;
  readonly data: Uint8Array;
}

/** Cuts one stream into lines, and loses no byte. A line has the time of its first byte. */
export class LineSplitter {
  private rest: Buffer = NO_BYTES;
  private restMs = 0;

  push(data: Uint8Array, marks: readonly api.AgentReplyOutputMark[]): TimedLine[] {
    const lines: TimedLine[] = [];
    const spans = [{ offset: 0, time_ms: 0, restart: false }, ...marks];
    for (const [i, { offset, time_ms: timeMs, restart }] of spans.entries()) {
      // A process that crashed in the middle of a line does not share it with the next.
      if (restart) lines.push(...this.flush());
      this.add(data.subarray(offset, spans[i + 1]?.offset), timeMs, lines);
    }
    return lines;
  }

  /** The line that is not complete, if there is one. */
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

/** 0 if the line goes on. A long one is not cut inside a character of UTF-8. */
export function endOfLine(data: Buffer): number {
  const end = data.indexOf(LINE_FEED) + 1;
  if (end > 0 ? end <= LONGEST_LINE_BYTES : data.length <= LONGEST_LINE_BYTES) return end;
  let cut = LONGEST_LINE_BYTES;
  while (cut > LONGEST_LINE_BYTES - 3 && (data[cut]! & 0xc0) === 0x80) cut--;
  return cut;
}
