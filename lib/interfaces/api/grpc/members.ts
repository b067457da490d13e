import { TepuiError, type MemberId } from '../../../base/primitives/index.js';
import { checkFilesOutlive } from '../../../platform/store/index.js';
import { checkSoftwareOutlives } from '../../../platform/uploads/index.js';
import type { MemberChange, Replica } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';

/** Has the leader change who is in the group; resolves when that is committed. */
export function changeMembers(
  replica: Replica,
  request: api.ChangeMembersRequest,
): Promise<api.ChangeMembersReply> {
  return new Promise((resolve, reject) => {
    const change = changeOf(request);
    if (change.kind === 'remove' || change.kind === 'replace') {
      checkSoftwareOutlives(replica, change.member);
      checkFilesOutlive(replica, change.member);
    }
    replica.changeMembers(change, (reply) => {
      if (!reply.ok) return reject(errorOf(reply.code, reply.message, reply.unknown));
      const { revision, voters, learners, upkeep, token, tokenExpiresMs } = reply.answer;
      resolve({
        index: revision,
        voters,
        learners,
        upkeep: {
          promote_after_ms: upkeep.promoteAfterMs,
          remove_dead_after_ms: upkeep.removeDeadAfterMs,
          unstable_losses: upkeep.unstableLosses,
          unstable_window_ms: upkeep.unstableWindowMs,
        },
        token: token ?? '',
        token_expires_ms: tokenExpiresMs,
      });
    });
  });
}

/** For the audit log. */
export function subjectOf(request: api.ChangeMembersRequest): string {
  const change = changeOf(request);
  return 'member' in change ? `${change.kind} ${change.member ?? ''}`.trim() : 'autopilot';
}

function changeOf(request: api.ChangeMembersRequest): MemberChange {
  const { add, replace, set_upkeep: given } = request;
  if (add)
    return {
      kind: 'add',
      member: (add.id as MemberId) || null,
      replaces: (add.replaces as MemberId) || null,
    };
  if (replace) return { kind: 'replace', member: replace.member as MemberId, by: replace.by as MemberId };
  for (const kind of ['remove', 'promote', 'demote'] as const)
    if (request[kind] !== undefined) return { kind, member: request[kind] as MemberId };
  if (given === undefined) return { kind: 'upkeep', policy: null };
  const policy = {
    promoteAfterMs: given.promote_after_ms,
    removeDeadAfterMs: given.remove_dead_after_ms,
    unstableLosses: given.unstable_losses,
    unstableWindowMs: given.unstable_window_ms,
  };
  return { kind: 'upkeep', policy };
}

/** A code that says "surely not done" must not stand for an attempt of which nobody knows what became. */
function errorOf(code: TepuiError['code'], message: string, unknown: boolean): TepuiError {
  const error = new TepuiError(code, message);
  if (!unknown || error.certainty === 'unknown') return error;
  return new TepuiError('OUTCOME_UNKNOWN', message);
}
