import { TepuiError, formatDuration, appendAt } from '../../base/primitives/index.js';
import type { ClusterStatus, Operator } from '../../client/index.js';

/** Nobody answered: UNREACHABLE, with each address and why. */
export function unreachableError({ unanswered }: ClusterStatus): TepuiError {
  const each = unanswered.map(({ address, reason }) => `${address} ${reason}`);
  return new TepuiError('UNREACHABLE', `no master answered: ${each.join('; ')}`);
}

/** A cluster that does not serve is asked once more what is wrong with it, for so long. */
export const DIAGNOSIS_MS = 1000;

/**
 * The same error, explained by the members themselves: "no leader for 4.2 s: 1 of 3 voters reachable (m2; m1 and
 * m3 refused)". Errors of another kind, and ones nobody can explain, are returned as they are.
 */
export async function explained(error: unknown, operator: Operator): Promise<unknown> {
  if (!(error instanceof TepuiError) || error.code !== 'NO_LEADER') return error;
  const status = await operator.status(DIAGNOSIS_MS);
  if (status.members.length === 0) return error;
  return new TepuiError(error.code, describeOutage(error, status), { fields: error.fields, cause: error });
}

/** The client also reports NO_LEADER when the masters were overloaded, or did not answer in time. */
function describeOutage({ message, fields }: TepuiError, status: ClusterStatus): string {
  const { forMs, answers } = fields;
  const since = typeof forMs === 'number' ? ` for ${formatDuration(forMs)}` : '';
  if (status.leader !== null)
    return `the request was not served${since}, although ${status.leader} is the leader now: ${typeof answers === 'string' ? answers : message}`;
  const voters = status.members.filter(({ voter }) => voter);
  const reachesMajority = 2 * voters.filter(({ role }) => role !== 'unreachable').length > voters.length;
  // Masters that this client reaches may not reach each other.
  const theirView =
    reachesMajority && status.trouble !== '' ? ` from here, but a master reports: ${status.trouble}` : '';
  return `no leader${since}: ${describeVoters(status)}${theirView}`;
}

/** "1 of 3 voters reachable (m2; m1 and m3 refused)"; before there are voters, what the group waits for. */
export function describeVoters({ members, unanswered, trouble }: ClusterStatus): string {
  const voters = members.filter(({ voter }) => voter);
  if (voters.length === 0) return trouble;
  const reachable = voters.filter(({ role }) => role !== 'unreachable').map(({ id }) => id as string);
  const byReason = new Map<string, string[]>();
  for (const { id, role, grpc } of voters) {
    if (role !== 'unreachable') continue;
    const reason = unanswered.find(({ address }) => address === grpc)?.reason ?? 'not asked';
    appendAt(byReason, reason, id);
  }
  const parts = [...byReason].map(([reason, ids]) => `${enumerate(ids)} ${reason}`);
  if (reachable.length > 0) parts.unshift(enumerate(reachable));
  return `${reachable.length} of ${voters.length} voters reachable (${parts.join('; ')})`;
}

/** "m1", "m1 and m2", "m1, m2 and m3". */
function enumerate(names: readonly string[]): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
