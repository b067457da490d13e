import { RELAY_CHUNK_BYTES, type agent } from '../../protocol/wire/index.js';
import { requireReplyField, type AskAgent } from './task-files.js';

/** The size of a terminal, in characters. */
export interface WindowSize {
  readonly rows: number;
  readonly columns: number;
}

/** The options of `Operator.exec`. */
export interface ExecOptions {
  /** The program and its arguments. They are not interpreted by a shell. */
  readonly command: readonly [string, ...string[]];
  /** Variables to add to the task's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Runs the command in a terminal of this size, so that all of its output arrives as stdout. Default: no terminal. */
  readonly terminal?: WindowSize;
}

/** A chunk of a command's output. */
export interface ExecOutput {
  readonly stream: 'stdout' | 'stderr';
  readonly data: Uint8Array;
}

/**
 * A command that runs inside a task, as returned by `Operator.exec`. The session survives the loss of a master. The
 * agent kills the command if `output` is not read for 30 s.
 */
export class ExecSession {
  /**
   * The command's exit code, or null until `output` has ended. As in a shell, it is 128 plus the signal's number if a
   * signal killed the command.
   */
  exitCode: number | null = null;
  private readonly ask: AskAgent;
  private readonly container: string;
  private sequence = 0;

  private constructor(ask: AskAgent, container: string) {
    this.ask = ask;
    this.container = container;
  }

  static async start(
    ask: AskAgent,
    container: string,
    { command, env = {}, terminal }: ExecOptions,
  ): Promise<ExecSession> {
    const variables = Object.entries(env).map(([name, value]) => ({ name, value }));
    const launch_nested_container_session = {
      container_id: { value: container },
      command: { shell: false, value: command[0], arguments: command, environment: { variables } },
      ...(terminal && { container: { type: 'MESOS' as const, tty_info: { window_size: terminal } } }),
    };
    await ask({
      call: { type: 'LAUNCH_NESTED_CONTAINER_SESSION', launch_nested_container_session },
    });
    return new ExecSession(ask, container);
  }

  /** Yields the command's output until the command exits. Iterate over it only once, and to its end. */
  async *output(): AsyncGenerator<ExecOutput, void> {
    const { container } = this;
    for (let position = 0; this.exitCode === null;) {
      const session = requireReplyField((await this.ask({ read_session: { container, position } })).session);
      for (const { type, data } of session.chunks)
        yield { stream: type === 'STDERR' ? 'stderr' : 'stdout', data: requireReplyField(data) };
      position = session.position;
      const status = session.wait_status;
      if (status !== undefined) this.exitCode = status % 128 === 0 ? status >> 8 : 128 + (status % 128);
    }
  }

  /**
   * Writes to the command's standard input, and resolves when the agent has accepted the data. Await it before the next
   * `write` or `endInput`.
   */
  async write(data: Uint8Array): Promise<void> {
    for (let at = 0; at < data.length; at += RELAY_CHUNK_BYTES)
      await this.sendData(data.subarray(at, at + RELAY_CHUNK_BYTES));
  }

  /** Closes the command's standard input. */
  endInput(): Promise<void> {
    return this.sendData(new Uint8Array(0));
  }

  /** Changes the size of the command's terminal. */
  resize(window_size: WindowSize): Promise<void> {
    return this.send(0, { type: 'CONTROL', control: { type: 'TTY_INFO', tty_info: { window_size } } });
  }

  /** Sends a signal to the command's process group. The default is 9, SIGKILL. */
  async kill(signal: number = 9): Promise<void> {
    const kill_container = { container_id: { value: this.container }, signal };
    await this.ask({ call: { type: 'KILL_CONTAINER', kill_container } });
  }

  private sendData(data: Uint8Array): Promise<void> {
    return this.send(++this.sequence, { type: 'DATA', data: { type: 'STDIN', data } });
  }

  private async send(sequence: number, input: agent.ProcessIO): Promise<void> {
    const request = { write_session: { container: this.container, sequence, input } };
    for (let busy = true; busy;) ({ busy } = await this.ask(request));
  }
}
