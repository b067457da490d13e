import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { compareWithLocal } from '../../../../../lib/interfaces/cli/volumes/local-edits.js';
import { summarizeTree } from '../../../../../lib/interfaces/cli/volumes/local-tree.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

type Files = Readonly<Record<string, string | Buffer>>;

describe('a volume whose local files were edited', () => {
  let scratch: ReturnType<typeof tempDirectory>;

  beforeEach(() => (scratch = tempDirectory()));
  afterEach(() => scratch.remove());

  function write(files: Files): string {
    const directory = fs.mkdtempSync(path.join(scratch.path, 'files'));
    for (const [name, content] of Object.entries(files))
      fs.writeFileSync(path.join(directory, name), content);
    return directory;
  }

  /** With `file`, only that one is bound. */
  async function changes(imported: Files, volume: Files, local: Files, file = ''): Promise<string> {
    const digestOf = async (source: string): Promise<string> =>
      (await summarizeTree(source, { byContent: true })).digest;
    const source = path.join(write(local), file);
    const edit = { name: 'v', label: './v', source, digest: await digestOf(source) };
    return compareWithLocal(write(volume), await digestOf(path.join(write(imported), file)), edit);
  }

  const imported = { a: '1', b: '1' };
  for (const [title, volume, local, expected] of [
    ['is replaced if no container wrote to it', imported, { a: '2' }, 'none'],
    [
      'keeps the files that a container added',
      { ...imported, c: '' },
      { a: '2', b: '1', d: '' },
      'additions',
    ],
    ['needs nothing if it has the edit', { a: '2', b: '1' }, { a: '2', b: '1' }, 'equal'],
    ['is left alone if a container changed a file', { a: '3', b: '1' }, { a: '2', b: '1' }, 'conflict'],
    ['is left alone if a container deleted a file', { a: '1' }, { a: '2', b: '1' }, 'conflict'],
    ['is left alone if both added one name', { ...imported, c: '1' }, { ...imported, c: '2' }, 'conflict'],
    ['is left alone if a changed file was deleted locally', { a: '1', b: '2' }, { a: '1' }, 'conflict'],
  ] as const)
    it(title, async () => assert.equal(await changes(imported, volume, local), expected));

  it('is left alone if a container has replaced the file with a link, even to equal content', async () => {
    const [source, volume] = [path.join(write({ a: '2' }), 'a'), write({})];
    fs.symlinkSync(source, path.join(volume, 'a'));
    const { digest } = await summarizeTree(source, { byContent: true });
    assert.equal(
      await compareWithLocal(volume, 'imported', { name: 'v', label: './v', source, digest }),
      'conflict',
    );
  });

  it('is compared by content for a single file of any size', async () => {
    const large = { a: Buffer.alloc(17 * 2 ** 20) };
    assert.equal(await changes(large, large, { a: '2' }, 'a'), 'none');
    assert.equal(await changes({ a: '1' }, { a: '3' }, { a: '2' }, 'a'), 'conflict');
    assert.equal(await changes({ a: '1' }, {}, { a: '2' }, 'a'), 'conflict');
  });
});
