import { TepuiError, utf8Decode } from '../base/index.js';
import { networkSettings } from '../master/network/index.js';
import { currentState } from '../replica/index.js';
import { IMAGE_PROBE, agentReply, type api } from '../wire/index.js';
import type { ObservedMaster } from './source.js';

const MOST_ASKED = 20;
const ANSWER_MS = 2000;

/** Whether services with images can run in the cluster network. In doubt it finds no fault. */
export async function containerSupport({
  replica,
  agents,
}: ObservedMaster): Promise<api.ContainerSupportReply> {
  const machine = await currentState(replica);
  const known = machine.agents.list().filter(({ status }) => status.kind !== 'removed');
  const ask = (agentId: string): Promise<string> =>
    new Promise<Uint8Array | TepuiError | null>((resolve) => {
      setTimeout(resolve, ANSWER_MS, null).unref();
      agents.relay.call({ agent_id: agentId, diagnose: IMAGE_PROBE }, resolve);
    }).then((answer) => {
      if (answer === null || answer instanceof TepuiError) return '';
      // An older agent may answer something else.
      const said: unknown = JSON.parse(utf8Decode(agentReply.decode(answer).output!.data));
      return typeof said === 'string' ? said : '';
    });
  const faults = known.length > MOST_ASKED ? [] : await Promise.all(known.map(({ agentId }) => ask(agentId)));
  return {
    cluster_network: networkSettings(machine) !== null,
    image_fault: faults.includes('') ? '' : (faults[0] ?? ''),
  };
}
