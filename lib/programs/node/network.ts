import type { AgentService } from '../../cluster/master/agents/index.js';
import type { Master, MasterContext } from '../../cluster/master/index.js';
import { NetworkLoop } from '../../platform/network/index.js';
import { ReachLoop } from '../../platform/network/reach/index.js';
import { NAMESPACE, usesClusterNetwork, type OrchestratorView } from '../../platform/orchestrator/index.js';
import { networkSettingsOf } from './config/network.js';
import type { MasterConfig } from './config/master-config.js';

export function networkLoop(context: MasterContext, config: MasterConfig): NetworkLoop {
  return new NetworkLoop(context, {
    configured: networkSettingsOf(config.network),
    startsEncrypted: config.network?.startEncrypted === true,
    users: { namespace: NAMESPACE, uses: usesClusterNetwork },
  });
}

export function reachLoop(
  context: MasterContext,
  { contact }: Master,
  { relay }: AgentService,
  view: OrchestratorView,
): ReachLoop {
  return new ReachLoop(context, { contact, relay, isNeeded: () => view.size > 0 });
}
