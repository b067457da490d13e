import assert from 'node:assert/strict';
import path from 'node:path';
import { CatalogueCopy } from '../../../../lib/workloads/dns/catalogue-copy/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the saved copy of the catalogue', () => {
  it('has one write waiting at most, however many are asked for', async () => {
    const directory = tempDirectory();
    // A write that fails leaves the copy unsaved, so each waiting write would run.
    const copy = new CatalogueCopy(path.join(directory.path, 'x'.repeat(300)), () => {});
    let writes = 0;
    copy.services.values = () => {
      writes++;
      return new Map<string, never>().values();
    };
    copy.apply({ digest: 'a', complete: true, services: [], removed: [] });
    await Promise.all(Array.from({ length: 10 }, () => copy.close()));
    await copy.close();
    directory.remove();
    assert.equal(writes, 2);
  });
});
