// The names that earlier releases gave to the task supervisor's program and files.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { lockOwner } from '../common/lock.js';
import type { AgentDirectory } from '../common/names.js';
import type { Platform } from '../common/platform/index.js';
import { expiredSupervisorError } from '../tasks/supervisor/protocol.js';

/**
 * The forwarding file through which the agent starts a supervisor, because masters and agents of 0.6.0 recognise tasks only by
 * this path in their supervisor's command line. The supervisor does not need the file once it runs.
 */
export const FORMER_SUPERVISOR_MAIN: string = fileURLToPath(new URL('../holder/main.js', import.meta.url));

/** Renames the journal that the first builds of 0.1.0 wrote. Throws HOST_NOT_READY while their supervisor runs. */
export function renameFormerJournal({ meta, supervisorJournal }: AgentDirectory, platform: Platform): void {
  const owner = lockOwner(path.join(meta, 'holder.lock'), platform);
  if (owner !== undefined) throw expiredSupervisorError(owner.pid);
  const former = path.join(meta, 'holder.log');
  if (fs.existsSync(former) && !fs.existsSync(supervisorJournal)) fs.renameSync(former, supervisorJournal);
}
