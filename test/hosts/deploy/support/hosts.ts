import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { runTool } from '../../../compat/frameworks/install.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { HOST_SCRIPT } from '../../../../chaos/servers/root.js';

export const TIMEOUT_MS = 300_000;

const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', LANG: 'C.UTF-8' };

/** A simulated host: a root file system in namespaces of its own, with systemd as pid 1. */
export class Host {
  readonly address: string;
  readonly pid: number;

  constructor(address: string, pid: number) {
    this.address = address;
    this.pid = pid;
  }

  /** Runs a shell script as root, and returns its output. Throws if it fails. */
  sh(script: string): string {
    return runTool(
      'nsenter',
      ['--all', '--target', String(this.pid), 'sh', '-ec', script],
      ENVIRONMENT,
    ).trim();
  }

  /** Runs a `tepui` command with `--json`, and returns its parsed output. */
  json(command: string): unknown {
    return JSON.parse(this.sh(`tepui ${command} --json`));
  }

  /** Returns the pids of the instances of the service in sleeper.yaml. */
  sleepers(): string[] {
    const found = this.sh("grep -lsazx '48480[0]' /proc/[0-9]*/cmdline || true");
    return found.match(/\d+/g) ?? [];
  }
}

/** Simulated hosts on an isolated bridge. */
export class Network {
  readonly scratch: ReturnType<typeof tempDirectory> = tempDirectory();
  private readonly processes: ChildProcess[] = [];
  private readonly cgroups: string[] = [];
  private hub = 0;

  /** Boots a host from `layers`. The `shared` directories are visible in it. */
  async boot(layers: string, shared: readonly string[]): Promise<Host> {
    this.hub ||= await this.startHub();
    const n = this.cgroups.length + 1;
    const cgroup = path.join(ownCgroup(), `${path.basename(this.scratch.path)}-${n}`);
    mkdirSync(cgroup);
    this.cgroups.push(cgroup);
    // sysinit.target starts no timer, and none of the services that packages have enabled.
    const boot = [
      layers,
      path.join(this.scratch.path, `host${n}`),
      '/lib/systemd/systemd',
      '--unit=sysinit.target',
    ];
    const parent = this.start(['sh', HOST_SCRIPT, ...boot], {
      CGROUP: cgroup,
      SHARED: shared.join(' '),
    });
    const pid = await eventually(() => {
      const child = parseInt(readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8'), 10);
      return readFileSync(`/proc/${child}/comm`, 'utf8') === 'systemd\n' && child;
    }, TIMEOUT_MS);
    const host = new Host(`10.48.0.${n}`, pid);
    ip(this.hub, `link add v${n} type veth peer name eth0 netns ${pid}`, `link set v${n} master hub up`);
    ip(pid, 'link set lo up', `address add ${host.address}/24 dev eth0`, 'link set eth0 up');
    await eventually(() => host.sh('systemctl start basic.target'), TIMEOUT_MS);
    return host;
  }

  /** Runs a program in the bridge's network namespace. */
  run(command: string, args: readonly string[], env: NodeJS.ProcessEnv): string {
    return runTool('nsenter', ['--net', '--target', String(this.hub), command, ...args], {
      ...process.env,
      ...env,
    });
  }

  async close(): Promise<void> {
    for (const child of this.processes) {
      if (child.kill('SIGKILL')) await once(child, 'exit');
    }
    for (const cgroup of this.cgroups) {
      await eventually(() => runTool('find', [cgroup, '-type', 'd', '-delete']), TIMEOUT_MS);
    }
    this.scratch.remove();
  }

  private async startHub(): Promise<number> {
    const pid = this.start(['sleep', 'infinity']);
    await eventually(
      () => readlinkSync(`/proc/${pid}/ns/net`) !== readlinkSync('/proc/self/ns/net'),
      TIMEOUT_MS,
    );
    ip(pid, 'link add hub type bridge', 'link set hub up');
    return pid;
  }

  /** Starts a command in a new network namespace. */
  private start(command: readonly string[], env: NodeJS.ProcessEnv = {}): number {
    const child = spawn('unshare', ['--net', ...command], {
      env: { ...process.env, ...env },
      stdio: ['ignore', 2, 2],
    });
    this.processes.push(child);
    return child.pid!;
  }
}

function ip(pid: number, ...commands: readonly string[]): void {
  for (const command of commands)
    runTool('nsenter', ['--net', '--target', String(pid), 'ip', ...command.split(' ')]);
}

function ownCgroup(): string {
  const mountPoint = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/self/mounts', 'utf8'))![1]!;
  return path.join(mountPoint, /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))![1]!);
}
