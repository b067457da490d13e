import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';

export const SUBNET = '10.49.0';
/** The address at which the hosts reach this process. */
export const BRIDGE_ADDRESS: string = `${SUBNET}.254`;
const NAMESPACES = ['--net', '--uts', '--pid', '--mount'];

export function ip(...commands: readonly string[]): void {
  for (const command of commands) execFileSync('ip', command.split(' '));
}

export function childOf(pid: number): number {
  const child = parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  assert.ok(child > 0, `process ${pid} has no child`);
  return child;
}

/** Joins the hosts and this process, and leads nowhere else. */
export function createBridge(): void {
  assert.equal(process.env['IN_BOX'], '1', 'hosts need namespaces and cgroups of their own: use runInBox');
  // Without a hardware address of its own, the bridge would change its address as hosts come and go.
  ip(
    'link set lo up',
    'link add hub address 02:00:00:00:00:01 type bridge',
    `address add ${BRIDGE_ADDRESS}/24 dev hub`,
    'link set hub up',
  );
}

/** A host with its own name, address and processes. It shares the file system, and dies with this process. */
export class NamespaceHost {
  readonly name: string;
  readonly address: string;
  readonly dir: string;
  private readonly number: number;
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
    this.boots++;
    const { link } = this;
    ip(`link add ${link} type veth peer name eth0 netns ${this.initPid}`, `link set ${link} master hub up`);
    await this.sh(`ip link set lo up; ip address add ${this.address}/24 dev eth0; ip link set eth0 up`);
  }

  /** When pid 1 exits, the kernel kills all other processes of the host. */
  async powerOff(): Promise<void> {
    if (this.unshare === null) return;
    const exited = once(this.unshare, 'exit');
    this.unshare.stdin!.end();
    this.unshare = null;
    await exited;
  }

  async sh(script: string): Promise<string> {
    const { stdout } = await promisify(execFile)('nsenter', [...this.entry, 'sh', '-ec', script]);
    return stdout.trim();
  }

  /** No packet leaves or reaches the host any more, so its peers see no connection end. */
  unplug(): void {
    ip(`link set ${this.link} nomaster`);
  }

  private get link(): string {
    return `v${this.number}-${this.boots}`;
  }

  /** The host's process 1, as this process sees it. */
  get initPid(): number {
    return childOf(this.unshare!.pid!);
  }

  /** The arguments with which `nsenter` enters the host. */
  protected get entry(): string[] {
    return [...NAMESPACES, '--target', String(this.initPid)];
  }
}
