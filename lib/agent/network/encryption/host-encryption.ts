import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Logger } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { findLinkWithAddress } from '../host.js';
import { deviceName, isLoopback, wireguardMtu } from '../layout.js';
import type { AgentNetworkSettings } from '../settings.js';
import { TunnelDriver } from './driver.js';
import { endpointObstacle, packageObstacle, privilegeObstacle, wireguardObstacle } from './obstacles.js';
import { SilentPeers } from './peers.js';
import { TunnelShare } from './shares.js';

export interface HostEncryptionOptions extends AgentNetworkSettings {
  readonly dataDir: string;
  readonly keyFile: string;
  readonly onReport: (report: api.EncryptionReport | undefined) => void;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Logger;
}

const NO_TUNNEL: api.EncryptionReport = { public_key: '', userspace: false, fault: '', silent_peers: [] };

/** Keeps the host's WireGuard tunnel in line with the plan, and reports its state. Calls of `review` must not overlap. */
export class HostEncryption {
  private readonly options: HostEncryptionOptions;
  private readonly driver: TunnelDriver = new TunnelDriver();
  private readonly share: TunnelShare;
  private readonly silentPeers: SilentPeers = new SilentPeers();
  private report: api.EncryptionReport | undefined;

  constructor(options: HostEncryptionOptions) {
    this.options = options;
    this.share = new TunnelShare(deviceName(options.dataDir), options.keyFile);
  }

  get state(): 'off' | 'on' | 'failing' {
    if (this.report === undefined) return 'off';
    return this.report.fault === '' ? 'on' : 'failing';
  }

  /** Returns why this host could not encrypt with this address, if it could not. Changes nothing. */
  async obstacle(address: string): Promise<string | undefined> {
    const lack = await wireguardObstacle(this.options.wireguardGo === true);
    return lack ?? endpointObstacle(address, this.options.address, await this.driver.readHost());
  }

  /** Applies the plan to the tunnel, or removes the tunnel if there is no plan. Never rejects. */
  async review(plan: api.EncryptionPlan | undefined, clusterId: string): Promise<void> {
    try {
      if (plan !== undefined) return this.publish(await this.apply(plan, clusterId));
      if (this.share.isHeld) await leaveTunnel(this.share);
      this.publish(undefined);
    } catch (error) {
      // The key stays published, since a command that has failed once does not stop the tunnel.
      this.publish({ ...(this.report ?? NO_TUNNEL), fault: (error as Error).message });
    }
  }

  private async apply(plan: api.EncryptionPlan, clusterId: string): Promise<api.EncryptionReport> {
    const { driver, share, options } = this;
    const { address, hosts } = plan;
    throwIf(privilegeObstacle());
    if (!isIPv4(address) || (isLoopback(address) && hosts.length > 0))
      throw new Error(
        `it connects to the masters from ${address}; give it the IPv4 addresses that other hosts use`,
      );
    share.take(clusterId, address);
    const host = await driver.readHost().catch(blameMissingPackage);
    const peers = hosts.filter(
      (one) => one.address !== address && findLinkWithAddress(host, one.address) === undefined,
    );
    const tunnel = { ...plan, peers };
    await driver.guard(tunnel, host).catch(blameMissingPackage);
    throwIf(packageObstacle() ?? endpointObstacle(address, options.address, host));
    const link = findLinkWithAddress(host, address)!;
    driver.validateWithMarks(link);
    const device = await driver.device(host, options.wireguardGo === true);
    const state = await driver.connect(
      tunnel,
      device,
      await share.privateKey(),
      wireguardMtu(link, options.mtu),
    );
    const published = hosts.find((one) => one.address === address)?.public_key || state.publicKey;
    return {
      public_key: state.publicKey,
      userspace: device.linkinfo?.info_kind !== 'wireguard',
      fault:
        published === state.publicKey
          ? ''
          : `the masters have another key for ${address}; if this lasts, remove the other agent with that address`,
      silent_peers: this.silentPeers.update(state, options.clock.wallMs()),
    };
  }

  private publish(report: api.EncryptionReport | undefined): void {
    if (isDeepStrictEqual(report, this.report)) return;
    const { logger, onReport } = this.options;
    if (report === undefined) logger.warn({}, 'traffic to other hosts is no longer encrypted');
    else if (report.fault === '' && this.state !== 'on')
      logger.info({}, 'traffic to other hosts is encrypted');
    else if (report.fault !== this.report?.fault)
      logger.warn({}, `cannot encrypt traffic to other hosts: ${report.fault}`);
    this.report = report;
    onReport(report);
  }
}

export async function leaveTunnel(share: TunnelShare): Promise<void> {
  if (share.isHeld && share.isLast) await new TunnelDriver().remove();
  share.release();
}

function throwIf(obstacle: string | undefined): void {
  if (obstacle !== undefined) throw new Error(obstacle);
}

function blameMissingPackage(error: Error): never {
  throwIf(packageObstacle());
  throw error;
}
