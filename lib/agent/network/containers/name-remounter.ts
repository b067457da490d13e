import fs from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Logger } from '../../../base/primitives/index.js';
import { runTool } from '../../../base/tools/index.js';
import type { BindMount, SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { hostFilesVersion } from './name-files.js';

export interface Remount {
  readonly pid: number;
  readonly mounts: readonly BindMount[];
}

const MAIN = fileURLToPath(new URL('./remount-main.js', import.meta.url));
const LIMIT_MS = 60_000;

/**
 * Restores the mounts on /etc/resolv.conf and /etc/hosts in containers without an image. The kernel drops such a mount
 * when the host replaces the file.
 */
export class NameRemounter implements Isolator {
  private readonly mountsOf: (container: Container) => BindMount[];
  private readonly logger: Logger;
  /** The version of the host's /etc files (`hostFilesVersion`) at each container's last check, or '' if unknown. */
  private readonly covered: WeakMap<Container, string> = new WeakMap();
  private due: Remount[] = [];
  private isBusy = false;

  constructor(mountsOf: NameRemounter['mountsOf'], logger: Logger) {
    this.mountsOf = mountsOf;
    this.logger = logger;
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers)
      if (this.mountsOf(container).length > 0) this.covered.set(container, '');
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    if (this.mountsOf(container).length > 0) this.covered.set(container, hostFilesVersion());
    return order;
  }

  check(container: Container): undefined {
    if (this.isBusy || container.pid === null || !this.covered.has(container)) return;
    const version = hostFilesVersion();
    if (this.covered.get(container) === version) return;
    this.covered.set(container, version);
    const remount = { pid: container.pid, mounts: this.mountsOf(container) };
    if (isIntact(remount)) return;
    // Batch all containers of this round of checks, so that one process remounts them all.
    if (this.due.length === 0) queueMicrotask(() => void this.remount());
    this.due.push(remount);
  }

  private async remount(): Promise<void> {
    const input = JSON.stringify(this.due);
    [this.due, this.isBusy] = [[], true];
    await runTool(process.execPath, [MAIN], { input, timeoutMs: LIMIT_MS }).catch((error: Error) =>
      this.logger.warn({ error: error.message }, "cannot restore a task's resolv.conf; restart the task"),
    );
    this.isBusy = false;
  }
}

/** Returns whether the task still has these mounts. They survive if the host rewrites a file in place, as DHCP may. */
function isIntact({ pid, mounts }: Remount): boolean {
  try {
    // Read only the task's mount table, since paths inside the task could lead anywhere.
    const rows = fs
      .readFileSync(`/proc/${pid}/mountinfo`, 'utf8')
      .split('\n')
      .map((line) => line.split(' '));
    return mounts.every(({ source, target }) => {
      const ending = source.split('/').slice(-2).join('/');
      return rows.findLast(([, , , , point]) => point === target)?.[3]?.endsWith(ending) === true;
    });
  } catch {
    return false;
  }
}
