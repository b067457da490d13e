// Recognises the findings that an announced reboot explains, since a reboot briefly takes down a master, volume copies and
// instances. The doctor shows such findings, but no notification is sent.
import { announcedShutdown, servicesAtShutdown } from '../../../cluster/master/health/index.js';
import type { Headline } from '../../notify/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { masterShutdownMs } from '../../reboots/index.js';
import type { Finding } from './finding.js';
import type { DoctorObservation } from './hidden.js';
import { isUp } from './masters.js';

/** For this long after a host announces a shutdown, its absence is put down to a reboot. Then it is reported as usual. */
const REBOOT_MS = 5 * 60_000;

type ProblemTest = (problem: Pick<Headline, 'code' | 'subject'>) => boolean;
type RebootSight = Pick<DoctorObservation, 'masters' | 'services' | 'copied' | 'volume'>;

/** Prefixes a remedy with the advice to wait for the host, since a restore does harm if the host is about to return. */
export function adviseWaiting(finding: Finding): Finding {
  return {
    ...finding,
    remedy: `A host has just shut down. If it is rebooting, wait for it. If it stays off: ${finding.remedy}`,
  };
}

/**
 * Returns a test for the problems whose notifications a reboot suppresses. Nothing is suppressed while any agent or
 * master is away without an announcement.
 */
export function suppressedByReboot(
  stateMachine: StateMachine,
  sight: DoctorObservation,
  nowMs: number,
): ProblemTest {
  const isOrdinary =
    sight.masters.every((one) => isUp(one) || isRecent(masterShutdownMs(stateMachine, one.id), nowMs)) &&
    [...sight.away].every((id) => isRecent(announcedShutdown(stateMachine, id)?.sinceMs, nowMs));
  return isOrdinary ? explainedByReboot(stateMachine, sight, nowMs) : () => false;
}

export function explainedByReboot(
  stateMachine: StateMachine,
  sight: RebootSight,
  nowMs: number,
): ProblemTest {
  const agentIds = new Set<string>(
    stateMachine.agents
      .list()
      .flatMap(({ agentId: id }) =>
        isRecent(announcedShutdown(stateMachine, id)?.sinceMs, nowMs) ? id : [],
      ),
  );
  const masters = sight.masters.filter((one) => !isUp(one));
  if (agentIds.size + masters.length === 0) return () => false;
  const services = new Set([...agentIds].flatMap((id) => servicesAtShutdown(stateMachine, id)));
  const isVolumeAway = (name: string): boolean => agentIds.has(sight.volume(name)?.place?.agentId ?? '');
  const isCopyAway = (name: string): boolean =>
    sight.copied.some((one) => one.name === name && one.copies.some(({ agent_id: id }) => agentIds.has(id)));
  return ({ code, subject }) => {
    switch (code) {
      case 'agent-unreachable':
        return agentIds.has(subject);
      case 'master-down':
      case 'thin-quorum':
        return (
          masters.length > 0 && masters.every(({ id }) => isRecent(masterShutdownMs(stateMachine, id), nowMs))
        );
      case 'service-degraded':
        return withPrerequisites(sight, subject).some((name) => services.has(name) || isVolumeAway(name));
      case 'failover-needed':
        return isVolumeAway(subject);
      case 'volume-unavailable':
      case 'copy-lagging':
      case 'copy-missing':
        return isVolumeAway(subject) || isCopyAway(subject);
      default:
        return false;
    }
  };
}

function isRecent(sinceMs: number | null | undefined, nowMs: number): boolean {
  return Math.abs(nowMs - (sinceMs ?? -Infinity)) < REBOOT_MS;
}

/** Returns a service and all that it depends on, since its checks may fail while one of those services is away. */
function withPrerequisites({ services }: RebootSight, service: string): string[] {
  const names = new Set([service]);
  for (const name of names) {
    const spec = services.find((one) => one.spec.name === name)?.spec;
    for (const other of spec?.dependsOn ?? []) names.add(other);
  }
  return [...names];
}
