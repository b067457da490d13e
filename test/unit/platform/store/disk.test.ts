import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { StoreDisk } from '../../../../lib/platform/store/copies/disk.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const DATA = randomBytes(100);
const SHA256 = createHash('sha256').update(DATA).digest('hex');

describe('the verification of a stored file', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let disk: StoreDisk;
  let file: string;

  const deliver = () => disk.append({ sha256: SHA256, size: DATA.length, sender: '' }, 0, DATA);

  beforeEach(() => {
    directory = tempDirectory();
    const limits = { minFreeMb: 0, minFreeKey: 'files.minFreeMb', fullCode: 'FILES_FULL' } as const;
    disk = new StoreDisk({ directory: directory.path, partBytes: DATA.length, ...limits });
    file = path.join(directory.path, SHA256);
  });
  afterEach(() => directory.remove());

  it('keeps an intact file, and deletes it once it has been damaged', async () => {
    fs.writeFileSync(file, DATA);
    fs.utimesSync(file, 1, 1);
    assert.equal(await disk.removeIfDamaged(SHA256), 'intact');
    fs.writeFileSync(file, 'damage', { flag: 'r+' });
    assert.equal(await disk.removeIfDamaged(SHA256), 'removed');
    assert.equal(fs.existsSync(file), false);
  });

  it('tells one of several readers that it has deleted the file, and the others that it is missing', async () => {
    fs.writeFileSync(file, 'damage');
    const outcomes = await Promise.all([0, 1, 2].map(() => disk.removeIfDamaged(SHA256)));
    assert.deepEqual(outcomes, ['removed', 'missing', 'missing']);
  });

  it('reports a file as missing that is deleted as unused at the same time', async () => {
    fs.writeFileSync(file, DATA);
    const outcomes = await Promise.all([disk.removeIfOlder(SHA256, Infinity), disk.removeIfDamaged(SHA256)]);
    assert.deepEqual(outcomes, [true, 'missing']);
  });

  it('keeps a good copy that arrives while the damaged one is being read', async () => {
    fs.writeFileSync(file, 'damage');
    fs.truncateSync(file, 64 << 20);
    await Promise.all([disk.removeIfDamaged(SHA256), deliver()]);
    assert.deepEqual(fs.readFileSync(file), DATA);
  });
});
