// What an agent does when its host shuts down. It has no I/O of its own, so the simulators run it too.
import type { Clock, Logger, Timers } from '../../../base/primitives/index.js';

export interface StoppableTask {
  /** The task's place in the order of stopping. Lower ranks stop first. */
  readonly rank: number;
  readonly graceMs: number;
  /** True if the task may write to a volume or a host path while it stops. */
  readonly keepsData?: boolean;
  /** Stops the task, and resolves when it has ended. */
  stop(graceMs: number): Promise<void>;
}

/** The hand-over's I/O. A call may reject or hang: at its deadline its signal is aborted, and the hand-over continues. */
export interface HandOverPorts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly masters: {
    /** Announces the shutdown. Resolves to the names of what the masters are still moving off this host. */
    announce(signal: AbortSignal): Promise<readonly string[]>;
    /** Resolves when the masters know how the tasks ended, or at once without a master. */
    reported(signal: AbortSignal): Promise<void>;
  };
  readonly copies: {
    announce(signal: AbortSignal): Promise<void>;
    /** Sends the volumes' last snapshots to the agents that keep their copies, once the volumes' writers have stopped. */
    seal(signal: AbortSignal): Promise<void>;
    /** Resolves when no other host that is shutting down still needs to send snapshots to this one. */
    stay(signal: AbortSignal): Promise<void>;
  };
  /** Lets no further task start, and returns those that have not ended. */
  closeTasks(): readonly StoppableTask[];
}

/** How long to wait for the masters' answer. An election takes less, so masters that stay silent have no quorum. */
const ANSWER_MS = 3_000;
const POLL_MS = 200;
const REPORT_MS = 1_000;
/** The time allowed from SIGKILL until the task's container is gone. */
const KILL_MS = 2_000;
/** The minimum grace period of a task that writes no volume or host path: `before` or `after` the tasks that do have stopped. */
const LEAST_GRACE_MS = { before: 10_000, after: 1_000 } as const;
/** The deadlines for moving and for stopping tasks, as shares of the timeout. The rest is for the last snapshots. */
const SHARES = { moves: 1 / 4, tasks: 5 / 6 } as const;

export class ShutdownHandOver {
  private readonly ports: HandOverPorts;
  private readonly timeoutMs: number;

  constructor(ports: HandOverPorts, timeoutMs: number) {
    this.ports = ports;
    this.timeoutMs = timeoutMs;
  }

  /** Runs the hand-over, and resolves within the timeout. */
  async run(): Promise<void> {
    const { masters, copies, logger } = this.ports;
    const { timeoutMs, nowMs: startMs } = this;
    const [movesEndMs, endMs] = [startMs + timeoutMs * SHARES.moves, startMs + timeoutMs];
    logger.info({ timeoutMs }, 'the host is shutting down: handing over');
    await Promise.all([
      this.attempt(
        'announce the shutdown to the copies',
        Math.min(startMs + ANSWER_MS, movesEndMs),
        (signal) => copies.announce(signal),
      ),
      this.awaitMoves(movesEndMs),
    ]);
    await this.stopTasks(startMs + timeoutMs * SHARES.tasks);
    await this.attempt('send the last snapshots', endMs, (signal) => copies.seal(signal));
    await Promise.all([
      this.attempt('report the stopped tasks', Math.min(this.nowMs + REPORT_MS, endMs), (signal) =>
        masters.reported(signal),
      ),
      this.attempt('wait for the other stopping hosts', endMs, (signal) => copies.stay(signal)),
    ]);
    logger.info({ tookMs: Math.round(this.nowMs - startMs) }, 'the hand-over is complete');
  }

  private get nowMs(): number {
    return this.ports.clock.monotonicMs();
  }

  private async awaitMoves(endMs: number): Promise<void> {
    const { masters, timers, logger } = this.ports;
    let logged = '';
    for (;;) {
      const awaited = await this.attempt(
        'reach the masters',
        Math.min(this.nowMs + ANSWER_MS, endMs),
        (signal) => masters.announce(signal),
      );
      if (awaited === null || awaited.length === 0) return;
      if (this.nowMs + 2 * POLL_MS >= endMs)
        return logger.warn({ awaited }, 'these have not left the host in time, and stop here');
      if (awaited.join() !== logged) logger.info({ awaited }, 'waiting for these to leave the host');
      logged = awaited.join();
      await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
    }
  }

  private async stopTasks(endMs: number): Promise<void> {
    const tasks = this.ports.closeTasks();
    const ranks = [...new Set(tasks.map(({ rank }) => rank))].sort((a, b) => a - b);
    const waves = ranks.map((rank) => tasks.filter((task) => task.rank === rank));
    this.ports.logger.info({ tasks: tasks.length }, 'stopping the remaining tasks');
    for (const [i, wave] of waves.entries()) {
      const limitMs = firstWaveLimit(Math.max(0, endMs - this.nowMs), waves.slice(i));
      const longestGraceMs = Math.floor(Math.max(limitMs - KILL_MS, limitMs / 2));
      if (wave.some(({ graceMs }) => graceMs > longestGraceMs))
        this.ports.logger.warn(
          { longestGraceMs },
          'shutdownTimeoutMs shortens the grace period of some tasks',
        );
      await this.attempt('stop some tasks', this.nowMs + limitMs, () =>
        Promise.all(wave.map((task) => task.stop(Math.min(task.graceMs, longestGraceMs)))),
      );
    }
  }

  /** Runs one step. Resolves with null if the step fails or is not done by `endMs`. */
  private async attempt<T>(
    what: string,
    endMs: number,
    step: (signal: AbortSignal) => Promise<T>,
  ): Promise<T | null> {
    const { timers, logger } = this.ports;
    const limit = new AbortController();
    const timer = timers.after(Math.max(0, endMs - this.nowMs), () => limit.abort(new Error('timed out')));
    try {
      return await new Promise<T>((resolve, reject) => {
        limit.signal.addEventListener('abort', () => reject(limit.signal.reason as Error));
        step(limit.signal).then(resolve, reject);
      });
    } catch (error) {
      logger.warn({ why: (error as Error).message }, `the hand-over could not ${what}, and goes on`);
      return null;
    } finally {
      timer.cancel();
    }
  }
}

/**
 * Returns how much of `totalMs` the first wave may take. A wave is the tasks of one rank, and the grace periods of tasks
 * with data have priority. Later waves also get the time that earlier ones leave unused.
 */
function firstWaveLimit(totalMs: number, waves: readonly (readonly StoppableTask[])[]): number {
  const needMs = (wave: readonly StoppableTask[], capMs: number): number =>
    KILL_MS +
    Math.max(...wave.map(({ graceMs, keepsData }) => (keepsData ? graceMs : Math.min(graceMs, capMs))));
  const lastWithData = waves.findLastIndex((wave) => wave.some(({ keepsData }) => keepsData));
  const leastMs = waves.map((wave, i) => needMs(wave, LEAST_GRACE_MS[i > lastWithData ? 'after' : 'before']));
  const spareMs = totalMs - leastMs.reduce((sum, ms) => sum + ms);
  if (spareMs <= 0) return firstShare(totalMs, leastMs);
  return (
    leastMs[0]! +
    firstShare(
      spareMs,
      waves.map((wave, i) => needMs(wave, Infinity) - leastMs[i]!),
    )
  );
}

/** Splits `totalMs` among waves that need `needsMs`, and returns the first one's part. A shortage is shared max-min fairly. */
function firstShare(totalMs: number, needsMs: readonly number[]): number {
  const ascending = needsMs.toSorted((a, b) => a - b);
  let leftMs = totalMs;
  for (const [i, needMs] of ascending.entries()) {
    const shareMs = leftMs / (ascending.length - i);
    if (needMs > shareMs) return Math.min(needsMs[0]!, shareMs);
    leftMs -= needMs;
  }
  return needsMs[0]! + leftMs;
}
