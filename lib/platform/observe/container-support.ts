import { TepuiError, utf8Decode } from '../../base/primitives/index.js';
import { networkSettings } from '../network/index.js';
import { currentState } from '../../consensus/replica/index.js';
import { IMAGE_PROBE, INIT_PROBE, agentReply, type api } from '../../protocol/wire/index.js';
import type { ObservedMaster } from './source.js';

const MOST_ASKED = 20;
const ANSWER_MS = 2000;

/**
 * Reports what the cluster offers to containers: the cluster network, and why images or `init` cannot run.
 * A fault counts only if every agent reports one, and is not checked beyond `MOST_ASKED` agents.
 */
export async function containerSupport(
  { replica, agents }: ObservedMaster,
  { init }: api.ContainerSupportRequest,
): Promise<api.ContainerSupportReply> {
  const stateMachine = await currentState(replica);
  const known = stateMachine.agents.list().filter(({ status }) => status.kind !== 'removed');
  const ask = (agentId: string, diagnose: string): Promise<string> =>
    new Promise<Uint8Array | TepuiError | null>((resolve) => {
      setTimeout(resolve, ANSWER_MS, null).unref();
      agents.relay.call({ agent_id: agentId, diagnose }, resolve);
    }).then((answer) => {
      if (answer === null || answer instanceof TepuiError) return '';
      return JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as string;
    });
  const asked = known.length > MOST_ASKED ? [] : known;
  const faultOfAll = async (probe: string): Promise<string> => {
    const faults = await Promise.all(asked.map(({ agentId }) => ask(agentId, probe)));
    return faults.includes('') ? '' : (faults[0] ?? '');
  };
  return {
    cluster_network: networkSettings(stateMachine) !== null,
    // The CLI of release 0.6.0 leaves out Compose's keys for restarts unless this field is true.
    knows_level_17: true,
    image_fault: await faultOfAll(IMAGE_PROBE),
    ...(init === true && { init_fault: await faultOfAll(INIT_PROBE) }),
  };
}
