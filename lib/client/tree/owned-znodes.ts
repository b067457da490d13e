// Creates and deletes the znodes of locks and registrations. Such a znode is never left behind under a live znode
// session, where it would stay for ever. If that cannot be ensured, the session is abandoned.
import type { TepuiError, TimerHandle, Timers } from '../../base/primitives/index.js';
import { isRepeatable } from '../connection/refusals.js';
import type { WireOperation } from './operations.js';
import type { TreeWrites } from './writes.js';
import type { ZnodeSession } from './znode-session.js';

const RETRY_MS = 100;

export interface OwnerOfZnodes {
  readonly writes: TreeWrites;
  readonly session: ZnodeSession;
  readonly timers: Timers;
}

/** Gives up the session if the creation of `what` has failed with an unknown outcome. */
export function creationFailed(session: ZnodeSession, what: string, error: TepuiError): void {
  if (error.certainty === 'unknown') session.abandon(`it may own ${what}: ${error.message}`, error);
}

/**
 * Deletes a znode with operations that are safe to repeat. Calls `done` once, when the znode is gone or is left to the
 * end of its session.
 */
export function deleteOwnedZnode(
  { writes, session, timers }: OwnerOfZnodes,
  operations: readonly WireOperation[],
  done: () => void,
): void {
  if (session.error !== null) return done();
  let retry: TimerHandle | null = null;
  const finish = (): void => {
    retry?.cancel();
    stopListening();
    done();
  };
  const stopListening = session.onEnd(finish);
  const attempt = (): void =>
    writes.submit({ operations, owner: session, persists: true, isLock: false }, (error) => {
      if (session.error !== null) return;
      if (error === null || error.code === 'NO_NODE' || error.code === 'FENCED') finish();
      else if (isRepeatable(error) || error.certainty === 'unknown') retry = timers.after(RETRY_MS, attempt);
      else if (error.code !== 'ZNODE_SESSION_LOST')
        session.abandon(`its znode ${operations[0]!.path} could not be deleted: ${error.message}`, error);
    });
  attempt();
}
