import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { ConnectionOptions, Operator, TaskSummary } from '../../lib/client/index.js';
import { eventually } from './eventually.js';
import { LoopbackCluster } from './loopback-cluster.js';
import { TIMEOUT_MS } from './program.js';
import type { TepuiProcess } from './tepui-process.js';

export { TEPUI } from './tepui-process.js';

export interface MasterProcess {
  readonly id: string;
  readonly pid: number;
  readonly http: string | null;
  readonly grpc: string;
  readonly peer: string;
  readonly zk: string | null;
  readonly dns: string | null;
}

export interface AgentProcess {
  readonly id: string;
  readonly pid: number;
  readonly http: string | null;
}

interface Announcement {
  readonly masters: readonly MasterProcess[];
  readonly agents: readonly AgentProcess[];
  readonly leader: string;
  /** With `secure`: the admin token, and the path of the CA's certificate. */
  readonly token?: string;
  readonly ca?: string;
}

export interface DevClusterOptions {
  /** The `bin/tepui` of another release. */
  readonly program?: string;
  readonly masters?: number;
  readonly agents?: number;
  readonly sample?: boolean;
  readonly respawn?: boolean;
  readonly limits?: boolean;
  readonly secure?: boolean;
  /** A directory that outlives the cluster. The default is a temporary directory, which is removed at the end. */
  readonly dir?: string;
  /** The value of `--port-offset`. The default is an offset at which the ports are free. */
  readonly portOffset?: number;
}

/**
 * A cluster whose masters and agents `tepui dev` starts. Use `signal` on those: `start`, `end` and `kill` apply only to
 * processes that the test adds. Subclasses add what the tests of one subject do with the cluster.
 */
export class DevCluster extends LoopbackCluster {
  /** The process of `tepui dev`. */
  process!: TepuiProcess;
  announcement!: Announcement;
  private admin: Operator | undefined;

  static async start<T extends DevCluster>(
    this: new (dir?: string) => T,
    options: DevClusterOptions = {},
  ): Promise<T> {
    const cluster = new this(options.dir);
    await cluster.setUp(options);
    return cluster;
  }

  protected async setUp(options: DevClusterOptions): Promise<void> {
    const { masters = 3, agents = 0, program } = options;
    const offset = options.portOffset ?? (await this.leasePorts(masters, agents));
    const args = ['--json', '--dir', this.dir, '--port-offset', String(offset)];
    args.push('--masters', String(masters), '--agents', String(agents));
    if (options.sample !== true) args.push('--no-sample');
    for (const flag of ['limits', 'secure', 'respawn'] as const)
      if (options[flag] === true) args.push(`--${flag}`);
    this.process = this.spawn('dev', 'dev', args, { program });
    void this.process.whenEnded.then(() => this.releasePorts());
    this.announcement = JSON.parse(await this.process.line(/^\{/)) as Announcement;
    const { token, ca } = this.announcement;
    this.env['TEPUI_MASTERS'] = this.grpcAddresses.join(',');
    if (token !== undefined) Object.assign(this.env, { TEPUI_TOKEN: token, TEPUI_TLS_CA: ca });
  }

  /** The admin's client. It is closed with the cluster. */
  get operator(): Operator {
    return (this.admin ??= this.connect({ ...this.connection, timeoutMs: TIMEOUT_MS }));
  }

  get zooKeeper(): string {
    return this.announcement.masters.map(({ zk }) => zk).join(',');
  }

  get zkUrl(): string {
    return `zk://${this.zooKeeper}/mesos`;
  }

  get grpcAddresses(): string[] {
    return this.announcement.masters.map(({ grpc }) => grpc);
  }

  /** Options for the SDK, as the admin of a secure cluster. */
  get connection(): ConnectionOptions {
    const { token, ca } = this.announcement;
    const credentials = token === undefined ? {} : { token, tls: { ca: readFileSync(ca!, 'utf8') } };
    return { addresses: this.grpcAddresses, ...credentials };
  }

  master(id: string): MasterProcess {
    return this.announcement.masters.find((master) => master.id === id)!;
  }

  /** Returns the current pid of a master or agent, which changes when it is respawned. */
  override pid(id: string): number {
    return Number(readFileSync(path.join(this.dataDir(id), 'pid'), 'utf8').trim());
  }

  async tasks(): Promise<readonly TaskSummary[]> {
    return (await this.operator.tasks({ completed: true })).items;
  }

  /** Kills the leader once all masters are up, waits for the next election, and returns the killed master's id. */
  async killLeader(): Promise<string> {
    const before = await eventually(async () => {
      const status = await this.operator.status();
      return status.leader !== null && status.members.every(({ role }) => role !== 'unreachable') && status;
    }, TIMEOUT_MS);
    this.signal(before.leader!, 'SIGKILL');
    await eventually(async () => {
      const { leader, term } = await this.operator.status();
      return leader !== null && term > before.term;
    }, TIMEOUT_MS);
    return before.leader!;
  }

  /** Ends everything as Ctrl-C would; resolves when `dev` has ended. */
  override stop(): Promise<void> {
    return super.stop('SIGINT');
  }
}
