import { TepuiError } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type { AgentView } from '../../../consensus/state/index.js';
import { agentReply, volumeAnswer, volumeCall, type Given, type api } from '../../../protocol/wire/index.js';
import type { ApiParts } from '../api/parts.js';

export interface VolumeParts extends ApiParts {
  readonly relay: AgentService['relay'];
}

export async function callVolumes(
  { relay }: Pick<VolumeParts, 'relay'>,
  agent: AgentView,
  call: Given<api.VolumeCall>,
): Promise<api.VolumeAnswer> {
  const sparse = call.verb === 'START_EXPORT';
  const request = {
    agent_id: agent.agentId,
    volume: volumeCall.encode({ ...call, ...(sparse && { sparse, large_parts: true }) } as api.VolumeCall),
  };
  const answer = await new Promise<Uint8Array | TepuiError>((resolve) => relay.call(request, resolve));
  if (answer instanceof TepuiError) throw answer;
  return volumeAnswer.decode(agentReply.decode(answer).output?.data ?? new Uint8Array(0));
}

/** Calls `ask` for each item, 32 at a time, since the relay to agents has a limit that all clients share. */
export async function askEach<T, R>(items: readonly T[], ask: (item: T) => Promise<R>): Promise<R[]> {
  const answers: R[] = [];
  for (let at = 0; at < items.length; at += 32)
    answers.push(...(await Promise.all(items.slice(at, at + 32).map(ask))));
  return answers;
}
