import { TepuiError } from '../../base/primitives/index.js';
import { isRepeatable } from '../connection/refusals.js';
import { LockAttempt, type ContenderRequest } from './lock-attempt.js';
import type { SessionOpener } from './session-opener.js';
import type { ZnodeStream } from './stream.js';
import type { Grant } from './types.js';
import type { ZnodeSession } from './znode-session.js';

/** An option for the SDK's own use: the wait ends with its znode session, because the caller has checks to repeat. */
export const IN_ONE_SESSION: unique symbol = Symbol('in one znode session');

/** Waits for a lock through any outage. Whenever its znode session is lost, it joins the queue again with a new one. */
export async function waitForLock(
  stream: ZnodeStream,
  sessions: SessionOpener,
  request: ContenderRequest,
): Promise<{ readonly grant: Grant; readonly session: ZnodeSession }> {
  const { signal, timeoutMs = Infinity } = request.limits;
  const { clock } = stream.context.world;
  const deadlineAt = clock.monotonicMs() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    const session = sessions.current();
    try {
      return { grant: await new LockAttempt(stream, session, request).acquire(deadlineAt), session };
    } catch (error) {
      const isPassing =
        error instanceof TepuiError && error === session.error && isOutage(error, stream, sessions);
      if (!isPassing || IN_ONE_SESSION in request.limits || clock.monotonicMs() >= deadlineAt) throw error;
    }
  }
}

/** Returns whether a later znode session may not end with this error. */
function isOutage(error: TepuiError, stream: ZnodeStream, sessions: SessionOpener): boolean {
  if (sessions.isClosed) return false;
  // If no master has ever answered, the addresses are more likely wrong.
  if (error.code === 'UNREACHABLE') return stream.hasBeenAnswered || sessions.hasOpened;
  // The alarm behind DIVERGED needs an operator.
  return error.code === 'ZNODE_SESSION_LOST' || (isRepeatable(error) && error.code !== 'DIVERGED');
}
