import { shareOfBudget } from './budget.js';
import { LEVEL_OF, ORCHESTRATOR_ID } from '../../base/primitives/index.js';
import { freeMbOf } from './cluster/low-disk.js';
import type { MemberView } from './cluster/types.js';
import type { PlainCommand } from './command.js';
import { growthEnds } from './compat/refusal-texts.js';
import { recordsGrow } from './records/records.js';
import { refusal } from './refusals/refusal.js';
import { FIRST_LEVEL, grows } from './registry.js';
import type { State } from './state.js';
import { OPEN_ACL } from './tree/acl.js';
import { isContend } from './transactions/operations.js';
import type { TransactionOp } from './transactions/types.js';
import type { Refusal } from './command-context.js';
import { areUnusuallyMany, hasIdentity } from './zookeeper/identities.js';

/**
 * The share of the memory budget, in thousandths, up to which the orchestrator may launch tasks. It is above the
 * default limit for growth, so that the orchestrator can still replace failed tasks.
 */
const REPLACEMENT_SHARE_MILLI = 900;

/** A session stores a stat for each write of a transaction. More stats than this count as growth. */
const FREE_STATS = 4;

/**
 * Returns whether the command adds data to the state. A known agent or framework may always reconnect, and a write may
 * always shrink a record, so neither counts as growth.
 */
export function isGrowth(state: State, command: PlainCommand): boolean {
  switch (command.kind) {
    case 'agent-register':
      return state.agents.get(command.agentId) === null;
    case 'framework-subscribe':
      return state.frameworks.get(command.frameworkId) === null;
    case 'records-write':
      return recordsGrow(state.store, command);
    case 'session-open':
      // Masters of release 0.1.0 count a new session as growth, and all masters must compute the same result.
      return state.cluster.lowestCommandLevel === FIRST_LEVEL && state.sessions.find(command.session) < 0;
    case 'tree-set': {
      const row = state.tree.find(command.path);
      return row >= 0 && command.data.length > state.tree.data.length(row);
    }
    case 'coordination-write':
      return anyGrows(state, command.ops);
    case 'tree-transaction':
      return anyGrows(state, command.ops) || storesManyStats(command.ops);
    case 'with-transaction':
      // The wrapped call is admitted separately.
      return command.transaction !== null && anyGrows(state, command.transaction.ops);
    case 'coordination-authenticate': {
      const known = state.coordination.get(command.session)?.identities;
      if (known === undefined || hasIdentity(known, command.identity)) return false;
      return state.countsAclMemory && areUnusuallyMany([...known, command.identity]);
    }
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the others do not depend on the state
    default:
      return grows(command);
  }
}

function storesManyStats(ops: readonly TransactionOp[]): boolean {
  return (
    ops.length > FREE_STATS &&
    ops.filter(({ op }) => op === 'set' || op === 'set-acl' || op === 'put').length > FREE_STATS
  );
}

function anyGrows(state: State, ops: readonly TransactionOp[]): boolean {
  for (const op of ops) if (opGrows(state, op)) return true;
  return false;
}

export function opGrows({ tree }: State, op: TransactionOp): boolean {
  if ('mode' in op || isContend(op)) return true;
  // Any ACL but the open one needs a record, which can be as large as a request.
  if (op.op === 'set-acl') return op.acl !== OPEN_ACL;
  if (op.op !== 'set' && op.op !== 'put') return false;
  const row = tree.find(op.path);
  return row < 0 ? op.op === 'put' : (op.data?.length ?? 0) > tree.data.length(row);
}

/**
 * Returns why the state may not grow now, or null if it may. The size is computed from the records, not from actual
 * memory use, so that every master decides alike. The limit is a share of the smallest memory budget that any master
 * has reported.
 */
export function growthFault(state: State, command: PlainCommand, commandBytes: number): Refusal | null {
  if (state.cluster.lowestCommandLevel >= LEVEL_OF.lowDisks) {
    if (command.kind === 'records-write' && (command.term !== 0 || command.commandVersion === 2)) return null;
    if (command.kind === 'accept' && command.frameworkId === ORCHESTRATOR_ID)
      return sizeFault(state, commandBytes, REPLACEMENT_SHARE_MILLI);
  }
  const blocking = mastersBlockingGrowth(state);
  if (blocking.length > 0)
    return refusal('lowDisks', ...blocking.flatMap((one) => [one.member, freeMbOf(one)]));
  return sizeFault(state, commandBytes, state.core.limits.growthShareMilli);
}

export function growthBudgetBytes(state: State): number {
  return mastersBlockingGrowth(state).length > 0
    ? 0
    : shareOfBudget(state, state.core.limits.growthShareMilli);
}

/**
 * Returns the masters with a low disk, or none if the other masters are a majority. Masters that an operator holds as
 * learners are not counted.
 */
function mastersBlockingGrowth({ cluster, membership }: State): readonly MemberView[] {
  if (cluster.lowDisks.length === 0) return cluster.lowDisks;
  const votes = ({ node }: MemberView): boolean => membership.mark(node)?.held !== true;
  const low = cluster.lowDisks.filter(votes);
  return 2 * low.length >= cluster.members().filter(votes).length ? low : [];
}

function sizeFault(state: State, commandBytes: number, shareMilli: number): Refusal | null {
  const budget = shareOfBudget(state, shareMilli);
  const bytes = state.bytes();
  if (bytes + commandBytes > budget) {
    if (state.cluster.lowestCommandLevel < LEVEL_OF.lowDisks) return growthEnds(bytes, budget);
    return refusal('stateTooLarge', Math.floor(budget / 2 ** 20));
  }
  const { records } = state.core.limits;
  const count = state.records();
  if (count < records) return null;
  return refusal('tooManyRecords', count, records);
}
