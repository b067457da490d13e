import path from 'node:path';
import { SERVER_COMMAND, writeLayer } from '../../chaos/host-loss/image.js';
import { weighBox } from '../../chaos/hosts/box.js';
import { Server } from '../../chaos/hosts/server.js';
import { shellLine } from '../../lib/base/index.js';
import { coverHostDirectories, dockerPath, engineCommand } from '../../test/docker/engine.js';
import { until } from '../../test/root/network/site.js';
import type { System } from './rounds.js';

/** Three managers of Docker Swarm with default settings. Each engine's socket is in its host's own /run. */
export class Swarm implements System {
  readonly name = 'Swarm';
  readonly dir: string;
  readonly hosts: readonly [Server, Server, Server];
  private readonly env: readonly string[];

  constructor(dir: string) {
    const host = (n: number) => new Server(`host${n}`, 10 + n, dir);
    this.dir = dir;
    this.hosts = [host(1), host(2), host(3)];
    this.env = ['env', `HOME=${dir}`, `PATH=${dockerPath()}`];
  }

  async start(client: readonly string[]): Promise<void> {
    const [first, ...others] = this.hosts;
    const layer = path.join(this.dir, 'layer.tar');
    weighBox();
    await writeLayer(layer);
    for (const host of this.hosts) {
      await this.boot(host);
      await this.docker(host, 'import', layer, 'shop:1');
    }
    await this.docker(first, `swarm init --advertise-addr ${first.address}`);
    const token = await this.docker(first, 'swarm join-token --quiet manager');
    for (const host of others) await this.docker(host, `swarm join --token ${token} ${first.address}:2377`);
    await this.untilWhole();
    await this.docker(first, 'network create --driver overlay shop');
    await this.createWeb();
    await this.createService('--name client --mode global', client);
  }

  async leader(): Promise<string | null> {
    return /^(\S+) Ready Leader$/m.exec(await this.nodes())?.[1] ?? null;
  }

  /** Swarm does not rebalance, so the service is made anew. */
  async revive(host: Server): Promise<void> {
    await this.boot(host);
    await this.untilWhole();
    await this.docker(this.hosts[0], 'service rm web');
    await this.createWeb();
  }

  /** Without a health check, a replacement gets connections before it listens. */
  ignores(error: string): boolean {
    return error.includes('ECONNREFUSED');
  }

  async stop(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.powerOff()));
  }

  private async boot(host: Server): Promise<void> {
    await host.boot();
    await host.sh(coverHostDirectories(host.dir));
    host.start('engine', [...this.env, ...engineCommand(host.dir)]);
    await until('the engine answers', () => this.docker(host, 'version'));
  }

  private createWeb(): Promise<string> {
    return this.createService('--name web --replicas 3', [...SERVER_COMMAND, 'web']);
  }

  /** Clients find instances in DNS, since Swarm's virtual addresses need a kernel with IPVS. */
  private createService(flags: string, command: readonly string[]): Promise<string> {
    const common =
      '--detach --no-resolve-image --network shop --endpoint-mode dnsrr --env HOST={{.Node.Hostname}}';
    return this.docker(this.hosts[0], `service create ${common} ${flags} shop:1`, ...command);
  }

  private untilWhole(): Promise<boolean> {
    return until(
      'each manager is ready',
      async () => (await this.nodes()).match(/Ready (Leader|Reachable)/g)?.length === this.hosts.length,
    );
  }

  private nodes(): Promise<string> {
    return this.docker(this.hosts[0], 'node ls --format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}');
  }

  private docker(host: Server, words: string, ...more: readonly string[]): Promise<string> {
    return host.sh(shellLine([...this.env, 'docker', ...words.split(' '), ...more]));
  }
}
