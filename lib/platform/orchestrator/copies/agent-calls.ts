import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import type { Given, api } from '../../../protocol/wire/index.js';
import { isHeard } from '../engine/world.js';
import { askEach, callVolumes, type VolumeParts } from '../volumes/agent-calls.js';
import type { CopySet } from '../volumes/core/copies/records.js';
import { reportingAgents, type Reports } from '../volumes/core/copies/reports.js';

/** How long to wait for a report, so that an agent that has just died does not hold up the others' reports. */
const REPORT_MS = 2_000;

export async function callCopies(
  parts: VolumeParts,
  agentId: string,
  copy: Given<api.CopyCall>,
): Promise<api.CopyAnswer> {
  const agent = parts.replica.stateMachine.agents.get(agentId as AgentId);
  const answer = agent && (await callVolumes(parts, agent, { verb: 'COPY', copy })).copy;
  if (!answer) throw new TepuiError('AGENT_UNREACHABLE', `agent ${agentId} did not answer for its copies`);
  return answer;
}

/** Asks each reachable agent of these copy sets for its status once. Returns a function that gives the answers for one set. */
export async function askReports(
  parts: VolumeParts,
  sets: readonly CopySet[],
): Promise<(set: CopySet) => Reports> {
  const world = parts.view.world();
  const agentIds = [...new Set(sets.flatMap((set) => reportingAgents(world, set)))].filter((id) =>
    isHeard(world.agent(id)),
  );
  const answers = await askEach(agentIds, (agentId) => askStatus(parts, agentId));
  return ({ id }) =>
    new Map(
      answers.flatMap((answer, i) =>
        answer === null ? [] : [[agentIds[i]!, answer.sets.find((one) => one.id === id) ?? null] as const],
      ),
    );
}

export function askStatus(parts: VolumeParts, agentId: string): Promise<api.CopyAnswer | null> {
  return unlessLate(parts, callCopies(parts, agentId, { verb: 'STATUS' }));
}

/** Resolves with the agent's answer, or with null if the agent refuses or is slow. */
export function unlessLate<T>({ timers }: VolumeParts, answer: Promise<T>): Promise<T | null> {
  return new Promise((resolve) => {
    const timer = timers.after(REPORT_MS, () => resolve(null));
    void answer.then(resolve, () => resolve(null)).finally(() => timer.cancel());
  });
}
