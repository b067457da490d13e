import { lockOwner, agentDirectory } from '../../agent/index.js';
import { thisPlatform } from '../../agent/common/platform/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { readDirectory } from '../../consensus/storage/offline/index.js';
import { livingPid } from '../node/index.js';

/**
 * Throws FOLDER_IN_USE while a master or an agent runs in the directory. Tasks that an agent left running count only if
 * the directory is to be deleted, since otherwise the next agent takes them over.
 */
export async function checkVacant(directory: string, deleting: boolean): Promise<void> {
  const { agentLock, supervisorLock } = agentDirectory(directory);
  const owner = (lock: string) => lockOwner(lock, thisPlatform())?.pid;
  const pid =
    owner(agentLock) ?? (deleting ? owner(supervisorLock) : undefined) ?? (await masterIn(directory));
  if (pid === null) return;
  const message = `${directory} is in use by process ${pid}: stop it, or choose another directory with --dir`;
  throw new TepuiError('FOLDER_IN_USE', message, { fields: { pid } });
}

/** `pid` outlives its master, and the number may be a stranger's by now: the lock of the log decides. */
async function masterIn(directory: string): Promise<number | null> {
  const pid = livingPid(directory);
  if (pid === null) return null;
  try {
    await (await readDirectory(directory)).close();
    return null;
  } catch (error) {
    // CONFIG means that this is not a master's directory. Other failures may come before the lock is tried, so trust
    // the pid.
    return error instanceof TepuiError && error.code === 'CONFIG' ? null : pid;
  }
}
