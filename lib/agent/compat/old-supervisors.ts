// A task supervisor outlives upgrades, so a host may have one of any release. Those of 0.2.0 and later understand every
// order. Those of 0.1.0 would ignore parts of an order, such as `noNewPrivs`, so the agent does not use them.
import fs from 'node:fs';
import { PREVIOUS_RELEASE, TepuiError } from '../../base/primitives/index.js';
import { runToolSync } from '../../base/tools/index.js';
import { lockOwner } from '../common/lock.js';
import { agentDirectory, type AgentDirectory } from '../common/names.js';
import { isAlive, thisPlatform } from '../common/platform/index.js';
import { Journal } from '../tasks/supervisor/journal.js';
import { killGroup, killProcess } from '../tasks/supervisor/signals.js';

/** The name of the task supervisor's files in the first builds of 0.1.0. */
const FORMER_NAME = 'holder';
/** Agents pass this Node flag to their task supervisors from 0.2.0 on, so its absence identifies one of 0.1.0. */
const FLAG_SINCE_0_2 = '--no-opt';

/** The lock files of every task supervisor that can run in an agent's data directory. */
export function supervisorLocks(dataDir: string): string[] {
  return [agentDirectory(dataDir).supervisorLock, agentDirectory(dataDir, FORMER_NAME).supervisorLock];
}

/** Throws HOST_NOT_READY if a task supervisor of 0.1.0 runs tasks in this data directory. Changes nothing. */
export function refuseOldSupervisor(dataDir: string): void {
  for (const pid of oldSupervisorPids(dataDir)) {
    const processes = thisPlatform().liveProcesses();
    if (!processes.some(({ parent }) => parent === pid)) continue;
    throw new TepuiError(
      'HOST_NOT_READY',
      `the task supervisor of ${dataDir} (pid ${pid}) still runs tasks, and is of release 0.1.0, which this release cannot use: ` +
        `with release ${PREVIOUS_RELEASE.version} on this host, move the tasks away with \`tepui agents drain\`, and then upgrade; ` +
        `or stop the supervisor and its tasks with \`kill ${pid}\``,
      { fields: { pid } },
    );
  }
}

/**
 * Kills an idle task supervisor of 0.1.0, and passes its journal on to the next supervisor. Throws HOST_NOT_READY if the
 * old supervisor has tasks. The caller holds the agent's lock, so no task can start meanwhile.
 */
export function replaceOldSupervisor({ root, supervisorJournal }: AgentDirectory): void {
  refuseOldSupervisor(root);
  for (const pid of oldSupervisorPids(root)) killProcess(pid, 'SIGKILL');
  const formerJournal = agentDirectory(root, FORMER_NAME).supervisorJournal;
  if (!fs.existsSync(formerJournal)) return;
  if (fs.existsSync(supervisorJournal)) discardJournal(formerJournal);
  else fs.renameSync(formerJournal, supervisorJournal);
}

/**
 * Kills the tasks in a former supervisor's journal, and deletes it. Releases 0.2.0 to 0.5.0 ran a second supervisor
 * beside the former one, and a running supervisor cannot take over another journal. The agent will report these tasks
 * as failed, so none may keep running.
 */
function discardJournal(file: string): void {
  const journal = new Journal(file);
  for (const { started, bootId } of journal.tasks.values())
    if (started !== undefined && isAlive(thisPlatform(), { ...started, bootId }))
      killGroup(started.pid, 'SIGKILL');
  void journal.close();
  fs.unlinkSync(file);
}

function oldSupervisorPids(dataDir: string): number[] {
  const [current, former] = supervisorLocks(dataDir).map((lock) => lockOwner(lock, thisPlatform())?.pid);
  const isCurrentOld = current !== undefined && argumentsOf(current)?.includes(FLAG_SINCE_0_2) === false;
  return [isCurrentOld ? current : undefined, former].filter((pid) => pid !== undefined);
}

/** Returns a process's command-line arguments, or undefined if it has exited. */
function argumentsOf(pid: number): string[] | undefined {
  try {
    const line =
      process.platform === 'linux'
        ? fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8')
        : runToolSync('ps', ['-ww', '-o', 'args=', '-p', String(pid)]);
    return line === '' ? undefined : line.split(/[\0 ]/);
  } catch {
    return undefined;
  }
}
