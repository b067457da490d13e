import { killProcess } from '../supervisor/signals.js';
import { thisPlatform, type ProcessIdentity } from '../../common/platform/index.js';

/**
 * Kills a command's descendants, including those that left its process group, as under `timeout` or `su`. Each run that
 * hangs would otherwise leave more. `variable` is a `NAME=value` that only this run has in its environment.
 */
export function killDescendants(leader: ProcessIdentity, variable: string): void {
  for (const pid of thisPlatform().membersOf([{ leader, leaderIsOurs: true, variable }]))
    killProcess(pid, 'SIGKILL');
}
