import { nextSlice } from '../../../base/offload/index.js';
import { MEGABYTE } from '../../../base/primitives/index.js';
import { FULL_ACCESS } from '../../../protocol/auth/index.js';
import { FAILING, OUT, agentsIn } from '../../../cluster/master/health/index.js';
import { roleTree, type RoleSummary } from '../../../cluster/master/index.js';
import {
  samplesByLabel,
  buildFamilies,
  hostFacts,
  hostFamilies,
  sampleLoopDelay,
  type MetricFamily,
  type MetricSample,
} from '../../../cluster/metrics/index.js';
import { copiedVolumes, readLastRuns, unreservedDiskMb } from '../../orchestrator/index.js';
import { backupStatus } from '../../backups/index.js';
import { add, countOf, isRevocable, scalars, type Resources } from '../../../base/resources/index.js';
import {
  NO_REASON,
  TASK_STATE,
  isTerminal,
  type StateMachine,
  type TaskStateCode,
  type TaskView,
} from '../../../consensus/state/index.js';
import { receiverFindings } from '../doctor/receivers.js';
import { isRecentRollback } from '../doctor/services.js';
import type { TrafficSurvey } from '../routes/traffic-survey.js';
import { observedServices } from '../services.js';
import { volumeParts, type ObservedMaster } from '../source.js';
import type { Recorder } from '../timeline/recorder.js';
import { restartReport, stateWord } from '../timeline/task-events.js';
import { ownMeasurements, usedVolumes } from '../volume-use.js';
import { backupValues } from './backups.js';
import { CallMetrics } from './calls.js';
import { MASTER_METRICS, MOST } from './catalogue.js';
import { copyValues } from './copies.js';
import { routeValues } from './routes.js';

const STATES: readonly TaskStateCode[] = Object.values(TASK_STATE).filter(
  (state) => state !== TASK_STATE.UNKNOWN,
);

const SERVICE_STATES = [
  'healthy',
  'deploying',
  'degraded',
  'crash-looping',
  'unknown',
  'failed',
  'stopped',
  'deleting',
];

/** Produces a master's metrics. It counts calls and task events, and reads the rest from the state at each scrape. */
export class MasterMetrics {
  private readonly source: ObservedMaster;
  private readonly recorder: Recorder;
  private readonly traffic: TrafficSurvey;
  private readonly calls: CallMetrics;
  private readonly loopDelay = sampleLoopDelay();
  private readonly ended = new Map(STATES.filter(isTerminal).map((state) => [state, 0]));
  private launched = 0;

  constructor(source: ObservedMaster, recorder: Recorder, traffic: TrafficSurvey) {
    this.traffic = traffic;
    this.source = source;
    this.recorder = recorder;
    this.calls = new CallMetrics(source.clock);
    source.master.authority.addHooks(this.calls);
    recorder.taskListeners.push((change, task) =>
      change === 'task-launched' ? this.launched++ : this.updated(task),
    );
  }

  async families(): Promise<MetricFamily[]> {
    const { replica, master, timings, host, backups } = this.source;
    const [facts, { newestMs }, { reports }] = await Promise.all([
      hostFacts(host),
      backups(),
      this.traffic.ownReports(''),
    ]);
    const services = (await observedServices(volumeParts(this.source), FULL_ACCESS)).map(
      ({ status }) => status,
    );
    const copied = await copiedVolumes(volumeParts(this.source), FULL_ACCESS);
    const used = await usedVolumes(
      this.source.orchestrator.world(),
      ownMeasurements(this.source).slice(0, MOST.volumes),
    );
    const saved = await backupStatus({ ...this.source, view: this.source.orchestrator }, FULL_ACCESS);
    const nowMs = this.source.clock.wallMs();
    const lastRuns = await readLastRuns(this.source.orchestrator, FULL_ACCESS, nowMs);
    // Each of the next two steps reads a whole table, so yield to the event loop after each.
    const tasks = tasksByState(replica.stateMachine);
    await nextSlice();
    const roles = roleTree(replica.stateMachine)
      .sort((a, b) => b.share - a.share)
      .slice(0, MOST.roles);
    await nextSlice();
    const { stateMachine } = replica;
    const routes = [...this.calls.routes];
    const stores = [...this.source.history.stores('logs'), ...this.source.history.stores('metrics')].map(
      ({ kind, address, state }) => ({ labels: { kind, store: address.url }, ...state }),
    );
    const own = buildFamilies(MASTER_METRICS, {
      tepui_log_sync_duration_seconds: timings.sync,
      tepui_commit_duration_seconds: timings.commit,
      tepui_apply_duration_seconds: timings.apply,
      tepui_allocation_duration_seconds: timings.allocation,
      tepui_launch_duration_seconds: timings.launch,
      tepui_call_duration_seconds: routes.map(([route, { durations }]) => [{ route }, durations]),
      tepui_history_store_up: stores.map((one): MetricSample => [
        one.labels,
        Number(!one.problem && !one.isFull),
      ]),
      tepui_history_store_bytes: stores.map((one): MetricSample => [one.labels, one.usedBytes ?? 0]),
      tepui_calls_total: routes.flatMap(([route, { outcomes }]) =>
        Object.entries(outcomes).map(([outcome, count]): MetricSample => [{ route, outcome }, count]),
      ),
      tepui_leader_changes_total: this.recorder.leaderChanges,
      tepui_tasks_by_state: byState(tasks),
      tepui_tasks_launched_total: this.launched,
      tepui_tasks_ended_total: byState(this.ended),
      tepui_services_by_state: SERVICE_STATES.map((state): MetricSample => [
        { state },
        services.filter((one) => one.state === state).length,
      ]),
      tepui_service_instances: (['desired', 'ready', 'unknown'] as const).map((state): MetricSample => [
        { state },
        services.reduce((sum, one) => sum + one[state], 0),
      ]),
      tepui_services_rolled_back: services.filter((one) => isRecentRollback(one, nowMs)).length,
      tepui_scheduled_jobs: ['ok', 'failed', 'missed'].map((result): MetricSample => [
        { last_run: result },
        lastRuns.filter((one) => one.result === result).length,
      ]),
      tepui_receivers_failing: receiverFindings(stateMachine).length,
      tepui_agents_by_state: byStatus(stateMachine.agents.list(), [
        'connected',
        'disconnected',
        'unreachable',
      ]),
      tepui_agents_failing: agentsIn(stateMachine, FAILING).filter(
        (id) => stateMachine.agents.get(id)?.status.kind !== 'unreachable',
      ).length,
      tepui_agents_taken_out: agentsIn(stateMachine, OUT).length,
      tepui_frameworks_by_state: byStatus(stateMachine.frameworks.list(), ['connected', 'disconnected']),
      tepui_offers_outstanding: master.offers().length,
      tepui_frameworks_hoarding: master.hoarders().length,
      ...resourceValues(stateMachine),
      ...roleValues(roles, (role) => unreservedDiskMb(volumeParts(this.source).view.world(), role)),
      ...backupValues(saved),
      tepui_volume_used_bytes: used.map((one) => [{ volume: one.volume.name }, one.usedBytes]),
      tepui_volume_size_bytes: used.map((one) => [{ volume: one.volume.name }, one.limitMb * MEGABYTE]),
      ...copyValues(copied),
      ...routeValues(reports),
      tepui_backup_timestamp_seconds: (newestMs ?? 0) / 1000,
    });
    return [...hostFamilies('master', facts, this.loopDelay), ...own];
  }

  private updated(task: TaskView): void {
    const { state, reason, sequence, stateMs, launchedMs } = task;
    if (isTerminal(state)) this.ended.set(state, (this.ended.get(state) ?? 0) + 1);
    // Time only the launch: later updates of a running task report its checks or its restarts.
    else if (
      state === TASK_STATE.RUNNING &&
      reason === NO_REASON &&
      sequence <= 2 &&
      restartReport(task) === null
    )
      this.source.timings.launch.observe(stateMs - launchedMs);
  }
}

function tasksByState({ frameworks, tasks }: StateMachine): Map<TaskStateCode, number> {
  const counts = new Map(STATES.filter((state) => !isTerminal(state)).map((state) => [state, 0]));
  const count = (state: TaskStateCode): false => {
    if (counts.has(state)) counts.set(state, counts.get(state)! + 1);
    return false;
  };
  for (const { frameworkId } of frameworks.list()) tasks.namesOf(frameworkId, count);
  return counts;
}

function byState(counts: ReadonlyMap<TaskStateCode, number>): MetricSample[] {
  return Array.from(counts, ([state, count]) => [{ state: stateWord(state) }, count]);
}

function byStatus(
  all: readonly { readonly status: { readonly kind: string } }[],
  states: readonly string[],
): MetricSample[] {
  return states.map((state) => [{ state }, all.filter(({ status }) => status.kind === state).length]);
}

/** Adds the resources to `sums`, which maps each name to its amount in thousandths. Revocable resources are left out. */
function sumInto(sums: Map<string, number>, resources: Resources): Map<string, number> {
  for (const resource of resources) {
    const { name, amount } = resource;
    if (!isRevocable(resource))
      sums.set(
        name,
        (sums.get(name) ?? 0) + (amount.type === 'SCALAR' ? amount.milli : countOf(amount) * 1000),
      );
  }
  return sums;
}

function unitsOf(sums: ReadonlyMap<string, number>): [string, number][] {
  return [...sums].slice(0, MOST.resources).map(([name, milli]) => [name, milli / 1000]);
}

function resourceValues({
  agents,
}: StateMachine): Record<'tepui_resources_capacity' | 'tepui_resources_allocated', MetricSample[]> {
  const [capacity, allocated] = [
    new Map(['cpus', 'mem', 'disk'].map((name) => [name, 0])),
    new Map<string, number>(),
  ];
  for (const { agentId, status, resources } of agents.list()) {
    if (status.kind === 'removed' || status.kind === 'unreachable') continue;
    sumInto(capacity, resources);
    sumInto(allocated, agents.allocated(agentId));
  }
  const units = unitsOf(capacity);
  return {
    tepui_resources_capacity: samplesByLabel('resource', units),
    tepui_resources_allocated: samplesByLabel(
      'resource',
      units.map(([name]) => [name, (allocated.get(name) ?? 0) / 1000]),
    ),
  };
}

function roleValues(
  roles: readonly RoleSummary[],
  unreservedMb: (role: string) => number,
): Record<Extract<keyof typeof MASTER_METRICS, `tepui_role_${string}`>, MetricSample[]> {
  const amounts = (read: (role: RoleSummary) => ReadonlyMap<string, number> | undefined): MetricSample[] =>
    roles.flatMap((one) =>
      unitsOf(read(one) ?? new Map()).map(([resource, value]): MetricSample => [
        { role: one.role, resource },
        value,
      ]),
    );
  return {
    tepui_role_share_ratio: roles.map(({ role, share }) => [{ role }, share]),
    tepui_role_weight: roles.map(({ role, weight }) => [{ role }, weight]),
    tepui_role_allocated: amounts(({ allocated }) => sumInto(new Map(), allocated)),
    tepui_role_quota_consumed: amounts(({ role, quota, consumed }) => {
      if (!quota) return undefined;
      const disk = quota.limits.has('disk') ? unreservedMb(role) : 0;
      return sumInto(new Map(), add(consumed, scalars({ disk })));
    }),
    tepui_role_quota_guarantee: amounts(({ quota }) => quota?.guarantees),
    tepui_role_quota_limit: amounts(({ quota }) => quota?.limits),
  };
}
