import type { ByteReader } from '../../../base/primitives/index.js';
import { ObjectTable } from '../store/object-table.js';
import type { Digest } from '../store/digest.js';
import { RowSet } from '../store/row-set.js';
import { TextIndex } from '../store/text-index.js';
import type { AclEntry } from './types.js';

export const PERMISSION = { read: 1, write: 2, create: 4, delete: 8, admin: 16, all: 31 } as const;

/** ZooKeeper's OPEN_ACL_UNSAFE, which allows everyone everything. It has no record in the `AclTable`. */
export const OPEN_ACL: readonly AclEntry[] = [{ permissions: PERMISSION.all, scheme: 'world', id: 'anyone' }];

/** The ACL number that stands for `OPEN_ACL`. */
export const OPEN_ACL_NUMBER = 0;

interface Interned {
  readonly number: number;
  readonly acl: readonly AclEntry[];
}

/** The bytes that an ACL's record counts against the memory budget, in addition to its key and value. */
const ACL_FIXED_BYTES = 96;
/** The estimated heap memory of one ACL, and of each of its entries, in addition to the record and the ACL's text. */
const LIST_HEAP_BYTES = 600;
const ENTRY_HEAP_BYTES = 95;

/**
 * ACLs whose text has at least this length are also cached by array identity, because the rollback of a multi can
 * assign one ACL to thousands of znodes.
 */
const LONG_TEXT = 256;

/**
 * Stores each distinct ACL once, under a number. A tree has many znodes but few distinct ACLs, so znodes store only the
 * number. An ACL is deleted when no znode uses it. A new ACL gets the lowest free number, which depends only on the
 * records and so is the same on every master.
 */
export class AclTable {
  readonly table: ObjectTable<Interned>;
  private readonly byText: TextIndex<Interned> = new TextIndex();
  /**
   * Caches long ACLs by array identity. An entry may refer to an ACL that has since been deleted, so `intern` checks
   * it.
   */
  private readonly byArray: WeakMap<readonly AclEntry[], Interned> = new WeakMap();
  private readonly byNumber: Map<number, Interned> = new Map();
  /** The number of znodes that use each ACL. The counts are not stored, but rebuilt at load. */
  private readonly uses: Map<number, number> = new Map();
  private heapByteCount = 0;
  /** Every ACL number below this one is either in use or in `freed`. */
  private nextUnusedNumber = OPEN_ACL_NUMBER + 1;
  private readonly freed: RowSet = new RowSet();

  constructor(number: number, digest: Digest) {
    this.table = new ObjectTable<Interned>({
      number,
      name: 'acls',
      version: 1,
      fixedBytes: ACL_FIXED_BYTES,
      digest,
      codec: {
        write: (w, { number: one, acl }) => {
          w.uint(one).uint(acl.length);
          // Clients may send any 32 bits as permissions, including the sign bit, so write them as unsigned.
          for (const { permissions, scheme, id } of acl)
            w.uint(permissions >>> 0)
              .text(scheme)
              .text(id);
        },
        read: readAclRecord,
        heapBytesOf: ({ acl }) => heapBytesOf(acl, textOf(acl)),
      },
    });
  }

  /** The estimated heap memory of the ACLs, in addition to the bytes that `table` counts. */
  get heapBytes(): number {
    return this.heapByteCount;
  }

  get(number: number): readonly AclEntry[] {
    return number === OPEN_ACL_NUMBER ? OPEN_ACL : this.byNumber.get(number)!.acl;
  }

  /** Adds a reference to the ACL, and returns its number. Stores the ACL if it is new. */
  acquire(acl: readonly AclEntry[]): number {
    if (isOpen(acl)) return OPEN_ACL_NUMBER;
    const known = this.intern(acl);
    this.uses.set(known.number, (this.uses.get(known.number) ?? 0) + 1);
    return known.number;
  }

  /** Removes a reference to the ACL, and deletes the ACL if that was the last reference. */
  release(number: number): void {
    if (number === OPEN_ACL_NUMBER) return;
    const left = this.uses.get(number)! - 1;
    this.uses.set(number, left);
    if (left > 0) return;
    const { acl } = this.byNumber.get(number)!;
    this.uses.delete(number);
    this.byNumber.delete(number);
    if (number < this.nextUnusedNumber) this.freed.add(number);
    const text = textOf(acl);
    this.byText.remove(text);
    this.heapByteCount -= heapBytesOf(acl, text);
    this.table.delete(keyOf(number));
  }

  /** Indexes the loaded ACLs. Must be called before `acquireByNumber` adds the references of the loaded znodes. */
  finishLoad(): void {
    for (const interned of this.table.list()) this.addToIndexes(interned);
  }

  /** Adds a reference to the ACL with this number. Returns false if there is no such ACL. */
  acquireByNumber(number: number): boolean {
    if (number === OPEN_ACL_NUMBER) return true;
    if (!this.byNumber.has(number)) return false;
    this.uses.set(number, (this.uses.get(number) ?? 0) + 1);
    return true;
  }

  private intern(acl: readonly AclEntry[]): Interned {
    const seen = this.byArray.get(acl);
    if (seen !== undefined && this.byNumber.get(seen.number) === seen) return seen;
    const text = textOf(acl);
    const known = this.byText.get(text) ?? this.add(text, acl);
    if (text.length >= LONG_TEXT) this.byArray.set(acl, known);
    return known;
  }

  private add(text: string, acl: readonly AclEntry[]): Interned {
    const number = this.takeLowestFree();
    const interned = { number, acl: acl.map((entry) => ({ ...entry })) };
    this.table.put(keyOf(number), interned);
    this.addToIndexes(interned, text);
    return interned;
  }

  private takeLowestFree(): number {
    if (this.freed.size > 0) return this.freed.takeLowest();
    while (this.byNumber.has(this.nextUnusedNumber)) this.nextUnusedNumber++;
    return this.nextUnusedNumber++;
  }

  private addToIndexes(interned: Interned, text: string = textOf(interned.acl)): void {
    this.byText.add(text, interned);
    this.heapByteCount += heapBytesOf(interned.acl, text);
    this.byNumber.set(interned.number, interned);
  }
}

export function readAclRecord(r: ByteReader): Interned {
  const number = r.uint();
  const acl: AclEntry[] = [];
  for (let left = r.uint(); left > 0; left--) {
    acl.push({ permissions: r.uint() | 0, scheme: r.text(), id: r.text() });
  }
  return { number, acl };
}

function isOpen(acl: readonly AclEntry[]): boolean {
  if (acl === OPEN_ACL) return true;
  const only = acl[0];
  return (
    acl.length === 1 &&
    only !== undefined &&
    only.permissions === PERMISSION.all &&
    only.scheme === 'world' &&
    only.id === 'anyone'
  );
}

function heapBytesOf(acl: readonly AclEntry[], text: string): number {
  return LIST_HEAP_BYTES + ENTRY_HEAP_BYTES * acl.length + text.length;
}

function keyOf(number: number): string {
  return number.toString(16).padStart(8, '0');
}

/**
 * Returns a string that identifies the ACL. Schemes and ids have length prefixes, so different ACLs never give the same
 * string.
 */
function textOf(acl: readonly AclEntry[]): string {
  return acl
    .map(({ permissions, scheme, id }) => `${permissions}:${scheme.length}:${scheme}:${id.length}:${id}`)
    .join(',');
}
