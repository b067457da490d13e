// Decides the leader's changes to the cluster network's settings and subnets.
import { isDeepStrictEqual } from 'node:util';
import { numberToIpv4, parseSubnet, subnetHas } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import {
  REPORT,
  SETTINGS,
  SUBNET,
  WANTED,
  settingsRecord,
  subnetRecord,
  type NetworkState,
} from './records.js';

/** A removed agent's subnet is not reassigned for at least this long, unless its host confirms that it has released the subnet. */
export const RETIREMENT_MS = 3_600_000;

export interface SubnetContext extends NetworkState {
  /** The leader's configured settings. Null turns the network off, and undefined leaves it as it is recorded. */
  readonly configured: api.NetworkSettings | null | undefined;
  /** A service or a job uses the network. */
  readonly isUsed: boolean;
  readonly statusOf: (agentId: string) => 'connected' | 'disconnected' | 'unreachable' | 'removed';
  readonly nowMs: number;
}

/** A change of one record. A null value deletes the record. */
export type SubnetChange = readonly [key: string, value: Uint8Array | null];

/** Returns the next changes of the records. Later changes depend on these, so call it again once they are applied. */
export function networkChanges(situation: SubnetContext): SubnetChange[] {
  for (const step of [removals, settingsChanges, strays, demand, moves, assignments]) {
    const changes = step(situation);
    if (changes.length > 0) return changes;
  }
  return [];
}

/** Whether the configured settings have to wait, because agents still have network devices for the recorded settings. */
export function mustSettingsWait({ configured, settings, reports }: SubnetContext): boolean {
  if (configured === undefined || settings === null || isDeepStrictEqual(configured, settings)) return false;
  return [...reports.values()].some(({ subnet }) => subnet !== '');
}

function removals({ subnets, reports, statusOf, nowMs }: SubnetContext): SubnetChange[] {
  const isRemoved = (agentId: string): boolean => statusOf(agentId) === 'removed';
  const released = new Set(
    [...reports].flatMap(([agentId, report]) => (isRemoved(agentId) ? [] : report.released)),
  );
  const ofSubnets = [...subnets].flatMap(([agentId, record]): SubnetChange[] => {
    if (!isRemoved(agentId)) return [];
    if (released.has(agentId)) return [[SUBNET + agentId, null]];
    return record.retired_ms > 0
      ? []
      : [[SUBNET + agentId, subnetRecord.encode({ ...record, retired_ms: nowMs })]];
  });
  return [
    ...ofSubnets,
    ...[...reports.keys()].filter(isRemoved).map((id): SubnetChange => [REPORT + id, null]),
  ];
}

function settingsChanges(situation: SubnetContext): SubnetChange[] {
  const { configured, settings } = situation;
  if (configured === undefined || isDeepStrictEqual(configured, settings) || mustSettingsWait(situation))
    return [];
  return [[SETTINGS, configured && settingsRecord.encode(configured)]];
}

/** Deletes the agents' subnets that do not fit the present settings, except those of removed agents. */
function strays({ settings, subnets }: SubnetContext): SubnetChange[] {
  return [...subnets]
    .filter(([, one]) => one.retired_ms === 0 && (settings === null || !fits(one.subnet, settings)))
    .map(([agentId]) => [SUBNET + agentId, null]);
}

function demand({ settings, wanted, isUsed }: SubnetContext): SubnetChange[] {
  const isWanted = settings !== null && isUsed;
  return isWanted === wanted ? [] : [[WANTED, isWanted ? new Uint8Array(0) : null]];
}

function moves({ subnets, reports }: SubnetContext): SubnetChange[] {
  return [...subnets].flatMap(([agentId, record]): SubnetChange[] => {
    const address = reports.get(agentId)?.address || record.address;
    return address === record.address
      ? []
      : [[SUBNET + agentId, subnetRecord.encode({ ...record, address })]];
  });
}

function assignments(situation: SubnetContext): SubnetChange[] {
  const { settings, wanted, subnets, reports } = situation;
  const waiting = [...reports].filter(
    ([agentId, { address, subnet, fault }]) =>
      !subnets.has(agentId) && address !== '' && (fault === '' || subnet !== ''),
  );
  if (settings === null || !wanted || waiting.length === 0) return [];
  const assign = (agentId: string, subnet: string): SubnetChange => [
    SUBNET + agentId,
    subnetRecord.encode({ subnet, retired_ms: 0, address: reports.get(agentId)!.address }),
  ];
  const recorded = [...subnets.values()].map(({ subnet }) => subnet);
  // Let an agent keep the subnet that it already uses, if that is free. After a restore, the records may lack it.
  const unrecorded = new Set(freeSubnets(settings, recorded));
  const kept = waiting.filter(([, { subnet }]) => unrecorded.delete(subnet));
  if (kept.length > 0) return kept.map(([agentId, { subnet }]) => assign(agentId, subnet));
  const free = freeSubnets(settings, [...recorded, ...[...reports.values()].map(({ subnet }) => subnet)]);
  if (free.length === 0) return reclaim(situation);
  return waiting.slice(0, free.length).map(([agentId], i) => assign(agentId, free[i]!));
}

/**
 * Frees the subnet of the agent that was removed longest ago, once `RETIREMENT_MS` has passed. That agent may still run,
 * cut off from the masters. So this is safe only while all other agents are connected, since then none routes to it or
 * accepts its traffic.
 */
function reclaim({ subnets, statusOf, nowMs }: SubnetContext): SubnetChange[] {
  const all = [...subnets];
  if (all.some(([agentId, one]) => one.retired_ms === 0 && statusOf(agentId) !== 'connected')) return [];
  return all
    .filter(([, one]) => one.retired_ms > 0 && one.retired_ms + RETIREMENT_MS <= nowMs)
    .sort(([, a], [, b]) => a.retired_ms - b.retired_ms)
    .slice(0, 1)
    .map(([agentId]) => [SUBNET + agentId, null]);
}

function fits(subnet: string, settings: api.NetworkSettings): boolean {
  return parseSubnet(subnet).prefix === settings.subnet_prefix && subnetHas(settings.range, subnet);
}

/** Returns the subnets of the range that overlap none of `taken`, the lowest first. */
export function freeSubnets(settings: api.NetworkSettings, taken: readonly string[]): string[] {
  const range = parseSubnet(settings.range);
  const size = 2 ** (32 - settings.subnet_prefix);
  const isTaken = new Uint8Array(range.size / size);
  for (const one of taken.filter((text) => text !== '').map(parseSubnet)) {
    const [from, to] = [one.first, one.first + one.size].map((at) => Math.max(0, (at - range.first) / size));
    isTaken.fill(1, Math.floor(from!), Math.ceil(to!));
  }
  return [...isTaken].flatMap((used, i) =>
    used ? [] : `${numberToIpv4(range.first + i * size)}/${settings.subnet_prefix}`,
  );
}
