// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { verifyInChild } from '../../../lib/programs/node/backups/verify.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe('the trial load of a backup', function () {
  this.timeout(60_000);
  const directory = tempDirectory();
  after(() => {
    delete process.env['TEPUI_OF_NOBODY'];
    directory.remove();
  });

  it('says what is wrong with the file, and not what it warns of', async () => {
    process.env['TEPUI_OF_NOBODY'] = '1';
    const file = path.join(directory.path, 'no.snapshot');
    writeFileSync(file, 'something else');
    const message = `the backup failed verification: tepui: ${file}: this is not a snapshot file [SNAPSHOT_DAMAGED]`;
    await assert.rejects(verifyInChild(file), { code: 'SNAPSHOT_DAMAGED', message });
  });
});
