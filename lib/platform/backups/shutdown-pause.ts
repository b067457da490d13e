// Delays the leader's own restic runs while a host shuts down. restic has the master's CPU weight, so it would slow the
// agent and the tasks that take over.
import type { Clock } from '../../base/primitives/index.js';
import type { EngineAgent } from '../orchestrator/engine/index.js';
import type { BackupItem } from '../orchestrator/volumes/index.js';

const PAUSES = {
  /** The pause after an election: a leader transfers its leadership just before its agent announces the shutdown. */
  afterElectionMs: 5_000,
  afterShutdownMs: 45_000,
  /** The longest total wait, so that hosts that reboot one after another do not keep the state from being saved. */
  longestMs: 5 * 60_000,
} as const;

/** Returns whether a run may be delayed: it is the state's backup or maintenance, and no user has requested it. */
export function mayBeDelayed({ kind, history }: Pick<BackupItem, 'kind' | 'history'>): boolean {
  return kind !== 'volume' && (history?.requested ?? history?.running?.requested) !== true;
}

export class ShutdownPause {
  private readonly clock: Clock;
  /** The term in which this master leads, and since when. All times here are on the monotonic clock. */
  private led: { readonly term: number; readonly sinceMs: number } | undefined;
  private waitingSinceMs: number | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  noteLeading(term: number): void {
    if (this.led?.term !== term) this.led = { term, sinceMs: this.clock.monotonicMs() };
  }

  /** Returns how long a due run must still wait. */
  remainingMs(agents: readonly Pick<EngineAgent, 'shutdown'>[]): number {
    const [nowMs, wallMs] = [this.clock.monotonicMs(), this.clock.wallMs()];
    const pauseMs = agents.reduce(
      (most, { shutdown }) =>
        Math.max(most, (shutdown?.sinceMs ?? -Infinity) + PAUSES.afterShutdownMs - wallMs),
      Math.max(0, (this.led?.sinceMs ?? -Infinity) + PAUSES.afterElectionMs - nowMs),
    );
    if (pauseMs === 0) return 0;
    this.waitingSinceMs ??= nowMs;
    return Math.max(0, Math.min(pauseMs, this.waitingSinceMs + PAUSES.longestMs - nowMs));
  }

  noteNothingDue(): void {
    this.waitingSinceMs = undefined;
  }
}
