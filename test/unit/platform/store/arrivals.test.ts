import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { Arrival } from '../../../../lib/platform/store/copies/arrivals.js';
import { StoreDisk } from '../../../../lib/platform/store/copies/disk.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const PART_BYTES = 100;
const DATA = randomBytes(3 * PART_BYTES);
const partAt = (offset: number): Buffer => DATA.subarray(offset, offset + PART_BYTES);

describe('a file that is arriving', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let arrival: Arrival;

  beforeEach(() => {
    directory = tempDirectory();
    const limits = { minFreeMb: 0, minFreeKey: 'files.minFreeMb', fullCode: 'FILES_FULL' } as const;
    const disk = new StoreDisk({ directory: directory.path, partBytes: PART_BYTES, ...limits });
    const sha256 = createHash('sha256').update(DATA).digest('hex');
    arrival = new Arrival({ sha256, size: DATA.length, sender: '' }, disk);
  });
  afterEach(() => directory.remove());

  it('gives each reader the bytes at its offset, although parts are repeated or come too early', async () => {
    const reads = [0, 50, 100, 200].map((offset) => arrival.read(offset));
    for (const offset of [100, 0, 0, 200, 100, 200]) await arrival.append(offset, partAt(offset));
    const [first, middle, ...rest] = await Promise.all(reads);
    assert.deepEqual([first, ...rest, await arrival.read(0)], [0, 100, 200, 0].map(partAt));
    assert.deepEqual(middle, DATA.subarray(50, 50 + Math.max(50, middle!.length)));
  });

  it('gives no reader a last part that has failed the checksum', async () => {
    for (const offset of [0, 100]) await arrival.append(offset, partAt(offset));
    const read = assert.rejects(arrival.read(200), /interrupted/);
    await assert.rejects(arrival.append(200, partAt(0)), /checksum is/);
    await read;
  });
});
