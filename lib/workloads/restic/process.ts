// Runs one restic process. It gets credentials through its environment and private files, never through arguments.
import fs from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { TepuiError } from '../../base/primitives/index.js';
import { startTool, type RunningTool } from '../../base/tools/index.js';
import type { api } from '../../protocol/wire/index.js';
import { resticFailure } from './failures.js';
import { paceProcess } from './pacing.js';
import { RetryWatch } from './retries.js';
import { checkStorage, storageOptions } from './storage.js';

const LIMITS = { stderrChars: 16_000, interruptMs: 5_000 } as const;
const INHERITED = /^(?:PATH|SSL_CERT_(?:FILE|DIR)|(?:https?|no)_proxy)$/i;
const HOPELESS_RETRY = /retrying.*(?:bucket does not exist|access denied|forbidden|signature|access key)/i;
const EXIT_UNREAD_FILES = 3;

const running = new Set<Promise<unknown>>();

export interface ResticRunOptions {
  readonly signal?: AbortSignal | undefined;
  readonly cwd?: string | undefined;
  /** A command to put before restic's command line. It must exec restic. */
  readonly wrapper?: readonly string[] | undefined;
  /** restic's standard input. restic sees the end of its input only if this stream ends without an error. */
  readonly input?: Readable | undefined;
  /** Consumes standard output. */
  readonly read?: (stdout: Readable) => Promise<void>;
  /** Returns the progress in bytes. While it grows, failing requests to the storage do not abort the command. */
  readonly doneBytes?: () => number;
  /** The most cores that restic keeps busy: a whole number, or a part of one core. Default: all. */
  readonly cores?: number | undefined;
  /** The time limit of the command. Set it only for commands that read little from the storage. */
  readonly timeoutMs?: number;
}

export function repositoryUrl({ storage, path: below }: api.RepositoryAccess): string {
  return `${storage!.location.replace(/\/+$/, '')}/${below}`;
}

/**
 * Runs restic. Resolves with restic's warnings if a backup has left out files, and otherwise with null. Throws
 * BACKUP_FAILED.
 */
export async function runRestic(
  access: api.RepositoryAccess,
  workDir: string,
  args: readonly string[],
  options: ResticRunOptions,
): Promise<string | null> {
  checkStorage(access.storage!);
  options.signal?.throwIfAborted();
  const restic = findProgram('restic');
  if (restic === undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      'restic is not installed. Install version 0.14 or later, such as with `apt install restic`',
    );
  const scratch = makeScratch(workDir);
  try {
    const storage = storageOptions(access.storage!, (name, text) => {
      fs.writeFileSync(path.join(scratch, name), text, { mode: 0o600 });
      return path.join(scratch, name);
    });
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED.test(name))),
      ...storage.env,
      HOME: scratch,
      TMPDIR: scratch,
      RESTIC_CACHE_DIR: path.resolve(workDir, 'cache'),
      RESTIC_REPOSITORY: repositoryUrl(access),
      RESTIC_PASSWORD: access.password,
      RESTIC_PROGRESS_FPS: '1',
      ...(options.cores !== undefined && { GOMAXPROCS: String(Math.ceil(options.cores)) }),
    };
    // Kill restic when this process dies. It would otherwise take the closed pipe for the end of a dump, and save it.
    const setpriv = findProgram('setpriv');
    const tether = setpriv === undefined ? [] : [setpriv, '--pdeathsig', 'KILL'];
    const [program, ...rest] = [...tether, ...yielding(args[0]!), ...(options.wrapper ?? []), restic];
    const call = { name: 'restic', env, cleanEnv: true, cwd: options.cwd ?? scratch, timeoutMs: Infinity };
    const tool = startTool(program, [...rest, ...storage.args, ...args], call);
    const ended = supervise(tool, args[0]!, storage.sshLog, options);
    running.add(ended);
    return await ended.finally(() => running.delete(ended));
  } finally {
    await fs.promises.rm(scratch, { recursive: true, force: true });
  }
}

/** Resolves when all restic processes have ended. Await it before exiting, or restic is killed and leaves its lock. */
export async function waitForResticProcesses(): Promise<void> {
  await Promise.allSettled(running);
}

/**
 * Returns the `nice` prefix for a restic command, or no prefix for `restore` and `dump`. At normal priority, each of
 * restic's threads gets as much CPU as ten tasks of the default size.
 */
function yielding(command: string): string[] {
  const nice = findProgram('nice');
  return nice !== undefined && !['restore', 'dump'].includes(command) ? [nice, '-n', '10'] : [];
}

async function supervise(
  tool: RunningTool,
  command: string,
  sshLog: string | undefined,
  { signal, input, read, timeoutMs, doneBytes, cores = Infinity }: ResticRunOptions,
): Promise<string | null> {
  const { child } = tool;
  const timers: Partial<Record<'limit' | 'kill', NodeJS.Timeout | undefined>> = {};
  const retries = new RetryWatch();
  const endPacing = cores < 1 ? paceProcess(child, cores) : undefined;
  let stderr = '';
  let failure: Error | undefined;
  let abandon: () => void;
  const abandoned = new Promise<void>((resolve) => (abandon = resolve));
  const stop = (reason: unknown): void => {
    failure ??= reason as Error;
    // On SIGINT, restic removes its lock.
    child.kill('SIGINT');
    timers.kill ??= setTimeout(() => {
      tool.kill();
      // Stop waiting for `read`, because a line reader never ends on a destroyed stream.
      abandon();
    }, LIMITS.interruptMs);
  };
  const abort = (): void => stop(signal!.reason);
  const output = (): string => (stderr + readSshLog(sshLog)).slice(-LIMITS.stderrChars);
  const giveUp = (): void => stop(resticFailure(command, output() || 'the storage timed out'));
  signal?.addEventListener('abort', abort);
  if (timeoutMs !== undefined) timers.limit = setTimeout(giveUp, timeoutMs);
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-LIMITS.stderrChars);
    const verdict = retries.note(text, doneBytes?.() ?? 0, performance.now());
    if (verdict === 'stuck' || HOPELESS_RETRY.test(text)) giveUp();
  });
  if (input === undefined) child.stdin.end();
  else input.on('error', stop).pipe(child.stdin);
  if (read === undefined) child.stdout.resume();
  try {
    const [error] = await Promise.all([
      tool.failure,
      Promise.race([read?.(child.stdout).catch(stop), abandoned]),
    ]);
    if (child.pid === undefined) failure ??= error!;
  } finally {
    endPacing?.();
    signal?.removeEventListener('abort', abort);
    for (const timer of Object.values(timers)) clearTimeout(timer);
  }
  if (failure !== undefined) throw failure;
  if (child.exitCode === 0) return null;
  if (child.exitCode === EXIT_UNREAD_FILES && command === 'backup') return stderr;
  throw resticFailure(command, child.signalCode === null ? output() : `it was ended by ${child.signalCode}`);
}

function readSshLog(file: string | undefined): string {
  return file !== undefined && fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
}

function findProgram(name: string): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .map((directory) => path.resolve(directory, name))
    .find((file) => fs.existsSync(file));
}

/** Creates a temporary directory for one run. It also deletes those of earlier processes, which may contain keys. */
function makeScratch(workDir: string): string {
  const own = `run-${process.pid}-`;
  fs.mkdirSync(workDir, { recursive: true, mode: 0o700 });
  for (const name of fs.readdirSync(workDir))
    if (name.startsWith('run-') && !name.startsWith(own))
      fs.rmSync(path.join(workDir, name), { recursive: true, force: true });
  return fs.mkdtempSync(path.resolve(workDir, own));
}
