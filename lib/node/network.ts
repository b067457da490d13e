import type { MasterContext } from '../master/index.js';
import { NetworkLoop } from '../master/network/index.js';
import { NAMESPACE, usesClusterNetwork } from '../orchestrator/index.js';
import { networkSettingsOf } from './config/network.js';
import type { MasterConfig } from './config/schema.js';

export function networkLoop(context: MasterContext, config: MasterConfig): NetworkLoop {
  return new NetworkLoop(context, {
    configured: networkSettingsOf(config.network),
    users: { namespace: NAMESPACE, uses: usesClusterNetwork },
  });
}
