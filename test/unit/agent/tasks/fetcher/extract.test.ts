// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { gzipSync } from 'node:zlib';
import { MODIFIED, TAR_BZ2, TAR_XZ, tar, zip, type Entry } from './archives.js';
import { fetcherHarness, modeOf, read } from './harness.js';

describe('extraction by the fetcher', () => {
  const h = fetcherHarness();
  const fetch = (name: string, content: Buffer) => h.fetch([{ value: h.file(name, content) }]);

  it('unpacks every extension that Mesos unpacks, and keeps the archive', async () => {
    const entry = { name: 'app/a.txt', content: 'hello\n' };
    const archives = {
      'a.tar': tar(entry),
      'a.tgz': gzipSync(tar(entry)),
      'a.tar.gz': gzipSync(tar(entry)),
      'a.tbz2': TAR_BZ2,
      'a.tar.bz2': TAR_BZ2,
      'a.txz': TAR_XZ,
      'a.tar.xz': TAR_XZ,
      'a.zip': await zip(entry),
    };
    await Promise.all(
      Object.entries(archives).map(async ([name, content]) => {
        const sandbox = await fetch(name, content);
        assert.deepEqual(
          [read(sandbox, 'app/a.txt'), fs.readdirSync(sandbox).sort()],
          ['hello\n', [name, 'app']],
        );
      }),
    );
  });

  it('goes by output_file, unpacks into the top of the sandbox, and leaves alone what it should', async () => {
    const sandbox = await h.fetch([
      { value: h.serve('/get?id=1', tar({ name: 'one' })), output_file: 'sub/a.tar' },
      { value: h.file('two.gz', gzipSync('2')) },
      { value: h.file('b.tar', tar({ name: 'no' })), extract: false },
      { value: h.file('c.jar', await zip({ name: 'no' })) },
      { value: h.file('empty.tar', tar()) },
    ]);
    assert.deepEqual(fs.readdirSync(sandbox).sort(), [
      'b.tar',
      'c.jar',
      'empty.tar',
      'one',
      'sub',
      'two',
      'two.gz',
    ]);
    assert.equal(read(sandbox, 'two'), '2');
  });

  for (const [format, pack] of [
    ['tar', async (...entries: Entry[]) => tar(...entries)],
    ['zip', zip],
  ] as const) {
    it(`keeps contents, times, permissions without set-id bits, and inner links of a ${format} file`, async () => {
      const large = 'é0123456789'.repeat(100_000);
      const archive = await pack(
        { name: 'app/empty/', type: 'directory' },
        { name: 'app/bin/run', content: large, mode: 0o4700 },
        { name: 'app/lib/Zürich', type: 'symlink', content: '../bin/run' },
      );
      const sandbox = await fetch(`a.${format}`, archive);
      assert.ok(read(sandbox, 'app/lib/Zürich') === large);
      assert.equal(modeOf(sandbox, 'app/bin/run'), 0o700);
      assert.deepEqual(fs.statSync(`${sandbox}/app/bin/run`).mtime, MODIFIED);
      assert.deepEqual(fs.readdirSync(`${sandbox}/app/empty`), []);
    });

    it(`refuses a ${format} file with ".." or a link that leads out, and names the entry`, async () => {
      const refused = async (entry: Entry, message: RegExp) =>
        assert.rejects(fetch(`a.${format}`, await pack(entry, { name: 'l/escaped' })), message);
      await refused({ name: 'a/../../../escaped' }, /"a\/..\/..\/..\/escaped" contains ".."/);
      await refused({ name: 'l', type: 'symlink', content: '../..' }, /"l" is a link to "..\/..", outside/);
      await refused({ name: 'l', type: 'symlink', content: h.path() }, /"l" is a link to .* outside/);
      assert.ok(!fs.existsSync(h.path('escaped')));
    });

    it(`stops a ${format} file at maxEntries and maxExtractedMb`, async () => {
      h.restart({ maxEntries: 2, maxExtractedMb: 1 });
      const many = await pack({ name: 'a' }, { name: 'b' }, { name: 'c' });
      await assert.rejects(fetch(`a.${format}`, many), /more than 2 entries \(fetcher.maxEntries\)/);
      const half = {
        value: h.file(`b.${format}`, await pack({ name: 'a', content: Buffer.alloc(600_000) })),
      };
      await assert.rejects(h.fetch([half, half]), /more than 1 MB \(fetcher.maxExtractedMb\)/);
    });
  }

  const dot: Entry = { name: 'dot', type: 'symlink', content: '.' };
  const up: Entry = { name: 'd/up', type: 'symlink', content: '..' };
  const tricks: [string, Entry[], RegExp][] = [
    ['a link that climbs through another', [dot, { ...dot, name: 'l', content: 'dot/..' }], /"l" is a link/],
    ['a link below a link', [dot, { ...up, name: 'dot/l' }], /"dot\/l" needs .* a symbolic link/],
    ['a link in place of a directory', [up, { ...dot, name: 'd' }], /"d" would replace a directory/],
    ['a hard link to a link', [up, { name: 'l', type: 'hardlink', content: 'd/up' }], /"l" is a hard link/],
    [
      'a hard link that leads out',
      [{ name: 'l', type: 'hardlink', content: '../../a.tar' }],
      /"l" .* outside/,
    ],
    ['a device', [{ name: 'tty', type: 'device' }], /"tty" is not a regular file/],
  ];
  for (const [what, entries, message] of tricks) {
    it(`refuses ${what}`, () => assert.rejects(fetch('a.tar', tar(...entries)), message));
  }

  it('keeps absolute names inside the sandbox, and makes hard links between its files', async () => {
    const name = h.path('absolute');
    const sandbox = await fetch(
      'a.tar',
      tar({ name, content: 'A' }, { name: 'l', type: 'hardlink', content: name }),
    );
    assert.deepEqual([read(sandbox, name), read(sandbox, 'l'), fs.existsSync(name)], ['A', 'A', false]);
  });

  it('replaces a link that was in the sandbox instead of writing through it', async () => {
    const outside = h.file('outside', 'untouched');
    const sandbox = h.path('used');
    fs.mkdirSync(sandbox);
    for (const name of ['a.tar', 'inner']) fs.symlinkSync(outside, `${sandbox}/${name}`);
    await h.fetch([{ value: h.file('a.tar', tar({ name: 'inner', content: 'new' })) }], { sandbox });
    assert.deepEqual([read(sandbox, 'inner'), read(h.path(), 'outside')], ['new', 'untouched']);
  });

  it('refuses truncated and damaged archives', async () => {
    const entry = { name: 'a', content: 'some content' };
    const archives = {
      'page.tgz': Buffer.from('<html>Sign in</html>'),
      'nothing.tar': Buffer.alloc(0),
      'short.tar': tar(entry).subarray(0, 515),
      'short.tgz': gzipSync(tar(entry)).subarray(0, -6),
      'short.tbz2': TAR_BZ2.subarray(0, -20),
      'short.txz': TAR_XZ.subarray(0, -60),
      'plain.gz': Buffer.from('plain'),
      'short.zip': (await zip(entry)).subarray(0, -10),
      'flipped.zip': Buffer.from((await zip(entry)).toString('latin1').replace('some', 'sOme'), 'latin1'),
    };
    await Promise.all(
      Object.entries(archives).map(([name, content]) =>
        assert.rejects(fetch(name, content), new RegExp(`${name}": cannot extract the archive: .`), name),
      ),
    );
  });
});
