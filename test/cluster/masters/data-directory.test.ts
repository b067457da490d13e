// Tags: slow
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, statSync } from 'node:fs';
import path from 'node:path';
import { LoneMaster } from '../../support/lone-master.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe('the data directory of a master', function () {
  this.timeout(120_000);

  let directory: ReturnType<typeof tempDirectory>;
  let master: LoneMaster;

  beforeEach(async () => {
    directory = tempDirectory();
    master = await LoneMaster.in(directory.path);
    await master.start();
  });

  afterEach(async () => {
    await master.end();
    directory.remove();
  });

  it('is made for its owner only', () => {
    assert.equal(statSync(master.dataDir).mode & 0o777, 0o700);
  });

  it('is put in force by a start when a recovery or restore was killed before it had done so', async () => {
    assert.equal(await master.create(100), null);
    await master.end();
    const placing = path.join(master.dataDir, 'placing-X');
    mkdirSync(placing);
    for (const name of ['identity.json', 'raft', 'state', 'witness'])
      renameSync(path.join(master.dataDir, name), path.join(placing, name));
    await master.start();
    assert.deepEqual(await master.broken(), []);
  });
});
