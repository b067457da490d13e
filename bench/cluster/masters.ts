import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { leaseOffset } from '../../chaos/cluster/ports.js';
import { Operator, type ClusterStatus } from '../../lib/client/index.js';

export interface Master {
  readonly id: string;
  readonly grpc: string;
  readonly http: string;
  readonly process: ChildProcess;
}

/** Real masters on loopback. */
export class Masters {
  readonly all: readonly Master[];
  readonly operator: Operator;
  private readonly directory: string;

  private constructor(all: readonly Master[], directory: string) {
    this.all = all;
    this.directory = directory;
    this.operator = new Operator({ addresses: all.map(({ grpc }) => grpc), timeoutMs: 120_000 });
  }

  /** `nodeFlags` are for profiling. `detached` gives each master a session, and so a share of the CPU, of its own. */
  static async start(
    program: string,
    timing: object,
    nodeFlags: string,
    { count = 3, detached = false }: { readonly count?: number; readonly detached?: boolean } = {},
  ): Promise<Masters> {
    const directory = mkdtempSync(path.join(tmpdir(), 'tepui-bench-'));
    const offset = (await leaseOffset(count)).start;
    const address = (base: number, i: number): string => `127.0.0.1:${base + 100 * i + offset}`;
    const ids = Array.from({ length: count }, (_, i) => `m${i + 1}`);
    const members = Object.fromEntries(ids.map((id, i) => [id, address(5070, i)]));
    const all = ids.map((id, i) => {
      const listen = {
        grpc: address(5060, i),
        peer: address(5070, i),
        http: address(5050, i),
        zookeeper: 'off',
      };
      const file = path.join(directory, `${id}.yaml`);
      writeFileSync(file, JSON.stringify({ id, dataDir: path.join(directory, id), listen, members, timing }));
      const env = { ...process.env, NODE_OPTIONS: nodeFlags };
      const child = spawn('sh', [program, 'master', '--config', file], { env, stdio: 'ignore', detached });
      process.once('exit', () => child.kill('SIGKILL'));
      return { id, grpc: listen.grpc, http: listen.http, process: child };
    });
    process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
    const masters = new Masters(all, directory);
    await masters.operator.statusOnceLed();
    return masters;
  }

  get living(): Master[] {
    return this.all.filter((master) => !master.process.killed);
  }

  status(): Promise<ClusterStatus> {
    return this.operator.statusOnceLed();
  }

  /** The process ids of the living masters: `leader`, `follower1` and so on. */
  async pidsByRole(): Promise<Record<string, number>> {
    const { leader } = await this.status();
    let followers = 0;
    return Object.fromEntries(
      this.living
        .toSorted((a, b) => Number(b.id === leader) - Number(a.id === leader))
        .map(({ id, process }) => [id === leader ? 'leader' : `follower${++followers}`, process.pid!]),
    );
  }

  /** Of the largest master. */
  residentMb(): number {
    const of = ({ process }: Master): number =>
      Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${process.pid}/status`, 'utf8'))?.[1]);
    return Math.max(...this.living.map(of)) / 1024;
  }

  async stop(): Promise<void> {
    this.operator.close();
    const running = this.all
      .map((master) => master.process)
      .filter((one) => one.exitCode === null && one.signalCode === null);
    await Promise.all(running.map((one) => (one.kill('SIGKILL'), once(one, 'exit'))));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
