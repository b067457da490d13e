import { TepuiError, type Clock, type ErrorCode } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { operatorService } from '../../protocol/wire/index.js';
import type { MasterRequests } from '../connection/requests.js';
import { toChangeMembersReply, type ChangeMembersReply } from './replies.js';
import { changeMembersRequest, type ChangeMembersRequest } from './requests.js';

const { methods } = operatorService;

/** The timeout of one attempt to change the membership. It covers an election and the commit of a few log entries. */
const CHANGE_TIMEOUT_MS = 6000;
const CHANGE_RETRY_MS = 200;

/** The error codes that say nothing about whether an earlier, unanswered attempt took effect. */
const UNDECIDED: ReadonlySet<ErrorCode> = new Set([
  'CHANGE_PENDING',
  'NO_LEADER',
  'UNREACHABLE',
  'SHUTTING_DOWN',
]);

/** Carries out `Operator.changeMembers`. After a lost reply, it repeats the change for `timeoutMs` to learn the outcome. */
export async function changeMembers(
  requests: MasterRequests,
  clock: Clock,
  timeoutMs: number,
  change: ChangeMembersRequest,
): Promise<ChangeMembersReply> {
  const request = changeMembersRequest(change);
  if (change.kind === 'show')
    return toChangeMembersReply(await requests.send(methods.changeMembers, request, true));
  const deadlineAt = clock.monotonicMs() + timeoutMs;
  // Every change is safe to repeat. A master that is being removed may be unable to confirm its own removal, so after
  // a lost reply the retry asks another master.
  for (let lost = false; ;) {
    try {
      const leftMs = Math.max(1, deadlineAt - clock.monotonicMs());
      return toChangeMembersReply(
        await requests.send(methods.changeMembers, request, false, Math.min(leftMs, CHANGE_TIMEOUT_MS)),
      );
    } catch (cause) {
      const error = asTepuiError(cause);
      lost ||= error.certainty === 'unknown';
      if (lost && error.code === 'UNKNOWN_MEMBER' && removesMember(change)) break;
      if (!lost || !(error.certainty === 'unknown' || UNDECIDED.has(error.code))) throw error;
      if (requests.isClosed || clock.monotonicMs() + CHANGE_RETRY_MS >= deadlineAt) {
        throw new TepuiError('OUTCOME_UNKNOWN', error.message, { cause: error });
      }
      await requests.pause(CHANGE_RETRY_MS);
    }
  }
  const now = await changeMembers(requests, clock, timeoutMs, { kind: 'show', value: true });
  // UNKNOWN_MEMBER may also refer to the successor `by`, so check that the replacement really happened.
  if (change.kind === 'replace' && (!now.voters.includes(change.by) || now.voters.includes(change.member))) {
    const message = `the reply was lost, and ${change.by} has not replaced ${change.member}; the voters are ${now.voters.join(', ')}`;
    throw new TepuiError('OUTCOME_UNKNOWN', message);
  }
  return now;
}

function removesMember({ kind }: ChangeMembersRequest): boolean {
  return kind === 'remove' || kind === 'replace';
}
