// Creates the agent's part of the cluster network, its DNS resolvers, and its tunnels for port forwarding.
import { CONTAINER_SETTINGS } from '../common/container-settings.js';
import { ClusterNetwork } from '../network/cluster-network.js';
import { BridgeResolver } from '../network/dns/bridge-resolver.js';
import { AgentCatalogue } from '../network/dns/catalogue.js';
import { Resolver } from '../network/dns/resolver/resolver.js';
import { HostEncryption } from '../network/encryption/host-encryption.js';
import { AgentClusterNames } from '../network/names/cluster-names.js';
import { RequestedProbes } from '../network/requested-probes.js';
import { AGENT_NETWORK_SETTINGS } from '../network/settings.js';
import { taskEndpoint } from '../network/tunnels/endpoint.js';
import { Tunnels } from '../network/tunnels/tunnels.js';
import type { Containers } from '../tasks/isolation/containers.js';
import type { Locator } from '../tasks/logs/locator.js';
import type { WiringContext } from './context.js';
import type { AgentVolumeParts } from './data.js';

export interface NetworkParts {
  readonly catalogue: AgentCatalogue;
  readonly network: ClusterNetwork;
  readonly names: AgentClusterNames;
  readonly bridgeResolver: BridgeResolver;
  /** The resolver that serves `listen.dns`. */
  readonly dns: Resolver;
}

/** The parts that serve the masters' calls about the network. */
export interface NetworkServices {
  readonly tunnels: Tunnels;
  readonly probes: RequestedProbes;
}

export function openNetwork(context: WiringContext, { podExecutorOf }: AgentVolumeParts): NetworkParts {
  const { options, directory, platform, questions } = context;
  const { release = '', lifelineFd, logger } = options;
  const catalogue = new AgentCatalogue(directory.catalogue, questions, logger);
  const network = makeClusterNetwork(context);
  const resolverOptions = { directory, platform, lifelineFd, catalogue, release, logger };
  const names = new AgentClusterNames(
    catalogue,
    new Resolver('cluster', resolverOptions),
    options.resolver ?? { domains: ['tepui'], ttlSeconds: 1 },
    logger,
    { mayJoin: () => network.mayJoin, podExecutorOf },
  );
  network.use(names);
  return {
    catalogue,
    network,
    names,
    bridgeResolver: new BridgeResolver(resolverOptions),
    dns: new Resolver('host', resolverOptions),
  };
}

export function makeNetworkServices(
  { options }: WiringContext,
  locator: Locator,
  containers: Containers,
): NetworkServices {
  return {
    tunnels: new Tunnels(
      (task, port) => taskEndpoint(locator.record(task), containers, port),
      options.timers,
    ),
    probes: new RequestedProbes(options.clock),
  };
}

function makeClusterNetwork({ options, directory, questions }: WiringContext): ClusterNetwork {
  const { network = AGENT_NETWORK_SETTINGS, containers, monitor, clock, logger } = options;
  const common = { ...network, dataDir: directory.root, logger };
  return new ClusterNetwork({
    ...common,
    file: directory.networkPlan,
    pluginDirs: { ...CONTAINER_SETTINGS, ...containers }.cniPluginDirs,
    questions,
    onReport: (report) => monitor?.setNetwork(report),
    encryption: new HostEncryption({
      ...common,
      keyFile: directory.wireguardKey,
      onReport: (report) => monitor?.setEncryption(report),
      clock,
    }),
  });
}
