import type { Logger } from '../../base/primitives/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import {
  isEncrypted,
  membershipOf,
  networkSettings,
  whyNotEncrypting,
} from '../../platform/network/index.js';
import { agentName, type StateMachine } from '../../consensus/state/index.js';
import { keysHandlers, type JoiningAgentStatus, type KeyRing } from '../../cluster/pki/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import type { KeysMethods } from '../../protocol/wire/index.js';
import type { MasterConfig } from './config/master-config.js';
import { managedLifetimeMs } from './master-certificate.js';
import { keysDirOf } from './master-keys.js';
import type { Protection } from './protection.js';
import { readFirstTokens } from './first-tokens.js';

interface KeysSource {
  readonly config: MasterConfig;
  readonly replica: Replica;
  readonly ring: KeyRing;
  readonly protection: Protection;
  readonly logger: Logger;
}

export function keysServiceOf({
  config,
  replica,
  ring,
  protection,
  logger,
}: KeysSource): Handlers<KeysMethods> {
  const first = readFirstTokens(keysDirOf(config));
  const firstTokens = first === null ? [] : [first.master, first.agent];
  return keysHandlers({
    replica,
    ring,
    sealed: protection.secrets,
    logger,
    firstTokens,
    agentStatus: (name) => agentStatus(replica.stateMachine, name),
    dns: config.dns,
    clock: SYSTEM.clock,
    lifetimeMs: managedLifetimeMs(config),
  });
}

function agentStatus(stateMachine: StateMachine, name: string): JoiningAgentStatus {
  const agent = stateMachine.agents
    .list()
    .find((one) => one.status.kind === 'connected' && agentName(one) === name);
  const membership = agent && membershipOf(stateMachine, agent.agentId);
  const network = networkSettings(stateMachine);
  return {
    ...(network && { network }),
    agent_registered: agent !== undefined,
    network_fault: membership?.fault ?? '',
    encrypted: isEncrypted(stateMachine),
    encryption_fault: (agent && whyNotEncrypting(stateMachine, agent.agentId)) ?? '',
  };
}
