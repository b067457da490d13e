import assert from 'node:assert/strict';
import { createBridge } from '../../chaos/hosts/host.js';
import { DaemonHost } from '../../chaos/hosts/server.js';
import { Site } from '../../chaos/hosts/site.js';
import { eventually } from './eventually.js';
import { tempDirectory } from './temp-directory.js';
import { TepuiProcess } from './tepui-process.js';

export const TIMEOUT_MS = 240_000;

export function until<T>(
  what: string,
  condition: () => T | false | undefined | Promise<T | false | undefined>,
  pollMs = 250,
): Promise<T> {
  return eventually(condition, TIMEOUT_MS, what, pollMs);
}

/** Runs `tepui ARGS` on the host, as a process whose output the test can read. `host.stop` knows it as `name`. */
export function startTepui(host: DaemonHost, name: string, args: readonly string[]): TepuiProcess {
  const started = new TepuiProcess(args, {
    before: `exec nsenter ${host.entry.join(' ')} "$@"`,
    env: { HOME: host.dir, XDG_CONFIG_HOME: '', XDG_STATE_HOME: '', TEPUI_TIMEOUT: '60' },
  });
  host.track(name, started.child);
  return started;
}

export interface SiteOptions {
  /** Settings of the masters and of the agents, each as `KEY=VALUE` for `--set`. */
  readonly master?: readonly string[];
  readonly agent?: readonly string[];
  /** The number of masters. With 3, two more hosts have a master each. */
  readonly masters?: 1 | 3;
  /** If set, the masters run on the agents' hosts, and `control` runs only the operator's commands. */
  readonly colocated?: boolean;
  /** The number of hosts that run an agent. */
  readonly agents?: 1 | 2 | 3;
  readonly diskMb?: number;
}

const flagsOf = (pairs: readonly string[] = []): string[] => pairs.flatMap((pair) => ['--set', pair]);

/**
 * A `Site` with a fourth host, `control`, which runs the operator's commands and by default the only master. Its masters
 * have long timeouts, and its hosts need no loop devices. Run it with `runInBox`.
 */
export class NetworkSite extends Site {
  declare readonly hosts: [DaemonHost, DaemonHost, DaemonHost];
  /** The host of the operator's commands. It is not in the cluster network. */
  readonly control: DaemonHost = new DaemonHost('control', 9, this.dir);
  /** `init` saves a context, with which the commands on the first master's host find the cluster. */
  protected override readonly initCommand: string = 'tepui init';

  constructor() {
    super(tempDirectory().path, new AbortController().signal, { ownDisks: false, env: process.env });
  }

  async setUp(options: SiteOptions = {}): Promise<void> {
    const { master = [], agent, masters = 1, colocated = false, agents = 3, diskMb = 200 } = options;
    const apart = [this.control, ...[10, 11].map((n) => new DaemonHost(`control${n}`, n, this.dir))];
    this.masterHosts = (colocated ? this.hosts : apart).slice(0, masters);
    this.agentHosts = this.hosts.slice(0, agents);
    const timing = ['timing.heartbeatMs=300', 'timing.electionMs=3000', 'timing.agentTimeoutMs=120000'];
    this.flags.master = flagsOf([...timing, 'zookeeper.minSessionTimeoutMs=12000', ...master]);
    this.flags.agent = ['--resources', `cpus:4;mem:4096;disk:${diskMb}`, ...flagsOf(agent)];
    createBridge();
    await super.start();
  }

  startMasters(): void {
    for (const host of this.masterHosts) this.startDaemon(host, 'master');
  }

  async killMasters(): Promise<void> {
    await Promise.all(this.masterHosts.map((host) => host.stop('master', 'SIGKILL')));
  }

  /** Adds a CLI context on a host, so that commands there reach the masters. */
  async addContext(host: DaemonHost): Promise<void> {
    const { token, ca } = this.initialized;
    const flags = ['--masters', this.access.addresses.join(), '--token', token, '--ca', ca];
    await this.tepuiOn(host, 'context', 'add', 'site', ...flags);
  }

  /** Runs a command on the host, and resolves with its standard output. The command must succeed. */
  async tepuiOn(host: DaemonHost, ...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await startTepui(host, 'command', args).whenEnded;
    assert.equal(code, 0, `tepui ${args.join(' ')}\n${stdout.slice(-4000)}${stderr}`);
    return stdout;
  }

  override tepui(...args: readonly string[]): Promise<string> {
    return this.tepuiOn(this.control, ...args);
  }

  /** Runs a command like `tepui`, but takes its arguments as one line with spaces between them. */
  cli(line: string): Promise<string> {
    return this.tepui(...line.split(' '));
  }

  protected override get allHosts(): DaemonHost[] {
    return [...new Set([this.control, ...super.allHosts])];
  }
}
