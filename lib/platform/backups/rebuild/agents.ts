// Chooses the new agent that takes the place of each old one in a rebuild.
import { takesTasks, type EngineAgent, type World } from '../../orchestrator/engine/index.js';
import type { Rebuild } from './records.js';

/** A rebuild that has fewer agents than the old cluster continues once no agent has joined for this long. */
export const JOIN_TIMEOUT_MS = 120_000;

export function nameOfAgent({ attributes, hostname }: EngineAgent): string {
  return attributes['name'] ?? hostname;
}

/**
 * Maps each old agent's id to a new agent's, by name if possible. Returns null while more agents are awaited. Keeping
 * the old layout spreads the volumes, and keeps together those mounted together. The placer alone would see identical
 * idle agents, since the volumes' users are stopped.
 */
export function chooseSuccessors(
  { oldAgents }: Rebuild,
  world: World,
  sinceLastJoinMs: number,
): Record<string, string> | null {
  const agents = world
    .agents()
    .filter(takesTasks)
    .sort((a, b) => nameOfAgent(a).localeCompare(nameOfAgent(b)));
  if (agents.length < oldAgents.length && (agents.length === 0 || sinceLastJoinMs < JOIN_TIMEOUT_MS))
    return null;
  const oldNames = new Set(oldAgents.map(({ name }) => name));
  const byName = new Map(agents.map((agent) => [nameOfAgent(agent), agent]));
  const hasOldName = (agent: EngineAgent): number => Number(oldNames.has(nameOfAgent(agent)));
  const inTurn = agents.toSorted((a, b) => hasOldName(a) - hasOldName(b));
  let turn = 0;
  return Object.fromEntries(
    oldAgents.map(({ id, name }) => [id, (byName.get(name) ?? inTurn[turn++ % inTurn.length]!).id]),
  );
}
