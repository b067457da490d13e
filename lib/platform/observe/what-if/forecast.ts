// Forecasts what the loss of each host would do, as a pure function of a snapshot of the state.
import { appendAt } from '../../../base/primitives/index.js';
import type { OffloadTask } from '../../../base/offload/index.js';
import {
  forecastReplacements,
  type AgentSpace,
  type ForecastOutcome,
  type QuotaSpace,
  type CapacityDemand,
  type ForecastWorkload,
} from '../../orchestrator/forecast/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  copiedVolumeEffect,
  failoverObstacle,
  failsOverByItself,
  survivingCopies,
  quorumEffects,
  registryEffect,
  unreachableEffect,
  volumeEffect,
  withEffects,
} from './effects.js';
import { addressesOf, findHost, groupHosts, type WhatIfHost, type HostMaster } from './hosts.js';
import { workloadEffects, type WorkloadOutcome } from './workload-effects.js';

export interface SnapshotAgent extends AgentSpace {
  readonly name: string;
}

export interface Snapshot {
  readonly masters: readonly HostMaster[];
  readonly agents: readonly SnapshotAgent[];
  /** The running services and jobs. A `hidden` one is one that the caller may not read, and still competes for resources. */
  readonly workloads: readonly (ForecastWorkload & { readonly hidden: boolean })[];
  /** The volumes that the caller may see. */
  readonly volumes: readonly api.VolumeStatus[];
  readonly registries: readonly Pick<api.RegistryInfo, 'address' | 'manager'>[];
  readonly failovers?: readonly CapacityDemand[];
  readonly nowMs: number;
  readonly quotas: readonly QuotaSpace[];
}

export interface ForecastRequest extends api.WhatIfRequest {
  /** Forecasts an announced shutdown, in which the host hands over its work, instead of a failure. */
  readonly isShutdown?: boolean;
}

type LongList = 'agents' | 'workloads' | 'volumes' | 'failovers';

/** A `Snapshot` as it is sent to the worker thread, with each item of a long list as JSON text. */
export type PackedSnapshot = Omit<Snapshot, LongList> & Readonly<Record<LongList, readonly string[]>>;

interface HostForecast {
  readonly loss: api.HostLoss;
  readonly agentIds: readonly string[];
}

interface Forecast {
  readonly hosts: readonly HostForecast[];
  readonly total: number;
}

const MOST_HOSTS = 50;
/** Limits the hosts in one reply for a large cluster, since each host's forecast looks at every agent. */
const MOST_HOSTS_TIMES_AGENTS = 20_000;

export const FORECAST_HOST_LOSS: OffloadTask<
  { readonly request: ForecastRequest; readonly snapshot: PackedSnapshot },
  Forecast
> = {
  name: 'forecast-host-loss',
  run: ({ request, snapshot }) =>
    forecastHosts(request, {
      ...snapshot,
      agents: unpack(snapshot.agents),
      workloads: unpack(snapshot.workloads),
      volumes: unpack(snapshot.volumes),
      failovers: unpack(snapshot.failovers),
    }),
};

function unpack<Item>(texts: readonly string[]): Item[] {
  return texts.map((text) => JSON.parse(text) as Item);
}

export function forecastHosts({ host, offset, isShutdown }: ForecastRequest, present: Snapshot): Forecast {
  const snapshot = isShutdown ? atShutdown(present) : present;
  const agents = snapshot.agents.map(({ name, facts: { id, hostname, ip } }) => ({
    id,
    name,
    hostname,
    address: ip,
  }));
  const all = groupHosts(agents, snapshot.masters);
  const most = Math.min(MOST_HOSTS, Math.ceil(MOST_HOSTS_TIMES_AGENTS / agents.length));
  const chosen = host === '' ? all.slice(offset, offset + most) : [findHost(all, host)];
  return { hosts: chosen.map((one) => forecastHost(snapshot, one)), total: all.length };
}

/** Adapts a snapshot to an announced shutdown: instances move whatever `replaceAfter` says, and volumes move only to a copy. */
function atShutdown(snapshot: Snapshot): Snapshot {
  return {
    ...snapshot,
    workloads: snapshot.workloads.map((one) =>
      one.tie === 'never-replaced' || one.tie === 'lost-writer' ? { ...one, tie: null } : one,
    ),
    failovers: (snapshot.failovers ?? []).map((one) => ({
      ...one,
      sites: one.sites.filter(({ hasCopy }) => hasCopy),
    })),
  };
}

/** Refines a workload's outcome by whether its lost instances could fail over to copies of their volumes on other hosts. */
function withCopies(
  outcome: ForecastOutcome,
  { volumes, agents }: Snapshot,
  lostAgentIds: ReadonlySet<string>,
  hasQuorum: boolean,
): WorkloadOutcome {
  const { workload, failovers = [] } = outcome;
  if (workload.volumeHolders === undefined) return outcome;
  const ofService = volumes.filter(
    (one) =>
      one.name !== undefined &&
      lostAgentIds.has(one.agent_id) &&
      workload.volumeHolders!.includes(one.service),
  );
  const fateOf = (
    ordinal: number | undefined,
  ): { tie: ForecastWorkload['tie']; movesOnTo?: string | undefined } => {
    const lost = ofService.filter(
      (one) => one.service !== workload.name || (one.ordinal ?? ordinal) === ordinal,
    );
    if (lost.length === 0 || lost.some((one) => survivingCopies(one, lostAgentIds).length === 0))
      return { tie: workload.tie };
    if (lost.some((one) => failoverObstacle(one, hasQuorum) !== null)) return { tie: 'no-failover' };
    const { lacksCapacity, capacityOn } =
      failovers.find((one) => one.ordinals.includes(ordinal ?? 0)) ?? failovers[0] ?? {};
    if (lacksCapacity) return { tie: 'no-room' };
    if (!lost.every((one) => failsOverByItself(one, lostAgentIds))) return { tie: 'copies' };
    const staysOnCopy = lost.some(({ copies }) => copies!.copies.some((one) => one.agent_id === capacityOn));
    const movesOnTo = staysOnCopy ? undefined : agents.find(({ facts }) => facts.id === capacityOn)?.name;
    return { tie: 'automatic-failover', movesOnTo };
  };
  const fates = workload.instances.flatMap(({ agentId, ordinal }) =>
    lostAgentIds.has(agentId) ? fateOf(ordinal) : [],
  );
  const stuck = fates.filter(({ tie }) => tie !== 'automatic-failover');
  return {
    ...outcome,
    movesOnTo: fates.find((one) => one.movesOnTo !== undefined)?.movesOnTo,
    failingOver: stuck.length === 0 ? 0 : fates.length - stuck.length,
    workload: { ...workload, tie: (stuck[0] ?? fates[0]!).tie },
  };
}

function forecastHost(snapshot: Snapshot, host: WhatIfHost): HostForecast {
  const lostAgentIds = new Set(host.agents.map(({ id }) => id));
  const visible = new Set<ForecastWorkload>(snapshot.workloads.filter(({ hidden }) => !hidden));
  const registries = lostRegistries(snapshot, host, lostAgentIds);
  const withoutRegistry = new Set([...registries.values()].flat());
  const outcomes = forecastReplacements({ ...snapshot, lostAgentIds, withoutRegistry }).filter(
    ({ workload }) => visible.has(workload),
  );
  const ofQuorum = quorumEffects(snapshot.masters, host);
  const hasQuorum = ofQuorum.length === 0;
  const effects = [
    ...ofQuorum,
    ...snapshot.agents
      .filter(({ facts }) => lostAgentIds.has(facts.id) && facts.status === 'unreachable')
      .map(({ facts, name }) => unreachableEffect(facts.id, name)),
    ...outcomes.flatMap((outcome) =>
      workloadEffects(withCopies(outcome, snapshot, lostAgentIds, hasQuorum), lostAgentIds),
    ),
    ...snapshot.volumes
      .filter(
        (volume) =>
          lostAgentIds.has(volume.agent_id) && !volume.released && !['target', 'copy'].includes(volume.move),
      )
      .map((one) => copiedVolumeEffect(one, lostAgentIds, hasQuorum) ?? volumeEffect(one, snapshot.nowMs)),
    ...[...registries].flatMap(([address, users]) => {
      const names = users.filter((one) => visible.has(one)).map(({ name }) => name);
      return names.length === 0 ? [] : registryEffect(address, names);
    }),
  ];
  const loss: api.HostLoss = {
    host: host.name,
    masters: host.masters.map(({ id }) => id),
    agents: host.agents.map(({ name }) => name),
    effects: [],
    omitted: 0,
    replaced: outcomes.reduce(
      (sum, { workload, replaced }) => sum + (workload.kind === 'service' ? replaced : 0),
      0,
    ),
  };
  return { loss: withEffects(loss, effects), agentIds: [...lostAgentIds] };
}

/**
 * Returns each image registry that would be down, with its users. Such a registry has an address of the host, or its
 * package runs only on that host. A registry that fails over automatically is left out.
 */
function lostRegistries(
  { registries, workloads, volumes }: Snapshot,
  host: WhatIfHost,
  lostAgentIds: ReadonlySet<string>,
): Map<string, ForecastWorkload[]> {
  const runsOnlyHere = (manager: string): boolean => {
    const servers = workloads
      .filter((one) => one.manager === manager && one.kind === 'service')
      .flatMap(({ instances }) => instances);
    return manager !== '' && servers.length > 0 && servers.every(({ agentId }) => lostAgentIds.has(agentId));
  };
  const packaged = registries.filter(({ manager }) => runsOnlyHere(manager)).map(({ address }) => address);
  const failingOver = new Set(
    volumes.filter((one) => failsOverByItself(one, lostAgentIds)).map((one) => one.service),
  );
  const surviving = registries
    .filter(
      ({ manager }) =>
        manager !== '' && workloads.some((one) => one.manager === manager && failingOver.has(one.name)),
    )
    .map(({ address }) => address);
  const addresses = addressesOf(host);
  const users = new Map<string, ForecastWorkload[]>();
  for (const workload of workloads) {
    for (const registry of new Set(workload.images.flatMap((image) => registryOf(image) ?? []))) {
      if (surviving.includes(registry)) continue;
      const hostname = registry.replace(/:\d+$/, '').replaceAll(/[[\]]/g, '');
      if (!packaged.includes(registry) && !addresses.includes(hostname)) continue;
      appendAt(users, registry, workload);
    }
  }
  return users;
}

/** Returns an image's registry, or null for Docker Hub. A first part without a dot or a port is a user of Docker Hub. */
function registryOf(image: string): string | null {
  const [first = '', ...rest] = image.split('/');
  return rest.length > 0 && /[.:]/.test(first) ? first : null;
}
