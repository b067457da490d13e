import assert from 'node:assert/strict';
import { defaultBudgetMb } from '../../../../lib/programs/node/config/memory.js';
import { masterSchema } from '../../../../lib/programs/node/config/master-schema.js';

const MASTER = { id: 'm1', dataDir: '/data', members: { m1: 'h1:5070' } };

/** The budget of a master whose container has so much memory. */
function budgetWithin(limitMb: number, keys: object = {}): number {
  const real = process.constrainedMemory.bind(process);
  process.constrainedMemory = () => limitMb * 2 ** 20;
  try {
    return masterSchema.parse({ ...MASTER, ...keys }).memoryBudgetMb;
  } finally {
    process.constrainedMemory = real;
  }
}

describe("a master's memory budget", () => {
  it('leaves memory in a small container for the process and a second state', () => {
    assert.equal(budgetWithin(1024), 320);
  });

  it('is never so small that nothing could be stored', () => {
    assert.equal(budgetWithin(256), 64);
  });

  it("goes by the host's memory where no container sets a limit, up to 2 GiB", () => {
    for (const none of [0, 2 ** 64]) {
      assert.equal(defaultBudgetMb(none, 2 * 2 ** 30), 832);
      assert.equal(defaultBudgetMb(none, 64 * 2 ** 30), 2048);
    }
  });

  it('is what the configuration says, whatever the container has', () => {
    assert.equal(budgetWithin(1024, { memoryBudgetMb: 700 }), 700);
  });
});
