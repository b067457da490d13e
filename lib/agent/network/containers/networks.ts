import fs from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { findTool } from '../../../base/tools/index.js';
import { BRIDGE_NETWORK, CLUSTER_NETWORK, type NetworkSpec } from '../../../protocol/wire/index.js';
import type { ContainerSettings } from '../../common/container-settings.js';
import type { CniAttachment, CniNetwork } from './cni.js';

export const BRIDGE_DEVICE = 'tepui0';

/** The names of the built-in bridge network. `mesos-bridge` is Marathon's. */
const BRIDGE_NAMES = [BRIDGE_NETWORK, 'mesos-bridge'];

const head = { name: z.string(), cniVersion: z.string() };
const plugin = z.looseObject({
  type: z.string(),
  capabilities: z.record(z.string(), z.boolean()).optional(),
});
const fileSchema = z.union([z.object({ ...head, plugins: z.array(plugin).min(1) }), plugin.extend(head)]);

/**
 * Returns the configuration of the network that a container asks for. Throws if the host lacks it or one of its
 * plug-ins.
 */
export function networkFor(
  { name, ports }: Extract<NetworkSpec, { kind: 'cni' }>,
  settings: ContainerSettings,
): CniNetwork {
  const configured = configuredNetwork(name, settings);
  if (configured === undefined && name === CLUSTER_NETWORK)
    throw new Error("the cluster network is off; add `network: {}` to the masters' configuration");
  if (configured === undefined && !BRIDGE_NAMES.includes(name))
    throw new Error(
      `this agent has no network ${name}; use ${BRIDGE_NETWORK}, or add it to containers.cniConfigDir`,
    );
  const network = configured ?? bridge(settings);
  const obstacle = configured === undefined ? bridgeObstacle(settings) : missingPlugins(network, settings);
  if (obstacle !== undefined) throw new Error(obstacle);
  if (ports.length > 0 && !network.plugins.some(({ capabilities }) => capabilities?.['portMappings']))
    throw new Error(`the network ${name} cannot map ports; add the portmap plug-in to its configuration`);
  return network;
}

/** Returns whether the container is on the built-in bridge, and not on an operator's network, even one named `bridge`. */
export function isOnBridge({ network }: CniAttachment): boolean {
  return network.name === 'tepui' && network.plugins[0]?.['bridge'] === BRIDGE_DEVICE;
}

/** Returns why this agent cannot connect containers to its bridge, with the remedy, or undefined if it can. */
export function bridgeObstacle(settings: ContainerSettings): string | undefined {
  const iptables =
    findTool('iptables') === undefined
      ? "bridge networks need iptables; install it on the agent's host"
      : undefined;
  const obstacles = [missingPlugins(bridge(settings), settings), iptables].filter(Boolean);
  return obstacles.length === 0 ? undefined : obstacles.join('; ');
}

function missingPlugins({ plugins }: CniNetwork, { cniPluginDirs }: ContainerSettings): string | undefined {
  const missing = plugins
    .map(({ type }) => type)
    .filter((type) => findTool(type, cniPluginDirs) === undefined);
  if (missing.length === 0) return undefined;
  return `the CNI plug-ins ${missing.join(', ')} are not in containers.cniPluginDirs; install containernetworking-plugins, or unpack their release into /opt/cni/bin`;
}

function bridge({ bridgeSubnet }: ContainerSettings): CniNetwork {
  // All agents of a host share the bridge, and so its addresses. A reboot frees them.
  const ipam = {
    type: 'host-local',
    subnet: bridgeSubnet,
    routes: [{ dst: '0.0.0.0/0' }],
    dataDir: '/run/tepui/cni',
  };
  return {
    name: 'tepui',
    cniVersion: '0.4.0',
    plugins: [
      { type: 'bridge', bridge: BRIDGE_DEVICE, isGateway: true, ipMasq: true, hairpinMode: true, ipam },
      // `firewall` is for hosts that drop forwarded packets by default, as those with Docker do.
      { type: 'firewall', backend: 'iptables' },
      { type: 'portmap', capabilities: { portMappings: true } },
    ],
  };
}

/**
 * Finds a network in `containers.cniConfigDir`. An invalid file fails only the network that it names. A file without a
 * readable name is mentioned in the error for a missing network.
 */
function configuredNetwork(name: string, { cniConfigDir }: ContainerSettings): CniNetwork | undefined {
  if (cniConfigDir === undefined || !fs.existsSync(cniConfigDir)) return undefined;
  const files = fs
    .readdirSync(cniConfigDir)
    .filter((file) => /\.(conf|conflist|json)$/.test(file))
    .sort()
    .map((file) => readNetworkFile(path.join(cniConfigDir, file)));
  const own = files.filter((one) => one.name === name);
  const network = own.find((one) => one.network !== undefined)?.network;
  if (network !== undefined) return network;
  const fault = 'must be JSON with name, cniVersion, and either type or plugins';
  if (own.length > 0) throw new Error(`${own[0]!.file} ${fault}`);
  const nameless = files.find((one) => one.name === undefined);
  if (nameless !== undefined && !BRIDGE_NAMES.includes(name))
    throw new Error(`this agent has no network ${name}, unless it is in ${nameless.file}, which ${fault}`);
  return undefined;
}

function readNetworkFile(file: string): { file: string; name?: string | undefined; network?: CniNetwork } {
  let json: unknown;
  try {
    // Read only regular files: reading a named pipe would block the agent.
    if (fs.statSync(file).isFile()) json = JSON.parse(fs.readFileSync(file, 'utf8'));
  } catch {
    return { file };
  }
  const { data } = fileSchema.safeParse(json);
  if (data === undefined) return { file, name: z.object({ name: z.string() }).safeParse(json).data?.name };
  const { name, cniVersion } = data;
  return { file, name, network: 'type' in data ? { name, cniVersion, plugins: [data] } : data };
}
