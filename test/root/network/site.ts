import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { Operator } from '../../../lib/client/index.js';
import { Host, createBridge } from '../../outages/support/host.js';
import { until } from '../../outages/support/site.js';
import type { Initialized } from '../../support/init-cluster.js';
import { tempFolder } from '../../support/temp-folder.js';

export { until };

export interface SiteOptions {
  /** `KEY=VALUE`, for `--set`. */
  readonly master?: readonly string[];
  readonly agent?: readonly string[];
  /** With 3, two more hosts have a master each. */
  readonly masters?: 1 | 3;
  /** With 2, the third host has no agent. */
  readonly agents?: 2 | 3;
  readonly diskMb?: number;
}

const flagsOf = (pairs: readonly string[] = []): string[] => pairs.flatMap((pair) => ['--set', pair]);

/** A master that `tepui init` made on a host of its own, and three hosts with an agent each. Run it with `runInBox`. */
export class NetworkSite {
  private readonly folder = tempFolder();
  readonly dir: string = this.folder.path;
  readonly hosts = [1, 2, 3].map((n) => new Host(`host${n}`, n, this.dir)) as [Host, Host, Host];
  /** It has the master and the operator's commands, and is not in the cluster network. */
  readonly control: Host = new Host('control', 9, this.dir);
  masterHosts: readonly Host[] = [this.control];
  operator!: Operator;
  /** For other clients of the SDK. */
  access!: { addresses: string[]; token: string; tls: { ca: string } };
  private contextFlags: string[] = [];

  async setUp({ master, agent, masters = 1, agents = 3, diskMb = 200 }: SiteOptions = {}): Promise<void> {
    createBridge();
    const others = [10, 11].slice(0, masters - 1).map((n) => new Host(`control${n}`, n, this.dir));
    this.masterHosts = [this.control, ...others];
    for (const host of [...this.masterHosts, ...this.hosts]) await this.boot(host);
    const { control } = this;
    const timing = ['timing.heartbeatMs=300', 'timing.electionMs=3000', 'timing.agentTimeoutMs=120000'];
    const settings = flagsOf([...timing, 'zookeeper.minSessionTimeoutMs=12000', ...(master ?? [])]);
    const init = control.start('master', ['init', '--json', '--dir', control.dir, ...settings]);
    await until('init has printed its tokens', () => init.hasEnded || init.stdout.endsWith('\n'));
    assert.ok(!init.hasEnded, init.stderr);
    const { token, ca, join } = JSON.parse(init.stdout) as Initialized;
    const addresses = this.masterHosts.map(({ address }) => `${address}:5060`);
    this.contextFlags = ['--masters', addresses.join(), '--token', token, '--ca', ca];
    const tls = { ca: readFileSync(ca, 'utf8') };
    this.access = { addresses, token, tls };
    this.operator = new Operator({ ...this.access, timeoutMs: 30_000 });
    for (const host of others)
      host.start('master', [...join.master.command.split(' ').slice(1), '--dir', host.dir, ...settings]);
    await until(
      'each master votes',
      async () => (await this.operator.status(5000)).members.filter(({ voter }) => voter).length === masters,
    );
    for (const host of this.hosts.slice(0, agents)) {
      const flags = ['--dir', host.dir, '--resources', `cpus:4;mem:4096;disk:${diskMb}`, ...flagsOf(agent)];
      host.start('agent', [...join.agent.command.split(' ').slice(1), ...flags]);
    }
    await until('each host has an agent', async () => (await this.operator.agents()).items.length === agents);
  }

  /** With an empty /run, as after a reboot. */
  async boot(host: Host): Promise<void> {
    await host.boot();
    await host.sh('mount -t tmpfs tmpfs /run');
  }

  /** All of them. */
  startMaster(): void {
    for (const host of this.masterHosts)
      host.start('master', ['master', '--config', path.join(host.dir, 'master.yaml')]);
  }

  async killMasters(): Promise<void> {
    await Promise.all(this.masterHosts.map((host) => host.stop('master', 'SIGKILL')));
  }

  startAgent(host: Host): void {
    host.start('agent', ['agent', '--config', path.join(host.dir, 'agent.yaml')]);
  }

  /** Lets commands on this host reach the master. */
  async addContext(host: Host): Promise<void> {
    const { code, stderr } = await host.start('command', ['context', 'add', 'site', ...this.contextFlags])
      .whenEnded;
    assert.equal(code, 0, stderr);
  }

  /** Runs a command of the operator, which must succeed. */
  async tepui(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.control.start('command', line.split(' ')).whenEnded;
    assert.equal(code, 0, `tepui ${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Applies the specs, and waits for their deployments. */
  async apply(...specs: object[]): Promise<void> {
    const file = path.join(this.dir, 'specs.yaml');
    writeFileSync(file, specs.map((spec) => stringify(spec)).join('---\n'));
    await this.tepui(`apply -f ${file}`);
  }

  /** With `keepLogs`, the directory stays. */
  async close(keepLogs = false): Promise<void> {
    this.operator?.close();
    await Promise.all([...this.masterHosts, ...this.hosts].map((host) => host.powerOff()));
    if (keepLogs) console.error(`The logs are in ${this.dir}`);
    else this.folder.remove();
  }
}
