import { commit, essentialWrite } from '../../replica/index.js';
import type { ApiParts } from '../api/commit.js';
import type { Write } from '../engine/core.js';
import { NAMESPACE, encodeRecord } from '../engine/records.js';

/** It fails with BAD_VERSION if one of the records changes first. */
export async function commitSetWrites({ replica, view }: ApiParts, writes: readonly Write[]): Promise<void> {
  const encoded = writes.map(({ key, value }) => ({
    namespace: NAMESPACE,
    key,
    expectedVersion: view.world().record(key)?.version ?? 0,
    value: value && encodeRecord(value),
  }));
  if (encoded.length > 0) await commit(replica, essentialWrite(replica, encoded));
}
