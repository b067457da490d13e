// Delays a launch until its disks are mounted. A container never sees a mount that comes after its start, so it would
// run on the empty directory of a late disk.
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isPathWithin } from '../../base/primitives/index.js';
import { replaceFile } from '../../cluster/pki/index.js';
import {
  absentMounts,
  diskMountPoints,
  followLinks,
  isOnMount,
  mountPoints,
  readLines,
  type ExpectedMount,
} from '../common/platform/mounts.js';

/** How long after the agent's start launches wait for a disk to be mounted. It is twice systemd's mount timeout. */
const LATE_MOUNTS_MS = 180_000;
const POLL_MS = 500;

/** Checks that the disks above and below a container's host paths are mounted. */
export class HostPathDisks {
  private readonly memo: string;
  private readonly findAbsent: () => readonly ExpectedMount[];
  private readonly agentAgeMs: () => number;

  /** `memo` is a file that lists the mount points used so far. It covers disks that a script or ZFS mounts. */
  constructor(
    memo: string,
    findAbsent: () => readonly ExpectedMount[] = absentMounts,
    agentAgeMs: () => number = () => performance.now(),
  ) {
    this.memo = memo;
    this.findAbsent = findAbsent;
    this.agentAgeMs = agentAgeMs;
  }

  /** Rejects if a disk of these paths is not mounted. In the agent's first minutes, it first waits for the disk. */
  async require(hostPaths: readonly string[], signal: AbortSignal): Promise<void> {
    const isLate = (one: string): boolean => this.missingFor(one).some(({ isManual }) => isManual !== true);
    while (this.agentAgeMs() < LATE_MOUNTS_MS && hostPaths.some(isLate))
      await pause(POLL_MS, undefined, { signal });
    // Skip `/`: monitoring tools mount the host's root, and must keep running when a disk has failed.
    const withData = hostPaths.filter((one) => path.resolve(one) !== '/');
    for (const hostPath of withData) {
      const [missing] = this.missingFor(hostPath);
      if (missing !== undefined)
        throw new Error(
          `the host path ${hostPath} needs the disk at ${missing.point}, which is not mounted yet; mount it, or remove its entry: ${missing.origin}`,
        );
    }
    if (withData.length > 0) this.remember(withData);
  }

  private missingFor(hostPath: string): ExpectedMount[] {
    const declared = this.findAbsent().filter(
      (mount) => isOnMount(hostPath, mount) || (mount.isManual !== true && isBelow(hostPath, mount)),
    );
    const mounted = new Set(mountPoints());
    // Ejecting a removable disk deletes its mount point, so a disk below the path counts only while its mount point
    // exists.
    const remembered = readLines(this.memo)
      .flatMap((point) => (mounted.has(point) ? [] : { point, origin: this.memo }))
      .filter(
        (mount) => isOnMount(hostPath, mount) || (isBelow(hostPath, mount) && fs.existsSync(mount.point)),
      );
    return [...declared, ...remembered];
  }

  private remember(hostPaths: readonly string[]): void {
    const known = readLines(this.memo);
    const added = diskMountPoints().filter(
      (point) =>
        !known.includes(point) &&
        hostPaths.some((one) => isOnMount(one, { point }) || isBelow(one, { point })),
    );
    if (added.length > 0) replaceFile(this.memo, [...known, ...added].map((point) => `${point}\n`).join(''));
  }
}

function isBelow(hostPath: string, { point }: Pick<ExpectedMount, 'point'>): boolean {
  return isPathWithin(followLinks(hostPath), point);
}
