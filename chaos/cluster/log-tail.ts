import { existsSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';

const WARNING = 40;
const AT_EVERY_START = '`auth` is not set';

/** Reads the lines that a master or agent has appended to its log since this object was created. */
export class ProcessLogTail {
  private readonly file: string;
  private readonly from: number;

  constructor(directory: string) {
    this.file = path.join(directory, 'log.jsonl');
    this.from = existsSync(this.file) ? statSync(this.file).size : 0;
  }

  lines(): string[] {
    return readFileSync(this.file).subarray(this.from).toString('utf8').split('\n');
  }

  /**
   * Returns the distinct messages of the warnings and errors, except the warning about `auth` that older releases log at every start.
   */
  warningsAndErrors(): string[] {
    return [...new Set(this.lines().flatMap((line) => warningOrErrorIn(line) ?? []))];
  }
}

/**
 * Returns the message of the `InvariantError` on the last line of the log in this directory. Returns null if the
 * process exited for another reason.
 */
export function brokenInvariant(directory: string): string | null {
  const file = path.join(directory, 'log.jsonl');
  if (!existsSync(file)) return null;
  const line = readFileSync(file, 'utf8').trimEnd().split('\n').at(-1);
  const { err } = parse(line ?? '') ?? {};
  return err?.type === 'InvariantError' ? (err.message ?? '') : null;
}

interface Line {
  readonly level: number;
  readonly msg: string;
  readonly err?: { readonly type?: string; readonly message?: string };
}

function warningOrErrorIn(line: string): string | null {
  const parsed = parse(line);
  if (parsed === null || parsed.level < WARNING || parsed.msg.startsWith(AT_EVERY_START)) return null;
  const { msg, err } = parsed;
  return err?.message === undefined ? msg : `${msg}: ${err.message}`;
}

/**
 * Parses a log line, or returns null if it is not JSON. A process that was killed while writing may have left half a
 * line.
 */
function parse(line: string): Line | null {
  try {
    return JSON.parse(line) as Line;
  } catch {
    return null;
  }
}
