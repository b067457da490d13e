import { SYSTEM } from '../../client/internal/index.js';
import type { MasterContext } from '../../cluster/master/index.js';
import { revocationOnRemoval } from '../../cluster/pki/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import type { MasterConfig } from './config/master-config.js';

/** Without TLS, agents have no certificates to revoke. */
export function agentRevocation({ tls }: MasterConfig, replica: Replica): MasterContext['revocationOf'] {
  if (tls === undefined || tls.revokeOnRemoval === false) return undefined;
  return (agentId) => revocationOnRemoval(replica.stateMachine, agentId, Math.floor(SYSTEM.clock.wallMs()));
}
