import { groupBy, type Clock } from '../../../base/primitives/index.js';
import {
  identityOf,
  type Kinship,
  type Platform,
  type ProcessIdentity,
} from '../../common/platform/index.js';

/** The result of a scan of the host's processes is reused for this multiple of the scan's duration. */
const PAUSE_FACTOR = 10;

/**
 * Finds a task's descendants that have left its process group, and so miss signals to it: the children of `timeout`,
 * `setsid` or a shell with job control. It works only while their parents live, so use it before the first signal.
 */
export class Strays {
  private readonly platform: Platform;
  private readonly clock: Clock;
  /** Maps each pid to its child processes, as of the last scan. One scan serves the kills that come together. */
  private children: ReadonlyMap<number, readonly Kinship[]> = new Map();
  private goodUntilMs = -Infinity;

  constructor(platform: Platform, clock: Clock) {
    this.platform = platform;
    this.clock = clock;
  }

  of(leader: number): ProcessIdentity[] {
    if (this.clock.monotonicMs() >= this.goodUntilMs) this.look();
    // Use a set, since a scan is not atomic, and reused pids could form a cycle.
    const family = new Set(this.children.get(leader));
    for (const { pid } of family) for (const child of this.children.get(pid) ?? []) family.add(child);
    return [...family]
      .filter(({ group }) => group !== leader)
      .flatMap(({ pid }) => identityOf(this.platform, pid) ?? []);
  }

  /** Returns the leader's direct children among `strays`, which must come from a call of `of(leader)` just before. */
  childrenAmong(leader: number, strays: readonly ProcessIdentity[]): ProcessIdentity[] {
    return strays.filter((one) => this.children.get(leader)?.some(({ pid }) => pid === one.pid));
  }

  lives({ pid, startTime }: ProcessIdentity): boolean {
    return this.platform.startTime(pid) === startTime;
  }

  private look(): void {
    const startedMs = this.clock.monotonicMs();
    const children = groupBy(this.platform.liveProcesses(), (one) => one.parent);
    this.children = children;
    this.goodUntilMs = startedMs + PAUSE_FACTOR * (this.clock.monotonicMs() - startedMs);
  }
}
