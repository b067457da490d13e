import { HAS_ACCOUNT, hasAccount } from '../store/accounts.js';
import { ByteReader, utf8Decode } from '../../../base/primitives/index.js';
import type { StateRecord } from '../flush.js';
import { TABLE, expectKnownRecord } from '../state.js';
import { readAclRecord } from '../tree/acl.js';
import { DATA_IS_NULL } from '../tree/nodes.js';
import { ownerOf } from '../tree/owner.js';
import type { AclEntry } from '../tree/types.js';
import type { StoredNode } from './imported-tree.js';

// These functions read single records of a state, so that an export needs no memory for the tree. They throw
// NEWER_FORMAT for a record that a newer release wrote.

/** A znode as its record has it. The ACL is a record of its own, except for the open ACL, which has the number 0. */
export interface ZnodeRecord extends Omit<StoredNode, 'acl'> {
  readonly aclNumber: number;
}

/** Returns null for a record that is no znode. The znode's data is a view into the record. */
export function decodeZnodeRecord(record: StateRecord): ZnodeRecord | null {
  if (record.table !== TABLE.tree) return null;
  expectKnownRecord(record);
  // The fields are in the order in which `NodeTable` declares its columns.
  const r = new ByteReader(record.value);
  const version = r.u8() & ~HAS_ACCOUNT;
  const [czxid, mzxid, pzxid, ctimeMs, mtimeMs] = [r.uint(), r.uint(), r.uint(), r.uint(), r.uint()];
  const [dataVersion, creations, aversion, data] = [r.uint() | 0, r.uint() | 0, r.uint() | 0, r.bytes()];
  const [flags, high, low, aclNumber] = version < 2 ? [0, 0, 0, 0] : [r.uint(), r.uint(), r.uint(), r.uint()];
  if (hasAccount(record)) r.u32();
  r.expectEnd('tree');
  return {
    path: utf8Decode(record.key),
    data: flags === DATA_IS_NULL ? null : data,
    aclNumber,
    owner: ownerOf(high, low),
    czxid,
    mzxid,
    pzxid,
    ctimeMs,
    mtimeMs,
    version: dataVersion,
    creations,
    aversion,
  };
}

/** Returns null for a record that is no ACL. */
export function decodeAclRecord(
  record: StateRecord,
): { readonly number: number; readonly acl: readonly AclEntry[] } | null {
  if (record.table !== TABLE.acls) return null;
  expectKnownRecord(record);
  return readAclRecord(new ByteReader(record.value, 1));
}
