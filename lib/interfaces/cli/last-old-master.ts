import type { Operator } from '../../client/index.js';
import type { Context } from './context.js';
import { lastOldMaster } from './upgrade-plan.js';
import { askOnTerminal, type ConfirmFlags } from './volumes/confirm.js';

export const LAST_OLD_MASTER_HELP = 'do not ask before the last master of an older release leaves';

/**
 * Call it before a master is removed or replaced. Without the last old master, an upgrade can no longer be rolled back,
 * so a terminal asks, and a script gets a warning.
 */
export async function confirmIfLastOldMaster(
  context: Context<ConfirmFlags>,
  operator: Operator,
  member: string,
): Promise<void> {
  // The change itself reports masters that are unreachable, or that refuse the caller.
  const status = await operator.status().catch(() => null);
  if (status === null || lastOldMaster(status.members) !== member) return;
  const text = `${member} is the last old master: once it has left, only a backup takes the cluster back\n`;
  if (!(await askOnTerminal(context, text)) && !context.json) context.io.err(`warning: ${text}`);
}
