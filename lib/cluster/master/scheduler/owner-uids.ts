// Finds the uid under which a task of a team or installation runs.
import { LEVEL_OF } from '../../../base/primitives/index.js';
import { DEFAULT_UIDS } from '../../../protocol/auth/index.js';
import type { FrameworkId } from '../../../base/primitives/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import type { AcceptTask } from '../../../consensus/state/index.js';
import { findAuthorizedLaunch } from '../../../protocol/wire/index.js';
import { findUid, uidWrites } from '../access/uids.js';
import type { MasterContext } from '../context.js';

/** The owner has no uid yet. The ACCEPT can be repeated after `assignUid`. */
export class UidMissing extends Error {
  readonly owner: string;

  constructor(owner: string) {
    super(`${owner} has no uid yet`);
    this.owner = owner;
  }
}

/** Returns the owner's uid. Throws UidMissing. */
export function uidForLaunch({ replica, uids = DEFAULT_UIDS }: MasterContext, owner: string): number {
  const uid = findUid(replica.stateMachine, uids, owner);
  if (uid === null) throw new UidMissing(owner);
  return uid;
}

/** Returns whether a framework's task can have the admins' uid. It cannot if it joins an executor that runs as the host's `nobody`. */
export function hasAdminsUser(
  { replica }: MasterContext,
  frameworkId: FrameworkId,
  { agentId, executor }: Pick<AcceptTask, 'agentId' | 'executor'>,
): boolean {
  if (!replica.allKnow(LEVEL_OF.adminsUser)) return false;
  const { executors } = replica.stateMachine;
  const running = executor && executors.get({ agentId, frameworkId, executorId: executor.executorId });
  return running === null || findAuthorizedLaunch(running.spec)?.uid !== undefined;
}

export async function assignUid(
  { replica, uids = DEFAULT_UIDS }: MasterContext,
  owner: string,
): Promise<void> {
  await updateRecords(replica, (stateMachine) => uidWrites(stateMachine, uids, owner));
}
