import assert from 'node:assert/strict';
import { Compaction } from '../../../../../lib/consensus/replica/apply/compaction.js';
import { REPLICA_LIMITS } from '../../../../../lib/consensus/replica/index.js';
import { appendTerm, group, logOf, openFormed, settle } from '../../storage/helpers.js';
import { MemoryDisk } from '../../../../support/storage/memory-disk.js';

describe('the log below the last state flush', () => {
  it('is dropped by one compaction at a time, however many flushes are written meanwhile', async () => {
    const log = logOf(await openFormed(new MemoryDisk()));
    await appendTerm(log, 1, 1_000);
    const faults: unknown[] = [];
    const compaction = new Compaction({
      limits: { ...REPLICA_LIMITS, logTailEntries: 8 },
      log,
      appliedBytes: () => 0,
      pinned: () => null,
      heldByAll: () => 0,
      configurationAt: () => group,
      fatal: (error) => faults.push(error),
    });
    const flush = (index: number): void => {
      compaction.flushBegins(index);
      const meta = { index, term: 1, revision: index, configuration: group, digest: '00' };
      compaction.covered({ ...meta, chain: new Uint8Array(16) });
    };
    // As while a log is deleted that was kept for a transfer, on a slow disk.
    for (let index = 10; index <= 990; index += 10) flush(index);
    while (log.base().index === 0 && faults.length === 0) await settle();
    await settle();
    assert.deepEqual(faults, []);
    flush(1_000);
    while (log.base().index < 992) await settle();
    assert.equal(log.firstIndex(), 993);
  });
});
