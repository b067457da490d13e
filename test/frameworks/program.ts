import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { eventually } from '../support/eventually.js';

/** For what a JVM does on a crowded machine. */
export const PATIENCE_MS = 180_000;

/** A process in a group of its own, whose output a test reads. */
export class Program {
  /** Standard output. */
  readonly lines: string[] = [];
  /** Standard error. */
  log = '';
  readonly exited: Promise<number | null>;
  private readonly child: ChildProcessWithoutNullStreams;
  private hasExited = false;
  private position = 0;

  constructor(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    this.child = spawn(command, args, { env: { ...process.env, ...env }, detached: true });
    createInterface(this.child.stdout).on('line', (line) => this.lines.push(line));
    this.child.stderr.on('data', (data: Buffer) => (this.log += data.toString()));
    this.exited = once(this.child, 'close').then(() => {
      this.hasExited = true;
      return this.child.exitCode;
    });
  }

  write(line: string): void {
    this.child.stdin.write(`${line}\n`);
  }

  /** Like `eventually`, but gives up when the process exits, and fails with the end of its output. */
  async until<T>(
    condition: () => T | false | undefined | Promise<T | false | undefined>,
    what: string,
  ): Promise<T> {
    let cause: unknown;
    try {
      const result = await eventually(
        async () => {
          const hadExited = this.hasExited;
          const value = await condition();
          return value === false || value === undefined ? hadExited && null : { value };
        },
        PATIENCE_MS,
        what,
      );
      if (result !== null) return result.value;
    } catch (error) {
      cause = error;
    }
    const output = `${this.lines.slice(-40).join('\n')}\n${this.log.slice(-8000)}`;
    throw new Error(`Waited in vain for ${what}. The process printed:\n${output}`, { cause });
  }

  /** Waits for a line that starts with `prefix`, after the one that the last call found. Returns its rest. */
  async next(prefix: string): Promise<string> {
    const index = await this.until(() => {
      const found = this.lines.findIndex((line, i) => i >= this.position && line.startsWith(prefix));
      return found >= 0 && found;
    }, `the line "${prefix}"`);
    this.position = index + 1;
    return this.lines[index]!.slice(prefix.length).trim();
  }

  /** Kills the process and its children. */
  async kill(): Promise<void> {
    try {
      if (!this.hasExited) process.kill(-this.child.pid!, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    await this.exited;
  }
}
