import { TepuiError } from '../../../base/primitives/index.js';
import type { SpecChange } from '../../../client/index.js';
import type { Context } from '../context.js';
import { printable } from '../table.js';

/**
 * Without --manager, a prune reaches all that anybody applied without one. Shows what the dry run would delete, and
 * resolves with it if the user at a terminal agrees. Throws USAGE otherwise.
 */
export async function confirmPrune(context: Context, changes: readonly SpecChange[]): Promise<SpecChange[]> {
  const doomed = changes.filter(({ action }) => action === 'delete');
  if (doomed.length === 0) return [];
  const list = doomed.map(({ kind, name }) => `\n  ${printable(`${kind} ${name}`)}`).join('');
  const shown = `--prune without --manager deletes all that was applied without --manager and is not in these files:${list}\n`;
  const answer = context.json
    ? null
    : context.io.ask?.(`${shown}Delete ${doomed.length === 1 ? 'it' : `these ${doomed.length}`}? Type yes: `);
  if (answer === null || answer === undefined)
    throw new TepuiError(
      'USAGE',
      `${shown}Nothing was applied. Add --manager NAME to prune only this set of files, or --yes to delete all of the above`,
    );
  if (/^y(?:es)?$/i.test((await answer).trim())) return doomed;
  throw new TepuiError('USAGE', 'the deletion was not confirmed, so nothing was changed');
}
