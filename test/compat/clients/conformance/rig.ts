import { fileURLToPath } from 'node:url';
import { TestCluster } from '../../../../chaos/test-kit.js';
import { Tree, type TreeOptions } from '../../../../lib/client/index.js';
import { parseAddress } from '../../../../lib/protocol/net/index.js';
import { Program } from '../../../support/program.js';
import { TcpPath } from '../../../support/tcp-path.js';
import { SchedulerProgram, TaskGates } from './scheduler-program.js';
import { TreeProgram } from './tree-program.js';

/** A conformance program and its first arguments. */
export type ProgramCommand = readonly [string, ...string[]];

export const TYPESCRIPT_PROGRAM: ProgramCommand = [
  process.execPath,
  fileURLToPath(new URL('typescript-program.js', import.meta.url)),
];

export function startProgram([file, ...args]: ProgramCommand, env: NodeJS.ProcessEnv): Program {
  return new Program(file, args, { env });
}

/** The variables with which a program reaches the cluster through the proxies of `replica`. */
export function replicaEnv(cluster: TestCluster, replica: string): NodeJS.ProcessEnv {
  const masters = cluster.replica(replica).addresses.join(',');
  return { TEPUI_MASTERS: masters, TEPUI_TOKEN: cluster.token, TEPUI_TLS_CA: '' };
}

/** Stops each master in turn with SIGSTOP, for as long as `during` takes. A client's own master is therefore among them. */
export async function freezeEachMaster(cluster: TestCluster, during: () => Promise<unknown>): Promise<void> {
  for (const id of ['m1', 'm2', 'm3']) await cluster.pauseMaster(id, during);
}

/** The cluster that all cases of one client share, and the programs and proxies of the running case. */
export class ConformanceRig {
  command!: ProgramCommand;
  cluster!: TestCluster;
  /** The suite's own view of the tree. */
  tree!: Tree;
  private readonly cleanUps: (() => unknown)[] = [];

  async start(command: ProgramCommand): Promise<void> {
    this.command = command;
    this.cluster = await TestCluster.start({ replicas: 2, auth: true, agentTimeoutMs: 30_000 });
    this.tree = new Tree({ addresses: this.cluster.addresses, token: this.cluster.token });
  }

  /** Starts the program in the mode `tree`. `wrapper` is a command that runs its further arguments. */
  open(replica: string, env: NodeJS.ProcessEnv = {}, wrapper?: ProgramCommand): TreeProgram {
    const command: ProgramCommand = wrapper === undefined ? this.command : [...wrapper, ...this.command];
    const program = startProgram([...command, 'tree'], { ...replicaEnv(this.cluster, replica), ...env });
    this.defer(() => program.kill());
    return new TreeProgram(program);
  }

  /** Starts the program in the mode `scheduler`, and waits until it is the active replica or is connected. */
  scheduler(
    replica: string,
    op: 'start' | 'connect',
    name: string,
    settings: object = {},
    env: Record<string, string> = {},
  ): Promise<SchedulerProgram> {
    const program = startProgram([...this.command, 'scheduler'], {
      ...replicaEnv(this.cluster, replica),
      ...env,
    });
    this.defer(() => program.kill());
    const client = new SchedulerProgram(program);
    return client.opened(client.send(op, { name, ...settings }));
  }

  gates(): TaskGates {
    const gates = new TaskGates();
    this.defer(() => gates.remove());
    return gates;
  }

  /** Returns a further `Tree` for the suite itself. */
  connect(options: TreeOptions): Tree {
    const tree = new Tree(options);
    this.defer(() => tree.close());
    return tree;
  }

  /** Returns a proxy to `address`, which is not open yet. */
  pathTo(address: string): TcpPath {
    const { host, port } = parseAddress(address);
    const path = new TcpPath(host, port);
    this.defer(() => path.close());
    return path;
  }

  /** Waits until a lock has so many contenders. */
  contenders(client: TreeProgram, path: string, count: number): Promise<unknown> {
    return client.program.until(
      async () => (await this.tree.children(path)).children.length === count,
      `${count} contenders`,
    );
  }

  /** Calls `cleanUp` after the running case. */
  defer(cleanUp: () => unknown): void {
    this.cleanUps.push(cleanUp);
  }

  async endCase(): Promise<void> {
    for (const cleanUp of this.cleanUps.splice(0).reverse()) await cleanUp();
  }

  async stop(): Promise<void> {
    await this.tree?.close();
    await this.cluster?.stop();
  }
}
