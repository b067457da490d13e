// The uids of teams, principals and installations. Their records are never deleted, so no uid is given out twice.
import { createHash } from 'node:crypto';
import type { UidRange } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { ANY_VERSION, type RecordWrite, type StateMachine } from '../../../consensus/state/index.js';

/** `uid/UID` holds the owner's name, and `owner/HASH` holds the owner's present uid. */
export const UID_NAMESPACE = 'uids';

type State = Pick<StateMachine, 'store'>;

function hashOf(owner: string): string {
  return createHash('sha256').update(owner).digest('hex');
}

function read({ store }: State, key: string): string | undefined {
  const record = store.get(UID_NAMESPACE, key);
  return record === null ? undefined : Buffer.from(record.value).toString();
}

function write(key: string, text: string, expectedVersion: number): RecordWrite {
  return { namespace: UID_NAMESPACE, key, expectedVersion, value: Buffer.from(text) };
}

/** Returns the owner's uid, or null if it has none within the range. */
export function findUid(state: State, { first, count }: UidRange, owner: string): number | null {
  const uid = Number(read(state, `owner/${hashOf(owner)}`));
  return uid >= first && uid < first + count && read(state, `uid/${uid}`) === owner ? uid : null;
}

/**
 * Returns the writes that give the owner a uid, unless it has one. The search starts at a hash of the owner's name. So a
 * cluster that is restored from an older backup gives an owner the uid that its files already have, and not the uid of
 * an owner that the backup lacks.
 */
export function uidWrites(state: State, range: UidRange, owner: string): RecordWrite[] {
  if (findUid(state, range, owner) !== null) return [];
  const hash = hashOf(owner);
  const start = parseInt(hash.slice(0, 12), 16);
  for (let i = 0; i < range.count; i++) {
    const uid = range.first + ((start + i) % range.count);
    const present = read(state, `uid/${uid}`);
    if (present !== undefined && present !== owner) continue;
    const key = `owner/${hash}`;
    const assignment = write(key, String(uid), state.store.get(UID_NAMESPACE, key)?.version ?? 0);
    return present === owner ? [assignment] : [assignment, write(`uid/${uid}`, owner, 0)];
  }
  throw new TepuiError(
    'TOO_LARGE',
    `all ${range.count} uids are taken, so ${owner} gets none; raise uids.count in the masters' configuration`,
  );
}

/** Returns the writes that carry the uids of `later`, newer states of the same cluster, into a restored state. */
export function keepUids(restored: State, later: readonly State[]): RecordWrite[] {
  const texts = new Map(
    later.flatMap((state) => state.store.list(UID_NAMESPACE).map(({ key }) => [key, read(state, key)!])),
  );
  return [...texts].flatMap(([key, text]) =>
    read(restored, key) === text ? [] : write(key, text, ANY_VERSION),
  );
}
