import assert from 'node:assert/strict';
import fc from 'fast-check';
import { FitTree, type Needs, type Ranked } from '../../../../lib/platform/schedulers/engine/fit-tree.js';
import { WaitingIndex } from '../../../../lib/platform/schedulers/engine/waiting.js';
import { taskCodec, type StoredTask, type TaskRecord } from '../../../../lib/platform/schedulers/records.js';

function stored(sequence: number, spec: object): StoredTask {
  const id = `t${sequence}`;
  const record = taskCodec.decode(taskCodec.encode({ spec: { id, ...spec }, sequence } as TaskRecord));
  return { id, phase: 'WAITING', version: 1, bytes: 0, record };
}

const within = (cpus: number, mem: number) => (needs: Needs) =>
  needs[0] <= cpus * 1000 && needs[1] <= mem * 1000;

describe('the index of waiting tasks', () => {
  it('gives the task of the highest priority that fits, and of those the oldest', () => {
    const size = fc.integer({ min: 1, max: 6 });
    const task = fc.record({
      priority: fc.integer({ min: -2, max: 2 }),
      cpus: size,
      mem_mb: size,
      role: fc.constantFrom('a', 'b'),
    });
    fc.assert(
      fc.property(
        fc.array(task, { maxLength: 60 }),
        fc.array(fc.tuple(size, size), { maxLength: 60 }),
        (specs, offers) => {
          const index = new WaitingIndex();
          const left = specs.map((spec, i) => stored(i, spec));
          for (const one of left) index.add(one, 0);
          left.sort((a, b) => b.record.spec.priority - a.record.spec.priority);
          for (const [cpus, mem] of offers) {
            const at = left.findIndex(({ record: { spec } }) => spec.cpus <= cpus && spec.mem_mb <= mem);
            const fits = within(cpus, mem);
            assert.equal(index.next(fits, () => fits)?.id, left[at]?.id);
            if (at >= 0) index.delete(left.splice(at, 1)[0]!.id);
          }
        },
      ),
    );
  });

  for (const [what, specOf] of [
    ['priority', (i: number) => ({ cpus: 2, mem_mb: 32, priority: i })],
    ['time limit', (i: number) => ({ cpus: 2, mem_mb: 32, timeout_ms: 1 + i })],
    ['amount of memory', (i: number) => ({ cpus: 2, mem_mb: 32 + i })],
    [
      'group',
      (i: number) => ({
        cpus: 2,
        mem_mb: 32,
        group: `g${i}`,
        constraints: [{ field: 'hostname', operator: 'UNIQUE' }],
      }),
    ],
    [
      'need, of cpus or of memory',
      (i: number) => (i % 2 === 0 ? { cpus: 2, mem_mb: 32 } : { cpus: 0.1, mem_mb: 9000 }),
    ],
  ] as const)
    it(`finds a small task behind 20,000 large ones, each with its own ${what}, in a few steps`, () => {
      const index = new WaitingIndex();
      for (let i = 0; i < 20_000; i++) index.add(stored(i, specOf(i)), 0);
      index.add(stored(20_000, { cpus: 0.5, mem_mb: 32, priority: -1 }), 0);
      let tests = 0;
      const fits = (needs: Needs): boolean => ++tests > 0 && within(1, 1000)(needs);
      assert.equal(index.next(fits, () => fits)?.id, 't20000');
      assert.ok(tests < 200, `${tests} tests`);
    });

  it('stays shallow when tasks arrive in the order of their rank', () => {
    const tree = new FitTree<Ranked>();
    for (let sequence = 0; sequence < 100_000; sequence++)
      tree.add({ priority: 0, sequence, needs: [1, 1, 0, 1] });
    let tests = 0;
    assert.equal(tree.find(() => ++tests > 0)?.sequence, 0);
    assert.ok(tests < 60, `${tests} tests`);
  });
});
