import type { History } from '../../history/history.js';
import type { Activations } from './activations.js';
import { ReplicaJournal } from './journal.js';
import { ShellProcess, type ShellCommand } from './shell-process.js';

const RESTART_MS = 500;

/** Called when a replica has exited with an error. `how` is its exit code or signal. */
export type CrashListener = (how: string, lastLines: readonly string[]) => void;

/**
 * One copy of the user's program. If its command exits with 0, the command is started again, until `stopRestarting`. A
 * deposed replica of a `Scheduler` is always started again, as a supervisor would do.
 */
export class ProgramReplica {
  /** `r1`, `r2` and so on. */
  readonly name: string;
  /** When the replica's latest process started, in the history's time. */
  startedNs = 0;
  /** When its command last exited with 0, or -1. */
  finishedNs = -1;
  private readonly history: Pick<History, 'now'>;
  private readonly command: ShellCommand;
  private readonly onCrash: CrashListener;
  private readonly activations: Activations;
  private readonly output: ReplicaJournal;
  private readonly lifecycle: ReplicaJournal;
  private process: ShellProcess | null = null;
  private restart: NodeJS.Timeout | undefined;
  private restarts = true;

  constructor(
    name: string,
    command: ShellCommand,
    history: Pick<History, 'add' | 'now'>,
    activations: Activations,
    onCrash: CrashListener,
  ) {
    this.activations = activations;
    this.name = name;
    this.history = history;
    this.command = command;
    this.onCrash = onCrash;
    this.output = new ReplicaJournal(history, name, 'lines of output');
    this.lifecycle = new ReplicaJournal(history, name, 'starts and exits');
  }

  /** The id of the replica's process and of its process group, or null while the replica does not run. */
  get pid(): number | null {
    return this.process?.pid ?? null;
  }

  /** Starts the command unless it runs already, and returns its pid. */
  launch(): number {
    if (this.process !== null) return this.process.pid;
    clearTimeout(this.restart);
    const started = ShellProcess.start(this.command, (line) => this.output.add({ kind: 'output', line }));
    this.process = started;
    this.startedNs = this.history.now();
    this.lifecycle.add({ kind: 'started', pid: started.pid });
    void started.exited.then((how) => this.exited(started, how));
    return started.pid;
  }

  /**
   * Kills the replica's processes with SIGKILL, and resolves with its pid once it has exited. The replica stays down until
   * `launch`. A replica that is between two runs is started first.
   */
  async kill(): Promise<number> {
    const pid = this.launch();
    await this.stop();
    return pid;
  }

  /** Sends a signal to the replica's processes, and returns its pid. A replica that is between two runs is started first. */
  signal(name: NodeJS.Signals): number {
    const pid = this.launch();
    this.process!.signal(name);
    return pid;
  }

  /** From now on, an exit with 0 is final. So is the last one, if the replica is between two runs. */
  stopRestarting(): void {
    this.restarts = false;
    clearTimeout(this.restart);
  }

  /** Kills the replica if it runs, and does not start it again. */
  async stop(): Promise<void> {
    const running = this.process;
    this.process = null;
    clearTimeout(this.restart);
    running?.signal('SIGKILL');
    await running?.exited;
  }

  /** Adds to the history the events that the journals still hold. */
  flush(): void {
    this.output.flush();
    this.lifecycle.flush();
  }

  private exited(ended: ShellProcess, how: string): void {
    const killed = this.process !== ended;
    const deposed = !killed && how !== '0' && this.activations.isDeposed(this.name);
    this.activations.exited(this.name);
    this.lifecycle.add({ kind: 'exited', how, killed, ...(deposed && { deposed }) });
    if (killed) return;
    this.process = null;
    if (deposed) return void this.launch();
    if (how !== '0') return this.onCrash(how, ended.lastLines);
    this.finishedNs = this.history.now();
    if (this.restarts) this.restart = setTimeout(() => this.launch(), RESTART_MS);
  }
}
