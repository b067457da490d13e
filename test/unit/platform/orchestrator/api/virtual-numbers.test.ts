import assert from 'node:assert/strict';
import { assignNumbers } from '../../../../../lib/platform/orchestrator/api/virtual-numbers.js';
import type { World } from '../../../../../lib/platform/orchestrator/index.js';

/** The numbers that `names` get in a range of five, beside services that have `taken`. */
function assign(names: readonly string[], after: number, taken: readonly number[], more: object = {}) {
  const world = {
    owners: () => taken.map((number) => `service/${number}`),
    record: (key: string) => ({ value: { virtualNumber: Number(key.split('/')[1]) } }),
  } as World;
  const writes = names.map((name) => ({
    key: `service/${name}`,
    value: { spec: { name, network: name === 'plain' ? 'host' : 'cluster' }, ...more },
  }));
  const numbered = assignNumbers(world, writes, after, 5).writes;
  return numbered.map(({ value }) => (value as { virtualNumber?: number }).virtualNumber);
}

describe('the numbers of virtual addresses', () => {
  it('go on after the last one, although lower ones are free', () => {
    assert.deepEqual(assign(['a', 'plain', 'b'], 2, []), [3, undefined, 4]);
  });

  it('go round, past those in use', () => {
    assert.deepEqual(assign(['a', 'b'], 4, [1, 2]), [5, 3]);
  });

  it('stay with their service, unless the range has become too small', () => {
    assert.deepEqual(assign(['a'], 4, [2], { virtualNumber: 2 }), [2]);
    assert.deepEqual(assign(['a'], 9, [9], { virtualNumber: 9 }), [5]);
  });

  it("go to new subsets, past those of other services' subsets", () => {
    const other = { virtualNumber: 1, subsetNumbers: [['first', 2]] };
    const world = { owners: () => ['service/other'], record: () => ({ value: other }) } as unknown as World;
    const spec = { name: 'db', network: 'cluster', subsets: [{ name: 'new' }, { name: 'old' }] };
    const value = { spec, virtualNumber: 4, subsetNumbers: [['old', 5]] };
    const [write] = assignNumbers(world, [{ key: 'service/db', value }], 5, 5).writes;
    assert.deepEqual(write!.value, { ...value, subsetNumbers: [...value.subsetNumbers, ['new', 3]] });
  });

  it('run out with an error', () => {
    assert.throws(() => assign(['a', 'b'], 1, [1, 2, 3, 4]), /service b: network: all 5 virtual addresses/);
  });
});
