// A running cluster upgrades one release at a time. This finds the processes for which an upgrade would skip one.
import {
  PREVIOUS_RELEASE,
  SUPERVISOR_EXPIRY,
  TepuiError,
  isNewerRelease,
} from '../../base/primitives/index.js';
import type { ClusterStatus, Operator } from '../../client/index.js';
import { diagnosticsService, routesService } from '../../protocol/wire/index.js';
import { release as ownRelease } from './release.js';
import type { UpgradeAgentState } from './upgrade-plan.js';

const NAMES_SHOWN = 10;

export interface ClusterProcess {
  /** Such as `master m1`. */
  readonly name: string;
  /** Empty if the process is too old to report it. */
  readonly release: string;
}

interface LoadBalancers {
  readonly balancers: readonly ClusterProcess[];
  /** Says which load balancers did not report. */
  readonly gaps: readonly string[];
}

const NO_BALANCERS: LoadBalancers = { balancers: [], gaps: [] };

export interface SkippedReleases {
  readonly blockers: readonly string[];
  /** About agents that are not connected and may never return, and load balancers whose release is unknown. */
  readonly warnings: readonly string[];
}

/** `to` is the release to be installed. Without it, the processes must be able to run beside this release. */
export async function findSkippedReleases(
  operator: Operator,
  { members, leader }: ClusterStatus,
  agents: readonly UpgradeAgentState[],
  to: string | undefined,
): Promise<SkippedReleases> {
  const named = ({ name, release }: UpgradeAgentState): ClusterProcess => ({
    name: `agent ${name}`,
    release,
  });
  const { balancers, gaps } = leader === null ? NO_BALANCERS : await findLoadBalancers(operator);
  const running = [
    ...members
      .filter(({ release, role }) => release !== '' || role !== 'unreachable')
      .map(({ id, release }) => ({ name: `master ${id}`, release })),
    ...agents.filter(({ state }) => state === 'registered').map(named),
    ...balancers,
  ];
  const away = agents.filter(({ state }) => state !== 'registered').map(named);
  return {
    blockers: describeSkips(running, to, ownRelease()),
    warnings: [...describeSkips(away, to, ownRelease()), ...gaps],
  };
}

/** Names each agent whose task supervisor has expired in the release `to`, or will later. A caller who may not ask the doctor finds none. */
export async function findOldSupervisors(
  operator: Operator,
  to: string | undefined,
): Promise<SkippedReleases> {
  const { findings } = await operator
    .invoke(diagnosticsService.methods.doctor, {})
    .catch((error: unknown) => {
      if (error instanceof TepuiError) return { findings: [] };
      throw error;
    });
  const texts = findings
    .filter(({ code }) => code === 'old-supervisor')
    .map(({ summary, remedy }) => `${summary}. ${remedy}`);
  const isExpired = to !== undefined && !isNewerRelease(SUPERVISOR_EXPIRY.refusedFrom, minorRelease(to, 0));
  return isExpired ? { blockers: texts, warnings: [] } : { blockers: [], warnings: texts };
}

/** Returns one sentence for each release that is too old to run beside `to`. `own` is the release of this program. */
export function describeSkips(
  processes: readonly ClusterProcess[],
  to: string | undefined,
  own: string,
): string[] {
  const oldest = oldestBeside(to, own);
  const byRelease = new Map<string, string[]>();
  for (const { name, release } of processes) {
    const version = release.split('+')[0] || '0.1.0';
    if (isNewerRelease(oldest, version)) byRelease.set(version, [...(byRelease.get(version) ?? []), name]);
  }
  return [...byRelease].map(([version, names]) => {
    const listed = names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? ', …' : '');
    const next = newest(PREVIOUS_RELEASE.version, minorRelease(version, 1));
    return `${listed}: release ${version} is too old for ${to ?? 'this release'}, since a running cluster upgrades one release at a time; upgrade to ${next} first`;
  });
}

/** The version alone does not tell which release precedes x.0.0, but none is older than this program's. */
function oldestBeside(to: string | undefined, own: string): string {
  if (to === undefined) return PREVIOUS_RELEASE.version;
  // The previous release checks the upgrades to itself.
  if (!isNewerRelease(minorRelease(to, 0), PREVIOUS_RELEASE.version)) return '0.0.0';
  const known = isNewerRelease(minorRelease(to, 0), own) ? minorRelease(own, 0) : PREVIOUS_RELEASE.version;
  return to.split('.')[1] === '0' ? known : newest(known, minorRelease(to, -1));
}

/** The first release of the minor version that is `step` after that of `version`. */
function minorRelease(version: string, step: number): string {
  const [major, minor] = version.split('.');
  return `${major}.${Number(minor) + step}.0`;
}

function newest(one: string, other: string): string {
  return isNewerRelease(one, other) ? one : other;
}

/** Load balancers name their releases only in the pages of an access log. A caller who may not read one finds none. */
async function findLoadBalancers(operator: Operator): Promise<LoadBalancers> {
  const { listRoutes, readAccessLog } = routesService.methods;
  try {
    const [route] = (await operator.invoke(listRoutes, {})).routes;
    if (route === undefined) return NO_BALANCERS;
    const { pages, gaps } = await operator.invoke(readAccessLog, { service: route.service, tail: 0 });
    const balancers = pages.map(({ balancer }) => ({
      name: `the load balancer on ${balancer!.host}`,
      release: balancer!.release ?? '',
    }));
    return { balancers, gaps };
  } catch (error) {
    if (error instanceof TepuiError) return NO_BALANCERS;
    throw error;
  }
}
