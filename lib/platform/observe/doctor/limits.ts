// Findings about services and jobs that keep hitting their memory or CPU limits, from the reports of all agents.
import type { Access } from '../../../protocol/auth/index.js';
import { formatDuration, index } from '../../../base/primitives/index.js';
import { ServiceRecords, desiredJob, type World } from '../../orchestrator/index.js';
import type { WorkloadShortages } from '../shortages.js';
import { lastShellArgument } from '../words.js';
import { formatNames } from '../../../workloads/display/index.js';
import type { Finding } from './finding.js';
import { packageRemedy } from './package-limits.js';

type Reported = WorkloadShortages['limits'][number];

const LEAST_KILLS = 2;
const RESOURCES = {
  mem: { code: 'memory-limit', noun: 'memory', unit: 'M', composeKey: 'mem_limit', composeLimit: 'memory' },
  cpus: { code: 'cpu-limit', noun: 'CPU', unit: '', composeKey: 'cpus', composeLimit: 'cpus' },
} as const;

export function limitFindings(
  world: World,
  reported: readonly Reported[],
  access: Access,
  nowMs: number,
): Finding[] {
  const groups = new Map<string, Set<Reported>>();
  for (const one of reported)
    index(groups, JSON.stringify([one.kind, one.name, one.role, one.sidecar, one.symptom === 'cpus']), one);
  return [...groups.values()].flatMap((group) => limitFinding(world, [...group], access, nowMs) ?? []);
}

function limitFinding(
  world: World,
  group: readonly Reported[],
  access: Access,
  nowMs: number,
): Finding | undefined {
  const { name, role, sidecar, symptom } = group[0]!;
  const kind = group[0]!.kind === 'job' ? 'job' : 'service';
  const desired = kind === 'job' ? desiredJob(world, name) : new ServiceRecords(world, name).desired();
  if (desired === null || desired.deleted === true || desired.spec.role !== role) return undefined;
  const { spec, createdMs, manager } = desired;
  if (!access.allows(`${kind}.read`, { role, name }) || (spec.kind === 'service' && spec.instances === 0))
    return undefined;
  const container =
    spec.kind === 'service' && sidecar !== '' ? spec.sidecars.find((one) => one.name === sidecar) : spec;
  const resource = symptom === 'cpus' ? 'cpus' : 'mem';
  const ownLimit = container?.limits?.[resource];
  const limit = ownLimit ?? container?.[resource];
  if (typeof limit !== 'number') return undefined;
  // Ignore what happened under a lower limit, or to an earlier service of this name. Agents round limits to
  // thousandths.
  const current = group
    .filter((one) => one.limit + 0.001 > limit)
    .map((one) =>
      one.symptom === 'oom' ? { ...one, times_ms: one.times_ms.filter((atMs) => atMs >= createdMs) } : one,
    );
  const evidence = describeSymptoms(current, nowMs);
  if (evidence.length === 0) return undefined;
  const { code, noun, unit, composeKey, composeLimit } = RESOURCES[resource];
  const advised = `${2 * limit}${unit}`;
  const key = `\`${ownLimit === undefined ? '' : 'limits.'}${resource}\`${sidecar && ` of the sidecar ${sidecar}`}`;
  const installed = /^package:(.+)/.exec(manager)?.[1];
  const inCompose =
    ownLimit === undefined
      ? ''
      : ` In a Compose file, the key is \`${composeKey}\` or \`deploy.resources.limits.${composeLimit}\`.`;
  return {
    code,
    severity: 'warning',
    subject_kind: kind,
    subject: name,
    identity: JSON.stringify([kind, name, sidecar]),
    summary: `The ${sidecar && `sidecar ${sidecar} of `}${kind} ${name} keeps meeting its ${noun} limit of ${limit}${unit && ' MB'}`,
    evidence,
    remedy: `Raise ${key} in its spec, for example to ${advised}, and apply the spec again.${inCompose}`,
    command: `tepui ${kind}s show ${lastShellArgument(name)}`,
    ...(installed !== undefined &&
      packageRemedy(world, installed, role, { name, resource, reserved: container![resource] })),
  };
}

function describeSymptoms(reported: readonly Reported[], nowMs: number): string[] {
  const ago = (atMs: number): string => formatDuration(Math.max(1000, nowMs - atMs));
  return ['oom', 'memory', 'cpus'].flatMap((symptom) => {
    const own = reported.filter((one) => one.symptom === symptom && one.times_ms.length > 0);
    const times = own.flatMap((one) => one.times_ms).sort((a, b) => a - b);
    if (times.length < (symptom === 'oom' ? LEAST_KILLS : 1)) return [];
    const hosts = formatNames([...new Set(own.map(({ host }) => host))].sort());
    if (symptom === 'oom')
      return `it ran out of memory and was killed at least ${times.length} times on ${hosts}, most recently ${ago(times.at(-1)!)} ago`;
    const what =
      symptom === 'cpus'
        ? 'was throttled at least half of the time'
        : 'stayed close to the limit, not counting page cache,';
    return `it ${what} on ${hosts}; this was first reported ${ago(times[0]!)} ago`;
  });
}
