// Reads and writes the lock that lets one host at a time reboot, upgrade or leave. The lock is a znode, which many
// principals may read, so a reboot's details, which name services, are in a separate record.
import { HOST_LOCK } from '../../protocol/auth/index.js';
import { utf8Encode } from '../../base/primitives/index.js';
import { commit, essentialWrite, type Replica } from '../../consensus/replica/index.js';
import { ANY_VERSION, type StateMachine } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { Baseline } from './rules.js';

export const NAMESPACE = 'reboots';
const KEY = 'last';

export interface Reboot {
  readonly host: api.RebootingHost;
  readonly before: Baseline;
  /** Whether the host has already rebooted once while holding the lock, and did not recover. */
  readonly isRepeated: boolean;
}

export interface HostLock {
  readonly holder: string;
  readonly sinceMs: number;
  readonly version: number;
  readonly zxid: number;
  /** The reboot's details. Null for an upgrade or a leave, and until the reboot is granted. */
  readonly reboot: Reboot | null;
}

export function readLock({ tree, store }: StateMachine): HostLock | null {
  const node = tree.get(HOST_LOCK);
  if (node === null) return null;
  const { mtimeMs: sinceMs, mzxid: zxid, version } = node.stat;
  const record = store.get(NAMESPACE, KEY);
  const last =
    record && (JSON.parse(Buffer.from(record.value).toString()) as { zxid: number; reboot: Reboot });
  return {
    holder: Buffer.from(node.data).toString(),
    sinceMs,
    version,
    zxid,
    reboot: last?.zxid === zxid ? last.reboot : null,
  };
}

/** Gives the lock to `holder`. Rejects with NODE_EXISTS, NO_NODE or BAD_VERSION if the lock has changed since `seen`. */
export async function writeLock(replica: Replica, seen: HostLock | null, holder: string): Promise<void> {
  const node = { path: HOST_LOCK, data: utf8Encode(holder) };
  await commit(
    replica,
    seen === null
      ? { kind: 'tree-create', ...node }
      : { kind: 'tree-set', ...node, expectedVersion: seen.version },
  );
}

export async function writeReboot(replica: Replica, { zxid }: HostLock, reboot: Reboot): Promise<void> {
  const value = utf8Encode(JSON.stringify({ zxid, reboot }));
  await commit(
    replica,
    essentialWrite([{ namespace: NAMESPACE, key: KEY, value, expectedVersion: ANY_VERSION }]),
  );
}

/** Releases the lock, unless it has changed since `seen`. */
export async function releaseLock(replica: Replica, seen: HostLock): Promise<void> {
  if (readLock(replica.stateMachine)?.zxid === seen.zxid)
    await commit(replica, { kind: 'tree-delete', path: HOST_LOCK, expectedVersion: seen.version });
}
