import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { RankedQueue } from '../../../../../lib/cluster/master/allocator/ranked-queue.js';

describe('the queue of a role', () => {
  it('stays in order of rank and name while hundreds of items come, go and change (property)', () => {
    const step = fc.record({ which: fc.nat(299), rank: fc.option(fc.nat(20)), inPlace: fc.nat(99) });
    fc.assert(
      fc.property(fc.array(step, { minLength: 500, maxLength: 600 }), (steps) => {
        const queue = new RankedQueue<{ name: string; rank: number }>();
        const items = new Map<number, { name: string; rank: number }>();
        for (const { which, rank, inPlace } of steps) {
          const known = items.get(which);
          if (known !== undefined && rank !== null && inPlace === 50) {
            known.rank = rank;
            queue.sort();
            continue;
          }
          if (known !== undefined) queue.delete(known);
          items.delete(which);
          if (rank === null) continue;
          items.set(which, { name: String(1000 + which), rank });
          queue.add(items.get(which)!);
        }
        const sorted = [...items.values()].sort((a, b) => a.rank - b.rank || a.name.localeCompare(b.name));
        assert.deepEqual([queue.size, queue.chunks.flat()], [sorted.length, sorted]);
      }),
      { numRuns: 20 },
    );
  });
});
