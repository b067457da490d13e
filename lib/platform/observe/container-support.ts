import { TepuiError, utf8Decode } from '../../base/primitives/index.js';
import { networkSettings } from '../network/index.js';
import { currentState } from '../../consensus/replica/index.js';
import {
  IMAGE_PROBE,
  INIT_PROBE,
  agentInfoExtension,
  agentReply,
  type api,
} from '../../protocol/wire/index.js';
import type { ObservedMaster } from './source.js';

const MOST_ASKED = 20;
const ANSWER_MS = 2000;

/** Whether services with images can run in the cluster network. In doubt it finds no fault. */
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
      // An older agent may answer something else.
      const said: unknown = JSON.parse(utf8Decode(agentReply.decode(answer).output!.data));
      return typeof said === 'string' ? said : '';
    });
  const asked = known.length > MOST_ASKED ? [] : known;
  const faultOfAll = async (probe: string): Promise<string> => {
    const faults = await Promise.all(asked.map(({ agentId }) => ask(agentId, probe)));
    return faults.includes('') ? '' : (faults[0] ?? '');
  };
  const allKnow = (level: number, protocol: number): boolean =>
    stateMachine.cluster.members().every(({ commandLevel }) => commandLevel >= level) &&
    known.every(({ spec }) => (agentInfoExtension.decode(spec).protocol ?? 0) >= protocol);
  return {
    cluster_network: networkSettings(stateMachine) !== null,
    // A master that has yet to report its level must not cost a project the keys that it has.
    knows_level_14: stateMachine.cluster.members().every(({ commandLevel }) => commandLevel >= 14),
    knows_level_15: allKnow(15, 4),
    knows_level_17: allKnow(17, 6),
    image_fault: await faultOfAll(IMAGE_PROBE),
    ...(init === true && { init_fault: await faultOfAll(INIT_PROBE) }),
  };
}
