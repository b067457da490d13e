import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { StringDecoder } from 'node:string_decoder';
import { eventually } from './eventually.js';

/** The default time limit of a wait, which is long enough for a JVM on a busy host. */
export const TIMEOUT_MS = 180_000;

/** A script that kills the process group `$0` if its input ends without a line, as it does when the test's process dies. */
const GUARD = 'read -r _ || kill -s KILL -- "-$0"';

export interface Ending {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  readonly cwd?: string;
  /** Variables to add to those of the test's process. A value of `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  /**
   * Set for a program that exits when the pipe at its descriptor 3 closes. It then gets no input, process group or
   * guard.
   */
  readonly lifeline?: boolean;
}

/** A process that a test starts, watches and stops. It ends with the test's process, however that dies. */
export class Program {
  readonly child: ChildProcess;
  readonly whenEnded: Promise<Ending>;
  stdout = '';
  stderr = '';
  /** The lines of the program's standard output. */
  readonly lines: string[] = [];
  private readonly hasGroup: boolean;
  private isSilent = false;
  private position = 0;

  constructor(command: string, args: readonly string[], { cwd, env, lifeline = false }: ProgramOptions = {}) {
    this.hasGroup = !lifeline;
    const child = (this.child = spawn(command, args, {
      cwd,
      env: { ...process.env, ...env },
      detached: this.hasGroup,
      stdio: lifeline ? ['ignore', 'pipe', 'pipe', 'pipe'] : 'pipe',
    }));
    for (const name of ['stdout', 'stderr'] as const) {
      const decoder = new StringDecoder();
      child[name]!.on('data', (data: Buffer) => (this[name] += decoder.write(data)));
    }
    createInterface(child.stdout!).on('line', (line) => this.lines.push(line));
    (child.stdin ?? child.stdio[3])!.on('error', () => undefined);
    const guard = this.hasGroup && child.pid !== undefined ? guardGroup(child.pid) : undefined;
    // Do not wait for 'close', since a process that it leaves behind, such as a task supervisor, keeps the lifeline
    // open.
    const events = [once(child, 'exit'), once(child.stdout!, 'end'), once(child.stderr!, 'end')];
    this.whenEnded = Promise.all(events).then(() => {
      this.isSilent = true;
      guard?.stdin!.end('\n');
      return { code: child.exitCode, stdout: this.stdout, stderr: this.stderr };
    });
  }

  get pid(): number {
    return this.child.pid!;
  }

  get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  /** Resolves with the exit code when the program has ended. */
  get exited(): Promise<number | null> {
    return this.whenEnded.then(({ code }) => code);
  }

  /** The end of the program's output, for the message of a failed test. */
  get tail(): string {
    return `${this.lines.slice(-40).join('\n')}\n${this.stderr.slice(-8000)}`;
  }

  write(line: string): void {
    this.child.stdin!.write(`${line}\n`);
  }

  /** Waits like `eventually`, but gives up when the program exits. The error includes the end of its output. */
  async until<T>(
    condition: () => T | false | undefined | Promise<T | false | undefined>,
    what: string,
    limitMs: number = TIMEOUT_MS,
  ): Promise<T> {
    let cause: unknown;
    const look = async (): Promise<{ value: T } | null | false> => {
      const wasSilent = this.isSilent;
      try {
        const value = await condition();
        if (value !== false && value !== undefined) return { value };
      } catch (error) {
        cause = error;
      }
      return wasSilent && null;
    };
    const result = await eventually(look, limitMs).catch(() => null);
    if (result !== null) return result.value;
    throw new Error(`Waited in vain for ${what}. The process printed:\n${this.tail}`, { cause });
  }

  /** Waits for a line that matches, from line number `from` on. */
  line(pattern: RegExp, limitMs: number = TIMEOUT_MS, from = 0): Promise<string> {
    const find = (): string | undefined => this.lines.slice(from).find((line) => pattern.test(line));
    return this.until(find, `a line like ${pattern}`, limitMs);
  }

  /** Waits for the next line that starts with `prefix`, after the line that the last call found. Returns the rest of it. */
  async next(prefix: string): Promise<string> {
    const index = await this.until(() => {
      const found = this.lines.findIndex((line, i) => i >= this.position && line.startsWith(prefix));
      return found >= 0 && found;
    }, `the line "${prefix}"`);
    this.position = index + 1;
    return this.lines[index]!.slice(prefix.length).trim();
  }

  /** Closes the program's input, and resolves with its exit code. */
  finish(): Promise<number | null> {
    this.child.stdin!.end();
    return this.exited;
  }

  /** Sends `signal` to the program unless it has ended, and waits for its end. */
  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<Ending> {
    if (!this.hasEnded) this.child.kill(signal);
    const ending = await this.whenEnded;
    this.sever();
    return ending;
  }

  /** Kills the process and its children. */
  async kill(): Promise<void> {
    try {
      if (this.hasGroup && !this.isSilent) process.kill(-this.pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    await this.end('SIGKILL');
  }

  /** Closes the lifeline pipe, so that every process that still holds its other end exits. */
  sever(): void {
    this.child.stdio[3]?.destroy();
  }
}

function guardGroup(pid: number): ChildProcess {
  const guard = spawn('sh', ['-c', GUARD, String(pid)], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  guard.stdin.on('error', () => undefined);
  return guard;
}
