// Decides when a host may reboot, and when it has recovered, as pure functions of what the masters know.
import { formatDuration } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';

export interface RebootMaster {
  readonly id: string;
  readonly voter: boolean;
  /** The master answers, and keeps up with the leader's log. */
  readonly isServing: boolean;
  readonly bootId: string | undefined;
}

export interface RebootAgent {
  readonly id: string;
  readonly name: string;
  readonly bootId: string;
  readonly isHeard: boolean;
  readonly isShuttingDown: boolean;
  /** Why the agent cannot start tasks, or undefined if it can. */
  readonly fault: string | undefined;
}

type Instance = Pick<
  api.InstanceStatus,
  'agent_id' | 'state' | 'ready' | 'launched_ms' | 'failures_in_a_row'
>;

export interface RebootService extends Pick<api.ServiceStatus, 'name' | 'state' | 'desired' | 'ready'> {
  readonly stateful: boolean;
  readonly stopGraceMs: number;
  readonly hasVolumes: boolean;
  readonly instances: readonly Instance[];
}

export interface ClusterCondition {
  readonly masters: readonly RebootMaster[];
  readonly agents: readonly RebootAgent[];
  readonly services: readonly RebootService[];
  readonly volumes: readonly Pick<
    api.VolumeStatus,
    'id' | 'name' | 'service' | 'agent_id' | 'move' | 'copies'
  >[];
  readonly nowMs: number;
}

/** What worked before a reboot. Only this must work again, so that nothing that was already broken delays the next host. */
export interface Baseline {
  readonly wasAgentFit: boolean;
  readonly readyInstances: readonly (readonly [service: string, count: number])[];
  readonly currentCopies: readonly (readonly [volume: string, count: number])[];
}

type Volume = ClusterCondition['volumes'][number];

/** How long a reboot waits for a starting instance. After this long, the doctor calls a deployment stuck. */
const START_MS = 10 * 60_000;
const CRASH_LOOP_FAILURES = 3;

/**
 * Returns the reasons why the host must not reboot yet, such as a threatened quorum or a lagging copy. Services and volumes
 * count only if they have an instance, data or a copy on the host.
 */
export function rebootBlockers(cluster: ClusterCondition, host: api.RebootingHost): string[] {
  return [
    ...quorumBlockers(cluster.masters, host.master),
    ...handOverBlockers(cluster, host.agent_id),
    ...cluster.agents
      .filter(({ id, isHeard, isShuttingDown }) => id !== host.agent_id && isHeard && isShuttingDown)
      .map(({ name }) => `the host of agent ${name} is shutting down`),
    ...volumesOn(cluster, host).flatMap((one) => volumeBlocker(one, cluster, host.agent_id) ?? []),
    ...servicesOn(cluster, host)
      .filter(
        (one) => awaitsInstance(one, host.agent_id, cluster.nowMs) || awaitsHost(one, cluster, host.agent_id),
      )
      .map(describeReadiness),
  ];
}

export function takeBaseline(cluster: ClusterCondition, host: api.RebootingHost): Baseline {
  return {
    wasAgentFit: cluster.agents.some(({ id, fault }) => id === host.agent_id && fault === undefined),
    readyInstances: servicesOn(cluster, host)
      .filter(({ state }) => state !== 'crash-looping')
      .map(({ name, ready }) => [name, ready]),
    currentCopies: volumesOn(cluster, host).flatMap((one) =>
      one.name === undefined || one.copies === undefined ? [] : [[one.name, currentCopies(one)] as const],
    ),
  };
}

/**
 * Returns what has not recovered since the host's reboot. Empty once all is back, or the host has been removed from the
 * cluster.
 */
export function recoveryGaps(cluster: ClusterCondition, host: api.RebootingHost, before: Baseline): string[] {
  const master = cluster.masters.find(({ id }) => id === host.master);
  const agent = cluster.agents.find(({ id }) => id === host.agent_id);
  if (master === undefined && agent === undefined) return [];
  const absent = [
    ...(master?.isServing === false ? [`master ${master.id} is not back`] : []),
    ...(agent?.isHeard === false ? [`agent ${agent.name} is not back`] : []),
  ];
  if (absent.length > 0) return absent;
  if (master?.bootId === host.boot_id || agent?.bootId === host.boot_id)
    return ['that host has not rebooted yet; if it will not, run `tepui reboot-host --cancel` there'];
  if (agent?.isShuttingDown) return [`agent ${agent.name} is not back in service`];
  if (before.wasAgentFit && agent?.fault !== undefined)
    return [`agent ${agent.name} starts no tasks: ${agent.fault}`];
  const [readyBefore, copiesBefore] = [new Map(before.readyInstances), new Map(before.currentCopies)];
  return [
    ...cluster.services
      .filter(({ state }) => state !== 'stopped' && state !== 'deleting')
      .filter(({ name, ready, desired }) => ready < Math.min(desired, readyBefore.get(name) ?? 0))
      .map(describeReadiness),
    ...cluster.volumes
      .filter(
        (one) =>
          currentCopies(one) < Math.min((one.copies?.wanted ?? 1) - 1, copiesBefore.get(one.name ?? '') ?? 0),
      )
      .map(({ name }) => `a copy of volume ${name} has not caught up`),
  ];
}

/**
 * Lists the downtime that a reboot causes. Stateless instances that fit elsewhere have none, since they start there
 * before they stop.
 */
export function describeDowntime(
  cluster: ClusterCondition,
  host: api.RebootingHost,
  effects: readonly api.HostLossEffect[],
  failingJobs: readonly string[] = [],
): string[] {
  const withVolumes = new Set(cluster.services.flatMap(({ name, hasVolumes }) => (hasVolumes ? name : [])));
  const lines = effects.flatMap(({ code, severity, subject }) => {
    if (code === 'job')
      return failingJobs.includes(subject)
        ? `the tasks of job ${subject} on this host fail, because it has no \`retries\``
        : `the tasks of job ${subject} on this host are stopped, and run again`;
    if (code === 'framework') return `the tasks of framework ${subject} on this host are stopped`;
    if (code === 'registry') return `the registry ${subject} is down until this host is back`;
    if (code !== 'single-instance' && code !== 'all-instances') return [];
    if (severity === 'critical') return `service ${subject} is down until this host is back`;
    return withVolumes.has(subject) ? `service ${subject} pauses while its volumes move to a copy` : [];
  });
  const voters = cluster.masters.filter(({ voter }) => voter);
  const losesQuorum = voters.length < 3 && voters.some(({ id }) => id === host.master);
  return losesQuorum
    ? [
        `${voters.length === 1 ? 'the only master is down' : 'the masters have no quorum'}, so nothing can be changed until this host is back`,
        ...lines,
      ]
    : lines;
}

/**
 * Warns of the host's services with volumes whose `stopGrace` exceeds a third of the agent's shutdown timeout. The rest may
 * be needed to move instances, to stop other tasks first, and to send the volumes' last snapshots.
 */
export function describeLongGraces(
  cluster: ClusterCondition,
  host: api.RebootingHost,
  timeoutMs: number,
): string[] {
  return servicesOn(cluster, host)
    .filter(({ hasVolumes, stopGraceMs }) => hasVolumes && timeoutMs > 0 && stopGraceMs > timeoutMs / 3)
    .map(
      ({ name, stopGraceMs }) =>
        `service ${name} may be killed before its \`stopGrace\` of ${formatDuration(stopGraceMs)} is over; if it needs that long, raise this agent's \`shutdownTimeoutMs\``,
    );
}

/** Returns the services that would lack instances until the host is back, judging by the forecast's `effects`. */
export function servicesAwaitingHost(effects: readonly api.HostLossEffect[]): string[] {
  const awaiting = effects.filter(
    ({ subject_kind: kind, code, severity }) =>
      kind === 'service' && (severity === 'critical' || code === 'not-replaced' || code === 'no-fit'),
  );
  return [...new Set(awaiting.map(({ subject }) => subject))];
}

/**
 * Blocks the reboot if the host has instances or volumes but its agent does not answer. Tasks outlive their agent, but only
 * the agent can send their last writes to the volumes' copies.
 */
function handOverBlockers({ agents, services, volumes }: ClusterCondition, agentId: string): string[] {
  const agent = agents.find(({ id }) => id === agentId);
  const hasWork = [...volumes, ...services.flatMap(({ instances }) => instances)].some(
    (one) => one.agent_id === agentId,
  );
  return agent?.isHeard === false && !agent.isShuttingDown && hasWork
    ? [
        `agent ${agent.name} of this host does not answer, so it cannot hand over, and writes could be lost: start it`,
      ]
    : [];
}

function quorumBlockers(masters: readonly RebootMaster[], own: string): string[] {
  const voters = masters.filter(({ voter }) => voter);
  const others = voters.filter(({ id }) => id !== own);
  const missing = others.filter(({ isServing }) => !isServing);
  if (others.length - missing.length > voters.length / 2) return [];
  return missing.map(({ id }) => `the quorum needs master ${id}, which is down or has not caught up`);
}

function volumeBlocker(volume: Volume, { agents }: ClusterCondition, agentId: string): string | null {
  const { name = volume.id, move, agent_id: primary } = volume;
  if (move === 'source' || move === 'target') return `volume ${name} is moving`;
  if (primary !== agentId)
    return agents.some(({ id, isHeard }) => id === primary && isHeard)
      ? null
      : `volume ${name} may need its copy on this host, because its own agent does not answer`;
  if (currentCopies(volume) > 0) return null;
  const coming = volume.copies?.copies.find(({ state, fault }) => state !== 'filling' || fault === '');
  return coming === undefined
    ? null
    : `the copy of volume ${name} on ${coming.agent_name} is ${coming.state}`;
}

/**
 * Whether a reboot must wait for an instance on another host to become ready. Stateful instances are awaited without a
 * time limit, since they may form a quorum of their own, and may need hours to catch up.
 */
function awaitsInstance(
  { stateful, state, ready, desired, instances }: RebootService,
  agentId: string,
  nowMs: number,
): boolean {
  if (ready >= desired || state === 'failed') return false;
  const elsewhere = instances.filter((one) => one.agent_id !== agentId);
  if (!stateful && elsewhere.some(isReady)) return false;
  return elsewhere.some(
    (one) =>
      !isReady(one) &&
      one.failures_in_a_row < CRASH_LOOP_FAILURES &&
      (stateful || isOutOfReach(one) || nowMs - one.launched_ms < START_MS),
  );
}

/**
 * Whether the service lacks an instance whose volume is on another host that does not answer. This checks volumes, since a
 * stateful instance that a shutdown has stopped is not listed until its host is back.
 */
function awaitsHost(
  { name, ready, desired }: RebootService,
  { volumes, agents }: ClusterCondition,
  agentId: string,
): boolean {
  const isAway = (id: string): boolean =>
    id !== agentId && agents.some((one) => one.id === id && !one.isHeard);
  return (
    ready < desired && volumes.some((one) => one.service === name && one.move === '' && isAway(one.agent_id))
  );
}

function servicesOn({ services }: ClusterCondition, host: api.RebootingHost): RebootService[] {
  return services.filter(({ instances }) =>
    instances.some((one) => one.agent_id === host.agent_id && one.ready),
  );
}

function volumesOn({ volumes }: ClusterCondition, { agent_id: id }: api.RebootingHost): Volume[] {
  return id === ''
    ? []
    : volumes.filter((one) => one.agent_id === id || one.copies?.copies.some((copy) => copy.agent_id === id));
}

function currentCopies({ copies }: Volume): number {
  return copies?.copies.filter(({ state }) => state === 'current').length ?? 0;
}

function isReady(instance: Instance): boolean {
  return instance.ready && !isOutOfReach(instance);
}

function isOutOfReach({ state }: Instance): boolean {
  return state === 'unknown' || state === 'unreachable';
}

function describeReadiness({ name, ready, desired }: RebootService): string {
  return `service ${name} has ${ready} of ${desired} instances ready`;
}
