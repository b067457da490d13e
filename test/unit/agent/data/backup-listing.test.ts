import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { checkListing } from '../../../../lib/agent/data/restores/listing.js';

/** Each entry is `TYPE PATH`, and then its name if that is not the end of the path. */
function check(...entries: string[]): Promise<number> {
  const nodes = entries.map((entry) => {
    const [type, path, name = path!.split('/').at(-1)] = entry.split(' ');
    return { type, path, name, size: type === 'file' ? 10 : undefined };
  });
  return checkListing(
    Readable.from([{ paths: ['/volume'] }, ...nodes].map((one) => `${JSON.stringify(one)}\n`)),
  );
}

describe('the listing of a backup', () => {
  it('gives the size of a tree, also with names that are not UTF-8', async () => {
    assert.equal(
      await check('dir /a', 'dir /a/a', 'file /a/a/b', 'symlink /b', 'file /\uFFFD', 'file /\uFFFD'),
      30,
    );
  });

  it('is refused if a link shares its name with another entry', async () => {
    await assert.rejects(check('symlink /a', 'file /b', 'dir /a'), /"\/a" occurs twice/);
    await assert.rejects(
      check('dir /\uFFFD', 'symlink /\uFFFD/a', 'dir /\uFFFD', 'file /\uFFFD/a'),
      /occurs twice/,
    );
  });

  it('is refused if a path leaves the tree or leads through a link', async () => {
    for (const entries of [['dir /..'], ['file /a/b a/b'], ['symlink /a', 'file /a/b']])
      await assert.rejects(check(...entries), /is not a path inside the volume/);
  });
});
