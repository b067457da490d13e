// A process that starts before its disk is mounted finds an empty directory, and would begin as a new master or agent.
import fs from 'node:fs';
import { uptime } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  absentMounts,
  followLinks,
  isOnMount,
  mountPoints,
  readLines,
  type ExpectedMount,
} from '../../../agent/control/settings/index.js';
import { isPathWithin } from '../../../base/primitives/index.js';
import type { AgentConfig } from './agent-config.js';
import type { MasterConfig } from './master-config.js';

/** Beside a configuration file in /etc, it lists the mounts of the last start. So mounts that a script makes are known too. */
export const MOUNTS_SUFFIX = '.mounts';
const POLL_MS = 250;

type Directories = Pick<MasterConfig, 'dataDir' | 'keysDir'> & Pick<AgentConfig, 'disks' | 'tls'>;

/** Has no time limit, and says once what it waits for. */
export async function waitForDisks(
  config: Directories,
  configFile: string | undefined,
  warn: (text: string) => void,
): Promise<void> {
  const memo = configFile?.startsWith('/etc/') ? configFile + MOUNTS_SUFFIX : null;
  for (let shown: string[] = []; ; await pause(POLL_MS)) {
    const awaited = awaitedMounts(config, absentMounts(), memo);
    if (awaited.length === 0) break;
    for (const { point, origin } of awaited.filter((one) => !shown.includes(one.point)))
      warn(
        `tepui: waiting until ${point} is mounted. If that disk is gone for good, remove its entry: ${origin}\n`,
      );
    shown = awaited.map(({ point }) => point);
  }
  if (memo !== null) rememberMounts(directoriesOf(config), memo);
}

export function awaitedMounts(
  config: Directories,
  absent: readonly ExpectedMount[],
  memo: string | null,
): ExpectedMount[] {
  const directories = directoriesOf(config);
  const { dataDir } = config;
  const declared = absent
    .filter(
      (mount) =>
        directories.some((one) => isOnMount(one, mount)) ||
        (!mount.isManual && isPathWithin(followLinks(dataDir), mount.point)),
    )
    // The process has already run without that mount, and its tasks need it back after an upgrade.
    .filter((mount) => !(isOnMount(dataDir, mount) && wasUsedSinceBoot(dataDir)));
  if (declared.length > 0 || memo === null) return declared;
  const mounted = mountPoints();
  // A directory with files has been moved off its former disk on purpose.
  return readLines(memo)
    .map((point) => ({ point, origin: memo }))
    .filter(
      (mount) =>
        !mounted.includes(mount.point) && directories.some((one) => isOnMount(one, mount) && isEmpty(one)),
    );
}

function directoriesOf({ dataDir, keysDir, tls, disks = [] }: Directories): string[] {
  return [dataDir, keysDir, tls && path.dirname(tls.key), ...disks.map(({ root }) => root)].filter(
    (one) => one !== undefined,
  );
}

function wasUsedSinceBoot(dataDir: string): boolean {
  const file = path.join(dataDir, 'pid');
  return fs.existsSync(file) && fs.statSync(file).mtimeMs > Date.now() - uptime() * 1000;
}

function isEmpty(directory: string): boolean {
  return !fs.existsSync(directory) || fs.readdirSync(directory).length === 0;
}

function rememberMounts(directories: readonly string[], memo: string): void {
  const real = directories.map(followLinks);
  const points = [...new Set(mountPoints())].filter(
    (point) => point !== '/' && real.some((one) => isPathWithin(point, one)),
  );
  if (points.join('\n') === readLines(memo).join('\n')) return;
  try {
    fs.writeFileSync(memo, points.map((point) => `${point}\n`).join(''), { flush: true });
  } catch {
    // Where /etc is read-only, fstab and the mount units still count.
  }
}
