// Promise wrappers for the replica's reads and writes, for callers that are too infrequent for a promise's overhead to
// matter.
import { TepuiError, LEVEL_OF } from '../../base/primitives/index.js';
import {
  encodeWithAccount,
  type StateMachine,
  type PlainCommand,
  type RecordsWrite,
  type RecordWrite,
  type Command,
} from '../state/index.js';
import type { Replica } from './types.js';

/**
 * Makes a linearizable read, and resolves with a state machine that includes everything committed before the call. Use
 * the result before the next `await`.
 */
export async function currentState(replica: Replica): Promise<StateMachine> {
  await new Promise<void>((resolve, reject) => {
    replica.read((refusal) =>
      refusal === null ? resolve() : reject(new TepuiError(refusal.code, refusal.message)),
    );
  });
  return replica.stateMachine;
}

/** Encodes a command whose records the account pays for. Until every master knows accounts, nobody pays. */
export function encodeCharged(replica: Replica, command: Command, account: number): Uint8Array {
  return encodeWithAccount(command, account !== 0 && replica.allKnow(LEVEL_OF.teamAccounts) ? account : 0);
}

/**
 * Proposes a command, and resolves with the revision once this member has applied it. Rejects at once if there is no
 * leader. The proposal would otherwise outlast its client's timeout, and the client could only report an unknown
 * outcome.
 */
export function commit(replica: Replica, command: PlainCommand, account: number = 0): Promise<number> {
  return new Promise((resolve, reject) => {
    if (replica.leadership().kind === 'none') {
      throw new TepuiError('NO_LEADER', replica.status().trouble ?? 'there is no leader');
    }
    replica.propose(encodeCharged(replica, command, account), (outcome) => {
      if (outcome.kind === 'unknown') reject(new TepuiError('OUTCOME_UNKNOWN', outcome.message));
      else if (outcome.kind === 'refused') reject(new TepuiError(outcome.code, outcome.message));
      else if (outcome.result.ok) resolve(outcome.result.revision);
      else reject(new TepuiError(outcome.result.code, outcome.result.message));
    });
  });
}

/**
 * Builds a write of records that is accepted even when disk or memory is low. The caller must bound how much such
 * writes can add to the state.
 */
export function essentialWrite(writes: readonly RecordWrite[]): RecordsWrite {
  return { kind: 'records-write', commandVersion: 2, term: 0, writes };
}

type RecordChange = readonly RecordWrite[] | RecordsWrite;

/** How many times `updateRecords` tries by default, if concurrent updates keep conflicting with it. */
const ATTEMPTS = 10;

/**
 * Commits the writes that `change` derives from the current state. Calls `change` again if one of the records, or the
 * term that the write requires, has changed in the meantime. Pass the caller's `account` if a team can add records this way.
 */
export async function updateRecords(
  replica: Replica,
  change: (stateMachine: StateMachine) => RecordChange | Promise<RecordChange>,
  { attempts = ATTEMPTS, account = 0 }: { readonly attempts?: number; readonly account?: number } = {},
): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const stateMachine = await currentState(replica);
    const wanted = await change(stateMachine);
    const command: RecordsWrite =
      'kind' in wanted ? wanted : { kind: 'records-write', term: 0, writes: wanted };
    if (command.writes.length === 0) return stateMachine.revision;
    try {
      return await commit(replica, command, account);
    } catch (error) {
      const code = error instanceof TepuiError && error.code;
      const isOutdated = code === 'BAD_VERSION' || (code === 'NOT_LEADER' && command.term !== 0);
      if (!isOutdated || attempt === attempts) throw error;
    }
  }
}
