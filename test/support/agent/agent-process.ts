import { fork, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { IsolationSettings } from '../../../lib/agent/tasks/isolation/settings.js';
import type { AgentMessage, MasterMessage } from '../../../lib/agent/common/link.js';
import type { AgentOptions } from '../../../lib/agent/options.js';
import type { AgentRegistration } from '../../../lib/agent/common/types.js';
import type { TepuiError } from '../../../lib/base/primitives/index.js';
import type { RelayedCall } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../eventually.js';
import { tempDirectory } from '../temp-directory.js';
import { MasterDouble, type Connection } from './master-double.js';
import { isRunning, killEverythingOf } from './processes.js';

export type FromAgent =
  | {
      readonly kind: 'connect';
      readonly link: number;
      readonly address: string;
      readonly registration: AgentRegistration;
    }
  | { readonly kind: 'send'; readonly link: number; readonly message: AgentMessage }
  | { readonly kind: 'reply'; readonly reply: RelayedCall }
  | { readonly kind: 'files'; readonly call: number; readonly method: string; readonly base64: string }
  | { readonly kind: 'close'; readonly link: number };

/** The answer to a call of the file store: the encoded reply as base64, or an error. */
export type FilesAnswer = string | Pick<TepuiError, 'code' | 'message'>;

export type ToAgent =
  | { readonly kind: 'files'; readonly call: number; readonly answer: FilesAnswer }
  | { readonly kind: 'deliver'; readonly link: number; readonly message: MasterMessage }
  | { readonly kind: 'end'; readonly link: number; readonly reason: string };

const MAIN = fileURLToPath(new URL('./agent-main.js', import.meta.url));

export interface RigOptions {
  /** The environment variables of the agent process. */
  readonly env?: NodeJS.ProcessEnv;
  /** A command to put before the agent's command line. It must exec the agent. */
  readonly wrapper?: readonly string[];
  readonly supervisorMain?: string;
  readonly isolation?: Partial<IsolationSettings>;
  readonly options?: Pick<
    AgentOptions,
    | 'http'
    | 'timing'
    | 'logs'
    | 'sandboxes'
    | 'volumes'
    | 'limits'
    | 'startTimeoutMs'
    | 'copiesListen'
    | 'eviction'
  > &
    Partial<Pick<AgentOptions, 'resources'>>;
  /** The name of the agent's data directory within the rig's temporary directory. Default: `a1`. */
  readonly subdirectory?: string;
}

/**
 * Runs one agent process at a time in a temporary directory, against a `MasterDouble`. Always call `close()` or
 * `stop()`.
 */
export class AgentRig {
  readonly master: MasterDouble = new MasterDouble();
  readonly replies: RelayedCall[] = [];
  readonly directory: string;
  agent: ChildProcess | undefined;
  private readonly options: RigOptions;
  private readonly temporary = tempDirectory();
  private readonly atExit = (): void => this.close();

  constructor(options: RigOptions = {}) {
    this.options = options;
    this.directory = path.join(this.temporary.path, options.subdirectory ?? 'a1');
    fs.mkdirSync(this.directory, { recursive: true });
    process.on('exit', this.atExit);
  }

  /** Starts an agent process and waits until it is registered. */
  async start(): Promise<void> {
    const before = this.master.connections.length;
    this.launch();
    await eventually(() => this.master.connections.length > before, 60_000, `no registration: ${this.log()}`);
  }

  launch(): ChildProcess {
    const output = fs.openSync(path.join(this.temporary.path, 'agent.out'), 'a');
    const { env = {}, supervisorMain, isolation, wrapper = [] } = this.options;
    const [execPath, ...execArgv] = [...wrapper, process.execPath];
    const agent = fork(MAIN, [this.directory, ...(supervisorMain === undefined ? [] : [supervisorMain])], {
      // Give the agent its own process group, as `tepui dev` does for each of its processes.
      detached: true,
      ...(wrapper.length > 0 && { execPath, execArgv }),
      stdio: ['ignore', output, output, 'pipe', 'ipc'],
      env: {
        PATH: process.env['PATH'],
        ...env,
        TEPUI_LIFELINE_FD: '3',
        ISOLATION: JSON.stringify(isolation),
        OPTIONS: JSON.stringify(this.options.options),
      },
    });
    fs.closeSync(output);
    const connections = new Map<number, Connection>();
    agent.on('message', (message: FromAgent) => this.receive(agent, connections, message));
    this.agent = agent;
    return agent;
  }

  /** Closes the lifeline pipe that all of the rig's processes hold, as the death of the test's process would. */
  closeLifeline(): void {
    (this.agent?.stdio[3] as { destroy(): void } | null)?.destroy();
  }

  /** Sends a signal to the process group of the agent and waits for its end; returns the exit code. */
  async signal(signal: NodeJS.Signals): Promise<number | null> {
    const agent = this.agent;
    if (agent === undefined || agent.exitCode !== null || agent.signalCode !== null) return null;
    const ended = new Promise<number | null>((resolve) => agent.once('exit', (code) => resolve(code)));
    process.kill(-agent.pid!, signal);
    return ended;
  }

  supervisorPid(): number {
    const lock = fs.readFileSync(path.join(this.directory, 'meta/supervisor.lock'), 'utf8');
    return (JSON.parse(lock) as { pid: number }).pid;
  }

  sandbox(task: string, file = ''): string {
    return path.join(this.directory, 'tasks', 'F1', task, file);
  }

  read(task: string, file: string): string {
    return fs.readFileSync(this.sandbox(task, file), 'utf8');
  }

  /** Returns the output of the rig's agents and task supervisors, for the message of a failing test. */
  log(): string {
    const files = [
      path.join(this.temporary.path, 'agent.out'),
      path.join(this.directory, 'meta/supervisor.out'),
    ];
    return files
      .filter((file) => fs.existsSync(file))
      .map((file) => fs.readFileSync(file, 'utf8'))
      .join('\n');
  }

  /** Ends the rig like `close`, but first lets the task supervisor remove the cgroups of its tasks. */
  async stop(beforeRemoval?: () => void): Promise<void> {
    const supervisor = this.supervisorPid();
    process.kill(supervisor, 'SIGTERM');
    this.agent?.kill('SIGKILL');
    await eventually(() => !isRunning(supervisor), 60_000);
    beforeRemoval?.();
    this.close();
  }

  close(): void {
    process.off('exit', this.atExit);
    this.agent?.kill('SIGKILL');
    killEverythingOf(this.directory);
    this.temporary.remove();
  }

  private async serveFiles(
    agent: ChildProcess,
    { call, method, base64 }: FromAgent & { kind: 'files' },
  ): Promise<void> {
    const answer = await this.master.files.serve(method, Buffer.from(base64, 'base64')).then(
      (reply) => Buffer.from(reply).toString('base64'),
      ({ code, message }: TepuiError) => ({ code, message }),
    );
    if (agent.connected) agent.send({ kind: 'files', call, answer } satisfies ToAgent, () => undefined);
  }

  private receive(agent: ChildProcess, connections: Map<number, Connection>, message: FromAgent): void {
    if (message.kind === 'reply')
      return void this.replies.push({ ...message.reply, body: Buffer.from(message.reply.body) });
    if (message.kind === 'files') return void this.serveFiles(agent, message);
    if (message.kind === 'connect') {
      const { link, address, registration } = message;
      const tell = (order: ToAgent): void => {
        // The agent may have been killed a moment ago. The message is then lost, as on a broken stream.
        if (agent.connected) agent.send(order, () => undefined);
      };
      const connection: Connection = {
        address,
        registration,
        deliver: (delivered) => tell({ kind: 'deliver', link, message: delivered }),
        end: (reason) => tell({ kind: 'end', link, reason }),
      };
      connections.set(link, connection);
      this.master.connected(connection);
      return;
    }
    const connection = connections.get(message.link);
    if (connection === undefined) return;
    if (message.kind === 'send') this.master.sent(connection, message.message);
    else connections.delete(message.link);
  }
}
