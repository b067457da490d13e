import fs from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { findTool } from '../../base/tools/index.js';
import {
  CLUSTER_NETWORK,
  hasImage,
  parseContainerNetwork,
  type NetworkSpec,
  type mesos,
} from '../../protocol/wire/index.js';
import type { BridgeResolver } from '../network/dns/bridge-resolver.js';
import { nameserverFor } from '../network/dns/clients.js';
import type { AgentDnsOptions } from '../network/dns/settings.js';
import type { BindMount, SpawnOrder } from '../tasks/supervisor/port.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import type { ClusterNetwork } from '../network/cluster-network.js';
import type { HostFirewall } from '../network/firewall/host-firewall.js';
import type { Bundles } from './bundles.js';
import { containerInfoOf } from './image-isolator.js';
import { filterBridgeTraffic } from '../network/containers/bridge-filter.js';
import {
  addressesOf,
  attach,
  isAttached,
  shareNamespace,
  type CniAttachment,
} from '../network/containers/cni.js';
import { redirectDockerResolver } from '../network/containers/docker-resolver.js';
import {
  addHostsOfHost,
  hasLoopbackResolver,
  lacksResolver,
  nameMounts,
  ownHostname,
  writeNameFiles,
} from '../network/containers/name-files.js';
import { isOnBridge, networkFor } from '../network/containers/networks.js';
import { readAttachment, writeAttachment } from './runtime/bundle.js';
import type { ContainerSettings } from '../common/container-settings.js';

/** Gives a container, with or without an image, a network namespace that CNI plug-ins have connected. */
export class NetworkIsolator implements Isolator {
  private readonly settings: ContainerSettings;
  private readonly bundles: Bundles;
  private readonly dns: AgentDnsOptions | undefined;
  private readonly cluster: ClusterNetwork;
  private readonly firewall: HostFirewall;
  private readonly bridgeResolver: BridgeResolver;
  private readonly podExecutorOf: (container: Container) => Container | undefined;

  constructor(
    settings: ContainerSettings,
    bundles: Bundles,
    dns: AgentDnsOptions | undefined,
    podExecutorOf: NetworkIsolator['podExecutorOf'],
    cluster: ClusterNetwork,
    firewall: HostFirewall,
    bridgeResolver: BridgeResolver,
  ) {
    this.bridgeResolver = bridgeResolver;
    this.firewall = firewall;
    this.cluster = cluster;
    this.podExecutorOf = podExecutorOf;
    this.dns = dns;
    this.settings = settings;
    this.bundles = bundles;
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers) {
      const attachment = this.attachmentOf(container);
      if (attachment === undefined || addressesOf(attachment).length === 0) continue;
      if (attachment.ownerHostname !== undefined) continue;
      this.bridgeResolver.recover(attachment);
      this.firewall.watch(attachment);
      if (attachment.router !== undefined) this.cluster.found(container, attachment);
    }
  }

  async prepare(container: Container, given: SpawnOrder): Promise<SpawnOrder> {
    const info = containerInfoOf(container);
    if (info === undefined) return this.withPodResolver(container, given);
    const wanted = parseContainerNetwork(info, 'container');
    if (wanted.kind !== 'host') checkReach(container, given, wanted.kind);
    if (wanted.kind !== 'cni') return this.withPodResolver(container, given);
    if (process.platform !== 'linux' || process.getuid?.() !== 0)
      throw new Error('a CNI network needs an agent that runs as root on Linux');
    const ownerId = container.launch.network?.instance_id;
    if (ownerId === undefined) return this.connect(container, given, info, wanted);
    return this.share(container, given, ownerId);
  }

  private async connect(
    container: Container,
    given: SpawnOrder,
    info: mesos.ContainerInfo,
    wanted: Extract<NetworkSpec, { kind: 'cni' }>,
  ): Promise<SpawnOrder> {
    const bundle = this.bundles.pathOf(container);
    const isClusterWide = wanted.name === CLUSTER_NETWORK && this.cluster.isOn;
    const joined = isClusterWide ? await this.cluster.admit(container, wanted.ports.length > 0) : undefined;
    const network = joined?.network ?? networkFor(wanted, this.settings);
    // runc leaves loopback down in a namespace that it did not create, so the `loopback` plug-in is added. A container
    // with an image still starts if the host lacks that plug-in.
    const lacksLoopback = hasImage(info) && findTool('loopback', this.settings.cniPluginDirs) === undefined;
    const planned: CniAttachment = {
      ...joined,
      containerId: container.id,
      name: wanted.name,
      netns: path.join(bundle, 'net'),
      // `loopback` can come last, since it passes on the result of the other plug-ins.
      network: lacksLoopback ? network : { ...network, plugins: [...network.plugins, { type: 'loopback' }] },
      pluginDirs: this.settings.cniPluginDirs,
      ports: wanted.ports,
      options: container.launch.network,
    };
    const order = await this.bundles.open(container, given);
    writeAttachment(bundle, planned);
    const [attached] = await Promise.all([attach(planned), this.firewall.admit(planned)]);
    const isTeamOnBridge = container.ofTeam === true && isOnBridge(attached);
    if (isTeamOnBridge) await filterBridgeTraffic(attached);
    const nameserver = await this.provideNameserver(attached, isTeamOnBridge);
    const attachment = { ...attached, nameserver };
    writeAttachment(bundle, attachment);
    this.firewall.watch(attachment);
    if (joined) await this.cluster.attached(container, attachment);
    if (!hasImage(info))
      writeNameFiles(bundle, joined ? ownHostname(container) : hostname(), false, attachment);
    if (!hasImage(info) && joined) addHostsOfHost(bundle);
    return this.enter(container, order);
  }

  private async provideNameserver(
    attachment: CniAttachment,
    isTeamOnBridge: boolean,
  ): Promise<string | undefined> {
    const { router, netns, nameserver, result = {} } = attachment;
    if (router !== undefined) {
      if (nameserver !== undefined) await redirectDockerResolver(netns, `${nameserver}:53`);
      return nameserver;
    }
    const listener = nameserverFor(this.dns, this.settings.bridgeSubnet, result);
    // The bridge replaces the host's network for a team, so it needs the names that only the host's own resolver knows.
    const isForwarded = isTeamOnBridge ? hasLoopbackResolver() : lacksResolver(attachment);
    return listener ?? (isForwarded ? this.bridgeResolver.admit(attachment) : undefined);
  }

  /**
   * Joins the container to another instance's network namespace. The router then treats the container as that instance.
   */
  private async share(container: Container, given: SpawnOrder, instanceId: string): Promise<SpawnOrder> {
    const owner = this.cluster.findInstance(instanceId);
    const shared = owner && this.attachmentOf(owner);
    if (owner === undefined || shared === undefined || !isAttached(shared))
      throw new Error(`the instance ${instanceId}, whose network it shares, has stopped`);
    const bundle = this.bundles.pathOf(container);
    const attachment: CniAttachment = {
      ...shared,
      containerId: container.id,
      netns: path.join(bundle, 'net'),
      network: { ...shared.network, plugins: [] },
      ports: [],
      ownerHostname: containerInfoOf(owner)?.hostname ?? ownHostname(owner),
    };
    const order = await this.bundles.open(container, given);
    writeAttachment(bundle, attachment);
    await shareNamespace(shared, attachment);
    return this.enter(container, order);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const attachment = this.attachmentOf(container);
    if (attachment === undefined) return this.withPodResolver(container, order);
    const names = this.nameMountsOf(container);
    return {
      ...order,
      ...(names.length > 0 && attachment.router !== undefined && { hostname: ownHostname(container) }),
      namespaces: [...(order.namespaces ?? []), attachment.netns],
      mounts: [...(order.mounts ?? []), ...names.filter(({ target }) => fs.existsSync(target))],
    };
  }

  async destroy({ id }: Container): Promise<void> {
    await this.bridgeResolver.release(id);
    await this.firewall.forget(id);
  }

  close(): void {
    this.firewall.close();
    this.bridgeResolver.close();
  }

  /**
   * Returns the mounts over the host's /etc, such as resolv.conf, for a container without an image. A pod's task shares
   * its executor's resolv.conf. A container with an image gets these files from the OCI runtime.
   */
  nameMountsOf(container: Container): BindMount[] {
    if (hasImage(containerInfoOf(container))) return [];
    if (this.attachmentOf(container) !== undefined) return nameMounts(this.bundles.pathOf(container));
    const pod = this.podAttachmentOf(container);
    if (pod === undefined) return [];
    return nameMounts(path.dirname(pod.netns)).filter(({ target }) => target === '/etc/resolv.conf');
  }

  networks(container: Container): mesos.NetworkInfo[] {
    const attachment = this.attachmentOf(container);
    if (attachment?.result === undefined || attachment.ownerHostname !== undefined) return [];
    const ip_addresses = addressesOf(attachment).map((ip_address) => ({
      ip_address,
      protocol: ip_address.includes(':') ? ('IPv6' as const) : ('IPv4' as const),
    }));
    return [{ name: attachment.name, ip_addresses, port_mappings: attachment.ports }];
  }

  /** Returns the network attachment of the task's pod, or undefined if the agent gave the pod no name server. */
  podAttachmentOf(container: Container): CniAttachment | undefined {
    const executor = this.podExecutorOf(container);
    const attachment = executor && this.attachmentOf(executor);
    return attachment?.nameserver === undefined ? undefined : attachment;
  }

  private withPodResolver(container: Container, order: SpawnOrder): SpawnOrder {
    const resolver = this.nameMountsOf(container).filter(({ target }) => fs.existsSync(target));
    if (resolver.length === 0) return order;
    return { ...order, mounts: [...(order.mounts ?? []), ...resolver] };
  }

  private attachmentOf(container: Container): CniAttachment | undefined {
    return this.bundles.has(container) ? readAttachment(this.bundles.pathOf(container)) : undefined;
  }
}

/** Throws if a custom executor on this network could not reach the agent's HTTP listener, where it must subscribe. */
function checkReach({ executor }: Container, { env }: SpawnOrder, kind: 'none' | 'cni'): void {
  if (executor === undefined || executor.type === 'DEFAULT') return;
  if (kind === 'none' || /^(127\.|localhost:|\[::1\])/.test(env['MESOS_AGENT_ENDPOINT'] ?? ''))
    throw new Error(
      "the executor could not reach the agent; use the host's network, which a policy may have to allow with network.host, or a listen.http that is not on loopback",
    );
}
