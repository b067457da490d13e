// The processes that descend from the commands of rank 0. MPI's daemons detach, so only their environment shows that.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const NAME = 'TEPUI_MPI_SERVER';
const ID = randomBytes(8).toString('hex');
const POLL_MS = 200;
/** They answer SIGTERM by killing their programs. */
const DAEMON = /^(?:orted|prted|hydra_pmi_proxy)$/m;

/** For the environment of each command. */
export const LAUNCHED_MARK: Readonly<Record<string, string>> = { [NAME]: ID };

/** Sends SIGTERM to the programs, and resolves when they have exited. */
export async function stopLaunched(): Promise<void> {
  for (const pid of programs()) {
    try {
      process.kill(pid, 'SIGTERM');
    } catch {
      // It has exited.
    }
  }
  while (programs().length > 0) await sleep(POLL_MS);
}

function programs(): number[] {
  return fs.readdirSync('/proc').map(Number).filter(isProgram);
}

function isProgram(pid: number): boolean {
  try {
    return (
      pid > 0 &&
      fs.readFileSync(`/proc/${pid}/environ`).includes(`${NAME}=${ID}`) &&
      !DAEMON.test(fs.readFileSync(`/proc/${pid}/comm`, 'utf8'))
    );
  } catch {
    // It has exited, or is another user's.
    return false;
  }
}
