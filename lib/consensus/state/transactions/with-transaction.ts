// Applies a scheduler's call and its transaction as one command, so that the scheduler's records never disagree with
// its tasks.
import { LEVEL_OF } from '../../../base/primitives/index.js';
import { refuseWith, type CommandContext, type Refusal } from '../command-context.js';
import type { UnwrappedCommand, WithTransaction } from '../command.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import { endedTaskFault } from '../tasks/apply.js';
import { stillWaits } from '../tree/fences.js';
import { applyTransactionThen } from './apply.js';
import type { Fence } from './types.js';
import { refusal } from '../refusals/refusal.js';

/** The commands that a scheduler's calls become. None of them touches the tree, or changes anything if it is refused. */
const CALLS: ReadonlySet<UnwrappedCommand['kind']> = new Set([
  'accept',
  'executor-shutdown',
  'framework-revive',
  'framework-subscribe',
  'framework-suppress',
  'framework-teardown',
  'framework-update',
  'operation-acknowledge',
  'records-write',
  'task-acknowledge',
  'task-kill',
]);

/** The refusal for a call whose fence does not hold. */
export function lockLost({ path, token }: Fence): Refusal {
  return refusal('lockLost', path, token);
}

/** `execute` applies the wrapped call. */
export function applyWithTransaction(
  state: State,
  context: CommandContext,
  { fence, transaction, command }: WithTransaction,
  execute: () => CommandResult,
): CommandResult {
  if (!CALLS.has(command.kind)) return refuseWith(context, refusal('notACall', command.kind));
  if (fence !== null && !holds(state, fence)) return refuseWith(context, lockLost(fence));
  if (fence !== null && waits(state, fence))
    return refuseWith(context, refusal('schedulerWaits', fence.path));
  if (transaction === null) return execute();
  const ended = command.kind === 'task-kill' ? endedTaskFault(state, command) : null;
  if (ended !== null) return refuseWith(context, ended);
  return applyTransactionThen(state, context, transaction, execute);
}

function holds({ tree }: State, { path, token }: Fence): boolean {
  const row = tree.find(path);
  return row >= 0 && tree.czxid.get(row) === token;
}

function waits({ tree, cluster }: State, { path }: Fence): boolean {
  return cluster.lowestCommandLevel >= LEVEL_OF.grantedFences && stillWaits(tree, tree.find(path), path);
}
