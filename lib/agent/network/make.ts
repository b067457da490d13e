import { CONTAINER_SETTINGS } from '../images/settings.js';
import type { AgentFolder } from '../names.js';
import type { AgentOptions } from '../options.js';
import type { Questions } from '../questions.js';
import { ClusterNetwork } from './cluster-network.js';
import { HostEncryption } from './encryption/host-encryption.js';
import { AGENT_NETWORK_SETTINGS } from './settings.js';

export function makeNetwork(
  options: AgentOptions,
  folder: AgentFolder,
  questions: Questions,
): ClusterNetwork {
  const { network = AGENT_NETWORK_SETTINGS, containers, monitor, clock, logger } = options;
  const common = { ...network, dataDir: folder.root, logger };
  return new ClusterNetwork({
    ...common,
    file: folder.networkPlan,
    pluginDirs: { ...CONTAINER_SETTINGS, ...containers }.cniPluginDirs,
    questions,
    onReport: (report) => monitor?.setNetwork(report),
    encryption: new HostEncryption({
      ...common,
      keyFile: folder.wireguardKey,
      onReport: (report) => monitor?.setEncryption(report),
      clock,
    }),
  });
}
