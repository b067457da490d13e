import { accountNamed, schedulerOwnerAt } from '../../../protocol/auth/index.js';
import { TepuiError, formatSize, TEAM_SHARES, TeamTally } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { PHASES, RECORD_GROUPS, countIn, namespaceOf, type SchedulerHead } from '../records.js';
import type { CommitDraft } from './draft.js';

const MAX_TASKS = 1_000_000;
/**
 * The bytes that a submission reserves for its attempt and result, which are stored even if the state has reached its
 * budget.
 */
const RESULT_BYTES = 2_048;

interface Usage {
  readonly owner: string;
  readonly stored: number;
  readonly reserved: number;
}

/** Counts how much of the state's memory budget each team's schedulers use and have reserved. Only the leader adds their tasks. */
export class QueueQuota {
  private readonly bySchedulerId: Map<string, Usage> = new Map();
  private readonly storedByOwner: TeamTally = new TeamTally();
  private readonly reservedByOwner: TeamTally = new TeamTally();
  private reserved = 0;

  /** Updates a scheduler's usage from the state, or removes it if `head` is null. */
  update(state: StateMachine, id: string, head: SchedulerHead | null): void {
    const before = this.bySchedulerId.get(id);
    if (before !== undefined) this.count(before, -1);
    this.bySchedulerId.delete(id);
    if (head === null) return;
    const stored = RECORD_GROUPS.reduce((sum, group) => sum + state.store.bytesOf(namespaceOf(id, group)), 0);
    const usage = {
      owner: ownerOf(head),
      stored,
      reserved: RESULT_BYTES * countIn(state, id, ['WAITING', 'RUNNING']),
    };
    this.bySchedulerId.set(id, usage);
    this.count(usage, 1);
  }

  /** Throws unless there is space for one more task. The last task may exceed the space by its own size. */
  checkSpace({ state, head, added }: CommitDraft): void {
    const remedy = 'forget tasks, set a retention for them, or remove schedulers';
    const kept = countIn(state, head.id, PHASES) - countIn(state, head.id, ['EXPIRED']) + added.tasks;
    if (kept >= MAX_TASKS)
      throw new TepuiError(
        'TOO_LARGE',
        `a scheduler keeps at most ${MAX_TASKS} tasks and results; ${remedy}`,
      );
    const wanted = added.bytes + RESULT_BYTES * (added.tasks + 1);
    const { bytes, records, budgetBytes } = state.usage();
    if (budgetBytes === 0)
      throw new TepuiError('GROWTH_REFUSED', 'the masters are low on disk; `tepui status` names them');
    if (bytes + this.reserved + wanted > budgetBytes || records + added.tasks >= state.limits.records) {
      const message = `the masters' state would outgrow its ${formatSize(budgetBytes)}, with the space for the open tasks' results; ${remedy}`;
      throw new TepuiError('GROWTH_REFUSED', message);
    }
    const owner = ownerOf(head);
    // The account has all of the owner's data, except the tasks that were stored before the masters knew accounts.
    const stored = Math.max(state.bytesOfAccount(accountNamed(owner)), this.storedByOwner.of(owner));
    const share = TEAM_SHARES.stateBytes.team * budgetBytes;
    if (stored + this.reservedByOwner.of(owner) + wanted > share) {
      const message = `${owner.replace(':', ' ')} has filled its ${formatSize(share)} of the masters' state; delete znodes, ${remedy}`;
      throw new TepuiError('QUOTA_EXCEEDED', message);
    }
  }

  private count({ owner, stored, reserved }: Usage, sign: 1 | -1): void {
    this.storedByOwner.add(owner, sign * stored);
    this.reservedByOwner.add(owner, sign * reserved);
    this.reserved += sign * reserved;
  }
}

function ownerOf({ path }: SchedulerHead): string {
  return schedulerOwnerAt(path)!;
}
