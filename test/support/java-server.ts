import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';

/** Runs a program, and kills it with -9 when its input ends, as it does when this process dies. */
const UNTIL_INPUT_ENDS = 'exec 3<&0; "$@" & pid=$!; (cat <&3 >/dev/null; kill -9 $pid) & wait $pid';

/** For servers that hold little and live for seconds. */
export const SMALL_JVM = ['-Xmx384m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto'];

export class JavaServer {
  private readonly child: ChildProcess;
  private readonly ended: Promise<unknown>;
  private readonly logFile: string;

  constructor(args: readonly string[], logFile: string) {
    const log = openSync(logFile, 'a');
    this.child = spawn('bash', ['-c', UNTIL_INPUT_ENDS, 'bash', 'java', ...args], {
      stdio: ['pipe', log, log],
    });
    closeSync(log);
    this.ended = once(this.child, 'exit');
    this.logFile = logFile;
  }

  /** Resolves once `serves` says so. Rejects with the end of the log if the server exits first. */
  async until(serves: () => Promise<boolean>): Promise<void> {
    while (!(await serves())) {
      if (this.child.exitCode !== null)
        throw new Error(`java exited:\n${readFileSync(this.logFile, 'utf8').slice(-3000)}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  async kill(): Promise<void> {
    this.child.stdin?.destroy();
    await this.ended;
  }
}
