import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DirectorySize } from '../../../../lib/programs/node/directory-size.js';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { withLostAndFound } from '../../../support/unprivileged.js';

describe('the size of a data directory', () => {
  it('counts what may be read: nobody ends a master by asking for it where lost+found is', async () => {
    const directory = tempDirectory();
    try {
      mkdirSync(path.join(directory.path, 'raft'));
      writeFileSync(path.join(directory.path, 'pid'), '12');
      writeFileSync(path.join(directory.path, 'raft', 'CURRENT'), '123');
      const size = new DirectorySize(directory.path, SYSTEM.clock);
      assert.equal(await withLostAndFound(directory.path, () => size.bytes()), 5);
      assert.equal(new DirectorySize(path.join(directory.path, 'gone'), SYSTEM.clock).bytes(), 0);
    } finally {
      directory.remove();
    }
  });
});
