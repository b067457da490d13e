import { constants } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import { signalNumber } from '../platform/signal-names.js';
import type { Exit } from '../types.js';

/** `exit.json` in the sandbox: the end of a task for people, tools, and a later holder. */
interface ExitFile {
  readonly exitCode?: number;
  readonly signal?: string;
  /** ISO 8601. */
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

/** Written beside, synced, renamed, and the folder synced: it is there whole or not at all. */
export async function writeExitFile(sandbox: string, run: string, recorded: RecordedExit): Promise<void> {
  const { atMs, ...how } = recorded.exit;
  const content: ExitFile = { ...how, time: new Date(atMs).toISOString(), killed: recorded.killed, run };
  const temporary = path.join(sandbox, `.${NAME}.${run}`);
  // The sandbox may belong to another user than this process: what a task put there is never written through.
  await fs.rm(temporary, { force: true });
  const file = await fs.open(temporary, 'wx', 0o644);
  try {
    await file.writeFile(`${JSON.stringify(content)}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  await fs.rename(temporary, path.join(sandbox, NAME));
  const folder = await fs.open(sandbox, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

/** The recorded end of exactly this run; undefined when there is none. */
export async function readExitFile(sandbox: string, run: string): Promise<RecordedExit | undefined> {
  const content = await parseFile(path.join(sandbox, NAME));
  if (content?.run !== run) return undefined;
  const atMs = Date.parse(content.time);
  const { exitCode, signal, killed } = content;
  // What no process can end with is the work of the task. The masters would refuse it, and the agent send it for ever.
  if (!(atMs >= 0)) return undefined;
  if (typeof exitCode === 'number' && exitCode === (exitCode & 0xff))
    return { exit: { exitCode, atMs }, killed };
  if (typeof signal === 'string' && signalNumber(signal) !== undefined)
    return { exit: { signal, atMs }, killed };
  return undefined;
}

/** Neither waits for the writer of a pipe nor takes in more than this program writes. */
async function readPlainFile(name: string): Promise<string> {
  const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = constants;
  const file = await fs.open(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const stat = await file.stat();
    return stat.isFile() && stat.size <= LONGEST_BYTES ? await file.readFile('utf8') : '';
  } finally {
    await file.close();
  }
}

/** A task may have put anything there, so nothing about it is an error. */
async function parseFile(
  file: string,
): Promise<(Partial<ExitFile> & { time: string; killed: boolean }) | undefined> {
  try {
    const content: unknown = JSON.parse(await readPlainFile(file));
    if (typeof content !== 'object' || content === null) return undefined;
    const fields = content as Partial<ExitFile>;
    return { ...fields, time: String(fields.time), killed: fields.killed === true };
  } catch {
    return undefined;
  }
}
