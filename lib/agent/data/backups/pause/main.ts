// This program freezes the containers in its arguments until its input ends or the time is up. It prints one
// `PauseReport`.
import { setTimeout as delay } from 'node:timers/promises';
import { freezerOf, type Freezable } from '../../../tasks/isolation/cgroups/freezer.js';
import { protectFromOomKiller } from '../../../common/platform/oom-score.js';
import { PAUSE_MS, hostMonotonicMs, type PauseReport } from './pause.js';
import { raisePriority } from './priority.js';

const POLL_MS = 2;

function report(message: PauseReport): void {
  process.stdout.write(JSON.stringify(message));
}

async function freezeAll(targets: readonly Freezable[]): Promise<void> {
  const freezers = targets.map(freezerOf);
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
raisePriority();
// Ignore these signals. The agent relies on the pause until the reported time, and the thaw must not be skipped.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => {});
process.stdin.on('close', () => process.exit()).resume();
await freezeAll(process.argv.slice(2).map((one) => JSON.parse(one) as Freezable)).catch((error: Error) =>
  report({ failure: error.message }),
);
