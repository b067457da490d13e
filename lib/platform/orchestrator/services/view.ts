// Services as clients see them, from any master's copy of the state.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { exitStatusFromMessage, type api } from '../../../protocol/wire/index.js';
import { WAITING_PART, type WaitingRecord } from '../engine/core.js';
import { partKey, splitOwner, type Owner } from '../engine/records.js';
import { isHeard, type World } from '../engine/world.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { countToResume } from './autoscale.js';
import { conditionOf } from './condition.js';
import { failuresInARow } from './observe.js';
import { agentName, serviceProblems, type DiagnosedProblem } from './problems.js';
import {
  ServiceRecords,
  isDeploymentOf,
  type DesiredService,
  type LastInstanceFailure,
  type Instance,
  type ServiceStatusRecord,
  type VersionRecord,
} from './records.js';
import { pinnedImages } from './pins.js';
import { ranWell, verdictsOf } from './verdicts.js';
import { CANCELLED, changeIdOf, isCancelled } from './versions.js';
import { stateAsService } from '../volumes/deployment.js';

export interface ServiceView {
  readonly spec: ServiceSpec;
  /** The service's status, without `spec_json`. */
  readonly status: Omit<api.ServiceStatus, 'spec_json'>;
  /** When the spec last changed, or the deployment last advanced. */
  readonly progressMs: number;
  /** The remedy and command of the first problem that has a remedy. */
  readonly advice?: Pick<DiagnosedProblem, 'options' | 'command'> | undefined;
}

const NO_AGENTS: ReadonlySet<string> = new Set();

/** Returns the names of all services, sorted. */
export function serviceNames(world: World): string[] {
  return world
    .owners()
    .filter((owner) => world.record(owner) !== null)
    .map(splitOwner)
    .flatMap(({ kind, name }) => (kind === 'service' ? name : []))
    .sort();
}

/**
 * Returns a service's view, or null if it does not exist. `silent` has the agents that count
 * as connected, but that the leader does not hear.
 */
export function serviceView(
  world: World,
  name: string,
  silent: ReadonlySet<string> = NO_AGENTS,
): ServiceView | null {
  const records = new ServiceRecords(world, name);
  const desired = records.desired();
  if (desired === null) return null;
  const { spec } = desired;
  const status = records.status();
  const instances = records
    .instances()
    .flatMap((instance) => instanceView(world, instance, desired, status, silent) ?? [])
    .sort((a, b) => (a.ordinal ?? 0) - (b.ordinal ?? 0));
  const counted = isDeploymentOf(status?.deployment, desired) || typeof spec.instances !== 'number';
  const stop = stopView(desired, status);
  const isDown = desired.deleted === true || stop !== undefined;
  const count = isDown ? 0 : counted ? (status?.count ?? 0) : (spec.instances as number);
  const known = instances.filter(({ state }) => state !== 'unknown');
  const ready = known.filter((one) => one.ready);
  const deployment: api.DeploymentStatus = {
    ...deploymentView(desired, status, ready.length >= count),
    ...cancelledView(desired, status),
    ...(typeof desired.instancesBefore === 'number' && { instances_before: desired.instancesBefore }),
    ...(stop && stoppingView(instances)),
  };
  const failure = status?.lastFailure ?? null;
  const { requested = false, fault = '' } = status?.rebalancing ?? {};
  const facts = {
    name,
    version: desired.version,
    manager: desired.manager,
    ...(desired.grant !== UNRESTRICTED && { restricted_author: desired.grant.principal }),
    role: spec.role,
    desired: count,
    ...(counted && status?.finished && { finished: status.finished.count }),
    running: known.filter(({ state }) => state === 'running' || state === 'draining').length,
    ready: ready.length,
    updated: ready.filter(({ current }) => current).length,
    unknown: instances.length - known.length,
    restarts: status?.restarts ?? 0,
    watched: deployment.state === 'complete' && status?.watch !== undefined && stop === undefined,
    ...(stop && { stop }),
    ...(desired.maintenance && { maintenance: true }),
    ...((requested || fault !== '') && { rebalancing: { running: requested, fault } }),
    deployment,
    instances,
    waiting: waitingOf(world, records.key),
    ...(failure && { last_failure: failureView(world, records, failure) }),
    backoff_until_ms: status?.backoff?.untilMs ?? nextRestartMs(world, records),
    created_ms: desired.createdMs,
    updated_ms: desired.updatedMs,
    version_ms: desired.versionMs,
    change_id: changeIdOf(desired),
    ...(desired.servicePorts && { service_ports: { assigned: desired.servicePorts } }),
    pinned_images: pinnedImages(status?.pins?.[desired.hash] ?? {}),
  };
  const problems = serviceProblems(world, {
    spec,
    status: facts,
    // Ignore retries once all instances are up, since a leader of an earlier release does not delete those records.
    retries: count > facts.updated ? records.failedPlaces() : [],
  });
  const { progressMs = 0, stalledMs = 0 } = status?.deployment ?? {};
  const shown = { ...facts, problems: problems.map(({ options: _options, ...problem }) => problem) };
  return {
    spec,
    status: { ...shown, state: serviceState(shown, desired, stateAsService(world, name)) },
    advice: problems.find(({ options }) => options.length > 0),
    progressMs: Math.max(desired.updatedMs, progressMs - stalledMs),
  };
}

function stopView(desired: DesiredService, status: ServiceStatusRecord | null): api.ServiceStop | undefined {
  const { spec, stopped, deleted } = desired;
  if (stopped === undefined || deleted === true) return undefined;
  const stop = { since_ms: stopped.sinceMs, ...(stopped.byRebuild && { by_rebuild: true }) };
  return spec.instances === 'per-agent' ? stop : { ...stop, instances: countToResume(desired, status) };
}

/** Returns the deployment's state for a stopped service: `complete` once no reachable instance is left, and `running` until then. */
function stoppingView(instances: readonly api.InstanceStatus[]): Partial<api.DeploymentStatus> {
  const isOver = instances.every(({ state }) => state === 'unreachable');
  return { state: isOver ? 'complete' : 'running', message: '', awaits_promotion_of: '' };
}

/** Shows a cancelled deployment as failed at once, so that clients need not wait for the leader to end it. */
function cancelledView(
  desired: DesiredService,
  status: ServiceStatusRecord | null,
): Partial<api.DeploymentStatus> {
  const isOver = isDeploymentOf(status?.deployment, desired) && status!.deployment.finishedMs !== 0;
  return isCancelled(desired) && !isOver ? { state: 'failed', message: CANCELLED } : {};
}

/** Returns the service's state in one word, such as `healthy` or `deploying`. */
function serviceState(
  status: Omit<ServiceView['status'], 'state'>,
  { deleted }: DesiredService,
  ofVolume: string | null,
): string {
  const { deployment, desired, ready, instances, problems } = status;
  if (deleted) return 'deleting';
  if (status.stop !== undefined) return 'stopped';
  if (deployment?.state !== 'complete') return deployment?.state === 'failed' ? 'failed' : 'deploying';
  if (desired === 0) return ofVolume ?? 'stopped';
  if (problems.some(({ kind }) => kind === 'crash-loop')) return 'crash-looping';
  if (ready >= desired) return 'healthy';
  return instances.filter((one) => one.ready).length >= desired ? 'unknown' : 'degraded';
}

/** Returns a function that says how a version has fared: `good`, `watched`, `failed` or `unproven`. */
export function versionVerdicts(records: ServiceRecords): (version: VersionRecord) => string {
  const status = records.status();
  const verdicts = verdictsOf(records, status);
  return ({ hash }) => {
    const verdict = verdicts[hash];
    if (status?.watch !== undefined && status.stable?.hash === hash) return 'watched';
    return ranWell(verdict) ? 'good' : (verdict ?? 'unproven');
  };
}

function failureView(
  world: World,
  records: ServiceRecords,
  failure: LastInstanceFailure,
): api.InstanceFailure {
  const {
    taskId,
    agentId,
    version,
    state,
    message,
    timeMs,
    exitStatus = exitStatusFromMessage(message),
  } = failure;
  const host = world.agent(agentId)?.hostname ?? '';
  return {
    task_id: taskId,
    agent_id: agentId,
    agent_name: agentName(world, agentId),
    host,
    version,
    state,
    message,
    ...(exitStatus !== null && { exit_status: exitStatus }),
    time_ms: timeMs,
    version_ms: records.version(version)?.versionMs ?? 0,
  };
}

/** Returns why the tasks of a service or job are not launched. */
export function waitingOf(world: World, owner: Owner): api.Waiting[] {
  const record = world.record<WaitingRecord>(partKey(owner, WAITING_PART))?.value;
  const unplaced = (record?.reasons ?? []).map((one) => ({ ...one, since_ms: record!.sinceMs }));
  const { kind, name } = splitOwner(owner);
  const records = kind === 'service' ? new ServiceRecords(world, name) : null;
  const notes = [
    ...(records && unplaced.length > 0 ? heldPorts(records) : []),
    ...(records?.status()?.notes ?? []),
  ];
  return [...unplaced, ...notes.map((reason) => ({ count: 1, reason, since_ms: 0 }))];
}

export function refusalsOf(
  world: World,
  owner: Owner,
): Pick<api.ExplainWaitingReply, 'refusals' | 'refused_ms'> {
  const refused = world.record<WaitingRecord>(partKey(owner, WAITING_PART))?.value.refused;
  const refusals = (refused?.refusals ?? []).map(({ kind, resource = '', reason, agents, agentIds }) => ({
    kind,
    resource,
    reason,
    agents,
    examples: agentIds.map((id) => ({ agent_id: id, host: world.agent(id)?.hostname ?? '' })),
  }));
  return { refusals, ...(refused && { refused_ms: refused.atMs }) };
}

/**
 * Returns a note if old instances hold a fixed port that the new version needs, since a
 * replacement starts before its predecessor stops.
 */
function heldPorts(records: ServiceRecords): string[] {
  const desired = records.desired();
  if (desired === null || desired.spec.stateful || desired.spec.instances === 'per-agent') return [];
  const fixed = (version: number): number[] =>
    records.version(version)?.spec.ports.flatMap(({ hostPort }) => hostPort || []) ?? [];
  const wanted = fixed(desired.version);
  const old = wanted.length === 0 ? [] : records.instances().filter(({ hash }) => hash !== desired.hash);
  const port = old.flatMap(({ version }) => fixed(version)).find((one) => wanted.includes(one));
  if (port === undefined) return [];
  return [
    `old instances keep port ${port} on their agents; if no other agent suits, lower update.minHealthy so that one stops first`,
  ];
}

function deploymentView(
  desired: DesiredService,
  status: ServiceStatusRecord | null,
  isWhole: boolean,
): api.DeploymentStatus {
  const deployment = isDeploymentOf(status?.deployment, desired) ? status!.deployment : null;
  const state = deployment?.state ?? 'running';
  const rollback = desired.rollback?.accepted === true ? undefined : desired.rollback;
  const promoted = state === 'awaiting-promotion' && desired.promoted === true;
  return {
    version: desired.version,
    strategy: desired.spec.update.strategy,
    state: state === 'blocked' || promoted ? 'running' : state,
    // A complete deployment's message names the instances that were missing at its end, so drop it once they run.
    message: state === 'complete' && isWhole ? '' : (deployment?.message ?? ''),
    started_ms: deployment?.startedMs ?? desired.updatedMs,
    finished_ms: deployment?.finishedMs ?? 0,
    rollback_of: rollback?.of ?? 0,
    rollback_reason: rollback?.reason ?? '',
    awaits_promotion_of: state === 'blocked' ? (status?.prerequisites?.promotionOf ?? '') : '',
    ...(deployment?.unconfirmedOn && { unconfirmed_on: deployment.unconfirmedOn.join(', ') }),
  };
}

function instanceView(
  world: World,
  instance: Instance,
  desired: DesiredService,
  status: ServiceStatusRecord | null,
  silent: ReadonlySet<string>,
): api.InstanceStatus | null {
  const { phase, tasks, passing, restarts } = conditionOf(world, instance);
  if (phase === 'ended' && tasks.length > 0) return null;
  const draining = instance.killAtMs !== undefined || phase === 'ending';
  const results = tasks.filter((_, i) => instance.checks[i]?.health).map(({ healthy }) => healthy);
  const healthy = results.includes(false)
    ? false
    : results.length === 0 || results.includes(null)
      ? null
      : true;
  const agent = world.agent(instance.agentId);
  const heard = isHeard(agent) && !silent.has(instance.agentId);
  const down = tasks.some((task) => task.restarts?.down === true);
  const states = {
    starting: down ? 'restarting' : 'starting',
    ended: 'starting',
    running: !heard ? 'unknown' : draining ? 'draining' : 'running',
    unreachable: 'unreachable',
    ending: heard ? 'stopping' : 'unknown',
  };
  return {
    id: instance.id,
    ...(instance.ordinal !== undefined && { ordinal: instance.ordinal }),
    task_ids: instance.taskIds,
    agent_id: instance.agentId,
    host: instance.host,
    ip: agent?.ip ?? '',
    ...(instance.clusterNetwork && { cluster_network: true }),
    address: tasks[0]?.address ?? '',
    ports: instance.ports,
    version: instance.version,
    state: states[phase],
    ready: passing && !draining && status?.idle.includes(instance.hash) !== true,
    ...(healthy !== null && { healthy }),
    draining,
    current: instance.hash === desired.hash,
    launched_ms: instance.launchedMs,
    ready_ms: instance.readyMs ?? 0,
    message: tasks[0]?.message ?? '',
    restarts,
    // Show inherited failures only once the instance is ready, so that a replacement which is still starting does not look failed.
    failures_in_a_row: passing ? failuresInARow(instance) : (instance.streak ?? 0),
  };
}

/** Returns when an agent next restarts one of the service's processes in place, or 0 if none is backing off. */
function nextRestartMs(world: World, records: ServiceRecords): number {
  const tasks = records.instances().flatMap(({ taskIds }) => taskIds.flatMap((id) => world.task(id) ?? []));
  const due = tasks.flatMap(({ terminal, restarts }) => (terminal ? [] : (restarts?.dueMs ?? [])));
  return due.length === 0 ? 0 : due.reduce((a, b) => Math.min(a, b));
}
