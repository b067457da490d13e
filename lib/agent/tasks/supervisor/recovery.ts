import type { Logger } from '../../../base/primitives/index.js';
import { runVariable, sandboxVariable } from '../../common/environment.js';
import { identityOf, isAlive, type Platform, type TaskMark } from '../../common/platform/index.js';
import { readExitFile } from './exit-file.js';
import type { Journal, JournalTask, LeaderProcess } from './journal.js';
import { closeOutput } from './output.js';
import type { ProcessOutcome } from './port.js';
import { killProcess } from './signals.js';
import { tearDown } from './teardown.js';

const ROUNDS = 100;
const ROUND_MS = 10;

/**
 * Recovers the tasks of the previous supervisor. A task whose first process still runs is left without an outcome, to be
 * adopted. The remaining processes of the other tasks are killed, and each such task gets its known outcome, or the
 * reason why none is known.
 */
export async function settleFormerTasks(
  journal: Journal,
  platform: Platform,
  logger: Logger,
  pause: (ms: number) => Promise<void>,
): Promise<void> {
  const unended = [...journal.tasks.values()].filter(({ outcome }) => outcome === undefined);
  if (unended.length === 0) return;
  const open: JournalTask[] = [];
  for (const task of unended) {
    const started = liveLeaderOf(task, platform);
    if (started === undefined) open.push(task);
    else if (task.started === undefined) journal.write({ ...task, started }, () => {});
  }
  const killed = await killAll(marksOf(open, platform), platform, pause);
  logger.warn(
    { adopted: unended.length - open.length, ended: open.length, killedProcesses: killed },
    'an earlier task supervisor died while tasks were running',
  );
  await Promise.all(open.map((task) => tearDown(task, logger)));
  const written: Promise<void>[] = [];
  for (const task of open) {
    if (task.piping !== undefined) closeOutput(task.piping);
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
 * Kills all processes that were started in these sandboxes, for a supervisor whose journal is missing. The agent will
 * report their tasks as failed, and frameworks will start them elsewhere, so none may keep running.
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

function liveLeaderOf(task: JournalTask, platform: Platform): LeaderProcess | undefined {
  const { started, bootId } = task;
  if (started !== undefined) return isAlive(platform, { ...started, bootId }) ? started : undefined;
  // The task may run although its start is not recorded, since the supervisor reports a start before it is durable.
  const members = new Set(platform.membersOf(marksOf([task], platform)));
  const [oldest] = platform
    .liveProcesses()
    .filter(({ pid, parent, group }) => members.has(pid) && pid === group && !members.has(parent))
    .flatMap(({ pid }) => identityOf(platform, pid) ?? [])
    .sort((a, b) => Number(a.startTime) - Number(b.startTime));
  return oldest && { pid: oldest.pid, startTime: oldest.startTime, guessed: true };
}

/** Returns what identifies the processes of the tasks of this boot. Those of an earlier boot are gone, and their pids reused. */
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

/** Kills all processes with these marks, and returns how many were signalled. */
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

async function outcomeOf(task: JournalTask, platform: Platform): Promise<ProcessOutcome> {
  const recorded = await readExitFile(task.sandbox, task.run);
  if (recorded !== undefined) return { kind: 'exited', ...recorded };
  if (task.bootId !== platform.bootId) return { kind: 'lost', reason: 'rebooted' };
  return { kind: 'lost', reason: task.started === undefined ? 'start-unknown' : 'holder-died' };
}
