import type { Access } from '../../../protocol/auth/index.js';
import { MEGABYTE, formatSize } from '../../../base/primitives/index.js';
import {
  ServiceRecords,
  manualOption,
  option,
  optionGiven,
  parseVolumeName,
  seesVolume,
  type Remedy,
  type ServiceView,
  type World,
} from '../../orchestrator/index.js';
import { usedVolumes, type Measurement, type UsedVolume } from '../volume-use.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';

const FULL_SHARE = { warning: 0.8, critical: 0.95 } as const;
const GROWTH = 1.5;

export async function fullVolumeFindings(
  world: World,
  measurements: readonly Measurement[],
  access: Access,
): Promise<Finding[]> {
  const suspects = measurements.filter(([, , share]) => share >= FULL_SHARE.warning);
  return (await usedVolumes(world, suspects)).flatMap((used): Finding | [] => {
    const { volume, usedBytes, limitMb } = used;
    const share = usedBytes / (limitMb * MEGABYTE);
    if (share < FULL_SHARE.warning || !seesVolume(access, volume)) return [];
    return {
      code: 'volume-full',
      severity: share >= FULL_SHARE.critical ? 'critical' : 'warning',
      subject_kind: 'volume',
      subject: volume.name,
      summary: `The volume ${volume.name} is ${Math.floor(share * 100)}% full`,
      evidence: [
        `it holds ${formatSize(Math.ceil(usedBytes / MEGABYTE) * MEGABYTE)}, and its writers are killed above ${formatSize(limitMb * MEGABYTE)}`,
        "`df` in a task shows the host's file system, not this limit",
      ],
      ...remedyFields([
        ...growthOptions(world, used),
        ...(share > 1 ? [] : [manualOption('Delete files in it.')]),
      ]),
      command: `tepui volumes show ${lastShellArgument(volume.name)}`,
    };
  });
}

/**
 * If a service's tasks are killed because a volume is full, gives the service's finding that volume's remedy. The usual
 * advice to read the tasks' output would not help.
 */
export function blameFullVolume(
  finding: Finding,
  services: readonly ServiceView[],
  full: readonly Finding[],
): Finding {
  if (!finding.evidence.some((line) => line.includes('Disk limit exceeded: the volume'))) return finding;
  const mounted = services.find(({ spec }) => spec.name === finding.subject)?.spec.sharedVolumes ?? [];
  const holders = [finding.subject, ...mounted.map(({ from }) => from)];
  const cause = full.find(
    ({ subject, severity }) => severity === 'critical' && holders.includes(parseVolumeName(subject).name),
  );
  return cause === undefined
    ? finding
    : { ...finding, ...remedyFields(cause.options!), command: cause.command };
}

function growthOptions(world: World, { volume, usedBytes, limitMb }: UsedVolume): Remedy {
  const { name, holder, path } = volume;
  const asked = new ServiceRecords(world, holder.name)
    .desired()
    ?.spec.volumes.find((one) => one.path === path);
  const sizeMb = Math.ceil(GROWTH * Math.max(limitMb, usedBytes / MEGABYTE));
  if (asked === undefined || usedBytes >= FULL_SHARE.warning * asked.size * MEGABYTE)
    return [option({ kind: 'resize-volume', volume: name, sizeMb })];
  return [
    option({
      kind: 'wait',
      until: `it has grown to ${asked.size} MB, for which its agent needs the disk space`,
    }),
    optionGiven({ kind: 'spare-agent' }, { kind: 'move-volume', volume: name }),
  ];
}
