import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { TepuiProcess } from '../../support/tepui-process.js';

const SUBNET = '10.49.0';
const NAMESPACES = ['--net', '--uts', '--pid', '--mount'];

function ip(...commands: readonly string[]): void {
  for (const command of commands) execFileSync('ip', command.split(' '));
}

function childOf(pid: number): number {
  const child = parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  assert.ok(child > 0, `process ${pid} has no child`);
  return child;
}

/** Joins the hosts and this process, and leads nowhere else. */
export function createBridge(): void {
  assert.equal(process.env['IN_BOX'], '1', 'hosts need namespaces and cgroups of their own: use runInBox');
  ip('link set lo up', 'link add hub type bridge', `address add ${SUBNET}.254/24 dev hub`, 'link set hub up');
}

/** A host with its own name, address and processes. It shares the file system, and dies with this process. */
export class Host {
  readonly name: string;
  readonly address: string;
  readonly dir: string;
  private readonly number: number;
  private readonly services = new Map<string, TepuiProcess>();
  private unshare: ChildProcess | null = null;
  private boots = 0;

  constructor(name: string, number: number, parentDir: string) {
    this.name = name;
    this.number = number;
    this.address = `${SUBNET}.${number}`;
    this.dir = path.join(parentDir, name);
  }

  async boot(): Promise<void> {
    mkdirSync(this.dir, { recursive: true });
    // The shell is pid 1, and reaps orphans while it waits for `cat`.
    const init = ['sh', '-c', `hostname ${this.name}; echo; cat; exit`];
    this.unshare = spawn('unshare', [...NAMESPACES, '--mount-proc', '--kill-child', ...init], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await once(this.unshare.stdout!, 'data');
    const link = `v${this.number}-${this.boots++}`;
    ip(`link add ${link} type veth peer name eth0 netns ${this.initPid}`, `link set ${link} master hub up`);
    await this.sh(`ip link set lo up; ip address add ${this.address}/24 dev eth0; ip link set eth0 up`);
  }

  /** When pid 1 exits, the kernel kills all other processes of the host. */
  async powerOff(): Promise<void> {
    if (this.unshare === null) return;
    const exited = once(this.unshare, 'exit');
    this.unshare.stdin!.end();
    this.unshare = null;
    // An `nsenter` that has stopped with its child would never reap it.
    for (const service of this.services.values()) service.child.kill('SIGCONT');
    await exited;
  }

  async sh(script: string): Promise<string> {
    const { stdout } = await promisify(execFile)('nsenter', [...this.entry, 'sh', '-ec', script]);
    return stdout.trim();
  }

  /** Runs `tepui ARGS`, and remembers the process as `service`. */
  start(service: string, args: readonly string[]): TepuiProcess {
    const started = new TepuiProcess(args, {
      before: `exec nsenter ${this.entry.join(' ')} "$@"`,
      env: { HOME: this.dir, XDG_CONFIG_HOME: '', XDG_STATE_HOME: '', TEPUI_TIMEOUT: '60' },
    });
    this.services.set(service, started);
    return started;
  }

  signal(service: string, signal: NodeJS.Signals): void {
    const nsenter = this.services.get(service)!;
    process.kill(childOf(nsenter.pid), signal);
    if (signal === 'SIGCONT') nsenter.child.kill(signal);
  }

  async stop(service: string, signal: NodeJS.Signals): Promise<void> {
    this.signal(service, signal);
    await this.services.get(service)!.whenEnded;
  }

  private get initPid(): number {
    return childOf(this.unshare!.pid!);
  }

  private get entry(): string[] {
    return [...NAMESPACES, '--target', String(this.initPid)];
  }
}
