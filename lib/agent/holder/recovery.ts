import type { Logger } from '../../base/index.js';
import { runVariable, sandboxVariable } from '../environment.js';
import type { Platform, TaskMark } from '../platform/index.js';
import { readExitFile } from './exit-file.js';
import type { Journal, JournalTask } from './journal.js';
import type { Outcome } from './port.js';
import { killProcess } from './signals.js';
import { tearDown } from './teardown.js';

const ROUNDS = 100;
const ROUND_MS = 10;

/**
 * What a new holder does about the tasks of the one before it: nobody is left who could learn how they end, so
 * what still runs of them is killed and each gets the outcome that is known, or the reason why none is.
 */
export async function settleFormerTasks(
  journal: Journal,
  platform: Platform,
  logger: Logger,
  pause: (ms: number) => Promise<void>,
): Promise<void> {
  const open = [...journal.tasks.values()].filter(({ outcome }) => outcome === undefined);
  if (open.length === 0) return;
  const killed = await killAll(marksOf(open, platform), platform, pause);
  logger.warn(
    { tasks: open.length, killedProcesses: killed },
    'an earlier task supervisor died while tasks were running',
  );
  await Promise.all(open.map((task) => tearDown(task, logger)));
  const written: Promise<void>[] = [];
  for (const task of open) {
    const outcome = await outcomeOf(task, platform);
    written.push(
      new Promise((resolve, reject) => {
        journal.write({ ...task, outcome }, (error) => (error === null ? resolve() : reject(error)));
      }),
    );
  }
  await Promise.all(written);
}

/**
 * What a holder without a journal does: somebody deleted a damaged one. The agent will report its tasks as failed, and
 * their frameworks start them elsewhere; so whatever was started in one of these sandboxes ends first.
 */
export async function killUnknownTasks(
  sandboxes: readonly string[],
  platform: Platform,
  logger: Logger,
  pause: (ms: number) => Promise<void>,
): Promise<void> {
  const marks = sandboxes.map((sandbox) => ({ leaderIsOurs: false, variable: sandboxVariable(sandbox) }));
  const killed = await killAll(marks, platform, pause);
  if (killed > 0) logger.warn({ killedProcesses: killed }, 'the journal of the running tasks is missing');
}

/** Processes of an earlier boot are gone, whoever has their pids now. */
function marksOf(tasks: readonly JournalTask[], platform: Platform): TaskMark[] {
  return tasks
    .filter(({ bootId }) => bootId === platform.bootId)
    .map(({ run, started, mark }) => ({
      mark,
      ...(started === undefined ? {} : { leader: started }),
      leaderIsOurs: false,
      variable: runVariable(run),
    }));
}

/** Returns how many were signalled. */
async function killAll(
  marks: readonly TaskMark[],
  platform: Platform,
  pause: (ms: number) => Promise<void>,
): Promise<number> {
  if (marks.length === 0) return 0;
  const signalled = new Set<number>();
  for (let round = 0; round < ROUNDS; round++) {
    const left = platform.membersOf(marks);
    if (left.length === 0) break;
    for (const pid of left) {
      signalled.add(pid);
      killProcess(pid, 'SIGKILL');
    }
    await pause(ROUND_MS);
  }
  return signalled.size;
}

async function outcomeOf(task: JournalTask, platform: Platform): Promise<Outcome> {
  const recorded = await readExitFile(task.sandbox, task.run);
  if (recorded !== undefined) return { kind: 'exited', ...recorded };
  if (task.bootId !== platform.bootId) return { kind: 'lost', reason: 'rebooted' };
  return { kind: 'lost', reason: task.started === undefined ? 'start-unknown' : 'holder-died' };
}
