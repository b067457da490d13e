// Decides whether a problem whose finding has vanished may still exist. A finding also vanishes when a more severe
// finding replaces it, or when its host stops answering. Notifications must not call such a problem resolved.
import { HISTORY_ROLE } from '../../../protocol/auth/index.js';
import type { Headline } from '../../notify/index.js';
import type { LastRun, WorkloadVolume } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { placeKey } from '../volume-use.js';
import { isVolumeHealthy } from './copies.js';
import { MOST_OF_A_CODE, type Finding } from './finding.js';
import type { SurveyedMaster } from './survey.js';
import type { DoctorWorkloads } from './workloads.js';

/** What one run of the doctor has seen. */
export interface DoctorObservation extends DoctorWorkloads {
  readonly masters: readonly SurveyedMaster[];
  /** The ids of the agents that are disconnected or unreachable, or that have stopped sending heartbeats. */
  readonly away: ReadonlySet<string>;
  /** The ids of the connected agents that did not probe the cluster network, or whose probe was inconclusive. */
  readonly unprobed: ReadonlySet<string>;
  readonly lastRuns: readonly LastRun[];
  readonly acmeHosts: readonly api.AcmeHost[];
  readonly routes: api.ListRoutesReply;
  readonly volume: (name: string) => WorkloadVolume | undefined;
  readonly restores: (name: string) => readonly api.RestoreStatus[];
  readonly isUnrevoked: (tokenId: string) => boolean;
}

type Rule = (sight: DoctorObservation, problem: Headline) => boolean;

/** The rule for findings that vanish only when their problem ends: they come from the state, and none replaces them. */
const never: Rule = () => false;

const anyMaster: Rule = ({ masters }) => masters.some(({ report }) => report === null);

const anyAgent: Rule = ({ away }) => away.size > 0;

const ownHost: Rule = ({ masters, away }, { subject_kind: kind, subject }) =>
  kind === 'master' ? masters.some(({ id, report }) => id === subject && report === null) : away.has(subject);

/**
 * The rule for findings about an agent or framework, which only the master that it is connected to reports. They may be
 * hidden if a connected master sends no report, or if a report has reached its limit for the code.
 */
const reporter: Rule = ({ masters }, { code, subject_kind: kind }) =>
  kind !== 'master' &&
  masters.some(({ connected, report }) =>
    report === null ? connected : report.findings.filter((one) => one.code === code).length >= MOST_OF_A_CODE,
  );

function either(...rules: Rule[]): Rule {
  return (sight, problem) => rules.some((rule) => rule(sight, problem));
}

function replacedBy(...codes: Finding['code'][]): Rule {
  return ({ findings }, { subject }) =>
    findings.some((one) => one.subject === subject && codes.includes(one.code));
}

const hostReport = either(ownHost, reporter);

const probe = either(ownHost, ({ unprobed }, { subject }) => unprobed.has(subject));

/**
 * The rule for a service's findings. Most last until the service is healthy or stopped, since a new deployment may not fix
 * them. A rollback's finding ends after a day, but its problem lasts until the next version.
 */
const service: Rule = ({ services }, { code, subject }) => {
  const status = services.find((one) => one.status.name === subject)?.status;
  if (status === undefined || status.state === 'stopped') return false;
  if (code === 'service-degraded' && status.desired > 0) return status.ready < status.desired;
  if (code === 'deployment-failed' && status.deployment?.rollback_of) return true;
  return status.state !== 'healthy' && status.deployment?.state !== 'awaiting-promotion';
};

const job: Rule = ({ lastRuns }, { subject }) =>
  lastRuns.some(
    ({ name, result, state }) => name === subject && (result !== 'ok' || state.failuresInRow > 0),
  );

const certificate: Rule = ({ acmeHosts }, { subject }) =>
  acmeHosts.some((one) => one.service === subject && one.state !== 'valid');

const deployingStores: Rule = ({ services }) =>
  services.some(({ spec, status }) => spec.role === HISTORY_ROLE && status.state === 'deploying');

const anyStore = either(deployingStores, ({ findings }) =>
  findings.some(({ code }) => code === 'history-down'),
);

const anyBalancer: Rule = ({ routes }) => routes.gaps.length > 0;

const copies: Rule = ({ copied }, { subject }) =>
  copied.some(
    (one) =>
      one.name === subject && !(isVolumeHealthy(one) && one.copies.every(({ state }) => state === 'current')),
  );

const restore: Rule = ({ restores }, { subject }) =>
  restores(subject).some(({ state }) => state !== 'done' && state !== 'cancelled');

const outage = either(
  replacedBy('failover-needed', 'failover-declined', 'volume-unavailable'),
  restore,
  ({ volume, away }, { subject }) => {
    const place = volume(subject)?.place;
    return Boolean(place && (place.id === null || away.has(place.agentId)));
  },
);

const backup: Rule = ({ backups }, { subject }) =>
  backups.subjects.some(
    ({ name, role, state }) =>
      (role === '' ? '' : name) === subject && ['failed', 'overdue', 'stopped', 'none'].includes(state),
  );

const drill: Rule = ({ backups }, { subject }) =>
  backups.subjects.some(
    (one) =>
      one.name === subject && one.drill !== undefined && (one.drill.state !== 'ok' || !backups.enabled),
  );

const unmeasured: Rule = ({ volume, masters }, { subject }) => {
  const { place, limitMb, isDeclared } = volume(subject) ?? {};
  if (!place || !isDeclared || limitMb === undefined) return false;
  const wanted = placeKey(place);
  return !masters.some(({ report }) => report?.volumes?.some(([key]) => key === wanted));
};

const RULES: Readonly<Record<Finding['code'], Rule>> = {
  'no-leader': never,
  'writes-wait': never,
  diverged: never,
  'thin-quorum': replacedBy('no-leader'),
  'master-down': ownHost,
  'duplicate-master': anyMaster,
  'slow-peer': ownHost,
  'slow-disk': ownHost,
  'clock-skew': hostReport,
  'low-disk': hostReport,
  'disk-filling': hostReport,
  'low-memory': hostReport,
  // A master with a full disk announces no memory budget, which can hide this finding.
  'memory-budget': ({ findings }) =>
    findings.some(
      (one) => one.code === 'low-disk' && one.subject_kind === 'master' && one.severity === 'critical',
    ),
  'certificate-expiry': hostReport,
  'token-expiry': ({ isUnrevoked }, { subject }) => isUnrevoked(subject),
  'registry-login-expiry': never,
  'key-missing': never,
  'key-not-exported': anyMaster,
  rehearsal: never,
  rebuilding: never,
  'volume-not-restored': restore,
  'mixed-versions': either(anyMaster, anyAgent),
  'no-backup': (sight, problem) => problem.subject_kind === 'cluster' && anyMaster(sight, problem),
  'backup-failed': backup,
  'backup-overdue': backup,
  'drill-failed': drill,
  'drill-overdue': drill,
  'backup-inconsistent': backup,
  'backup-repository': ({ backups }) => !backups.enabled,
  'archive-failed': ({ backups }) => !backups.enabled,
  'archive-gap': ({ backups }) => !backups.enabled,
  'restore-failed': restore,
  'files-missing': anyMaster,
  'software-missing': anyMaster,
  'software-not-backed-up': ({ backups }) => !backups.enabled,
  'volume-not-backed-up': never,
  'package-stale': anyMaster,
  'volume-full': unmeasured,
  'volume-filling': unmeasured,
  'volume-unavailable': outage,
  'failover-needed': outage,
  'failover-declined': outage,
  'failover-kept-writes': anyAgent,
  'volume-left-over': anyAgent,
  'copy-lagging': copies,
  'copy-missing': copies,
  'no-auth': anyMaster,
  'agent-unreachable': ownHost,
  'agent-ahead': hostReport,
  'agent-flapping': ownHost,
  'agent-fault': ownHost,
  'host-unhealthy': ownHost,
  'reboot-due': hostReport,
  'limits-not-enforced': hostReport,
  'host-lock-held': never,
  'network-not-joined': ownHost,
  // An agent probes only connected peers, so any agent that is down can hide this finding.
  'network-blocked': either(probe, anyAgent, reporter),
  'firewall-rules': hostReport,
  'network-mtu': either(probe, anyAgent, replacedBy('network-blocked')),
  'network-open': probe,
  'network-encryption': anyAgent,
  'drain-stuck': ownHost,
  'crash-loop': (sight, problem) => (({ service, job })[problem.subject_kind] ?? anyAgent)(sight, problem),
  'memory-limit': either(anyAgent, reporter),
  'cpu-limit': either(anyAgent, reporter),
  'service-degraded': service,
  'deployment-failed': service,
  'deployment-stuck': service,
  'job-failed': job,
  'job-missed': job,
  'acme-not-renewed': certificate,
  'acme-not-issued': certificate,
  'route-failing': either(anyBalancer, replacedBy('route-without-balancer')),
  'route-without-balancer': anyBalancer,
  'acme-record-left': certificate,
  'history-down': deployingStores,
  'history-full': anyStore,
  'history-blocked': either(hostReport, anyStore),
  'history-dropping': anyStore,
  'history-single-host': anyAgent,
  'receiver-failing': never,
  'offer-hoarding': reporter,
  'unacknowledged-updates': never,
  'shared-user': never,
  'reservation-abandoned': never,
  'host-network': never,
  'shared-view': hostReport,
  'old-supervisor': hostReport,
  'spec-warning': never,
  'claim-conflict': never,
};

/** Whether a problem that is not among the findings may still exist. True for the unknown codes of a newer release. */
export function mayStillExist(sight: DoctorObservation, problem: Headline): boolean {
  return (RULES as Partial<Record<string, Rule>>)[problem.code]?.(sight, problem) ?? true;
}
