// Lets any master transfer the leadership. Only the leader can start a transfer, so the others forward the request.
import { TepuiError, utf8Decode, utf8Encode, type MemberId } from '../../base/primitives/index.js';
import { currentState, type CallReply, type Replica } from '../../consensus/replica/index.js';
import { CALL_METHODS } from './numbers.js';

/** Resolves once `to` leads. If `to` is null, the leader chooses its successor. */
export async function transferLeadership(replica: Replica, to: MemberId | null): Promise<void> {
  const before = replica.leadership();
  const isForwarded = before.kind === 'following';
  const reply = await new Promise<CallReply>((resolve) => {
    const body = utf8Encode(to ?? '');
    if (isForwarded) replica.callLeader(CALL_METHODS.transfer, body, resolve);
    else answerTransfer(replica, body, resolve);
  });
  if (reply.ok && !isForwarded) return;
  if (!reply.ok && !reply.unknown) throw new TepuiError(reply.code, reply.message);
  // A transfer that succeeds deposes the leader, which usually ends the forwarded call without a reply. A linearizable
  // read waits for the next leader.
  await currentState(replica).catch(() => {});
  const { leader, term } = replica.status();
  if (reply.ok || (to === null ? leader !== null && term > before.term : leader === to)) return;
  throw new TepuiError(reply.code, reply.message);
}

export function answerTransfer(replica: Replica, body: Uint8Array, reply: (reply: CallReply) => void): void {
  replica.transferLeadership((utf8Decode(body) as MemberId) || null, (refusal) =>
    reply(
      refusal === null
        ? { ok: true, revision: 0, body: new Uint8Array() }
        : { ok: false, code: refusal.code, message: refusal.message, unknown: false },
    ),
  );
}
