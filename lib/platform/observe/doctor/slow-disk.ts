import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import { formatDuration, shellWord } from '../../../base/primitives/index.js';
import { describeHungWrite } from '../../../consensus/replica/index.js';
import { counted } from '../words.js';
import type { Finding } from './finding.js';
import type { ObservedMaster } from '../source.js';

const SLOW_MS = 50;
/**
 * How many recent log writes are needed to call the disk slow. Between `least` and `sure`, a probe must confirm it, because
 * an idle master writes little, and its first writes compete with its start.
 */
const WRITES = { least: 3, sure: 32 } as const;
const PROBES = 3;
/** Past stalls are reported if they add up to this much in five minutes. A write that hangs this long is critical. */
const STALLED_MS = 10_000;

export function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.floor((sorted.length - 1) * share)] ?? 0;
}

/** Reports a slow or hanging disk of this master. `syncs` has the durations of recent log writes, in ascending order. */
export async function slowDiskFindings(source: ObservedMaster, syncs: readonly number[]): Promise<Finding[]> {
  const { replica, timing, host } = source;
  const median = quantile(syncs, 0.5);
  const { diskStalls, interruptions } = replica.status();
  const { diskHandOvers } = interruptions;
  const hung = describeHungWrite(diskStalls);
  const hasStalled = diskStalls.recentMs - diskStalls.hungMs >= STALLED_MS;
  // With few writes, confirm by a probe, unless a write is hanging: the probe would then only block another thread.
  const isSlow =
    syncs.length >= WRITES.sure
      ? median > SLOW_MS || quantile(syncs, 0.9) > timing.electionMs
      : syncs.length >= WRITES.least && median > SLOW_MS && (hung !== null || (await isSlowNow(source)));
  if (!isSlow && !hasStalled && hung === null) return [];
  return [
    {
      code: 'slow-disk',
      severity:
        (isSlow && median > timing.electionMs) || diskStalls.hungMs >= STALLED_MS ? 'critical' : 'warning',
      subject_kind: 'master',
      subject: replica.memberId,
      summary: `The disk of master ${replica.memberId} ${hung === null ? 'is slow' : 'hangs'}`,
      evidence: [
        ...(hung === null ? [] : [hung]),
        ...(isSlow
          ? [
              `of its last ${counted(syncs.length, 'synced write')}, half took ${formatDuration(median)} or more, and the slowest ${formatDuration(syncs.at(-1)!)}`,
            ]
          : []),
        ...(hasStalled
          ? [`its writes of the last five minutes hung for ${formatDuration(diskStalls.recentMs)} in all`]
          : []),
        ...(diskHandOvers === 0 ? [] : [`it gave up leadership ${counted(diskHandOvers, 'time')} for that`]),
      ],
      remedy:
        hung === null
          ? 'Give the data directory an SSD that no task uses; see docs/operations/incidents.md#slow-leader.'
          : 'Check the storage of that host; see docs/operations/incidents.md#hung-disks.',
      command:
        hung !== null
          ? 'dmesg | tail'
          : `dd if=/dev/zero of=${shellWord(`${host.dataDir}/sync-test`)} bs=4k count=100 oflag=dsync`,
    },
  ];
}

/** The running probe. Concurrent runs of the doctor share it, since a probe takes a thread that the Raft log needs too. */
let probing: Promise<boolean> | null = null;

/** Resolves with whether each of a few synced test writes is slow. A probe that fails or does not end in time counts as slow. */
function isSlowNow(source: ObservedMaster): Promise<boolean> {
  probing ??= probe(source)
    .catch(() => true)
    .finally(() => (probing = null));
  return Promise.race([
    probing,
    new Promise<boolean>((resolve) => source.timers.after(2 * PROBES * SLOW_MS, () => resolve(true))),
  ]);
}

async function probe({ host, clock }: ObservedMaster): Promise<boolean> {
  const name = path.join(host.dataDir, 'sync-test');
  const file = await open(name, 'w');
  try {
    for (let n = 0; n < PROBES; n++) {
      await file.write('a probe of `tepui doctor`\n');
      const beganMs = clock.monotonicMs();
      await file.datasync();
      if (clock.monotonicMs() - beganMs <= SLOW_MS) return false;
    }
    return true;
  } finally {
    await file.close();
    await rm(name, { force: true });
  }
}
