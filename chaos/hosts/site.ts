import { execFile } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { TepuiError, shellLine } from '../../lib/base/primitives/index.js';
import { Operator, type Service } from '../../lib/client/index.js';
import { FairClock } from '../cluster/fair-clock.js';
import { waitFor } from '../cluster/wait.js';
import { raiseBoxCpuWeight } from './box.js';
import { DaemonHost } from './server.js';

export const TEPUI: string = fileURLToPath(new URL('../../../bin/tepui', import.meta.url));
const ROLES = ['master', 'agent'] as const;
/** The size of each host's disk. The disk is a sparse file, so it takes only the space that is used. */
const DISK_BYTES = 16 * 2 ** 30;
const TIMEOUT_MS = 120_000;
const COMMAND_LIMIT_MS = 600_000;

const run = promisify(execFile);

export type Role = (typeof ROLES)[number];

interface SiteOptions {
  readonly prefix?: string;
  readonly firstNumber?: number;
  /** The number of hosts. */
  readonly size?: number;
  /** The path of another release's `bin/tepui`, to run instead of this release. */
  readonly program?: string;
  /** Extra flags for `tepui join agent`. */
  readonly agentFlags?: readonly string[];
  /** Extra environment variables of the masters and agents. */
  readonly env?: NodeJS.ProcessEnv;
  /** By default each host has its own disk, on a loop device. With false, the hosts use the disk of `dir`. */
  readonly ownDisks?: boolean;
}

/** The JSON output of `tepui init`. */
interface Initialized {
  readonly ca: string;
  readonly fingerprint: string;
  readonly token: string;
  readonly join: Readonly<Record<Role, { readonly command: string }>>;
}

/**
 * A cluster of simulated hosts, by default three. Each has a master and an agent on one disk, set up by `tepui init`
 * and `tepui join` with the default settings, except that no limits are enforced. Use it only inside `runInBox`, after `createBridge`.
 */
export class Site {
  readonly dir: string;
  readonly signal: AbortSignal;
  readonly hosts: readonly DaemonHost[];
  /** The hosts on which `formCluster` sets up a master. The first runs `tepui init`. */
  masterHosts: readonly DaemonHost[];
  /** The hosts on which `formCluster` sets up an agent. */
  agentHosts: readonly DaemonHost[];
  readonly clock: FairClock = new FairClock(() => this.allHosts.flatMap((host) => host.pids()));
  initialized!: Initialized;
  /** The options with which a client of the SDK connects as the administrator. */
  access!: { addresses: string[]; token: string; tls: { ca: string } };
  operator!: Operator;
  /** The path of the `bin/tepui` to run. Changing it affects only the daemons and commands that start afterwards. */
  program: string;
  protected readonly initCommand: string = 'tepui init --no-context';
  /** Extra flags for each `tepui init` or `tepui join` of that role. */
  protected readonly flags: Record<Role, readonly string[]>;
  private readonly options: SiteOptions;
  private commandEnv: NodeJS.ProcessEnv = {};
  private readonly mounted: string[] = [];

  /**
   * Several sites in one box need different directories, and values of `firstNumber` that keep their hosts' addresses
   * apart.
   */
  constructor(dir: string, signal: AbortSignal, options: SiteOptions = {}) {
    const { prefix = 'host', firstNumber = 1, size = 3, program = TEPUI, agentFlags = [] } = options;
    this.options = options;
    this.dir = dir;
    this.signal = signal;
    this.program = program;
    this.flags = { master: [], agent: agentFlags };
    this.hosts = Array.from(
      { length: size },
      (_, i) => new DaemonHost(`${prefix}${i + 1}`, firstNumber + i, dir),
    );
    this.masterHosts = this.agentHosts = this.hosts;
  }

  async start(): Promise<void> {
    await this.boot();
    await this.formCluster();
  }

  /** Mounts the hosts' disks and boots the hosts, without setting up Tepui on them. */
  async boot(): Promise<void> {
    this.clock.start();
    raiseBoxCpuWeight();
    // Tasks do not run as root, and must be able to traverse this directory to reach their sandboxes.
    chmodSync(this.dir, 0o711);
    if (this.options.ownDisks !== false) for (const host of this.allHosts) await this.mountDisk(host.dir);
    for (const host of this.allHosts) await this.bootHost(host);
  }

  /** A subclass overrides this to prepare a host after each boot. */
  bootHost(host: DaemonHost): Promise<void> {
    return host.boot();
  }

  /**
   * Sets up and starts the masters and agents, and waits until all have joined. Resolves with the JSON
   * output of `tepui init`.
   */
  async formCluster(...initFlags: readonly string[]): Promise<string> {
    const [first, ...others] = this.masterHosts;
    const printed = await this.setUpDaemon(first!, 'master', this.initCommand, initFlags);
    this.initialized = JSON.parse(printed) as Initialized;
    const { ca, token } = this.initialized;
    const addresses = this.masterHosts.map(({ address }) => `${address}:5060`);
    this.access = { addresses, token, tls: { ca: readFileSync(ca, 'utf8') } };
    this.operator = new Operator({ ...this.access, timeoutMs: 30_000 });
    this.commandEnv = {
      PATH: process.env['PATH'],
      HOME: this.dir,
      TEPUI_MASTERS: addresses.join(),
      TEPUI_TOKEN: token,
      TEPUI_TLS_CA: ca,
      TEPUI_TIMEOUT: '60s',
    };
    await Promise.all(others.map((host) => this.join(host, 'master')));
    // One at a time: on a busy CPU, task supervisors that start together miss their time limit.
    for (const [i, host] of this.agentHosts.entries()) {
      await this.join(host, 'agent');
      await this.until(`${host.name} has an agent`, async () => {
        const { items } = await this.operator.agents();
        return items.filter(({ state }) => state === 'registered').length > i;
      });
    }
    await this.untilAllHostsServe();
    return printed;
  }

  /** Sets up and starts a master or an agent. `command` is a `tepui join` command that Tepui printed. */
  async join(
    host: DaemonHost,
    role: Role,
    command: string = this.initialized.join[role].command,
    flags: readonly string[] = [],
  ): Promise<void> {
    await this.setUpDaemon(host, role, command, flags);
  }

  /** Powers the hosts off and discards their disks. Only the logs of the masters and agents are copied out first. */
  async stop(): Promise<void> {
    this.clock.stop();
    this.operator?.close();
    await Promise.all(this.allHosts.map((host) => host.powerOff()));
    for (const disk of this.mounted.splice(0)) {
      for (const role of ROLES) {
        const log = path.join(disk, role, 'log.jsonl');
        if (existsSync(log)) copyFileSync(log, `${disk}-${role}.jsonl`);
      }
      await run('umount', ['--lazy', disk]);
    }
  }

  /** Stops the site and deletes its directory. With `keepLogs`, it prints the directory's path instead. */
  async close(keepLogs: boolean = false): Promise<void> {
    await this.stop();
    if (keepLogs) console.error(`The logs are in ${this.dir}`);
    else rmSync(this.dir, { recursive: true, force: true });
  }

  /**
   * Starts a host's master or agent. It runs `bin/tepui` through `sh`, as systemd does, because the file's shell line
   * sets up a master's process.
   */
  startDaemon(host: DaemonHost, role: Role): void {
    const withThisNode = ['env', `PATH=${path.dirname(process.execPath)}:${process.env['PATH']}`];
    const command = ['sh', this.program, role, '--config', path.join(host.dir, `${role}.yaml`)];
    host.start(role, [...withThisNode, ...command], this.options.env);
  }

  async revive(host: DaemonHost): Promise<void> {
    await this.bootHost(host);
    for (const role of ROLES) this.startDaemon(host, role);
  }

  othersThan(...hosts: readonly DaemonHost[]): DaemonHost[] {
    return this.hosts.filter((host) => !hosts.includes(host));
  }

  /**
   * Runs a `tepui` command against the cluster with the administrator's token, and resolves with its standard output.
   */
  async tepui(...args: readonly string[]): Promise<string> {
    const options = { env: this.commandEnv, signal: this.signal, timeout: COMMAND_LIMIT_MS };
    try {
      return (await run(process.execPath, [this.program, ...args], options)).stdout;
    } catch (cause) {
      const { stdout = '', stderr = '' } = cause as { stdout?: string; stderr?: string };
      throw new Error(`tepui ${shellLine(args)} failed: ${(stdout + stderr).trim().slice(-1000)}`, { cause });
    }
  }

  /** Runs `tepui apply` with the specs, and resolves when they are deployed. */
  async apply(...specs: readonly object[]): Promise<void> {
    const file = path.join(this.dir, 'specs.yaml');
    writeFileSync(file, specs.map((spec) => stringify(spec)).join('---\n'));
    await this.tepui('apply', '--file', file);
  }

  /** Fetches the Prometheus metrics of the host's master. */
  async metrics({ address }: DaemonHost): Promise<string> {
    const { TEPUI_TOKEN: token, TEPUI_TLS_CA: ca } = this.commandEnv;
    const args = ['-fsS', '--cacert', ca!, '--oauth2-bearer', token!, `https://${address}:5050/metrics`];
    return (await run('curl', args, { env: this.commandEnv })).stdout;
  }

  async instances(service: string): Promise<Service['instances']> {
    return (await this.operator.services.get(service)).instances;
  }

  /**
   * Polls until `isMet` returns true. A `TepuiError` counts as false, since calls to the masters may fail during an
   * election. Rejects if a daemon has exited unexpectedly, or after `limitMs`, which excludes the time spent waiting
   * for a CPU.
   */
  async until(
    what: string,
    isMet: () => boolean | Promise<boolean>,
    limitMs: number = TIMEOUT_MS,
  ): Promise<void> {
    const look = async (): Promise<true | null> => {
      const exits = this.allHosts.flatMap(({ unexpectedExits }) => unexpectedExits);
      if (exits.length > 0) throw new Error(exits.join(', and '));
      try {
        return (await isMet()) || null;
      } catch (error) {
        if (error instanceof TepuiError) return null;
        throw error;
      }
    };
    await waitFor(this.clock, what, limitMs, look, this.signal);
  }

  untilAllHostsServe(): Promise<void> {
    return this.until('all masters vote, and all agents are active', async () => {
      const [{ members }, { items }] = await Promise.all([this.operator.status(), this.operator.agents()]);
      const voters = members.filter(({ voter, role }) => voter && ['leader', 'follower'].includes(role));
      const agents = items.filter(({ state, mode }) => state === 'registered' && mode === 'active');
      return voters.length === this.masterHosts.length && agents.length === this.agentHosts.length;
    });
  }

  async makeLeader({ name }: DaemonHost): Promise<void> {
    await waitFor(
      this.clock,
      `${name} leads`,
      TIMEOUT_MS,
      async () => {
        if ((await this.operator.status()).leader === name) return true;
        await this.operator.transferLeadership(name).catch(() => undefined);
        return null;
      },
      this.signal,
    );
  }

  protected get allHosts(): DaemonHost[] {
    return [...new Set([...this.masterHosts, ...this.hosts])];
  }

  /**
   * Runs a `tepui init` or `tepui join` command on the host, starts the daemon that it set up, and resolves with the
   * command's JSON output.
   */
  private async setUpDaemon(
    host: DaemonHost,
    role: Role,
    command: string,
    flags: readonly string[],
  ): Promise<string> {
    const place = ['--dir', host.dir, '--no-start', '--json'];
    // The hosts share one kernel, and so one tree of cgroups.
    const limits = role === 'agent' ? ['--set', 'isolation.enforce=false'] : [];
    const args = [...command.split(' ').slice(1), ...limits, ...this.flags[role], ...flags, ...place];
    const env = ['env', `HOME=${host.dir}`, 'XDG_CONFIG_HOME=', 'XDG_STATE_HOME=', 'TEPUI_TIMEOUT=60s'];
    const printed = await host.sh(shellLine([...env, process.execPath, this.program, ...args]));
    this.signal.throwIfAborted();
    this.startDaemon(host, role);
    return printed;
  }

  private async mountDisk(dir: string): Promise<void> {
    const file = `${dir}.img`;
    mkdirSync(dir);
    writeFileSync(file, '', { mode: 0o600 });
    truncateSync(file, DISK_BYTES);
    await run('mkfs.ext4', ['-q', '-m', '0', '-E', 'lazy_journal_init=1', file]);
    await run('mount', ['-o', 'loop,noinit_itable', file, dir]);
    this.mounted.push(dir);
    // Delete the image now. The kernel frees its space when the mount goes away, even if the run is killed.
    rmSync(file);
  }
}
