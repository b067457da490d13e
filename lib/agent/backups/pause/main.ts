// Freezes the cgroups in its arguments until its input ends, or the time is up. It prints one `PauseReport`.
import { setTimeout as delay } from 'node:timers/promises';
import { freezerOf } from '../../isolation/cgroups/freezer.js';
import { protectFromOomKiller } from '../../platform/oom-score.js';
import { PAUSE_MS, hostMonotonicMs, type PauseReport } from './pause.js';

const POLL_MS = 2;

function report(message: PauseReport): void {
  process.stdout.write(JSON.stringify(message));
}

async function freezeAll(cgroups: readonly string[]): Promise<void> {
  const freezers = cgroups.map(freezerOf);
  if (!freezers.every((one) => one !== null)) throw new Error('the kernel has no cgroup freezer');
  process.on('exit', () => {
    for (const one of freezers) one.thaw();
  });
  const untilMs = hostMonotonicMs() + PAUSE_MS;
  const endIfDue = (): void => void (hostMonotonicMs() >= untilMs && process.exit());
  setInterval(endIfDue, 10 * POLL_MS);
  do {
    for (const one of freezers) one.freeze();
    await delay(POLL_MS);
  } while (!freezers.every((one) => one.isFrozen()));
  report({ frozenAtWallMs: Date.now(), untilMs });
}

protectFromOomKiller();
// The agent relies on the pause until the reported time, so these signals must neither end it early nor skip the thaw.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => {});
process.stdin.on('close', () => process.exit()).resume();
await freezeAll(process.argv.slice(2)).catch((error: Error) => report({ failure: error.message }));
