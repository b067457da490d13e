// Finds when a log was written without opening it. A frequent job leaves thousands of logs, and a page needs few.
import fs from 'node:fs';
import { timesFile } from '../times.js';
import type { SelectedLog } from './output-log.js';

/** The tolerance for a file's mtime, which can lag the clock. */
const SLACK_MS = 1000;

export interface LogSpan {
  readonly log: SelectedLog;
  /** All of the log's lines were written between `fromMs` and `toMs`. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns the period in which a log was written, or null if the log is empty. */
export function findSpan(log: SelectedLog): LogSpan | null {
  const { directory, stream, startedMs } = log;
  const stat = (name: string) => fs.lstatSync(`${directory}/${name}`, { throwIfNoEntry: false });
  const unknown = { log, fromMs: 0, toMs: Infinity };
  if (startedMs === undefined) return unknown;
  try {
    const file = stat(stream);
    if (file?.isFile() !== true || stat(`${stream}.1`) !== undefined) return unknown;
    if (file.size === 0) return null;
    if (stat(timesFile(file.ino)) === undefined || file.mtimeMs + SLACK_MS < startedMs) return unknown;
    return { log, fromMs: startedMs - SLACK_MS, toMs: Math.ceil(file.mtimeMs) + SLACK_MS };
  } catch {
    return unknown;
  }
}
