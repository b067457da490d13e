import { once } from 'node:events';
import { chmodSync, createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import type { Service } from '../../../lib/client/index.js';
import type { DaemonHost } from '../../../chaos/hosts/server.js';
import { NetworkSite, until } from '../../support/network-site.js';
import { SOFTWARE_DIR } from './cluster.js';

/** Where the hosts reach this process. */
const OWN_ADDRESS = '10.49.0.254';

export type Instance = Service['instances'][number];

/** What `tepui catalog status NAME --json` prints. */
export interface PackageStatus {
  readonly state: string;
  readonly services: readonly { readonly ready: number; readonly desired: number }[];
  readonly endpoints: Readonly<Record<string, string>>;
}

/** Three secure hosts with a master and an agent each, which get the packages' software from a web server. */
export class PackageSite extends NetworkSite {
  private readonly webServer = createServer(({ url }, response) =>
    createReadStream(path.join(SOFTWARE_DIR, path.basename(url!))).pipe(response),
  );

  override async start(): Promise<void> {
    await this.setUp({ masters: 3, colocated: true, diskMb: 4000, master: ['timing.agentTimeoutMs=45000'] });
    // For tasks of other users.
    chmodSync(this.dir, 0o755);
    await this.addContext(this.control);
    await once(this.webServer.listen(80, OWN_ADDRESS), 'listening');
  }

  /** As the manual says for agents on other hosts, and for production. Each setting is `KEY=VALUE`. */
  install(nameOrDirectory: string, ...settings: readonly string[]): Promise<string> {
    const software = ['--software-dir', SOFTWARE_DIR, '--software-url', `http://${OWN_ADDRESS}`];
    const flags = ['constraints=hostname UNIQUE', ...settings].flatMap((one) => ['--set', one]);
    return this.tepui('install', nameOrDirectory, ...software, ...flags);
  }

  /** Runs a command of an installed package. */
  run(name: string, command: string, ...args: readonly string[]): Promise<string> {
    return this.tepui('catalog', 'run', name, command, '--', ...args);
  }

  certificate(name: string): Promise<string> {
    return this.run(name, 'certificate');
  }

  async password(name: string): Promise<string> {
    return (await this.run(name, 'password')).trim();
  }

  async status(name: string): Promise<PackageStatus> {
    return JSON.parse(await this.tepui('catalog', 'status', name, '--json')) as PackageStatus;
  }

  override async instances(service: string): Promise<Instance[]> {
    const { instances } = await this.operator.services.get(service);
    return instances.toSorted((a, b) => (a.ordinal ?? 0) - (b.ordinal ?? 0));
  }

  /** The link goes first: a host that loses its power closes no connection. */
  async lose(host: DaemonHost): Promise<void> {
    await host.sh('ip link set eth0 down');
    await host.powerOff();
  }

  /** Gives `control` an agent, with capacity for any instance. */
  async addSpareAgent(): Promise<void> {
    // The command that `init` printed names only the first master, which may be the lost one.
    const [join] = /tepui join .*/.exec(await this.tepui('join-tokens', 'create', 'agent'))!;
    await this.join(this.control, 'agent', join);
    await until('the spare agent has joined', async () => (await this.operator.agents()).items.length === 4);
  }

  /** The ids of the tasks that have a process on this host. */
  async tasksOn(host: DaemonHost): Promise<string[]> {
    const variables = "cat /proc/[0-9]*/environ 2>/dev/null | tr '\\0' '\\n'";
    const ids = await host.sh(`${variables} | sed -n 's/^TEPUI_TASK_ID=//p' | sort -u`);
    return ids === '' ? [] : ids.split('\n');
  }

  override close(keepLogs?: boolean): Promise<void> {
    this.webServer.close();
    return super.close(keepLogs);
  }
}
