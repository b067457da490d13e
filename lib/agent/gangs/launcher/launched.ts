// Finds and stops the processes that rank 0 has launched in this rank. MPI's daemons detach, so a variable in the
// environment identifies them.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const NAME = 'TEPUI_MPI_SERVER';
const ID = randomBytes(8).toString('hex');
const POLL_MS = 200;
/** Matches the names of MPI's daemons. They get no SIGTERM, because they would react by killing their programs. */
const DAEMON = /^(?:orted|prted|hydra_pmi_proxy)$/m;

/** Added to the environment of each launched command. */
export const LAUNCHED_MARK: Readonly<Record<string, string>> = { [NAME]: ID };

/** Sends SIGTERM to the processes that rank 0 launched here, except MPI's daemons, and resolves when they have exited. */
export async function stopLaunched(): Promise<void> {
  for (const pid of programs()) {
    try {
      process.kill(pid, 'SIGTERM');
    } catch {
      // The process has already exited.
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
    // The process has exited, or belongs to another user.
    return false;
  }
}
