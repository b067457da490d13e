// Findings about the masters as a group: quorum, duplicate ids, slow links, clock skew and mixed releases.
import { formatDuration, PREVIOUS_RELEASE } from '../../../base/primitives/index.js';
import type { ReplicaStatus } from '../../../consensus/replica/index.js';
import { lastShellArgument, counted } from '../words.js';
import { formatNames } from '../../../workloads/display/index.js';
import { CLUSTER, type Finding } from './finding.js';
import { clockFindings } from './hosts.js';
import type { SurveyedMaster } from './survey.js';

const LAGGING_ENTRIES = 1000;

export function isUp({ connected, probe }: SurveyedMaster): boolean {
  return connected && probe !== null;
}

/** Returns how many more voters may fail before the quorum is lost. The result is negative without a quorum. */
export function quorumMargin(masters: readonly SurveyedMaster[]): number {
  const voters = masters.filter(({ voter }) => voter);
  return voters.filter(isUp).length - (Math.floor(voters.length / 2) + 1);
}

export function quorumFindings(masters: readonly SurveyedMaster[], status: ReplicaStatus): Finding[] {
  const down = masters.filter((one) => !isUp(one));
  const voters = masters.filter(({ voter }) => voter).length;
  const up = `${masters.filter((one) => one.voter && isUp(one)).length} of ${counted(voters, 'voter')} up`;
  const evidence = [
    up,
    ...down.map(
      ({ id, connected }) =>
        `${id} ${connected ? 'does not answer' : 'is not connected to'} ${status.self.memberId}`,
    ),
  ];
  const common = { ...CLUSTER, evidence, command: 'tepui status' };
  if (status.leader === null) {
    const remedy =
      'Start the masters that are down. If they are lost, see docs/operations/incidents.md#lost-quorum.';
    return [
      {
        ...common,
        code: 'no-leader',
        severity: 'critical',
        summary: 'The cluster has no leader',
        evidence: [status.trouble ?? up, ...evidence.slice(1)],
        remedy,
      },
    ];
  }
  const [awaited] = status.awaited;
  if (awaited !== undefined) {
    const remedy = `Start every master with release ${PREVIOUS_RELEASE.version} or later. If one is gone for good, remove it:`;
    const summary = `Writes wait for ${formatNames(status.awaited)}`;
    const command = `tepui members remove ${lastShellArgument(awaited)}`;
    return [{ ...common, code: 'writes-wait', severity: 'critical', summary, remedy, command }];
  }
  // An even number of voters suggests that a replacement has already joined, so the dead master should only be removed.
  const isSurplus = voters > 3 && voters % 2 === 0;
  const restart = `Start it again, or if it runs, check the firewalls between the masters. If its host is gone for good, ${isSurplus ? 'remove it' : 'this prints the command to run on a new one'}:`;
  const replaceCommand = ({ id }: SurveyedMaster): string =>
    `tepui members ${isSurplus ? 'remove' : 'replace'} ${lastShellArgument(id)}`;
  if (quorumMargin(masters) <= 0) {
    const summary = 'The loss of one more master would stop the cluster';
    const cure =
      down.length > 0
        ? {
            remedy: `A master does not answer. ${restart}`,
            command: replaceCommand(down.find(({ voter }) => voter) ?? down[0]!),
          }
        : {
            remedy:
              'Run three or five masters. Without `tepui init`, use `tepui members add`. Otherwise this prints the command for a new host:',
            command: 'tepui join-tokens create host',
          };
    return [
      {
        ...common,
        code: 'thin-quorum',
        severity: down.length > 0 ? 'critical' : 'warning',
        summary,
        ...cure,
      },
    ];
  }
  return down.map((master) => ({
    ...common,
    code: 'master-down',
    severity: 'warning',
    subject_kind: 'master',
    subject: master.id,
    summary: `Master ${master.id} is down`,
    remedy: restart,
    command: replaceCommand(master),
  }));
}

export function duplicateFindings(masters: readonly SurveyedMaster[]): Finding[] {
  const all = masters.flatMap(({ report }) => report?.duplicates ?? []);
  return [...new Map(all.map(({ member, description }) => [member, description]))].map(
    ([id, description]) => ({
      code: 'duplicate-master',
      severity: 'warning',
      subject_kind: 'master',
      subject: id,
      summary: `Two masters run with the id ${id}`,
      evidence: [description],
      remedy: 'Stop and disable the second one. Otherwise it takes the vote when the first one restarts.',
      command: 'systemctl disable --now tepui-master',
    }),
  );
}

export function peerFindings(
  masters: readonly SurveyedMaster[],
  self: string,
  heartbeatMs: number,
): Finding[] {
  const leader = masters.find(({ report }) => report !== null && report.synced !== null)?.report;
  const isFar = ({ probe }: SurveyedMaster): boolean => probe !== null && probe.roundTripMs > heartbeatMs;
  const others = masters.filter(({ id, probe }) => id !== self && probe !== null);
  // If every other master is slow to reach, the master that runs the doctor is the slow one.
  const isolated = others.length > 1 && others.every(isFar);
  const trip = ({ id, probe }: SurveyedMaster): string =>
    `a round trip between ${self} and ${id} takes at least ${formatDuration(probe!.roundTripMs)}; the heartbeat interval is ${formatDuration(heartbeatMs)}`;
  return masters.flatMap((master): Finding[] => {
    const { id, report } = master;
    const far = isolated ? (id === self ? others : []) : [master].filter(isFar);
    const lag =
      leader && report && !leader.synced!.includes(id) ? leader.appliedIndex - report.appliedIndex : 0;
    const evidence = [
      ...far.map(trip),
      ...(lag > LAGGING_ENTRIES ? [`it is ${lag} log entries behind the leader`] : []),
    ];
    if (evidence.length === 0) return [];
    const remedy =
      'Check the network and the load of that host. Over a long distance, raise `timing.heartbeatMs` and `timing.electionMs`.';
    return [
      {
        code: 'slow-peer',
        severity: 'warning',
        subject_kind: 'master',
        subject: id,
        summary: `Master ${id} is slow to reach or to keep up`,
        evidence,
        remedy,
        command: 'tepui status --watch',
      },
    ];
  });
}

/** Compares each master's clock with the median, since the master that runs the doctor may have the wrong clock. */
export function skewFindings(masters: readonly SurveyedMaster[]): Finding[] {
  const probed = masters
    .flatMap(({ id, probe }) => (probe === null ? [] : [{ id, ...probe }]))
    .sort((a, b) => a.offsetMs - b.offsetMs);
  const median = probed[Math.floor((probed.length - 1) / 2)]!;
  return probed.flatMap(({ id, offsetMs, roundTripMs }) =>
    clockFindings(
      { kind: 'master', id, name: id },
      median.id,
      offsetMs - median.offsetMs,
      (roundTripMs + median.roundTripMs) / 2,
    ),
  );
}

export function versionFindings(masters: readonly SurveyedMaster[]): Finding[] {
  const agents = new Map<string, number>();
  for (const [release, count] of masters.flatMap(({ report }) => report?.agentReleases ?? []))
    agents.set(release, (agents.get(release) ?? 0) + count);
  const releaseOf = ({ release, connected }: SurveyedMaster): string | null => (connected ? release : null);
  const releases = [...new Set([...masters.flatMap((one) => releaseOf(one) ?? []), ...agents.keys()])].sort();
  if (releases.length < 2) return [];
  const evidence = releases.map((release) => {
    const ids = masters.filter((one) => releaseOf(one) === release).map(({ id }) => id);
    const who = [
      ...(ids.length === 0 ? [] : [formatNames(ids)]),
      ...(agents.has(release) ? [counted(agents.get(release)!, 'agent')] : []),
    ];
    return `${release}: ${who.join(' and ')}`;
  });
  const mastersDiffer = new Set(masters.flatMap((one) => releaseOf(one) ?? [])).size > 1;
  const remedy = 'Finish the upgrade, masters first; see docs/operations/upgrade.md.';
  return [
    {
      code: 'mixed-versions',
      severity: 'warning',
      ...CLUSTER,
      summary: `The cluster runs ${releases.length} releases`,
      evidence,
      remedy,
      command: mastersDiffer ? 'tepui status' : 'tepui agents',
    },
  ];
}
