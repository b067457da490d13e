// A volume's copies as clients see them.
import { appendAt } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { isHeard, takesTasks, whyNoCopies, type World } from '../engine/world.js';
import { whyUnusable } from '../services/absent.js';
import { agentName } from '../services/problems.js';
import type { VolumeParts } from '../volumes/agent-calls.js';
import { nameSome } from '../volumes/core/users.js';
import { slotOf, volumesOf } from '../compat/stored-volumes.js';
import type { WorkloadVolume } from '../volumes/volume.js';
import { askReports } from './agent-calls.js';
import { askedCopies, presentMembers } from '../volumes/core/copies/members.js';
import { agentTest, diskWant, otherAgents } from '../volumes/core/copies/places.js';
import {
  claimingSet,
  copySetOf,
  isConfirmed,
  liveCopies,
  switchOf,
  type CopyRecord,
  type CopySet,
} from '../volumes/core/copies/records.js';
import { LAG_MS, bestCopy, usableSnapshot, type Reports } from '../volumes/core/copies/reports.js';
import { automaticView, describeMixedModes } from '../volumes/core/copies/leases.js';

const REASONS_SHOWN = 3;

/**
 * Asks the agents that hold these volumes and their copies for their status. Returns a function that gives a volume's `copies` field
 * for the API, or an empty object if the volume has no copies.
 */
export async function readCopies(
  parts: VolumeParts,
  volumes: readonly WorkloadVolume[],
): Promise<(volume: WorkloadVolume) => Pick<api.NamedVolume, 'copies'>> {
  const world = parts.view.world();
  const sets = new Set(volumes.flatMap(({ holder }) => copySetOf(world, slotOf(world, holder)) ?? []));
  const reportsOn = await askReports(parts, [...sets]);
  return (volume) => {
    const copies = copiesView(world, volume, reportsOn);
    return copies === null ? {} : { copies };
  };
}

export function volumeNamesIn(world: World, set: CopySet): string[] {
  return presentMembers(world, set.members).flatMap((member) =>
    volumesOf(world, member).map(({ name }) => name),
  );
}

export function copiesView(
  world: World,
  { holder, role }: WorkloadVolume,
  reportsOn: (set: CopySet) => Reports,
): api.VolumeCopies | null {
  const slot = slotOf(world, holder);
  const set = claimingSet(world, slot);
  const wanted = set?.count ?? askedCopies(world, holder.name, role) ?? 1;
  if (wanted === 1) return null;
  if (set === null || copySetOf(world, slot) === null) {
    const why = slot && world.agent(slot.agentId) && whyNoCopies(world.agent(slot.agentId));
    const problem = why ? `agent ${agentName(world, slot.agentId)} ${why}` : describeFailure(set);
    return { wanted, set_id: '', epoch: 0, copies: [], problem, failover_agent_id: '' };
  }
  const reports = reportsOn(set);
  return {
    wanted,
    set_id: set.id,
    epoch: set.epoch,
    copies: liveCopies(set).map((copy) => copyView(world, set, copy, reports)),
    problem: findProblem(world, set, reports) || describeMixedModes(world, set),
    ...automaticView(world, set),
    failover_agent_id: bestCopy(world, set, reports)?.agentId ?? '',
  };
}

export function copyView(world: World, set: CopySet, copy: CopyRecord, reports: Reports): api.VolumeCopy {
  const { agentId } = copy;
  const agent = world.agent(agentId);
  const sent = reports.get(set.primary)?.copies.find((one) => one.agent_id === agentId);
  const snapshot = reports.has(agentId) ? usableSnapshot(world, set, reports.get(agentId)) : sent?.snapshot;
  const faults = [
    agent?.shutdown && 'its host was shut down',
    reports.get(agentId)?.fault,
    sent?.fault,
    agentTest(world, set)(agentId),
    agent !== null && isHeard(agent) && !takesTasks(agent)
      ? `no user could start on that agent, ${whyUnusable(agent)}`
      : '',
    diskWant(world, set, copy) === null ? '' : 'it waits for disk space',
  ];
  // Show a copy whose snapshot is from an earlier epoch as `filling`, even if it is recent, since it may lack all that the present
  // primary wrote.
  const stateByAge =
    (snapshot?.age_ms ?? 0) >= LAG_MS
      ? 'lagging'
      : (snapshot?.epoch ?? 0) < set.epoch
        ? 'filling'
        : 'current';
  return {
    agent_id: agentId,
    agent_name: agentName(world, agentId),
    state: reports.has(agentId) ? stateByAge : 'unreachable',
    ...(snapshot && { age_ms: snapshot.age_ms }),
    fault: faults.find(Boolean) ?? '',
  };
}

function describeFailure(set: CopySet | null): string {
  return set?.failure?.members === undefined
    ? ''
    : `the change of its copies failed, and is tried again every hour: ${set.failure.message}`;
}

function findProblem(world: World, set: CopySet, reports: Reports): string {
  const own = reports.get(set.primary);
  const primary = `agent ${agentName(world, set.primary)}`;
  if (!isConfirmed(world, set))
    return "the cluster's state was restored, and the agents have not confirmed which of them has the newest data. If this lasts, run `tepui volumes failover` with --host-is-off";
  if (own !== undefined && own?.primary !== true && set.change === undefined)
    return `${primary} no longer has the data; run \`tepui volumes failover\` with --host-is-off`;
  if (own?.fault) return `${primary}: ${own.fault}`;
  if (set.failure?.inShutdown && set.change === undefined)
    return `it could not leave its host before the shutdown: ${set.failure.message}`;
  if (own === undefined && world.agent(set.primary)?.shutdown) return `the host of ${primary} was shut down`;
  const isDrained = world.agent(set.primary)?.mode === 'draining' && set.failure?.inDrain === true;
  const failure =
    switchOf(set)?.fault ??
    (isDrained ? `it could not leave its drained agent: ${set.failure.message}` : describeFailure(set));
  if (failure !== '') return failure;
  const copies = liveCopies(set).filter(({ hasFailed, awayMs }) => !hasFailed || awayMs === undefined);
  if (copies.length < set.count - 1) return whyTooFew(world, set);
  const names = (some: CopyRecord[]): string =>
    nameSome(some.map(({ agentId }) => agentName(world, agentId)));
  const small = copies.filter((one) => diskWant(world, set, one) !== null);
  if (copies.length - small.length < set.count - 1)
    return `the copy on ${names(small)} lacks the disk space or the quota for the volume's size`;
  const agents = copies.map(({ agentId }) => world.agent(agentId));
  if (copies.length > 0 && agents.every((one) => isHeard(one) && !takesTasks(one)))
    return `its users could not start beside the copy on ${names(copies)}`;
  const isCramped = copies.length > 0 && copies.every(({ crampedMs }) => crampedMs !== undefined);
  return isCramped ? `its users would not fit beside the copy on ${names(copies)}; free resources there` : '';
}

function whyTooFew(world: World, set: CopySet): string {
  const suits = agentTest(world, set);
  const names = new Map<string, string[]>();
  for (const agent of otherAgents(world, set)) {
    const why = takesTasks(agent)
      ? `: ${suits(agent.id) ?? 'too little free disk, or quota'}`
      : `, ${whyUnusable(agent)}`;
    appendAt(names, why, agentName(world, agent.id));
  }
  const reasons = [...names].slice(0, REASONS_SHOWN).map(([why, agents]) => nameSome(agents) + why);
  return `no agent takes a further copy (${reasons.join('; ') || 'there is no other agent'})`;
}
