import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { freezerOf, type Freezable } from '../../../tasks/isolation/cgroups/freezer.js';

/** The longest pause. It leaves time to thaw within the 5 s that the manual promises. */
export const PAUSE_MS = 4700;

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url));

export type PauseReport =
  { readonly frozenAtWallMs: number; readonly untilMs: number } | { readonly failure: string };

export interface BackupPause {
  /** Why the processes were not frozen, or null. */
  readonly failure: string | null;
  readonly frozenAtWallMs: number;
  /** Returns whether the processes have stayed frozen since `frozenAtWallMs`. */
  holds(): boolean;
  /** Resolves when the processes run again. */
  readonly ended: Promise<void>;
  end(): Promise<void>;
}

/** Returns the host's monotonic time. Unlike `performance.now`, it is the same in all processes. */
export function hostMonotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Freezes containers from a separate process, which thaws them in time even if the agent hangs or dies. */
export async function pauseContainers(targets: readonly Freezable[]): Promise<BackupPause> {
  const child = spawn(process.execPath, [MAIN, ...targets.map((one) => JSON.stringify(one))], {
    env: {},
    stdio: ['pipe', 'pipe', 'ignore'],
    detached: true,
  });
  const ended = once(child, 'close').then(([code]) => {
    if (code !== 0) for (const target of targets) freezerOf(target).thaw();
  });
  const report = await Promise.race([
    once(child.stdout, 'data').then(([data]) => JSON.parse(String(data)) as PauseReport),
    ended.then((): PauseReport => ({
      failure: 'a process did not stop in time, and may be waiting for the disk',
    })),
  ]);
  const end = (): Promise<void> => {
    child.stdin.destroy();
    return ended;
  };
  if ('failure' in report) {
    await end();
    return { failure: report.failure, frozenAtWallMs: Date.now(), holds: () => false, ended, end };
  }
  // Node destroys `stdin` when the child exits, so this also notices the child's death.
  const holds = (): boolean => !child.stdin.destroyed && hostMonotonicMs() < report.untilMs;
  return { failure: null, frozenAtWallMs: report.frozenAtWallMs, holds, ended, end };
}
