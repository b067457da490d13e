import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Program, type Ending } from './program.js';

export type { Ending };

export const TEPUI: string = fileURLToPath(new URL('../../../bin/tepui', import.meta.url));

/**
 * The directory in which `tepui dev` records its clusters. It is private, so that no user or other test process finds
 * them.
 */
const STATE_HOME = path.join(TEPUI, `../../dist/test-state/${randomUUID()}`);
process.once('exit', () => rmSync(STATE_HOME, { recursive: true, force: true }));

export interface ProcessOptions {
  /** The `bin/tepui` of another release. */
  readonly program?: string | undefined;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Bash commands, such as `ulimit`, that run before `tepui` in the same process. */
  readonly before?: string | undefined;
}

/** A process of `bin/tepui` that a test has started. */
export class TepuiProcess extends Program {
  constructor(
    args: readonly string[],
    { program = TEPUI, cwd = process.cwd(), env, before }: ProcessOptions = {},
  ) {
    const argv = [process.execPath, program, ...args];
    const command = before === undefined ? argv : ['bash', '-c', `${before}; exec "$@"`, 'bash', ...argv];
    super(command[0]!, command.slice(1), {
      cwd,
      env: { TEPUI_LIFELINE_FD: '3', XDG_STATE_HOME: STATE_HOME, ...env },
      lifeline: true,
    });
  }
}

/** Runs a `tepui` command to its end, and then ends the processes that it has left behind. */
export async function tepui(args: readonly string[], options: ProcessOptions = {}): Promise<Ending> {
  const process = new TepuiProcess(args, options);
  const ending = await process.whenEnded;
  process.sever();
  return ending;
}

/** Returns the last lines of a process's log, for the message of a failed test. */
export function logTail(directory: string, lines = 15): string {
  const file = path.join(directory, 'log.jsonl');
  if (!existsSync(file)) return `no ${file}`;
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-lines).join('\n');
}
