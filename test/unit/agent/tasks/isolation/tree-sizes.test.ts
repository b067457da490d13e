import assert from 'node:assert/strict';
import os from 'node:os';
import { TreeSizes } from '../../../../../lib/agent/tasks/isolation/tree-sizes.js';

const MB = 2 ** 20;
const ROUND_MS = 5000;
const VOLUME = os.tmpdir();

/** A volume with a limit of 1000 MB, beside other files. */
class Disk {
  nowMs: number = 0;
  walks: number = 0;
  walkMs: number = 10;
  volumeMb: number = 100;
  otherMb: number = 5000;
  private readonly sizes: TreeSizes = new TreeSizes({
    clock: { monotonicMs: () => this.nowMs },
    usedSpace: () => Promise.resolve((this.volumeMb + this.otherMb) * MB),
    walk: () => {
      this.walks++;
      this.nowMs += this.walkMs;
      return Promise.resolve(new Map([[VOLUME, this.volumeMb * MB]]));
    },
  });

  /** Returns the size that is known afterwards. */
  async rounds(count: number, beforeEach?: (round: number) => void): Promise<number> {
    for (let round = 0; round < count; round++) {
      beforeEach?.(round);
      this.nowMs += ROUND_MS;
      await this.sizes.update([{ directories: [VOLUME, '/no/such/layer'], limitBytes: 1000 * MB }]);
    }
    return this.sizes.total([VOLUME]) / MB;
  }
}

describe('the size of a volume', () => {
  let disk: Disk;
  beforeEach(() => void (disk = new Disk()));

  it('is measured again only once its disk changes', async () => {
    assert.deepEqual([await disk.rounds(100), disk.walks], [100, 1]);
    disk.volumeMb = 98;
    assert.equal(await disk.rounds(1), 98);
  });

  it('costs under a hundredth of the time with a million files on a busy disk', async () => {
    disk.walkMs = 30_000;
    await disk.rounds(2600, (round) => (disk.otherMb += round % 2 === 0 ? 300 : -300));
    assert.ok(disk.walks > 2 && disk.walks * disk.walkMs < disk.nowMs / 100, `${disk.walks} walks`);
  });

  it('is known in the round in which it passes its limit, also after other files were deleted', async () => {
    disk.walkMs = 30_000;
    await disk.rounds(100, () => (disk.otherMb -= 40));
    assert.equal(await disk.rounds(9, () => (disk.volumeMb += 100)), 100);
    assert.equal(await disk.rounds(1, () => disk.volumeMb++), 1001);
  });

  it('is corrected within ten minutes if the disk hides its growth', async () => {
    await disk.rounds(1);
    disk.volumeMb += 2000;
    disk.otherMb -= 2000;
    assert.equal(await disk.rounds(120), 2100);
  });

  it('is measured in each round on a file system that counts nothing', async () => {
    disk.otherMb = NaN;
    await disk.rounds(5);
    assert.equal(disk.walks, 5);
  });
});
