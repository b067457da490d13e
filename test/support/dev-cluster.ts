import { spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { leaseOffset } from '../../chaos/cluster/ports.js';
import type { ConnectionOptions } from '../../lib/client/index.js';

export const TEPUI = path.join(path.dirname(fileURLToPath(import.meta.url)), '../../../bin/tepui');

/** Where `dev` records its clusters in tests: commands of the user or of another test process must not find those. */
export const STATE_HOME = path.join(TEPUI, `../../dist/test-state/${randomUUID()}`);
process.once('exit', () => rmSync(STATE_HOME, { recursive: true, force: true }));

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
  /** Kept between two clusters; a new temporary folder otherwise, removed at the end. */
  readonly dir?: string;
  /** Default: one at which the ports are free. */
  readonly portOffset?: number;
}

/** A real cluster started by `tepui dev --json`, on ports of its own. */
export class DevCluster {
  readonly dir: string;
  readonly process: ChildProcess;
  readonly announcement: Announcement;
  private readonly ownsDir: boolean;

  private constructor(dir: string, ownsDir: boolean, child: ChildProcess, announcement: Announcement) {
    this.dir = dir;
    this.ownsDir = ownsDir;
    this.process = child;
    this.announcement = announcement;
  }

  static async start(options: DevClusterOptions = {}): Promise<DevCluster> {
    const dir = options.dir ?? mkdtempSync(path.join(tmpdir(), 'tepui-test-'));
    const masters = options.masters ?? 3;
    const lease = options.portOffset === undefined ? await leaseOffset(masters, options.agents) : undefined;
    const offset = options.portOffset ?? lease!.start;
    const args = [options.program ?? TEPUI, 'dev', '--json', '--dir', dir, '--port-offset', String(offset)];
    args.push('--masters', String(masters), '--agents', String(options.agents ?? 0));
    if (options.sample !== true) args.push('--no-sample');
    if (options.limits === true) args.push('--limits');
    if (options.secure === true) args.push('--secure');
    if (options.respawn === true) args.push('--respawn');
    const env = { ...process.env, XDG_STATE_HOME: STATE_HOME };
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    child.once('exit', () => lease?.release());
    let errors = '';
    child.stderr.on('data', (data: Buffer) => (errors = (errors + data.toString()).slice(-4000)));
    const first = new Promise<string>((resolve, reject) => {
      createInterface(child.stdout).once('line', resolve);
      child.once('exit', (code) => reject(new Error(`dev ended with ${code} before it served: ${errors}`)));
    });
    const announcement = JSON.parse(await first) as Announcement;
    return new DevCluster(dir, options.dir === undefined, child, announcement);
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

  /** The same as variables for the CLI. */
  get env(): Record<string, string> {
    const { token, ca } = this.announcement;
    const credentials = token === undefined ? {} : { TEPUI_TOKEN: token, TEPUI_TLS_CA: ca! };
    return { TEPUI_MASTERS: this.grpcAddresses.join(','), ...credentials };
  }

  master(id: string): MasterProcess {
    return this.announcement.masters.find((master) => master.id === id)!;
  }

  /** The pid that the process of `id` has now: it changes when it is respawned. */
  pid(id: string): number {
    return Number(readFileSync(path.join(this.dir, id, 'pid'), 'utf8').trim());
  }

  signal(id: string, signal: NodeJS.Signals): number {
    const pid = this.pid(id);
    process.kill(pid, signal);
    return pid;
  }

  /** Ends everything as Ctrl-C would; resolves when `dev` has ended. */
  async stop(): Promise<void> {
    await this.end('SIGINT');
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.process.exitCode === null && this.process.signalCode === null) {
      const ended = new Promise((resolve) => this.process.once('exit', resolve));
      this.process.kill(signal);
      await ended;
    }
    if (this.ownsDir) rmSync(this.dir, { recursive: true, force: true });
  }
}
