import fs from 'node:fs';
import { findTool } from '../../../base/tools/index.js';
import { NetworkDriver } from '../driver.js';
import { toolOutput } from '../firewall/tools.js';
import { WIREGUARD_DEVICE, type NetworkLink, type NetworkNamespace, type KernelRoute } from '../host.js';
import { deleteTableScript } from '../rules.js';
import { userspaceObstacle } from './obstacles.js';
import { changedConfiguration, parseDump, type DeviceState } from './peers.js';
import { ruleChanges, tableChanges, type PolicyRule, type EncryptedTunnel } from './routing.js';
import { guardRules, isVxlanRule, vxlanRule } from './rules.js';

/** Runs the commands for the host's WireGuard device, its routes and its rules. All of them outlive the agent's process. */
export class TunnelDriver {
  private readonly commands: NetworkDriver = new NetworkDriver(WIREGUARD_DEVICE);

  readHost(): Promise<NetworkNamespace> {
    return this.commands.read('host');
  }

  /** Installs the routes and rules that drop unencrypted traffic with the peers. They work even without WireGuard. */
  async guard(tunnel: EncryptedTunnel, host: NetworkNamespace): Promise<void> {
    await this.route(tunnel, isReady(deviceIn(host), tunnel));
    await this.commands.setTable('host', WIREGUARD_DEVICE, guardRules(tunnel));
  }

  /** Returns the WireGuard device, and creates it first if the host lacks it. */
  async device(host: NetworkNamespace, allowsUserspace: boolean): Promise<NetworkLink> {
    const present = deviceIn(host);
    if (present !== undefined) return present;
    await toolOutput('ip', ['link', 'add', WIREGUARD_DEVICE, 'type', 'wireguard']).catch(
      async (error: Error) => {
        if (!/Unknown device type|not supported/.test(error.message)) throw error;
        const obstacle = userspaceObstacle(allowsUserspace);
        if (obstacle !== undefined) throw new Error(obstacle);
        // wireguard-go daemonizes, and exits when its device is deleted. `env -i` drops LOG_LEVEL, with which it would
        // keep the agent's pipes open.
        await toolOutput('setsid', ['env', '-i', findTool('wireguard-go')!, WIREGUARD_DEVICE]);
      },
    );
    const created = deviceIn(await this.readHost());
    if (created === undefined)
      throw new Error(`the device ${WIREGUARD_DEVICE} was deleted as soon as it was created`);
    return created;
  }

  async connect(
    tunnel: EncryptedTunnel,
    device: NetworkLink,
    privateKey: string,
    mtu: number,
  ): Promise<DeviceState> {
    const state = await this.configure(tunnel, privateKey);
    if (!isReady(device, tunnel) || device.mtu !== mtu) {
      // Keep only the tunnel's address on the device: masquerading takes its source from there, and peers accept no
      // other.
      const stale = device.addr_info.filter(
        ({ local, prefixlen }) => prefixlen === 32 && local !== tunnel.address,
      );
      await this.commands.batch('host', 'ip', [
        ...stale.map(({ local }) => `address del ${local}/32 dev ${WIREGUARD_DEVICE}`),
        `address replace ${tunnel.address}/32 dev ${WIREGUARD_DEVICE}`,
      ]);
      await toolOutput('ip', ['link', 'set', WIREGUARD_DEVICE, 'mtu', String(mtu), 'up']).catch(
        (error: Error) => {
          throw new Error(`cannot listen on UDP port ${tunnel.port}: ${error.message}`);
        },
      );
      await this.route(tunnel, true);
    }
    await this.commands.setIptables([vxlanRule(tunnel)], isVxlanRule);
    return state;
  }

  /** Makes a strict rp_filter heed packet marks. It would otherwise drop peers' packets for this link's other addresses. */
  validateWithMarks({ ifname }: NetworkLink): void {
    const setting = (link: string, name: string): string => `/proc/sys/net/ipv4/conf/${link}/${name}`;
    const modes = ['all', ifname].map((link) => Number(fs.readFileSync(setting(link, 'rp_filter'), 'utf8')));
    if (Math.max(...modes) === 1) fs.writeFileSync(setting(ifname, 'src_valid_mark'), '1');
  }

  /** Removes the tunnel's device, routes and rules. May be repeated. */
  async remove(): Promise<void> {
    if (findTool('ip') === undefined) return;
    await this.route(null, false);
    if (findTool('nft') !== undefined)
      await toolOutput('nft', ['-f', '-'], deleteTableScript(WIREGUARD_DEVICE));
    await this.commands.setIptables([], isVxlanRule);
    if (deviceIn(await this.readHost()) !== undefined)
      await toolOutput('ip', ['link', 'delete', WIREGUARD_DEVICE]);
  }

  private async configure(tunnel: EncryptedTunnel, privateKey: string): Promise<DeviceState> {
    const read = async (): Promise<DeviceState> =>
      parseDump(await toolOutput('wg', ['show', WIREGUARD_DEVICE, 'dump']));
    const state = await read();
    const configuration = changedConfiguration(tunnel, privateKey, state);
    if (configuration === null) return state;
    // `cat` provides a pipe: the standard input of Node's children is a socket, which cannot be opened as /dev/stdin.
    await toolOutput('sh', ['-c', `cat | wg syncconf ${WIREGUARD_DEVICE} /dev/stdin`], configuration);
    return read();
  }

  private async route(tunnel: EncryptedTunnel | null, isDeviceUp: boolean): Promise<void> {
    const { commands } = this;
    const rules = await commands.list<PolicyRule>('host', 'ip', '-4 -Numeric rule show');
    const routes = await commands.list<KernelRoute>('host', 'ip', '-4 route show table all');
    await commands.batch('host', 'ip', [
      ...ruleChanges(tunnel, rules),
      ...tableChanges(tunnel, isDeviceUp, routes),
    ]);
  }
}

function deviceIn({ links }: NetworkNamespace): NetworkLink | undefined {
  return links.find(({ ifname }) => ifname === WIREGUARD_DEVICE);
}

function isReady(device: NetworkLink | undefined, { address }: EncryptedTunnel): boolean {
  return device?.flags.includes('UP') === true && device.addr_info.some(({ local }) => local === address);
}
