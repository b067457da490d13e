import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { freePort, leaseOffset, type PortLease } from '../../chaos/cluster/ports.js';
import { must } from '../../lib/base/primitives/index.js';
import { Operator } from '../../lib/client/index.js';
import { eventually } from './eventually.js';
import { processesMentioning } from './processes.js';
import { tempDirectory } from './temp-directory.js';
import { TepuiProcess, logTail, tepui, type Ending, type ProcessOptions } from './tepui-process.js';

const LIMIT_MS = 60_000;

export type Role = 'master' | 'agent';
export type Listeners = Readonly<Record<'grpc' | 'peer' | 'zookeeper' | 'http', string>>;

export interface ProcessConfig {
  readonly id: string;
  readonly [key: string]: unknown;
}

/** Returns free loopback addresses for the listeners of one master. */
export async function freeListeners(): Promise<Listeners> {
  const first = await freePort(4);
  const at = (n: number): string => `127.0.0.1:${first + n}`;
  return { grpc: at(0), peer: at(1), zookeeper: at(2), http: at(3) };
}

/**
 * The rig for a cluster of processes on loopback. It owns the directory, the ports, the processes and the clients, and
 * `stop` cleans all of them up. A test configures, starts and stops each process, or uses a subclass that does.
 */
export class LoopbackCluster {
  readonly dir: string;
  /** The variables with which the CLI finds the cluster. */
  readonly env: Record<string, string> = {};
  /** The latest process of each id. */
  readonly processes: Map<string, TepuiProcess> = new Map();
  private readonly everStarted: { readonly command: string; readonly process: TepuiProcess }[] = [];
  private readonly operators: Operator[] = [];
  private readonly leases: PortLease[] = [];
  private readonly ownsDir: boolean;

  /** Without `dir`, the cluster has a temporary directory, which `stop` deletes. */
  constructor(dir?: string) {
    this.dir = dir ?? tempDirectory().path;
    // Let other users traverse the directory, since packages' users must reach their sandboxes.
    if (existsSync(this.dir)) chmodSync(this.dir, 0o711);
    this.ownsDir = dir === undefined;
  }

  dataDir(id: string): string {
    return path.join(this.dir, id);
  }

  configOf(_role: Role, id: string): string {
    return path.join(this.dir, `${id}.yaml`);
  }

  writeConfig(role: Role, config: ProcessConfig): void {
    const listen = role === 'agent' ? { listen: { http: '127.0.0.1:0' } } : {};
    mkdirSync(this.dir, { recursive: true });
    const all = { dataDir: this.dataDir(config.id), ...listen, ...config };
    writeFileSync(this.configOf(role, config.id), stringify(all));
  }

  /** Configures a process, and starts it. */
  launch(role: Role, config: ProcessConfig, options?: ProcessOptions): TepuiProcess {
    this.writeConfig(role, config);
    return this.start(role, config.id, options);
  }

  /** Starts a process with its existing configuration file. */
  start(role: Role, id: string, options?: ProcessOptions): TepuiProcess {
    return this.spawn(role, id, ['--config', this.configOf(role, id)], options);
  }

  spawn(command: Role | 'dev', id: string, flags: readonly string[], options?: ProcessOptions): TepuiProcess {
    const process = new TepuiProcess([command, ...flags], options);
    this.processes.set(id, process);
    this.everStarted.push({ command, process });
    return process;
  }

  pid(id: string): number {
    return must(this.processes.get(id), id).pid;
  }

  /** Sends a signal to a process, and returns its pid. */
  signal(id: string, signal: NodeJS.Signals): number {
    const pid = this.pid(id);
    process.kill(pid, signal);
    return pid;
  }

  async end(id: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await this.processes.get(id)?.end(signal);
  }

  /** Ends a process, but unlike `end` leaves its lifeline open, so an agent's task supervisor and tasks keep running. */
  async endKeepingTasks(id: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const process = must(this.processes.get(id), id);
    assert.ok(!process.hasEnded, `${id} had exited: ${process.stderr}`);
    process.child.kill(signal);
    await process.whenEnded;
  }

  kill(id: string): Promise<void> {
    return must(this.processes.get(id), id).kill();
  }

  /** Runs a `tepui` command with `env`. */
  runCli(args: readonly string[], options: ProcessOptions = {}): Promise<Ending> {
    return tepui(args, { ...options, env: { ...this.env, ...options.env } });
  }

  /** Returns a client of the cluster, which `stop` closes. */
  connect(options: ConstructorParameters<typeof Operator>[0]): Operator {
    const operator = new Operator(options);
    this.operators.push(operator);
    return operator;
  }

  /** Waits like `eventually`, and adds the processes' logs to the error if that fails. */
  waitFor<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
    return eventually(condition, LIMIT_MS, what).catch((cause: unknown) => {
      throw new Error(`${String(cause)}\n${this.logs()}`, { cause });
    });
  }

  logs(): string {
    return [...this.processes]
      .map(([id, { stderr }]) => `${id}: ${stderr}\n${logTail(this.dataDir(id))}`)
      .join('\n');
  }

  /** Ends the agents with their tasks, then the masters with `signal`, and frees the ports and the temporary directory. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    for (const operator of this.operators) operator.close();
    const agents = this.everStarted.filter(({ command }) => command === 'agent');
    for (const { process } of agents.toReversed()) await process.end('SIGINT');
    await Promise.all(this.everStarted.map(({ process }) => process.end(signal)));
    this.releasePorts();
    if (!this.ownsDir) return;
    try {
      rmSync(this.dir, { recursive: true, force: true });
    } catch {
      // An agent exits within 5 s, and its task supervisor then still records the exits of slow containers.
      await eventually(() => processesMentioning(this.dir).length === 0, 60_000, 'the supervisors exit');
      rmSync(this.dir, { recursive: true, force: true });
    }
  }

  /** Returns a value for `--port-offset` whose ports belong to this cluster. */
  protected async leasePorts(masters: number, agents: number = 0): Promise<number> {
    const lease = await leaseOffset(masters, agents);
    this.leases.push(lease);
    return lease.start;
  }

  protected releasePorts(): void {
    for (const lease of this.leases.splice(0)) lease.release();
  }
}
