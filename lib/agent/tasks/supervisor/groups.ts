import type { Clock } from '../../../base/primitives/index.js';
import type { Platform } from '../../common/platform/index.js';
import { groupExists } from './signals.js';

/** The interval between two scans of all processes of the host. A scan takes milliseconds. */
const LOOK_MS = 500;

/**
 * Tells whether a process group has live members. A group of zombies still exists, and nobody reaps them if the agent
 * is a container's process 1. One scan of the host's processes serves all callers.
 */
export class Groups {
  private readonly platform: Platform;
  private readonly clock: Clock;
  private live: ReadonlySet<number> = new Set();
  private lookedMs = -Infinity;

  constructor(platform: Platform, clock: Clock) {
    this.platform = platform;
    this.clock = clock;
  }

  /** Whether a group has live members. An existing group counts as live if the last scan predates `sinceMs` (monotonic). */
  lives(group: number, sinceMs: number): boolean {
    if (!groupExists(group)) return false;
    const now = this.clock.monotonicMs();
    if (now - this.lookedMs >= LOOK_MS) {
      this.live = new Set(this.platform.liveProcesses().map((one) => one.group));
      this.lookedMs = now;
    }
    return this.lookedMs < sinceMs || this.live.has(group);
  }
}
