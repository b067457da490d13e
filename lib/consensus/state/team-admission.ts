// Keeps each team within its share of the state. Whatever only deletes or shrinks is always admitted.
import { TEAM_SHARES, type TeamShare } from '../../base/primitives/index.js';
import { opGrows } from './admission.js';
import { recordCountFault, sessionsFault, teamSizeFault } from './budget.js';
import type { Refusal } from './command-context.js';
import type { Command, PlainCommand } from './command.js';
import type { State } from './state.js';
import { isContend } from './transactions/operations.js';
import type { TransactionOp } from './transactions/types.js';

/** A returning framework's description is a little longer than its first, since it has the framework's id. */
const SPEC_SLACK_BYTES = 512;

/** Returns the account of the framework that a command is about, which pays for its tasks and their updates, or 0. */
export function frameworkAccount({ frameworks }: State, command: Command): number {
  let call = command;
  while (call.kind === 'in-session' || call.kind === 'with-transaction') call = call.command;
  return 'frameworkId' in call ? frameworks.table.accountOf(call.frameworkId) : 0;
}

/** Returns why the paying team may not run the command, or null. `grows` is the result of `isGrowth`. */
export function shareFault(
  state: State,
  command: PlainCommand,
  grows: boolean,
  commandBytes: number,
): Refusal | null {
  const { stateBytes, workBytes, records, frameworks } = TEAM_SHARES;
  const { account } = state.payer;
  const fitting = (share: TeamShare): Refusal | null => teamSizeFault(state, account, share, commandBytes);
  switch (command.kind) {
    case 'session-open':
    case 'coordination-open': {
      const table = command.kind === 'session-open' ? state.sessions.sessions : state.coordination.table;
      return (
        recordCountFault(table.accounts.of(account).records, records.team * state.core.limits.sessions) ??
        sessionsFault(state, account)
      );
    }
    case 'framework-subscribe':
    case 'framework-update': {
      const known = state.frameworks.get(command.frameworkId);
      if (known === null)
        return (
          recordCountFault(state.frameworks.table.accounts.of(account).records, frameworks.team) ??
          fitting(workBytes)
        );
      const sizeOf = ({ spec, constraints }: typeof command | typeof known): number =>
        spec.length + (constraints?.length ?? 0);
      return sizeOf(command) > sizeOf(known) + SPEC_SLACK_BYTES ? fitting(workBytes) : null;
    }
    case 'records-write':
      return grows && command.commandVersion !== 2 ? fitting(stateBytes) : null;
    case 'tree-transaction':
    case 'coordination-write': {
      if (!grows) return null;
      // A full team can still take a lock, so that its program can start and delete data.
      const fault = fitting(
        command.ops.every((op) => isLock(op) || !opGrows(state, op)) ? workBytes : stateBytes,
      );
      // Many ZooKeeper clients do not know the error number for quotas.
      return fault && command.kind === 'coordination-write' ? { ...fault, code: 'GROWTH_REFUSED' } : fault;
    }
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the others are launches, or add nothing
    default:
      return grows ? fitting(workBytes) : null;
  }
}

function isLock(op: TransactionOp): boolean {
  return isContend(op) || ('mode' in op && op.mode === 'ephemeral-sequential');
}
