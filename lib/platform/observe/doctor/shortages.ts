// Findings about hosts that are short of memory, and about disks and volumes that will soon be full.
import type { Access } from '../../../protocol/auth/index.js';
import { MEGABYTE, formatSize, shellWord } from '../../../base/primitives/index.js';
import { manualOption, option, seesVolume, type World } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { WorkloadShortages } from '../shortages.js';
import { placeKey, usedVolumes } from '../volume-use.js';
import { lastShellArgument, counted } from '../words.js';
import { remedyFields, type Finding } from './finding.js';
import type { DoctorHost } from './hosts.js';

/** The doctor advises a volume size with room for this many days of growth, which is enough to end this warning. */
const ADVISED_DAYS = 14;

export function lowMemoryFindings(
  { kind, id, name }: DoctorHost,
  shortages: api.Shortages | undefined,
): Finding[] {
  if (shortages?.memory === undefined) return [];
  const { available_bytes: available, total_bytes: total, kills } = shortages.memory;
  return [
    {
      code: 'low-memory',
      severity: 'warning',
      subject_kind: kind,
      subject: id,
      summary: `The host of ${kind} ${name} is short of memory`,
      evidence: [
        ...(total > 0
          ? [
              `as little as ${formatSize(available)} of ${formatSize(total)} was available, page cache included`,
            ]
          : []),
        ...(kills > 0 ? [`the shortage killed ${counted(kills, 'task')} in the last hour`] : []),
      ],
      remedy:
        kind === 'agent'
          ? 'Raise `mem` (in a Compose file, `mem_reservation`) of the services that use more than they reserve, so that they are placed where they fit. Otherwise add memory, or stop other programs on that host.'
          : 'Add memory, or stop other programs on that host. This lists them there:',
      command: kind === 'agent' ? `tepui top --agent ${shellWord(id)}` : 'ps -eo rss,pid,comm --sort=-rss',
    },
  ];
}

export function fillingDiskFindings(
  { kind, id, name }: DoctorHost,
  shortages: api.Shortages | undefined,
): Finding[] {
  const disks = (shortages?.filling ?? [])
    .filter(({ directory }) => directory !== '')
    .sort((a, b) => daysLeft(a) - daysLeft(b));
  if (disks[0] === undefined) return [];
  return [
    {
      code: 'disk-filling',
      severity: 'warning',
      subject_kind: kind,
      subject: id,
      summary: `A disk of ${kind} ${name} will be full ${whenFull(disks[0])}`,
      evidence: disks.map((one) => `the file system of ${one.directory} ${describeGrowth(one)}`),
      remedy:
        'Enlarge the disk, or delete or move what grows. On that host, this lists the largest directories:',
      command: `du -xh -d 5 "$(stat -c %m ${shellWord(disks[0].directory)})" | sort -h | tail -n 20`,
    },
  ];
}

export async function fillingVolumeFindings(
  world: World,
  filling: WorkloadShortages['volumes'],
  access: Access,
): Promise<Finding[]> {
  const byPlace = new Map(filling.map((one) => [one.place, one]));
  const used = await usedVolumes(
    world,
    filling.map((one) => [one.place, one.used_bytes, one.used_bytes / one.capacity_bytes]),
  );
  return used.flatMap(({ volume, limitMb }): Finding | [] => {
    // Use the volume's present size, since it may have been resized after the agent's forecast.
    const growth = { ...byPlace.get(placeKey(volume.place!))!, capacity_bytes: limitMb * MEGABYTE };
    const sizeMb = Math.ceil((growth.used_bytes + ADVISED_DAYS * growth.bytes_per_day) / MEGABYTE);
    if (sizeMb <= limitMb || !seesVolume(access, volume)) return [];
    return {
      code: 'volume-filling',
      severity: 'warning',
      subject_kind: 'volume',
      subject: volume.name,
      summary: `The volume ${volume.name} will be full ${whenFull(growth)}`,
      evidence: [`it ${describeGrowth(growth)}`, 'its writers are killed when it is full'],
      ...remedyFields([
        option({ kind: 'resize-volume', volume: volume.name, sizeMb }),
        manualOption('Delete files in it.'),
      ]),
      command: `tepui volumes show ${lastShellArgument(volume.name)}`,
    };
  });
}

function daysLeft(one: api.ShortagesFilling): number {
  return (one.capacity_bytes - one.used_bytes) / one.bytes_per_day;
}

function whenFull(one: api.ShortagesFilling): string {
  const days = daysLeft(one);
  return `in about ${days < 2 ? counted(Math.max(1, Math.round(days * 24)), 'hour') : counted(Math.round(days), 'day')}`;
}

function describeGrowth(one: api.ShortagesFilling): string {
  return `has reached ${formatSize(one.used_bytes)} of ${formatSize(one.capacity_bytes)}, and grows by ${formatSize(one.bytes_per_day)} a day`;
}
