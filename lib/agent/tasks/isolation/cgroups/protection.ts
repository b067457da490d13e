import fs from 'node:fs';
import path from 'node:path';
import type { Logger, TimerHandle, Timers } from '../../../../base/primitives/index.js';
import { readControl, writeControl } from '../../../common/platform/cgroup-files.js';
import { isTasksScope, setScopeProperty } from './systemd.js';

const GATHER_MS = 1000;

/**
 * Sets each parent cgroup's `memory.low` to the sum of its containers' values, since with cgroups v2 it caps theirs. If
 * it got more, the kernel would share the surplus among containers that exceed their requests.
 */
export class MemoryProtection {
  private readonly timers: Timers;
  private readonly logger: Logger;
  private readonly due: Set<string> = new Set();
  private readonly warned: Set<string> = new Set();
  private timer: TimerHandle | null = null;
  private closed = false;

  constructor(timers: Timers, logger: Logger) {
    this.timers = timers;
    this.logger = logger;
  }

  /** Schedules an update of the parent's `memory.low`. Call it when a container's cgroup was created, changed or removed. */
  changed(cgroup: string): void {
    this.due.add(path.dirname(cgroup));
    this.schedule();
  }

  close(): void {
    this.closed = true;
    this.timer?.cancel();
  }

  private schedule(): void {
    if (this.due.size > 0 && !this.closed)
      this.timer ??= this.timers.after(GATHER_MS, () => void this.apply());
  }

  private async apply(): Promise<void> {
    for (const parent of Array.from(this.due)) {
      this.due.delete(parent);
      try {
        await protect(parent);
      } catch (error) {
        if (!this.warned.has(parent))
          this.logger.warn(
            { parent, cause: String(error) },
            'cannot protect the memory that tasks requested',
          );
        this.warned.add(parent);
      }
    }
    this.timer = null;
    this.schedule();
  }
}

/** Sets the parent's `memory.low`. The sum is read from the cgroups, since several agents may share a parent. */
async function protect(parent: string): Promise<void> {
  const containers = fs.readdirSync(parent).filter((name) => name.startsWith('tepui-'));
  const bytes = containers.reduce(
    (sum, name) => sum + (Number(readControl(path.join(parent, name), 'memory.low')) || 0),
    0,
  );
  if (readControl(parent, 'memory.low') === String(bytes)) return;
  if (isTasksScope(parent)) await setScopeProperty(parent, `MemoryLow=${bytes}`);
  else writeControl(parent, 'memory.low', String(bytes));
}
