// Begins a scheduler's removal by setting a flag in its record. The leader does the rest, so the removal survives an
// election.
import { TepuiError } from '../../../base/primitives/index.js';
import { essentialWrite } from '../../../consensus/replica/index.js';
import type { PlainCommand, StateMachine, TransactionOp } from '../../../consensus/state/index.js';
import { schedulerPathOf, type Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { checkZnodeRemoval } from '../compat/list.js';
import { readZnodeScheduler, updateHead } from '../compat/stored.js';
import { checkScheduler, findScheduler, missingScheduler, seesScheduler } from '../directory.js';
import { headWrite, headsNamed } from '../records.js';
import { masterTransaction, holdsLock, withZnodes } from '../znodes.js';

export interface PlannedRemoval {
  readonly czxid: number;
  readonly command: PlainCommand;
}

/** Returns the command that begins a removal, or null if the scheduler no longer exists or its removal has begun. */
export function planRemovalStart(
  state: StateMachine,
  access: Access,
  request: api.RemoveSchedulerRequest,
): PlannedRemoval | null {
  const { name, principal, czxid, fence } = request;
  const named = { name, id: '', ...(principal !== undefined && { principal }) };
  const isMeant = (found: number): boolean => czxid === 0 || found === czxid;
  const head =
    (czxid === 0
      ? undefined
      : headsNamed(state, name).find(
          (one) =>
            one.czxid === czxid &&
            one.principal === (principal ?? one.principal) &&
            seesScheduler(access, one),
        )) ?? findScheduler(state, access, named);
  const fenced = (path: string): TransactionOp[] => {
    if (fence === undefined) return [];
    if (!holdsLock(state.tree, path, fence))
      throw new TepuiError('FENCED', `this replica of scheduler ${name} is not the active one`);
    return [{ op: 'check-czxid', path: fence.contender, czxid: fence.token, version: -1 }];
  };
  if (head !== null) {
    checkScheduler(access, 'framework.teardown', head);
    if (head.removing || !isMeant(head.czxid)) return null;
    const write = essentialWrite([headWrite(state, head.id, { ...head, removing: true })]);
    return { czxid: head.czxid, command: withZnodes(masterTransaction(fenced(head.path)), write) };
  }
  const old = readZnodeScheduler(state.tree, schedulerPathOf(principal ?? access.principal.name, name));
  if (old === null || !checkZnodeRemoval(state, access, old)) {
    if (czxid === 0) throw missingScheduler(state, access, named);
    return null;
  }
  if (old.head.removing || !isMeant(old.stat.czxid)) return null;
  return {
    czxid: old.stat.czxid,
    command: masterTransaction([...updateHead(old, { removing: true }), ...fenced(old.path)]),
  };
}
