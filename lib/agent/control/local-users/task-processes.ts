// Recognises the processes of tasks from outside their agent. Only root sees which sockets another user's process
// holds, so a master under a service account asks its agents. Only an agent that is root runs tasks as other users, so only such agents count.
import fs from 'node:fs';
import path from 'node:path';
import { appendAt } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { LocalSocket } from '../../../base/tools/index.js';
import { agentDirectory, fileName, sandboxOf } from '../../common/names.js';
import { holdsSocket } from '../../common/platform/linux-sockets.js';
import { readStat, type ProcessStat } from '../../common/platform/linux.js';
import type { TaskRef } from '../../common/types.js';

/** Resolves with whether the agent with this data directory belongs to the cluster. */
export type IsOwnAgent = (dataDir: string) => Promise<boolean>;

interface HostProcess extends ProcessStat {
  /** The effective uid. */
  readonly uid: number;
}

/**
 * Matches a task supervisor's command line in every release, and captures the data directory. A user cannot fake it by
 * running a setuid program such as sudo with these arguments, because that program would reject the first one.
 */
const SUPERVISOR =
  /^[^\0]*\0--max-old-space-size=\d+\0(?:--[^\0]+\0)*[^\0]*\/(?:holder|supervisor)\/main\.js\0([^\0]+)\0/;

/**
 * Returns the sockets that are held by a task's process. Such a process descends from the agent or its task supervisor,
 * or is in the session of a descendant. An unrelated process cannot fake either relation.
 */
export async function socketsOfTasks(
  sockets: readonly LocalSocket[],
  isOwnAgent: IsOwnAgent,
): Promise<Set<LocalSocket>> {
  if (sockets.length === 0 || process.platform !== 'linux') return new Set();
  const pids = (await fs.promises.readdir('/proc')).map(Number).filter(Number.isInteger);
  const all = (await mapInSlices(pids, readProcess)).flat();
  const members = familyOf(await findAgentProcesses(all, isOwnAgent), all);
  const held = new Set<LocalSocket>();
  for (const socket of sockets) {
    const candidates = members.filter(({ uid }) => uid === socket.uid);
    await mapInSlices(
      candidates,
      ({ pid }) => held.has(socket) || (holdsSocket(pid, socket) && held.add(socket)),
    );
  }
  return held;
}

function readProcess(pid: number): HostProcess[] {
  const stat = readStat(pid);
  const uid = fs.statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid;
  return stat === undefined || uid === undefined ? [] : [{ ...stat, uid }];
}

/** Returns the task supervisors of the cluster's agents, and those agents, which run checks and `tepui exec` themselves. */
async function findAgentProcesses(
  all: readonly HostProcess[],
  isOwnAgent: IsOwnAgent,
): Promise<HostProcess[]> {
  const found: HostProcess[] = [];
  const ofRoot = all.filter(({ uid }) => uid === 0);
  for (const supervisor of ofRoot.filter(({ pid, session }) => pid === session)) {
    const [, dataDir] = SUPERVISOR.exec(await readText(`/proc/${supervisor.pid}/cmdline`)) ?? [];
    if (dataDir === undefined || !(await isOwnAgent(dataDir))) continue;
    found.push(supervisor);
    const agentPid = Number(await readText(path.join(dataDir, 'pid')));
    // The pid file outlives its agent, so another program may have the pid by now.
    if (/tepui[\0 ](?:join[\0 ])?agent\b/.test(await readText(`/proc/${agentPid}/cmdline`)))
      found.push(...ofRoot.filter(({ pid }) => pid === agentPid));
  }
  return found;
}

function familyOf(ancestors: readonly HostProcess[], all: readonly HostProcess[]): HostProcess[] {
  const followers = new Map<number, HostProcess[]>();
  for (const one of all) {
    for (const pid of [one.parent, one.session]) appendAt(followers, pid, one);
  }
  const family = new Set(ancestors);
  for (const { pid } of family) for (const one of followers.get(pid) ?? []) family.add(one);
  return [...family];
}

/** Resolves with whether one of the tasks has its sandbox in this data directory of an agent. */
export async function hasSandboxIn(
  dataDir: string,
  tasks: readonly (TaskRef & { readonly executorId: string | null })[],
): Promise<boolean> {
  for (const task of tasks) {
    const sandbox = sandboxOf(agentDirectory(dataDir), task);
    if ((await fs.promises.stat(sandbox).catch(() => null)) !== null) return true;
    if (task.executorId === null) continue;
    // The name of an executor's sandbox ends with a revision.
    const start = `${fileName(task.executorId)}@`;
    const names = await fs.promises.readdir(path.dirname(sandbox)).catch((): string[] => []);
    if (names.some((name) => name.startsWith(start))) return true;
  }
  return false;
}

function readText(file: string): Promise<string> {
  return fs.promises.readFile(file, 'utf8').catch(() => '');
}
