// Bounds the memory of replies that clients have yet to read. A process has one heap, so all its listeners share this budget.
import type { ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { Shares, TEAM_SHARES, TepuiError } from '../../base/primitives/index.js';
import { shareNameOf, type Access } from '../auth/index.js';

/** The stream that carries a call's replies. It closes once they are all handed to the kernel, or the client is gone. */
export type ReplyOutlet = ServerHttp2Stream | ServerResponse;

interface Recipient {
  readonly access: Access;
  readonly peer: string;
  readonly outlet?: ReplyOutlet | undefined;
}

/** A reply of up to this size takes less memory than its call, and need not be counted. */
export const SMALL_REPLY_BYTES = 4096;
const TOTAL_BYTES = TEAM_SHARES.unreadReplyMb.total * 2 ** 20;
const TEAM_BYTES = TEAM_SHARES.unreadReplyMb.team * 2 ** 20;

const unread = new Shares<ReplyOutlet>();
const watched = new WeakSet<ReplyOutlet>();

/** Calls `callback` once the call's replies are sent or lost. */
export function whenSent({ outlet }: Pick<Recipient, 'outlet'>, callback: () => void): void {
  if (outlet === undefined || outlet.destroyed) callback();
  else outlet.once('close', callback);
}

/**
 * Throws RATE_LIMITED if a reply of this size must not be made now. Call it only for a call that has changed nothing. A
 * team with no unread replies always gets one, so others cannot shut it out.
 */
export function checkReplyFits(caller: Recipient, bytes: number): void {
  if (bytes <= SMALL_REPLY_BYTES) return;
  const team = teamOf(caller);
  const held = unread.weightOf(team);
  if (held === 0 || (held < TEAM_BYTES && unread.total < TOTAL_BYTES)) return;
  const message = `${team} has yet to read ${Math.ceil(held / 2 ** 20)} MiB of this master's replies; read them, or make fewer calls at once`;
  throw new TepuiError('RATE_LIMITED', message);
}

/**
 * Counts a reply until the returned function is called, or the call's outlet closes. While the budget is exceeded, it closes
 * the connections of the team that is furthest beyond its share.
 */
export function holdReply(caller: Recipient, bytes: number): () => void {
  const { outlet } = caller;
  if (outlet === undefined || outlet.destroyed) return () => {};
  if (!watched.has(outlet)) whenSent(caller, () => unread.delete(outlet));
  watched.add(outlet);
  unread.add(outlet, teamOf(caller), bytes);
  while (unread.total > TOTAL_BYTES) {
    const { weight, oldest } = unread.largest()!;
    if (weight <= TEAM_BYTES) break;
    unread.delete(oldest);
    // Every client recovers from a lost connection, which is not so for a reset stream.
    ('session' in oldest ? oldest.session : oldest)?.destroy();
  }
  return () => unread.subtract(outlet, bytes);
}

function teamOf({ access, peer }: Recipient): string {
  return shareNameOf(access, peer.slice(0, peer.lastIndexOf(':')));
}
