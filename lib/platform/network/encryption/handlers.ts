import { TepuiError, utf8Decode } from '../../../base/primitives/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import { currentState, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import { ANY_VERSION, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import { ENCRYPTION_PROBE, agentReply, type EncryptionMethods } from '../../../protocol/wire/index.js';
import type { AgentRelay } from '../../../cluster/master/agents/index.js';
import { NETWORK_NAMESPACE, networkSettings } from '../records.js';
import { encryptionStatus } from './plan.js';
import { ENCRYPTION, encryptionRecord, isEncrypted, presentAgents, registrationFault } from './records.js';

const AGENTS_AT_ONCE = 50;
const AGENTS_SHOWN = 5;

export function encryptionHandlers(replica: Replica, relay: AgentRelay): Handlers<EncryptionMethods> {
  return {
    getEncryption: async () => encryptionStatus(await currentState(replica)),

    async setEncryption({ enabled, force }) {
      if (enabled === undefined) throw new TepuiError('INVALID_ARGUMENT', '`enabled` must be true or false');
      const stateMachine = await currentState(replica);
      if (enabled === isEncrypted(stateMachine)) return encryptionStatus(stateMachine);
      if (enabled) checkCluster(replica);
      if (!force) await checkAgents(stateMachine, relay, enabled);
      const value = encryptionRecord.encode({ enabled });
      await updateRecords(replica, () => [
        { namespace: NETWORK_NAMESPACE, key: ENCRYPTION, expectedVersion: ANY_VERSION, value },
      ]);
      return encryptionStatus(await currentState(replica));
    },
  };
}

function checkCluster(replica: Replica): void {
  if (networkSettings(replica.stateMachine)?.mode === 'routes')
    throw new TepuiError(
      'HOST_NOT_READY',
      'encryption needs `network.mode: vxlan`; change that on the masters first',
    );
}

async function checkAgents(stateMachine: StateMachine, relay: AgentRelay, enabled: boolean): Promise<void> {
  const describe = async (agent: AgentView): Promise<string[]> => {
    if (agent.status.kind !== 'connected') return [`${agent.hostname}: its agent is ${agent.status.kind}`];
    const obstacle = enabled ? (registrationFault(agent) ?? (await askForObstacle(relay, agent))) : '';
    return obstacle === '' ? [] : [`${agent.hostname}: ${obstacle}`];
  };
  const waiting = presentAgents(stateMachine);
  const faults: string[] = [];
  while (waiting.length > 0 && faults.length < AGENTS_SHOWN)
    faults.push(...(await Promise.all(waiting.splice(0, AGENTS_AT_ONCE).map(describe))).flat());
  if (faults.length === 0) return;
  throw new TepuiError(
    'HOST_NOT_READY',
    `the switch would cut off hosts. ${faults.slice(0, AGENTS_SHOWN).join('. ')}. Nothing was changed; --force switches anyway`,
  );
}

/** Asks an agent what keeps it from encrypting. Resolves with an empty string if nothing does. */
async function askForObstacle(relay: AgentRelay, { agentId }: AgentView): Promise<string> {
  const answer = await new Promise<Uint8Array | TepuiError>((resolve) => {
    relay.call({ agent_id: agentId, diagnose: ENCRYPTION_PROBE }, resolve);
  });
  if (answer instanceof TepuiError) return answer.message;
  return JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as string;
}
