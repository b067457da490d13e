// An announced reboot takes a master, copies and instances away for some minutes. The doctor shows that, but nobody is notified.
import { announcedShutdown, servicesAtShutdown } from '../../master/health/index.js';
import type { Headline } from '../../notify/index.js';
import { prerequisitesOf } from '../../spec/index.js';
import type { Machine } from '../../state/index.js';
import { masterShutdownMs } from '../reboots/master-shutdown.js';
import type { Sight } from './hidden.js';
import { isUp } from './masters.js';

/** From the announcement. A host that takes longer is reported as usual. */
const REBOOT_MS = 5 * 60_000;

/** Tests whether reboots explain a problem. They explain none while an agent or a master is also away unannounced. */
export function rebootExcuse(
  machine: Machine,
  sight: Sight,
  nowMs: number,
): (problem: Pick<Headline, 'code' | 'subject'>) => boolean {
  const isRecent = (sinceMs?: number | null): boolean => Math.abs(nowMs - (sinceMs ?? -Infinity)) < REBOOT_MS;
  const agentIds = new Set<string>(
    machine.agents
      .list()
      .flatMap(({ agentId }) => (isRecent(announcedShutdown(machine, agentId)?.sinceMs) ? agentId : [])),
  );
  const masters = sight.masters.filter((one) => !isUp(one));
  const isOrdinary =
    masters.every(({ id }) => isRecent(masterShutdownMs(machine, id))) &&
    [...sight.away].every((id) => agentIds.has(id));
  if (!isOrdinary || agentIds.size + masters.length === 0) return () => false;
  const services = new Set([...agentIds].flatMap((id) => servicesAtShutdown(machine, id)));
  const isVolumeAway = (name: string): boolean => agentIds.has(sight.volume(name)?.place?.agentId ?? '');
  const isCopyAway = (name: string): boolean =>
    sight.copied.some((one) => one.name === name && one.copies.some(({ agent_id: id }) => agentIds.has(id)));
  return ({ code, subject }) => {
    switch (code) {
      case 'agent-unreachable':
        return agentIds.has(subject);
      case 'master-down':
      case 'thin-quorum':
        return masters.length > 0;
      case 'service-degraded':
        return withPrerequisites(sight, subject).some((name) => services.has(name) || isVolumeAway(name));
      case 'volume-unavailable':
      case 'copy-lagging':
      case 'copy-missing':
        return isVolumeAway(subject) || isCopyAway(subject);
      default:
        return false;
    }
  };
}

/** A service's checks may fail while a service that it depends on is away. */
function withPrerequisites({ services }: Sight, service: string): string[] {
  const names = new Set([service]);
  for (const name of names) {
    const spec = services.find((one) => one.spec.name === name)?.spec;
    for (const other of spec === undefined ? [] : prerequisitesOf(spec)) names.add(other);
  }
  return [...names];
}
