import assert from 'node:assert/strict';
import { ColumnTable } from '../../../../../lib/consensus/state/store/column-table.js';
import { Digest } from '../../../../../lib/consensus/state/store/digest.js';
import { releaseSpareMemory } from '../../../../../lib/consensus/state/store/spare-memory.js';
import { bytes } from '../support/driver.js';

const MIB = 2 ** 20;

class Values {
  readonly table = new ColumnTable({ number: 1, name: 't', version: 1, fixedBytes: 0, digest: new Digest() });
  readonly data = this.table.bytesColumn();
  readonly sizes = new Map<string, number>();

  put(key: string, size: number) {
    const row = this.sizes.has(key) ? this.find(key) : this.table.insert(bytes(key), 0, key.length);
    this.data.set(row, Buffer.alloc(size, key));
    this.sizes.set(key, size);
  }

  delete(key: string) {
    this.table.remove(this.find(key));
    this.sizes.delete(key);
  }

  find(key: string) {
    return this.table.find(bytes(key), 0, key.length);
  }

  /** Stores `totalBytes` in values of one size, and deletes all but every `keepEvery`th. */
  storeAndDelete(totalBytes: number, size: number, keepEvery = Infinity) {
    const keys = Array.from({ length: totalBytes / size }, (_, i) => `${size}/${i}`);
    for (const key of keys) this.put(key, size);
    for (const [i, key] of keys.entries()) if ((i + 1) % keepEvery !== 0) this.delete(key);
  }

  /** Overwrites what it is given, as the kernel may. */
  steps() {
    return releaseSpareMemory([this.table], (range) => range.fill(0xff));
  }

  release() {
    Array.from(this.steps());
  }

  assertIntact() {
    for (const [key, size] of this.sizes)
      assert.ok(Buffer.alloc(size, key).equals(this.data.get(this.find(key))), key);
  }

  get heldMib() {
    return this.table.slab.reservedBytes / MIB;
  }
}

describe("A table's spare memory", () => {
  it('is released after values of any size were deleted, and can be used again', () => {
    const values = new Values();
    for (const size of [1_000_000, 100_000, 20_000, 4000]) {
      values.storeAndDelete(20 * MIB, size);
      values.release();
      assert.ok(values.heldMib <= 4, `${values.heldMib} MiB after values of ${size} bytes`);
    }
    values.storeAndDelete(20 * MIB, 4000, 1);
    assert.ok(values.heldMib > 19 && values.heldMib < 22, `${values.heldMib} MiB`);
    values.assertIntact();
  });

  it('is released although a few values and keys remain in every page', () => {
    const values = new Values();
    for (const size of [8000, 4000, 2000]) values.storeAndDelete(20 * MIB, size, 8);
    const longKeys = Array.from({ length: 10_000 }, (_, i) => `${i}`.padEnd(1500, 'k'));
    for (const key of longKeys) values.put(key, 0);
    for (const [i, key] of longKeys.entries()) if (i % 10 !== 0) values.delete(key);
    const { bytes: counted, changedBytes } = values.table;
    values.release();
    assert.ok(values.heldMib < 15, `${values.heldMib} MiB`);
    assert.deepEqual([values.table.bytes, values.table.changedBytes], [counted, changedBytes]);
    values.assertIntact();
  });

  it('is released while records change between the steps', () => {
    const values = new Values();
    values.storeAndDelete(40 * MIB, 4000, 4);
    const keys = [...values.sizes.keys()];
    let steps = 0;
    for (const _ of values.steps()) {
      values.delete(keys.pop()!);
      values.put(keys.pop()!, 3000);
      values.put(`new/${steps++}`, 4000);
    }
    assert.ok(steps > 10, `${steps} steps`);
    assert.ok(values.heldMib < 16, `${values.heldMib} MiB`);
    values.assertIntact();
  });

  it('does not grow while large values are overwritten', () => {
    const values = new Values();
    for (let i = 0; i < 50; i++) values.put('large', MIB);
    assert.ok(values.heldMib < 3, `${values.heldMib} MiB`);
  });

  it('is released in portions after many large values were deleted', () => {
    const { table } = new Values();
    const large = new Uint8Array(MIB);
    const refs = Array.from({ length: 150 }, () => table.slab.store(large, 0, MIB));
    for (const ref of refs) table.slab.release(ref);
    const held = [0, 1].map(() => {
      Array.from(releaseSpareMemory([table], () => {}));
      return table.slab.reservedBytes / MIB;
    });
    assert.deepEqual(held, [22, 0]);
  });
});
