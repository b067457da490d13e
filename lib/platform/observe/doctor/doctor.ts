import { FULL_ACCESS, type Access } from '../../../protocol/auth/index.js';
import { askSilentAgents, voterAddresses } from '../../../cluster/master/index.js';
import type { Observation } from '../../notify/index.js';
import {
  ServiceRecords,
  findInHostNetwork,
  findSharedUsers,
  parseVolumeName,
  readLastRuns,
  volumesUnder,
} from '../../orchestrator/index.js';
import { listRestores } from '../../backups/index.js';
import { isRebuilding } from '../../backups/rebuild/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { failoverNotices } from '../failovers.js';
import type { PeerQueries } from '../peers.js';
import type { PeerQuestion } from '../questions.js';
import { readClusterCondition } from '../reboot-condition.js';
import { readLock } from '../../reboots/index.js';
import { listRoutes } from '../routes/list.js';
import type { TrafficSurvey } from '../routes/traffic-survey.js';
import type { Timeline } from '../timeline/timeline.js';
import { visibleTo } from '../timeline/visibility.js';
import { acknowledgementFindings } from './acknowledgements.js';
import { acmeFindings } from './acme.js';
import { agentFindings } from './agents.js';
import {
  authFindings,
  backupAgeMs,
  backupFindings,
  memoryBudgetUse,
  keyExportFindings,
  stateFindings,
} from './cluster.js';
import { crashLoopFindings } from './crash-loops.js';
import { drainFindings } from './drains.js';
import { rankFindings, type Finding } from './finding.js';
import { blameFullVolume, fullVolumeFindings } from './full-volumes.js';
import { mayStillExist, type DoctorObservation } from './hidden.js';
import { historyFindings } from './history.js';
import { hostLockFindings } from './host-lock.js';
import { jobFindings } from './jobs.js';
import { limitFindings } from './limits.js';
import {
  duplicateFindings,
  isUp,
  peerFindings,
  quorumFindings,
  quorumMargin,
  skewFindings,
  versionFindings,
} from './masters.js';
import { encryptionFindings } from './encryption.js';
import { examineNetwork } from './network.js';
import { balancerFindings, packageFindings, passwordFindings, registryFindings } from './packages.js';
import { adviseWaiting, suppressedByReboot, explainedByReboot } from './reboots.js';
import { receiverFindings } from './receivers.js';
import { reservationFindings } from './reservations.js';
import { missingKeyFindings } from './restores.js';
import { routeFindings } from './routes.js';
import { fillingVolumeFindings } from './shortages.js';
import { volumeParts, type ObservedMaster } from '../source.js';
import { claimFindings, specFindings } from './specs.js';
import { surveyMasters, type SurveyedMaster } from './survey.js';
import { loginFindings, tokenFindings } from './tokens.js';
import { hostNetworkFindings, sharedUserFindings } from './users.js';
import { examineWorkloads } from './workloads.js';

/** The number of recent events in which the doctor looks for crash loops and flapping agents. */
const EVENTS = 2000;

/** Surveys the masters, and lists what is wrong as far as the caller may see it. */
export async function runDoctor(
  source: ObservedMaster,
  peers: PeerQueries<PeerQuestion>,
  timeline: Timeline,
  traffic: TrafficSurvey,
  access: Access,
): Promise<api.DoctorReply> {
  const examined = await examineFully(source, peers, timeline, traffic, access);
  const { findings, measurements } = examined;
  const isExcused = explainedByReboot(source.replica.stateMachine, examined, source.clock.wallMs());
  const shown = rankFindings(findings)
    .map((one) => (isExcused(one) ? adviseWaiting(one) : one))
    .map(({ identity: _identity, options: _options, ...finding }) => finding);
  return { findings: shown, measurements, master: source.replica.memberId };
}

/** Runs the doctor with full access for notifications, and leaves out what an announced reboot explains. */
export async function observeForNotifications(
  source: ObservedMaster,
  peers: PeerQueries<PeerQuestion>,
  timeline: Timeline,
  traffic: TrafficSurvey,
): Promise<Observation> {
  const examined = await examineFully(source, peers, timeline, traffic, FULL_ACCESS);
  const { findings } = examined;
  const silent = await askSilentAgents(source.replica);
  const reported = new Set(
    findings.flatMap(({ code, subject }) => (code === 'agent-unreachable' ? subject : [])),
  );
  const agentIds = source.replica.stateMachine.agents
    .list()
    .filter(({ agentId, status }) =>
      status.kind === 'connected' ? silent.has(agentId) : status.kind !== 'removed',
    )
    .map(({ agentId }) => agentId);
  const failedJobs = new Set(findings.flatMap(({ code, subject }) => (code === 'job-failed' ? subject : [])));
  const { orchestrator, master } = source;
  const sight: DoctorObservation = {
    ...examined,
    away: new Set(agentIds),
    restores: (name) => listRestores(orchestrator.world(), FULL_ACCESS, name),
    isUnrevoked: (id) => master.authority.isUnrevoked(id),
  };
  const isExcused = suppressedByReboot(source.replica.stateMachine, sight, source.clock.wallMs());
  return {
    findings: findings
      .filter((one) => !isExcused(one))
      .filter(
        (one) => one.code !== 'crash-loop' || one.subject_kind !== 'job' || !failedJobs.has(one.subject),
      )
      .map(({ options: _options, ...finding }) => finding),
    notices: failoverNotices(source.replica.stateMachine, orchestrator),
    isHidden: (problem) => isExcused(problem) || mayStillExist(sight, problem),
    isAgentInDoubt: agentIds.some((id) => !reported.has(id)),
  };
}

interface Examined extends Omit<DoctorObservation, 'away' | 'restores' | 'isUnrevoked'> {
  readonly measurements: api.DoctorMeasurement[];
}

async function examineFully(
  source: ObservedMaster,
  peers: PeerQueries<PeerQuestion>,
  timeline: Timeline,
  traffic: TrafficSurvey,
  access: Access,
): Promise<Examined> {
  const { replica, clock, timing } = source;
  const [masters, network, missingKeys, workloads, routes, outdated] = await Promise.all([
    surveyMasters(source, peers),
    examineNetwork(replica.stateMachine, source.agents.relay),
    source.missingKeys(),
    examineWorkloads(volumeParts(source), access),
    listRoutes(source, traffic, access, ''),
    traffic.outdated(),
  ]);
  const visible = visibleTo(access, replica.stateMachine);
  const answering = masters.filter(({ probe }) => probe !== null).map(({ id }) => id);
  const { events } = await timeline.gather({ of: 'cluster', notable: true }, EVENTS, visible, answering);
  const warnings = await source.specWarnings(access);
  const ofHistory = await historyFindings(source, access);
  // Reading the logins fails if their encryption key is missing, which `key-missing` reports.
  const pullLogins = access.allows('cluster.read') ? await source.pullLogins().catch(() => []) : [];
  const conflicts = await source.claimConflicts(access);
  const acmeHosts = await source.acmeHosts(access);
  const lastRuns = await readLastRuns(source.orchestrator, access, clock.wallMs());
  const sharedUsers = await findSharedUsers(
    source.orchestrator.world(),
    replica.stateMachine,
    access,
    source.master.authority.mode === 'enforce',
  );
  const measured = masters.flatMap(({ report }) => report?.volumes ?? []);
  const ofFullVolumes = await fullVolumeFindings(source.orchestrator.world(), measured, access);
  const shortages = masters.flatMap(({ report }) => report?.shortages ?? []);
  const [filling, metLimits] = [
    shortages.flatMap((one) => one.volumes),
    shortages.flatMap((one) => one.limits),
  ];
  const ofFillingVolumes = await fillingVolumeFindings(source.orchestrator.world(), filling, access);
  const ofHostLock = await hostLockFindings(readLock(replica.stateMachine), clock.wallMs(), async () =>
    replica.leadership().kind === 'none'
      ? null
      : readClusterCondition(source, masters, access).catch(() => null),
  );
  const { services, backups } = workloads;
  const ofPackages = await examinePackages(source, services);
  const { stateMachine } = replica;
  const [status, nowMs] = [replica.status(), clock.wallMs()];
  const diagnosed = new Set(
    workloads.findings.flatMap(({ code, subject }) => (code === 'crash-loop' ? subject : [])),
  );
  const healthy = new Set(services.flatMap((one) => (one.status.state === 'healthy' ? one.spec.name : [])));
  const expiringTokens = masters
    .flatMap(({ report }) => report?.expiringTokens ?? [])
    .filter(({ id }) => id === access.principal.tokenId || access.allows('token.read'));
  const ofVersions = versionFindings(masters);
  const all = [
    ...quorumFindings(masters, status),
    ...duplicateFindings(masters),
    ...peerFindings(masters, replica.memberId, timing.heartbeatMs),
    ...skewFindings(masters),
    ...(ofVersions.length > 0 ? ofVersions : balancerFindings(services, outdated)),
    ...backupFindings(masters, nowMs, backups.enabled),
    ...keyExportFindings(masters, backups.enabled),
    ...authFindings(masters),
    ...tokenFindings(expiringTokens, nowMs),
    ...loginFindings(pullLogins, nowMs),
    ...stateFindings(stateMachine),
    ...missingKeyFindings(missingKeys),
    ...agentFindings(stateMachine, events, nowMs),
    ...encryptionFindings(replica.stateMachine),
    ...network.findings,
    ...ofFullVolumes,
    ...ofFillingVolumes,
    ...limitFindings(source.orchestrator.world(), metLimits, access, nowMs),
    ...ofHostLock,
    ...drainFindings(stateMachine, services, nowMs),
    ...acknowledgementFindings(stateMachine, nowMs),
    ...workloads.findings,
    ...crashLoopFindings(stateMachine, events, healthy, nowMs).filter(
      ({ subject_kind: kind, subject }) => kind !== 'service' || !diagnosed.has(subject),
    ),
    ...jobFindings(lastRuns, nowMs),
    ...acmeFindings(acmeHosts, nowMs),
    ...routeFindings(routes, services, source.directory.services),
    ...ofHistory,
    ...ofPackages,
    ...receiverFindings(stateMachine),
    ...claimFindings(conflicts),
    ...sharedUserFindings(sharedUsers),
    ...hostNetworkFindings(findInHostNetwork(source.orchestrator.world(), access)),
    ...reservationFindings(source, access),
    ...specFindings(warnings),
    ...distinct(masters.flatMap(({ report }) => report?.findings ?? [])),
  ];
  const sees = ({ subject_kind: kind, subject: id }: Finding): boolean =>
    (kind !== 'agent' && kind !== 'framework') || visible({ kind, id });
  const measurements = [
    measurement('masters_up', masters.filter(isUp).length),
    measurement('quorum_margin', quorumMargin(masters)),
    ...measure(masters, stateMachine, nowMs),
  ];
  return {
    ...workloads,
    findings: all.filter(sees).map((one) => blameFullVolume(one, services, ofFullVolumes)),
    measurements,
    masters,
    lastRuns,
    acmeHosts,
    routes,
    volume: (name) =>
      volumesUnder(source.orchestrator.world(), parseVolumeName(name).name).find((one) => one.name === name),
    unprobed: network.unprobed,
  };
}

async function examinePackages(
  source: ObservedMaster,
  services: DoctorObservation['services'],
): Promise<Finding[]> {
  const masters = {
    grpc: voterAddresses(source.replica, 'grpc'),
    zookeeper: voterAddresses(source.replica, 'zookeeper'),
    caCreatedMs: source.caCreatedMs(),
  };
  // A rebuild from a backup gives packages the masters' new addresses itself.
  if (isRebuilding(source.replica.stateMachine)) return [];
  const records = (name: string): ServiceRecords => new ServiceRecords(source.orchestrator.world(), name);
  const trusted = async (): Promise<readonly api.RegistryInfo[]> =>
    source.replica.leadership().kind === 'none' ? [] : source.registries().catch(() => []);
  return [
    ...packageFindings(services, masters, (name) =>
      records(name)
        .instances()
        .map(({ launchedMs }) => launchedMs),
    ),
    ...passwordFindings(services),
    ...(await registryFindings(services, trusted, (name) => records(name).slots()[0]?.ip)),
  ];
}

/** Removes duplicate findings. An agent that is refused tries every master, and each master reports that agent. */
function distinct(findings: readonly Finding[]): Finding[] {
  return [...new Map(findings.map((one) => [JSON.stringify(one), one])).values()];
}

function measurement(name: string, value: number, unit = ''): api.DoctorMeasurement {
  return { name, value: Math.round(value * 100) / 100, unit };
}

/** Returns the doctor's measurements. Where masters differ, a measurement has the worst value. */
function measure(
  masters: readonly SurveyedMaster[],
  stateMachine: StateMachine,
  nowMs: number,
): api.DoctorMeasurement[] {
  const probes = masters.flatMap(({ probe }) => probe ?? []);
  const reports = masters.flatMap(({ report }) => report ?? []);
  const offsets = probes.map(({ offsetMs }) => offsetMs);
  const agents = (kind: string): number =>
    stateMachine.agents.list().filter(({ status }) => status.kind === kind).length;
  const ageMs = backupAgeMs(masters, nowMs);
  return [
    measurement('agents_connected', agents('connected')),
    measurement('agents_unreachable', agents('unreachable')),
    measurement('tasks', stateMachine.tasks.size),
    measurement('sync', Math.max(...reports.map(({ syncMs }) => syncMs)), 'ms'),
    measurement('round_trip', Math.max(...probes.map(({ roundTripMs }) => roundTripMs)), 'ms'),
    measurement('clock_skew', Math.max(...offsets) - Math.min(...offsets), 'ms'),
    measurement('memory_budget_used', memoryBudgetUse(stateMachine).share * 100, '%'),
    measurement('disk_free', Math.min(...reports.map(({ diskFreeBytes }) => diskFreeBytes)), 'B'),
    ...(ageMs === null ? [] : [measurement('backup_age', Math.round(ageMs / 1000), 's')]),
  ].filter(({ value }) => Number.isFinite(value));
}
