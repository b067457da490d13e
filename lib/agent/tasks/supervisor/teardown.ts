import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from '../../../base/primitives/index.js';
import { Semaphore, runTool } from '../../../base/tools/index.js';
import { processesIn, removeCgroup, writeControl } from '../../common/platform/cgroup-files.js';
import type { CleanupHook } from './port.js';
import { killProcess } from './signals.js';

/** The cgroups to remove and the clean-up commands to run when a process has exited, or was never started. */
export interface Remains {
  readonly cgroups?: readonly string[];
  readonly afterExit?: readonly CleanupHook[];
}

/** The most rounds of SIGKILL. A process that survives them hangs in the kernel. */
const ROUNDS = 500;
const ROUND_MS = 10;
const hooks = new Semaphore(8);

/** Kills what is in the cgroups, runs the hooks and removes the cgroups. Never rejects, and may be repeated. */
export async function tearDown({ cgroups = [], afterExit = [] }: Remains, logger: Logger): Promise<void> {
  if (afterExit.length > 0) await retry(() => cgroups.map(killMembers).every(Boolean));
  for (const hook of afterExit) await hooks.run(() => runHook(hook, logger));
  const remove = (cgroup: string): boolean =>
    removeCgroup(cgroup) || (killMembers(cgroup) && removeCgroup(cgroup));
  if (!(await retry(() => cgroups.map(remove).every(Boolean))))
    logger.warn({ cgroups }, 'processes of an exited task survive SIGKILL; its cgroups stay');
}

async function retry(attempt: () => boolean): Promise<boolean> {
  for (let round = 0; round < ROUNDS; round++) {
    if (attempt()) return true;
    await pause(ROUND_MS);
  }
  return false;
}

/** Sends SIGKILL to all processes in the cgroup. Returns true if it had none. */
function killMembers(cgroup: string): boolean {
  const members = processesIn(cgroup);
  if (members.length === 0) return true;
  try {
    // Forbid new processes first, or a fork loop could outrun the kills.
    writeControl(cgroup, 'pids.max', '0');
  } catch {
    // With cgroups v1, only one of the hierarchies has this file.
  }
  for (const pid of members) killProcess(pid, 'SIGKILL');
  return false;
}

async function runHook({ file, argv, env, input }: CleanupHook, logger: Logger): Promise<void> {
  await runTool(file, argv.slice(1), { env, cleanEnv: env !== undefined, input }).catch((error: unknown) =>
    logger.warn({ error: String(error) }, 'a clean-up command failed'),
  );
}
