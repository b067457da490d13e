// Decides when an instance begins to leave a draining agent. Replicated volumes leave first: their users are down while they move,
// and other instances' replacements would compete with them for the same hosts.
import type { World } from '../engine/world.js';
import { holdsDrain } from '../volumes/core/copies/drains.js';
import { copySetOf } from '../volumes/core/copies/records.js';
import type { Pass, ServiceMember } from './pass.js';
import type { Slot } from './records.js';

/**
 * How long instances stay on a draining agent so that its volumes can leave first. That is enough for a small database and its
 * `drainDelay`. It is shorter in a shutdown, since the instances must still leave the routes before the host goes down.
 */
const VOLUMES_FIRST_MS = { drain: 5_000, shutdown: 3_000 } as const;

export function noteEvictions(pass: Pass): void {
  for (const member of pass.members)
    if (member.phase !== 'ended' && member.instance.killAtMs === undefined) noteEviction(pass, member);
}

function noteEviction(pass: Pass, member: ServiceMember): void {
  const { world, nowMs } = pass;
  const { agentId, evictedMs, deferredMs } = member.instance;
  const agent = world.agent(agentId);
  if (agent?.mode !== 'draining') {
    if ((evictedMs ?? deferredMs) !== undefined)
      pass.update(member, { evictedMs: undefined, deferredMs: undefined });
    return;
  }
  if (evictedMs !== undefined) return;
  const sinceMs = deferredMs ?? (member.passing && hasLeavingVolumes(world, agentId) ? nowMs : undefined);
  if (sinceMs === undefined || pass.hasAged(sinceMs, VOLUMES_FIRST_MS[agent.shutdown ? 'shutdown' : 'drain']))
    pass.update(member, { evictedMs: nowMs, deferredMs: undefined });
  else if (deferredMs === undefined) pass.update(member, { deferredMs: nowMs });
}

function hasLeavingVolumes(world: World, agentId: string): boolean {
  return world.keysOn(agentId).some((key) => {
    const set = key.includes('#slot/') ? copySetOf(world, world.record<Slot>(key)?.value ?? null) : null;
    return set?.primary === agentId && holdsDrain(world, set);
  });
}
