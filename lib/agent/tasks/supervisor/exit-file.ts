import fs from 'node:fs';
import { promisify } from 'node:util';
import { createFile, openConfined, readAt, renameEntry, statEntry } from '../../common/confined/index.js';
import { signalNumber } from '../../common/platform/signal-names.js';
import type { Exit } from '../../common/types.js';

/** `exit.json` in the sandbox: how a task ended, for people, tools, and a later task supervisor. */
interface ExitFile {
  readonly exitCode?: number;
  readonly signal?: string;
  /** The time of the exit, in ISO 8601. */
  readonly time: string;
  readonly killed: boolean;
  readonly run: string;
}

export interface RecordedExit {
  readonly exit: Exit;
  readonly killed: boolean;
}

const NAME = 'exit.json';
const LONGEST_BYTES = 4096;

/**
 * Writes `exit.json` through a temporary file, so readers see it whole or not at all. With `isSynced`, the file also
 * survives a loss of power.
 */
export async function writeExitFile(
  sandbox: string,
  run: string,
  recorded: RecordedExit,
  isSynced = true,
): Promise<void> {
  const { atMs, ...how } = recorded.exit;
  const content: ExitFile = { ...how, time: new Date(atMs).toISOString(), killed: recorded.killed, run };
  const temporary = `.${NAME}.${run}`;
  const fd = createFile(sandbox, temporary);
  try {
    fs.writeFileSync(fd, `${JSON.stringify(content)}\n`);
    if (isSynced) await promisify(fs.fsync)(fd);
  } finally {
    fs.closeSync(fd);
  }
  renameEntry(sandbox, temporary, NAME);
  if (!isSynced) return;
  const directory = await fs.promises.open(sandbox, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** Reads the exit from the sandbox's `exit.json`. Undefined if the file is missing, invalid, or from another `run`. */
export async function readExitFile(sandbox: string, run: string): Promise<RecordedExit | undefined> {
  const content = parseFile(sandbox);
  if (content?.run !== run) return undefined;
  const atMs = Date.parse(content.time);
  const { exitCode, signal, killed } = content;
  // Ignore impossible values, which the task must have written. The masters would refuse them, and the agent retry for ever.
  if (!(atMs >= 0)) return undefined;
  if (typeof exitCode === 'number' && exitCode === (exitCode & 0xff))
    return { exit: { exitCode, atMs }, killed };
  if (typeof signal === 'string' && signalNumber(signal) !== undefined)
    return { exit: { signal, atMs }, killed };
  return undefined;
}

/** Reads `exit.json` only if it is a small regular file, so that a pipe cannot block and a large file is not loaded. */
function readPlainFile(sandbox: string): string {
  if (statEntry(sandbox, NAME)?.isFile() !== true) return '';
  const file = openConfined({ directory: fs.realpathSync(sandbox), volumes: [] }, NAME);
  if (file === null) return '';
  try {
    return file.stats.size <= LONGEST_BYTES ? readAt(file, 0, LONGEST_BYTES).toString() : '';
  } finally {
    fs.closeSync(file.fd);
  }
}

/** Parses `exit.json`. It never throws, since a task may have put anything there. */
function parseFile(sandbox: string): (Partial<ExitFile> & { time: string; killed: boolean }) | undefined {
  try {
    const content: unknown = JSON.parse(readPlainFile(sandbox));
    if (typeof content !== 'object' || content === null) return undefined;
    const fields = content as Partial<ExitFile>;
    return { ...fields, time: String(fields.time), killed: fields.killed === true };
  } catch {
    return undefined;
  }
}
