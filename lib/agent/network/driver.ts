import fs from 'node:fs';
import path from 'node:path';
import { NETWORK_RUN_DIR, findTool, runTool } from '../../base/tools/index.js';
import { removeTree } from '../common/confined/index.js';
import { isNamespace, unmountNamespace } from './containers/cni.js';
import { deviceChanges, hostRemovals, routeChanges } from './changes.js';
import { turnOnForwarding } from './firewall/tools.js';
import type { NetworkLink, NetworkNamespace, KernelRoute, RouterNamespace } from './host.js';
import { TUNNEL, type NetworkLayout } from './layout.js';
import { HOST_LISTINGS, Listings, type ListingTool } from './listings.js';
import { removeReturnPath } from './return-path.js';
import {
  ROUTER_TABLE,
  hostRules,
  iptablesRules,
  routerRules,
  tasksTable,
  deleteTableScript,
} from './rules.js';

type Place = 'host' | 'router';

const TOOL_LIMIT_MS = 20_000;
/**
 * The router's sysctls, set explicitly because a new namespace inherits some of the host's. `fib` rules replace
 * rp_filter, and ICMP errors are not rate-limited because `tepui doctor` relies on each.
 */
const ROUTER_SYSCTLS = {
  'ipv4/ip_forward': 1,
  'ipv4/icmp_ratelimit': 0,
  'ipv4/conf/all/rp_filter': 0,
  'ipv4/conf/default/rp_filter': 0,
  'ipv4/conf/all/send_redirects': 0,
  'ipv4/conf/default/send_redirects': 0,
  'ipv4/conf/all/route_localnet': 0,
  'ipv4/conf/default/route_localnet': 0,
  'ipv6/conf/default/disable_ipv6': 1,
};

/** Reads the network state of the host and of the agent's router, and runs the commands that change it. */
export class NetworkDriver {
  readonly name: string;
  /** The directory with the router's namespace file and the allocated addresses. It is created first and removed last. */
  readonly directory: string;
  readonly routerFile: string;
  /** By the name of an nftables table, the script that last wrote it and nft's listing of the result. */
  private readonly tables: Map<string, { readonly script: string; readonly listed: string }> = new Map();
  private readonly listings: Readonly<Record<Place, Listings>>;

  constructor(name: string) {
    this.name = name;
    this.directory = path.join(NETWORK_RUN_DIR, name);
    this.routerFile = path.join(this.directory, 'router');
    this.listings = { host: HOST_LISTINGS, router: new Listings(this.routerFile) };
  }

  get exists(): boolean {
    return fs.existsSync(this.directory);
  }

  /** The inode of the router's namespace, which changes when the router is recreated. Undefined if there is no router. */
  get routerId(): number | undefined {
    return isNamespace(this.routerFile) ? fs.statSync(this.routerFile).ino : undefined;
  }

  async run(place: Place, tool: string, args: readonly string[], input = ''): Promise<string> {
    const [file = tool, ...entry] = place === 'host' ? [] : ['nsenter', `--net=${this.routerFile}`, tool];
    return (
      await runTool(file, [...entry, ...args], { name: tool, input, timeoutMs: TOOL_LIMIT_MS })
    ).toString();
  }

  /** Runs a read-only command, or returns its cached output if nothing has changed. */
  show(place: Place, tool: ListingTool, args: readonly string[]): Promise<string> {
    return this.listings[place].read(tool, args, () => this.run(place, tool, args));
  }

  /** Closes the netlink sockets in the router's namespace, which would keep it alive. The next listing reopens them. */
  release(): void {
    this.listings.router.forget();
  }

  async read(place: Place): Promise<NetworkNamespace> {
    // List routes before devices. Another agent that is just joining then never shows a route without its device.
    const routes = await this.list<KernelRoute>(place, 'ip', '-4 route show');
    return { routes, links: await this.list<NetworkLink>(place, 'ip', '-details address show') };
  }

  /**
   * Applies the layout, and returns the number of changes. Rules are written before the devices whose traffic they
   * filter.
   */
  async apply(layout: NetworkLayout, found: NetworkNamespace): Promise<number> {
    if (this.routerId === undefined) await this.makeRouter();
    let changes = await this.setTable('host', this.name, hostRules(layout));
    changes += await this.setTable('router', ROUTER_TABLE, routerRules(layout));
    changes += await this.setIptables(iptablesRules(this.name));
    turnOnForwarding();
    let [host, router] = [found, await this.read('router')];
    // A tunnel that has to be replaced takes two passes.
    for (let pass = 0; pass < 2; pass++) {
      const devices = deviceChanges(layout, this.routerFile, host, router);
      const count =
        (await this.batch('host', 'ip', devices.host)) + (await this.batch('router', 'ip', devices.router));
      if (count === 0) break;
      changes += count;
      [host, router] = [await this.read('host'), await this.read('router')];
    }
    const routes = routeChanges(layout, host, await this.withTunnel(router));
    changes += await this.batch('router', 'bridge', routes.bridge);
    changes += await this.batch('router', 'ip', routes.router);
    return changes + (await this.batch('host', 'ip', routes.host));
  }

  /**
   * Removes the agent's router, devices, routes and rules. IP forwarding stays on, since others may need it. May be
   * repeated.
   */
  async remove(): Promise<void> {
    if (!this.exists) return this.release();
    await removeReturnPath(this);
    // Delete the tunnel now. The kernel would delete it with the namespace, but only some time later.
    if (this.routerId !== undefined && hasTunnel(await this.read('router')))
      await this.batch('router', 'ip', [`link delete ${TUNNEL}`]);
    await this.batch('host', 'ip', hostRemovals(this.name, await this.read('host')));
    await this.setIptables([]);
    await this.run(
      'host',
      'nft',
      ['-f', '-'],
      deleteTableScript(this.name) + deleteTableScript(tasksTable(this.name)),
    );
    this.tables.clear();
    this.release();
    unmountNamespace(this.routerFile);
    await removeTree(this.directory);
  }

  private async makeRouter(): Promise<void> {
    this.release();
    await removeTree(this.directory);
    fs.mkdirSync(path.dirname(NETWORK_RUN_DIR), { recursive: true, mode: 0o755 });
    fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    fs.writeFileSync(this.routerFile, '');
    const script = Object.entries(ROUTER_SYSCTLS)
      .map(([key, value]) => `[ ! -e /proc/sys/net/${key} ] || echo ${value} > /proc/sys/net/${key}`)
      .join('\n');
    await this.run('host', 'unshare', [`--net=${this.routerFile}`, 'sh', '-ec', script]).catch(
      (error: unknown) => {
        unmountNamespace(this.routerFile);
        throw error;
      },
    );
  }

  private async withTunnel(router: NetworkNamespace): Promise<RouterNamespace> {
    if (!hasTunnel(router)) return { ...router, neighbours: [], forwarding: [] };
    return {
      ...router,
      neighbours: await this.list('router', 'ip', `-4 neigh show dev ${TUNNEL} nud permanent`),
      forwarding: await this.list('router', 'bridge', `fdb show dev ${TUNNEL}`),
    };
  }

  /** Writes an nftables table if its script has changed or a firewall has altered it. Returns 1 if it wrote, else 0. */
  async setTable(place: Place, name: string, script: string): Promise<number> {
    const list = (): Promise<string> =>
      this.show(place, 'nft', ['list', 'table', 'ip', name]).catch(() => '');
    const last = this.tables.get(name);
    if (last?.script === script && last.listed !== '' && last.listed === (await list())) return 0;
    await this.run(place, 'nft', ['-f', '-'], script);
    this.tables.set(name, { script, listed: await list() });
    return 1;
  }

  async setIptables(
    wanted: readonly string[],
    isOurs: (rule: string) => boolean = (rule) => iptablesRules(this.name).includes(rule),
  ): Promise<number> {
    if (findTool('iptables') === undefined) return 0;
    const list = (chain: string): Promise<string> => this.show('host', 'iptables', ['-w', '-S', chain]);
    const present = `${await list('FORWARD')}${await list('INPUT')}`
      .split('\n')
      .map((line) => line.slice('-A '.length))
      .filter(isOurs);
    const commands = [
      ...present.filter((rule) => !wanted.includes(rule)).map((rule) => `-D ${rule}`),
      ...wanted.filter((rule) => !present.includes(rule)).map((rule) => `-I ${rule}`),
    ];
    for (const command of commands) await this.run('host', 'iptables', ['-w', ...command.split(' ')]);
    return commands.length;
  }

  async list<T>(place: Place, tool: ListingTool, args: string): Promise<T[]> {
    return JSON.parse((await this.show(place, tool, ['-json', ...args.split(' ')])).trim() || '[]') as T[];
  }

  async batch(place: Place, tool: string, lines: readonly string[]): Promise<number> {
    if (lines.length === 0) return 0;
    // Drop the cached listings, since netlink does not report some changes to a device that is down.
    await this.run(place, tool, ['-batch', '-'], `${lines.join('\n')}\n`).finally(() =>
      this.listings[place].forget(),
    );
    return lines.length;
  }
}

function hasTunnel({ links }: NetworkNamespace): boolean {
  return links.some(({ ifname }) => ifname === TUNNEL);
}
