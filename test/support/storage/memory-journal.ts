import { assert, compareBytes } from '../../../lib/base/primitives/index.js';
import { EVERYTHING } from '../../../lib/consensus/storage/encoding/keys.js';
import { SortedBytes } from './sorted-bytes.js';
import type { KvOperation } from '../../../lib/consensus/storage/types.js';

const ALL = 1 << 30;

/**
 * Keeps an in-memory database's last batches, and its contents before them. That is enough to reproduce what LevelDB
 * does to synced batches when its files are damaged (lib/consensus/storage/FORMAT.md, "Damage").
 */
export class BatchJournal {
  private readonly limit: number;
  private readonly oldest: SortedBytes;
  /** The batches between `oldest` and `list`. They are applied lazily, since most databases are never damaged. */
  private readonly older: (readonly KvOperation[])[] = [];
  private readonly list: (readonly KvOperation[])[] = [];

  constructor(before: SortedBytes, limit: number) {
    this.oldest = before;
    this.limit = limit;
  }

  get batches(): readonly (readonly KvOperation[])[] {
    return this.list;
  }

  /** Records a batch. The caller must not change `operations` afterwards. */
  record(operations: readonly KvOperation[]): void {
    this.list.push(operations);
    if (this.list.length > this.limit) this.older.push(this.list.shift()!);
  }

  /** Returns the database as if `count` batches, followed by `kept` later ones, had never been written. */
  without(count: number, kept: number): SortedBytes {
    const from = this.list.length - kept - count;
    assert(
      from >= 0 && count >= 0 && kept >= 0,
      () => `${count} batches before the last ${kept}, ${this.list.length} are known`,
    );
    const contents = this.before().copy();
    this.list.forEach((batch, at) => {
      if (at < from || at >= from + count) contents.apply(batch);
    });
    return contents;
  }

  /** Returns the earlier values of the keys that have since been overwritten or deleted in `now`. */
  formerValues(now: SortedBytes): Extract<KvOperation, { readonly type: 'put' }>[] {
    const former: Extract<KvOperation, { readonly type: 'put' }>[] = [];
    const add = (key: Uint8Array, value: Uint8Array): void => {
      const present = now.get(key);
      if (present === undefined || compareBytes(present, value) !== 0)
        former.push({ type: 'put', key, value });
    };
    for (const [key, value] of this.before().read(EVERYTHING, ALL, ALL)) add(key, value);
    for (const batch of this.list)
      for (const operation of batch) if (operation.type === 'put') add(operation.key, operation.value);
    return former;
  }

  private before(): SortedBytes {
    for (const batch of this.older.splice(0)) this.oldest.apply(batch);
    return this.oldest;
  }
}
