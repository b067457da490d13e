// The replicated records of packages' archives. `lib/platform/store` keeps the files.
import { TepuiError } from '../../base/primitives/index.js';
import { SOFTWARE_NAMESPACE } from '../../cluster/master/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import type { StateMachine, RecordWrite } from '../../consensus/state/index.js';
import { ownCodec, type api } from '../../protocol/wire/index.js';

const STORED = ownCodec<api.StoredSoftware>('tepui.v1.StoredSoftware');

export interface SoftwareRecord extends api.StoredSoftware {
  readonly sha256: string;
}

export function listSoftware({ store }: StateMachine): SoftwareRecord[] {
  return store.list(SOFTWARE_NAMESPACE).map(({ key, value }) => ({ ...STORED.decode(value), sha256: key }));
}

export function findSoftware({ store }: StateMachine, sha256: string): api.StoredSoftware | null {
  const record = store.get(SOFTWARE_NAMESPACE, sha256);
  return record && STORED.decode(record.value);
}

export function softwareWrite(
  { store }: StateMachine,
  sha256: string,
  value: api.StoredSoftware | null,
): RecordWrite {
  const expectedVersion = store.get(SOFTWARE_NAMESPACE, sha256)?.version ?? 0;
  return {
    namespace: SOFTWARE_NAMESPACE,
    key: sha256,
    expectedVersion,
    value: value && STORED.encode(value),
  };
}

export function masterIds(replica: Pick<Replica, 'status'>): string[] {
  const { voters = [], learners = [] } = replica.status().group ?? {};
  return [...new Set([...voters, ...learners])];
}

/** Returns the ids of this master and of the masters that it is connected to. */
export function connectedMasterIds(replica: Pick<Replica, 'status' | 'memberId'>): string[] {
  const { members } = replica.status();
  return masterIds(replica).filter(
    (id) => id === replica.memberId || members.some((one) => one.id === id && one.connected),
  );
}

/**
 * Throws if a running master that is to be removed has the only copy of an archive. A master that is down can always be
 * removed.
 */
export function checkSoftwareOutlives(replica: Replica, member: string): void {
  const records = listSoftware(replica.stateMachine).filter(({ holders }) => holders.includes(member));
  if (records.length === 0 || !connectedMasterIds(replica).includes(member)) return;
  const others = masterIds(replica).filter((id) => id !== member);
  if (others.length > 0 && records.some(({ holders }) => !others.some((id) => holders.includes(id))))
    throw new TepuiError(
      'SOFTWARE_MISSING',
      `master ${member} has the only copy of a package's software. Wait until another master has copied it; \`tepui doctor\` shows which masters lack it`,
    );
}
