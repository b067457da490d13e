import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Unprotected } from '../../common/platform/oom-score.js';

/** The delay before the standby shell takes over. It lets a running agent start the supervisor first, and slows a crash loop. */
const PAUSE_SECONDS = 1;

/**
 * A shell that becomes the next supervisor when this one dies. Without an agent nobody else would start one, and tasks
 * would block once their output has filled its pipes.
 */
export class Standby {
  private readonly lifelineFd: number | undefined;
  private readonly unprotected: Unprotected;
  private shell: ChildProcess | undefined;

  constructor(lifelineFd: number | undefined, unprotected: Unprotected) {
    this.lifelineFd = lifelineFd;
    this.unprotected = unprotected;
  }

  /** Starts the standby shell unless it runs. Never throws. */
  ensure(): void {
    try {
      if (this.shell === undefined) this.unprotected(() => this.start());
    } catch {
      // The next task's start tries again.
    }
  }

  dismiss(): void {
    this.shell?.kill('SIGKILL');
  }

  private start(): void {
    // Pass the command as variables, so that the shell does not look like a supervisor in a process list.
    const words = [process.cwd(), process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    const [directory, ...command] = words.map((_, i) => `"$WORD${i}"`);
    const script = `read -r _; sleep ${PAUSE_SECONDS}; cd ${directory} && exec ${command.join(' ')} < /dev/null`;
    const shell = spawn('/bin/sh', ['-c', script, 'tepui-standby'], {
      detached: true,
      env: { ...process.env, ...Object.fromEntries(words.map((word, i) => [`WORD${i}`, word])) },
      // The shell's stdin closes when this process dies, which wakes the shell.
      stdio: ['pipe', 'inherit', 'inherit', this.lifelineFd ?? 'ignore'],
    });
    const gone = (): void => void (this.shell = undefined);
    this.shell = shell.on('error', gone).on('exit', gone);
    shell.unref();
    (shell.stdin as Socket | null)?.on('error', () => {}).unref();
  }
}
