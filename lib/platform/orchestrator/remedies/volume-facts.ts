// Gathers, for choosing a remedy, where a volume's data is and whether a failover, an adoption or a restore is possible.
import { FULL_ACCESS } from '../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { RENEW_MS } from '../../../workloads/leases/index.js';
import { agentName } from '../../../consensus/state/index.js';
import { readHistory, volumeKey } from '../volumes/backups/records.js';
import { companionHolders } from '../volumes/backups/restore-writes.js';
import { askReports, unlessLate } from '../copies/agent-calls.js';
import {
  copySetOf,
  isConfirmed,
  liveCopies,
  switchOf,
  type CopySet,
} from '../volumes/core/copies/records.js';
import { bestCopy, usableSnapshot, type Reports } from '../volumes/core/copies/reports.js';
import { planFailover } from '../copies/failover.js';
import { maxLossMs } from '../volumes/core/copies/leases.js';
import { isHeard, isLost, type World } from '../engine/world.js';
import type { VolumeParts } from '../volumes/agent-calls.js';
import { NO_AGENT, isUnderWay } from '../volumes/core/move-records.js';
import { listOrphans } from '../volumes/orphans.js';
import { slotOf, volumesOf, volumesUnder } from '../compat/stored-volumes.js';
import {
  instanceVolumeName,
  isBeingRestored,
  type HolderRef,
  type WorkloadVolume,
} from '../volumes/volume.js';
import type { NamedAgent } from './remedy.js';

export interface VolumeAgentState extends NamedAgent {
  /**
   * The agent's state. `faulty`: it cannot start tasks. `inactive`: it is draining or deactivated. `stopping`: its host shuts down.
   * `silent`: it is not heard, but may only be restarting. `lost`: it is unreachable, or its host is gone.
   */
  readonly state: 'working' | 'faulty' | 'inactive' | 'stopping' | 'silent' | 'lost' | 'removed';
}

/** The state of a shared volume, or of all volumes of one stateful instance. */
export interface VolumeFacts {
  /** The name that commands take for these volumes: a shared volume's name, or `SERVICE:ORDINAL`. */
  readonly name: string;
  readonly holder: HolderRef;
  readonly volumes: readonly string[];
  /** The volumes' agent, or null if a restore has not given them one. */
  readonly agent: VolumeAgentState | null;
  /** Whether the volumes' agent was removed, or lacks the files. */
  readonly isMissing: boolean;
  readonly operation: 'move' | 'restore' | 'failover' | null;
  /** The agent that has returned with the volumes' files under a new id. */
  readonly orphanedOn: NamedAgent | null;
  readonly set: SetFacts | null;
  /** Whether another instance of the same database is on a working agent. Instances that share an archive hold one database. */
  readonly hasReplica?: boolean;
  /** The newest backup to restore. `isPartial` means that a volume which must be restored with `volume` has no backup. */
  readonly backup: { readonly volume: string; readonly ageMs: number; readonly isPartial: boolean } | null;
}

interface SetFacts {
  /** Each copy's agent and age. The age is null for a copy that is incomplete, or does not answer. */
  readonly copies: readonly { readonly agent: VolumeAgentState; readonly ageMs: number | null }[];
  /** The id of the agent that a failover would choose. Null if the failover would be refused. */
  readonly failoverTo: string | null;
  readonly failsOverByItself: boolean;
  /** Whether the masters have lost the volume's agent, but a copy still renews its lease, which holds off an automatic failover. */
  readonly isRenewedByCopies?: boolean;
  readonly isConfirmed: boolean;
  /** Set while a restore that is waiting for an agent blocks the failover, to the age of the copy that could otherwise take over. */
  readonly blockedCopyAgeMs?: number | undefined;
  /** After a failover to an agent without room for the users: the agent to which the volumes move once its copy is current. */
  readonly movesOnTo?: NamedAgent | undefined;
}

/** Returns the facts of the placed volumes under these names of services and shared volumes. */
export async function readVolumeFacts(parts: VolumeParts, names: readonly string[]): Promise<VolumeFacts[]> {
  const world = parts.view.world();
  const placed = (await mapInSlices([...new Set(names)], (name) => volumesUnder(world, name)))
    .flat()
    .filter(({ place }) => place !== null);
  const oneOfEach = [...new Map(placed.map((one) => [instanceVolumeName(one.holder), one])).values()];
  const sets = oneOfEach.map(({ holder }) => copySetOf(world, slotOf(world, holder)));
  const [reportsOn, listed] = await Promise.all([
    askReports(
      parts,
      sets.filter((set) => set !== null),
    ),
    placed.some(({ place }) => world.agent(place!.agentId) === null)
      ? unlessLate(parts, listOrphans(parts, FULL_ACCESS, { agent_id: '' }))
      : null,
  ]);
  return mapInSlices([...oneOfEach.entries()], ([i, volume]): VolumeFacts => {
    const { holder, isShared, place } = volume;
    const [set, own] = [sets[i] ?? null, volumesOf(world, holder)];
    const name = isShared ? holder.name : instanceVolumeName(holder);
    const orphans = (listed?.orphans ?? []).filter(
      (one) => one.service === holder.name && one.ordinal === holder.ordinal && one.path !== '',
    );
    const [orphan] = own.every(({ path }) => orphans.some((one) => one.path === path)) ? orphans : [];
    return {
      name,
      holder,
      volumes: own.map((one) => one.name),
      agent: place!.agentId === NO_AGENT ? null : agentState(parts, place!.agentId),
      isMissing:
        own.some((one) => one.place?.id === null) || (set !== null && lacksData(set, reportsOn(set))),
      operation: operationOn(volume, set),
      orphanedOn: orphan === undefined ? null : { id: orphan.agent_id, name: orphan.agent_name },
      set: set && setFacts(parts, name, volume, set, reportsOn(set)),
      hasReplica: hasReplica(parts, volume),
      backup: newestBackup(parts, volume),
    };
  });
}

function hasReplica(parts: VolumeParts, { holder }: WorkloadVolume): boolean {
  const world = parts.view.world();
  return (
    volumesOf(world, holder).every(({ backup }) => backup !== false && backup?.archive !== undefined) &&
    volumesUnder(world, holder.name).some(
      ({ holder: other, place }) =>
        other.name === holder.name &&
        other.ordinal !== holder.ordinal &&
        place?.id &&
        agentState(parts, place.agentId).state === 'working',
    )
  );
}

function agentState({ view, replica }: VolumeParts, id: string): VolumeAgentState {
  const [agent, record] = [view.world().agent(id), replica.stateMachine.agents.get(id as AgentId)];
  const named = { id, name: record === null ? id : agentName(record) };
  if (agent === null) return { ...named, state: 'removed' };
  if (!isHeard(agent)) return { ...named, state: isLost(agent) ? 'lost' : 'silent' };
  if (agent.shutdown) return { ...named, state: 'stopping' };
  if (agent.mode !== 'active') return { ...named, state: 'inactive' };
  return { ...named, state: agent.fault === undefined ? 'working' : 'faulty' };
}

function lacksData(set: CopySet, reports: Reports): boolean {
  if (set.change !== undefined) return switchOf(set)?.fault !== undefined;
  return reports.has(set.primary) && reports.get(set.primary)?.primary !== true;
}

function operationOn(volume: WorkloadVolume, set: CopySet | null): VolumeFacts['operation'] {
  if (isBeingRestored(volume)) return 'restore';
  if (set?.change?.kind === 'failover') return 'failover';
  return volume.lastMove !== undefined && isUnderWay(volume.lastMove) ? 'move' : null;
}

function setFacts(
  parts: VolumeParts,
  name: string,
  volume: WorkloadVolume,
  set: CopySet,
  reports: Reports,
): SetFacts {
  const world = parts.view.world();
  const isBlocked = isBeingRestored(volume) && volume.lastMove?.state === 'placing';
  const next =
    set.awaitsUsers &&
    liveCopies(set).find((one) => !one.isCurrent && (one.awayMs ?? one.crampedMs) === undefined);
  return {
    copies: liveCopies(set).map(({ agentId }) => ({
      agent: agentState(parts, agentId),
      ageMs: usableSnapshot(world, set, reports.get(agentId))?.age_ms ?? null,
    })),
    failoverTo: failoverTarget(world, name, set, reports),
    failsOverByItself:
      maxLossMs(world, set) !== null && set.declined === undefined && set.change?.kind !== 'failover',
    isRenewedByCopies:
      isLost(world.agent(set.primary)) &&
      liveCopies(set).some(({ agentId }) => isRenewing(reports.get(agentId)?.grant)),
    isConfirmed: isConfirmed(world, set),
    blockedCopyAgeMs: isBlocked ? bestCopy(world, set, reports)?.snapshot.age_ms : undefined,
    movesOnTo: next ? agentState(parts, next.agentId) : undefined,
  };
}

/** Whether a copy's agent still renews the primary's lease: it has heard from the primary within three renewal periods. */
function isRenewing(grant: api.CopySetStatus['grant']): boolean {
  return grant !== undefined && grant.silence_ms < 3 * RENEW_MS;
}

function failoverTarget(world: World, name: string, set: CopySet, reports: Reports): string | null {
  const request = { name, id: '', to_agent_id: '', host_is_off: true, dry_run: true };
  try {
    return planFailover(world, set, reports, request).to_agent_id;
  } catch (error) {
    if (error instanceof TepuiError) return null;
    throw error;
  }
}

/**
 * Returns the backup that a restore would use. If the agent is lost, that includes the
 * volumes mounted with this one, which must move along.
 */
function newestBackup({ view, replica, clock }: VolumeParts, volume: WorkloadVolume): VolumeFacts['backup'] {
  const world = view.world();
  const { holder, role, place } = volume;
  const holders = isLost(world.agent(place!.agentId)) ? companionHolders(world, holder, role) : [holder];
  const all = holders
    .flatMap((one) => volumesOf(world, one))
    .map((one) => {
      const { last, lastConsistentMs } = readHistory(replica.stateMachine, volumeKey(one)) ?? {};
      const isDumpOnly = one.backup !== false && one.backup?.files === false;
      const savedMs = isDumpOnly
        ? undefined
        : (lastConsistentMs ?? (last?.empty ? undefined : last?.startedMs));
      return { name: one.name, savedMs, mayBeEmpty: !one.wasUsed || last?.empty === true };
    });
  const saved = all.filter(({ savedMs }) => savedMs !== undefined);
  if (saved.length === 0) return null;
  return {
    volume: saved[0]!.name,
    ageMs: clock.wallMs() - Math.min(...saved.map(({ savedMs }) => savedMs!)),
    isPartial: all.some(({ savedMs, mayBeEmpty }) => savedMs === undefined && !mayBeEmpty),
  };
}
