import assert from 'node:assert/strict';
import { resticCores } from '../../../../lib/platform/orchestrator/volumes/backups/repositories.js';

describe("a master's restic", () => {
  it('gets half of the cores, and half a core on a host with one', () => {
    assert.deepEqual([1, 2, 3, 8].map(resticCores), [0.5, 1, 2, 4]);
  });
});
