// A load program drives one client library. It finds the servers in its environment, and opens nine connections, each to
// one server. For each input line `OPERATION CALLERS BYTES SECONDS`, each caller repeats the operation on its own key for
// that long, and at least once. The program then prints `OPERATIONS SECONDS`. A caller keeps to one connection, but a
// single caller uses all in turn, so that it does not matter which server leads. Any error ends the program.
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runTool } from '../../../chaos/software/cache.js';
import { GO_LOAD_MODULE, goEnv } from '../../../test/compat/clients/conformance/go-tools.js';
import { PYTHON_CLIENT, toolsPython } from '../../../test/compat/clients/conformance/python-tools.js';
import { Program } from '../../../test/support/program.js';
import { MOST_CALLERS, type Load } from './rows.js';

export const CLIENTS = ['go', 'typescript', 'python'] as const;
export type ClientName = (typeof CLIENTS)[number];
/** One of Tepui's clients, or etcd's Go client. */
export type SideName = ClientName | 'etcd';

const OVERRUN_MS = 120_000;

export interface LoadCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Builds or installs what the side's load program needs. */
export function loadCommand(side: SideName): LoadCommand {
  switch (side) {
    case 'go':
      return goCommand('tepui');
    case 'etcd':
      return goCommand('etcd');
    case 'typescript':
      return {
        file: process.execPath,
        args: [fileURLToPath(new URL('typescript-main.js', import.meta.url))],
      };
    case 'python':
      return {
        file: toolsPython(),
        args: ['-B', 'bench/coordination/loads/load.py'],
        env: { PYTHONPATH: PYTHON_CLIENT },
      };
  }
}

function goCommand(system: string): LoadCommand {
  const file = path.resolve('.tepui/bench/go-load');
  runTool('go', ['-C', GO_LOAD_MODULE, 'build', '-buildvcs=false', '-o', file, '.'], goEnv());
  return { file, args: [system] };
}

export interface Turn {
  readonly operations: number;
  readonly seconds: number;
}

export class LoadProgram {
  private readonly program: Program;

  private constructor(program: Program) {
    this.program = program;
  }

  static start({ file, args, env }: LoadCommand, serversEnv: NodeJS.ProcessEnv): LoadProgram {
    return new LoadProgram(new Program(file, args, { env: { ...env, ...serversEnv } }));
  }

  get pid(): number {
    return this.program.pid;
  }

  /** Opens all connections, and gives each key a value of this size. */
  async prepare(bytes: number): Promise<void> {
    await this.ask('prepare', MOST_CALLERS, bytes, 0);
  }

  run({ operation, callers, bytes }: Load, seconds: number): Promise<Turn> {
    return this.ask(operation, callers, bytes, seconds);
  }

  /** Only for etcd, which keeps every old value until it is told to compact. */
  async compact(): Promise<void> {
    await this.ask('compact', 1, 0, 0);
  }

  /** Lets the program close its sessions. */
  async finish(): Promise<void> {
    if ((await this.program.finish()) !== 0) throw new Error(`A load program failed:\n${this.program.tail}`);
  }

  kill(): Promise<void> {
    return this.program.kill();
  }

  private async ask(operation: string, callers: number, bytes: number, seconds: number): Promise<Turn> {
    const { program } = this;
    const position = program.lines.length;
    const request = `${operation} ${callers} ${bytes} ${seconds}`;
    program.write(request);
    const what = `the reply of ${program.child.spawnargs.join(' ')} to "${request}"`;
    const reply = await program.until(() => program.lines[position], what, seconds * 1000 + OVERRUN_MS);
    const [operations, took] = reply.split(' ').map(Number);
    return { operations: operations!, seconds: took! };
  }
}
