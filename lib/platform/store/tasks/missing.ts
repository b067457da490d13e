// Each master records how many of the tasks' files it lacks. Listing the masters in each file's record would triple the
// commits.
import { TepuiError } from '../../../base/primitives/index.js';
import { FILES_NAMESPACE } from '../../../cluster/master/index.js';
import { updateRecords, type Replica } from '../../../consensus/replica/index.js';
import { ANY_VERSION, type StateMachine } from '../../../consensus/state/index.js';
import { connectedMasterIds, masterIds } from '../../uploads/index.js';

/** In this namespace, the key is a master's id, and the value is its count as decimal text. */
const NAMESPACE = 'missing-files';

/** Returns how many files a master lacks. Infinite for a master that has not yet compared its files with the records. */
function countOf({ store }: StateMachine, id: string): number {
  const record = store.get(NAMESPACE, id);
  return record === null ? Infinity : Number(Buffer.from(record.value).toString());
}

function hasFiles({ store }: StateMachine): boolean {
  return store.keysOf(FILES_NAMESPACE).size > 0;
}

/** Records how many files this master lacks. A higher count needs `mayRaise`, so pending copies cause no commit. */
export async function recordMissingFiles(replica: Replica, count: number, mayRaise: boolean): Promise<void> {
  const recorded = countOf(replica.stateMachine, replica.memberId);
  if (count === recorded || (count > recorded && !mayRaise)) return;
  const value = Buffer.from(String(count));
  await updateRecords(replica, () => [
    { namespace: NAMESPACE, key: replica.memberId, expectedVersion: ANY_VERSION, value },
  ]);
}

/** Returns how many files each connected master has reported as missing. */
export function missingFileCounts(replica: Replica): Map<string, number> {
  const ids = hasFiles(replica.stateMachine) ? connectedMasterIds(replica) : [];
  const counts = ids.map((id) => [id, countOf(replica.stateMachine, id)] as const);
  return new Map(counts.filter(([, count]) => count < Infinity));
}

/**
 * Throws if a running master that is to be removed may have files that all others lack. A master that is down can
 * always be removed.
 */
export function checkFilesOutlive(replica: Replica, member: string): void {
  const { stateMachine } = replica;
  if (!hasFiles(stateMachine) || !connectedMasterIds(replica).includes(member)) return;
  const others = masterIds(replica).filter((id) => id !== member);
  if (others.length > 0 && others.every((id) => countOf(stateMachine, id) > countOf(stateMachine, member)))
    throw new TepuiError(
      'FILE_MISSING',
      `master ${member} may have the only copy of tasks' files. Wait until another master has copied them; \`tepui doctor\` shows which masters lack some`,
    );
}
