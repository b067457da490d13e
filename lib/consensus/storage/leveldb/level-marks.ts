import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { TepuiError } from '../../../base/primitives/index.js';
import { EXIT_DAMAGED } from './level-errors.js';

/**
 * The file that marks a database as damaged, so that the next start moves the database aside instead of opening it.
 * Damage that LevelDB finds during a background compaction fails all later writes. Without the mark, the next start
 * might find nothing wrong until LevelDB compacts again.
 */
const MARK = 'found-damaged';

/**
 * The file that counts a database's suspicious starts. A clean close deletes it.
 *
 * Some damage fails an assertion in LevelDB, which aborts the process without an error: on opening, on reading, or in a
 * compaction soon after. So the file counts the starts in a row that did not read the whole database, and those that
 * the next start followed within a minute. The counts do not prove damage, since every master could be killed or run
 * out of memory alike. So once either reaches `PROBE_AFTER_STARTS`, a separate process reads and compacts the whole
 * database. The database is moved aside only if that process finds damage too.
 */
const ATTEMPTS = 'opening';
const PROBE_AFTER_STARTS = 2;
const SHORT_MS = 60_000;

/** The signals that mean that a process crashed, as opposed to being killed from outside. */
const CRASH_SIGNALS: readonly (NodeJS.Signals | null)[] = [
  'SIGABRT',
  'SIGSEGV',
  'SIGBUS',
  'SIGILL',
  'SIGFPE',
];

export interface StartAttempts {
  /** The number of starts in a row, including this one, that have not read the whole database. */
  readonly unread: number;
  /**
   * The number of starts in a row before this one that had no clean close, and were followed by the next start within a
   * minute of their last update of these counts.
   */
  readonly short: number;
}

/**
 * Counts this start of the database. After repeated suspicious starts, it calls `onProbe` and checks the database in a
 * separate process. Throws DAMAGED if the database is marked as damaged or fails that check.
 */
export async function beginAttempt(directory: string, onProbe?: () => void): Promise<StartAttempts> {
  const mark = await readMark(directory, MARK);
  if (mark !== null) throw new TepuiError('DAMAGED', `${directory} was found damaged while in use: ${mark}`);
  const [unread = 0, short = 0] = ((await readMark(directory, ATTEMPTS)) ?? '')
    .split(' ')
    .map((text) => Number(text) || 0);
  const before = await changedMs(directory, ATTEMPTS);
  noteAttempts(directory, { unread: unread + 1, short });
  const isShort = before !== null && ((await changedMs(directory, ATTEMPTS)) ?? before) - before < SHORT_MS;
  const attempts = { unread: unread + 1, short: isShort ? short + 1 : 0 };
  noteAttempts(directory, attempts);
  if (unread >= PROBE_AFTER_STARTS || attempts.short >= PROBE_AFTER_STARTS) {
    onProbe?.();
    await probe(directory);
  }
  return attempts;
}

async function probe(directory: string): Promise<void> {
  const program = fileURLToPath(new URL('level-probe.js', import.meta.url));
  const child = spawn(process.execPath, [program, directory], { stdio: 'ignore' });
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  if (!CRASH_SIGNALS.includes(signal) && code !== EXIT_DAMAGED) return;
  const message = `the process that checked the database exited with ${signal ?? 'a LevelDB error'}`;
  noteDamage(directory, message);
  throw new TepuiError('DAMAGED', `${directory}: ${message}`);
}

export function noteAttempts(directory: string, { unread, short }: StartAttempts): void {
  writeMark(directory, ATTEMPTS, `${unread} ${short}`);
}

async function changedMs(directory: string, name: string): Promise<number | null> {
  try {
    return (await stat(join(directory, name))).mtimeMs;
  } catch {
    return null;
  }
}

async function readMark(directory: string, name: string): Promise<string | null> {
  try {
    return await readFile(join(directory, name), 'utf8');
  } catch {
    return null;
  }
}

/**
 * Resets the counts of suspicious starts. Call it after a clean close or a reported error, since neither is a crash.
 */
export async function endAttempts(directory: string): Promise<void> {
  await rm(join(directory, ATTEMPTS), { force: true }).catch(() => undefined);
}

/** Marks the database as damaged, so that the next start moves it aside. */
export function noteDamage(directory: string, message: string): void {
  writeMark(directory, MARK, message);
}

function writeMark(directory: string, name: string, text: string): void {
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, name), text, { flush: name === MARK });
  } catch {
    // Ignore the error. If the disk accepts no writes, the database's own writes will report that.
  }
}
