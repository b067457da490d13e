// Refuses specs that need host access, such as a host path or a device, that no agent allows.
import {
  describeAccess,
  isEmptyAccess,
  mergeAccess,
  missingAccess,
  shellWord,
  type HostAccess,
} from '../../../base/primitives/index.js';
import { faultLine, type Spec } from '../../../workloads/spec/index.js';
import type { SpecGrant } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { EngineAgent, World } from '../engine/world.js';
import { neededHostAccess } from '../launch/index.js';
import { waitsForAgent } from './faults.js';
import { liveRecord } from './references.js';

const MOST_SHOWN = 10;

/**
 * Returns a fault for each spec that needs host access which no agent allows, followed by lines that say how to allow it. A spec
 * that needs no more than its stored version is not checked.
 */
export function hostAccessFaults(
  world: World,
  agents: readonly EngineAgent[],
  grants: ReadonlyMap<Spec, SpecGrant>,
): string[] {
  const needs = [...grants].flatMap(([spec, grant]) => {
    const needed = neededHostAccess(spec, grant);
    if (needed === undefined || waitsForAgent(spec)) return [];
    const before = liveRecord(world, ownerOf(spec.kind, spec.name));
    const had = before && neededHostAccess(before.spec, grant);
    return had && covers(had, needed) ? [] : { spec, needed };
  });
  // Refuse nothing if an agent's record does not say what it allows, because it has not registered since an early release.
  if (needs.length === 0 || agents.length === 0 || agents.some(({ hostAccess }) => hostAccess === undefined))
    return [];
  const settings = [
    ...new Map(agents.map(({ hostAccess }) => [JSON.stringify(hostAccess), hostAccess!])).values(),
  ];
  const refused = needs
    .filter(({ needed }) => !settings.some((allowed) => covers(allowed, needed)))
    // Collect what any agent lacks, so that the suggested command works on each of them.
    .map(({ spec, needed }) => ({
      spec,
      missing: mergeAccess(settings.map((allowed) => missingAccess(needed, allowed))),
    }));
  if (refused.length === 0) return [];
  const all = mergeAccess(refused.map(({ missing }) => missing));
  const flags = allowFlags(all);
  return [
    ...refused
      .slice(0, MOST_SHOWN)
      .map(({ spec, missing }) =>
        faultLine(spec, `${firstKey(spec, missing)}: no agent allows ${describeAccess(missing)}`),
      ),
    ...all.shareTypes.map(
      (type) =>
        `To mount ${type.toUpperCase()} shares, install ${type === 'nfs' ? 'nfs-common or nfs-utils' : 'cifs-utils'} on the agents' hosts, and run \`systemctl restart tepui-agent\` there`,
    ),
    ...(flags === ''
      ? []
      : [
          `To allow that, run this as root on an agent's host: \`tepui config allow ${flags} && systemctl restart tepui-agent\``,
        ]),
  ];
}

function covers(allowed: HostAccess, needed: HostAccess): boolean {
  return isEmptyAccess(missingAccess(needed, allowed));
}

function firstKey(spec: Spec, missing: HostAccess): string {
  const paths = new Set([...missing.hostPaths, ...missing.readOnlyHostPaths]);
  const mount = spec.mounts.findIndex(({ source }) => paths.has(source));
  if (mount >= 0) return `mounts.${mount}`;
  if (missing.devices.length > 0 && spec.devices.length > 0) return 'devices';
  if (missing.shareTypes.length > 0 && spec.networkShares.length > 0) return 'networkShares';
  if (missing.allowPrivileged && spec.privileged) return 'privileged';
  if (missing.allowedCapabilities.length === 0) return 'sidecars';
  if (spec.capabilities !== undefined) return 'capabilities';
  return spec.capAdd.length > 0 ? 'capAdd' : 'sidecars';
}

function allowFlags(access: HostAccess): string {
  return [
    ...access.hostPaths.map((path) => `--path ${shellWord(path)}`),
    ...access.readOnlyHostPaths.map((path) => `--read-only-path ${shellWord(path)}`),
    ...access.devices.map((path) => `--device ${shellWord(path)}`),
    ...access.allowedCapabilities.map((name) => `--capability ${name}`),
    ...(access.allowPrivileged ? ['--privileged'] : []),
  ].join(' ');
}
