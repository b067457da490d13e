// Tags: slow, ci
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Parser, type ReadEntry } from 'tar';
import { packDirectory } from '../../../../lib/client/operator/uploads/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the archive of an upload', () => {
  let dir: ReturnType<typeof tempDirectory>;
  const at = (name: string): string => path.join(dir.path, name);

  beforeEach(() => void (dir = tempDirectory()));
  afterEach(() => dir.remove());

  function write(files: Record<string, string | Buffer>): void {
    for (const [name, content] of Object.entries(files)) {
      fs.mkdirSync(path.dirname(at(name)), { recursive: true });
      fs.writeFileSync(at(name), content);
    }
  }

  /** The modes of its files and the targets of its links, and what was skipped. */
  function pack(directory = '.'): {
    sent: Record<string, string>;
    skipped: Record<string, readonly string[]>;
  } {
    const { archive, skipped } = packDirectory(at(directory), 'skip');
    const sent: Record<string, string> = {};
    const onReadEntry = (entry: ReadEntry): void => {
      if (entry.type !== 'Directory')
        sent[entry.path.slice('upload/'.length)] = entry.linkpath || entry.mode!.toString(8);
      entry.resume();
    };
    new Parser({ strict: true, onReadEntry }).end(archive);
    return { sent, skipped: Object.fromEntries(skipped) };
  }

  it('leaves out .git, .env and what .gitignore files name, and says which', () => {
    write({
      '.git/HEAD': '',
      '.env': '',
      'a/.env.local': '',
      '.gitignore': '*.pt\n/data/\n!.env',
      'data/x': '',
    });
    write({ 'a/.gitignore': '!small.pt', 'a/small.pt': '', 'a/big.pt': '', 'a/data/y': '', 'B.PT': '' });
    const { sent, skipped } = pack();
    assert.deepEqual(Object.keys(sent), ['.gitignore', 'B.PT', 'a/.gitignore', 'a/data/y', 'a/small.pt']);
    assert.deepEqual(skipped, {
      'by default': ['.env', '.git/', 'a/.env.local'],
      'by .gitignore': ['a/big.pt', 'data/'],
    });
  });

  it('is refused for files that Git ignores, with the first ten of them and a remedy', () => {
    write({
      '.gitignore': '*.csv',
      ...Object.fromEntries(Array.from('abcdefghijkl', (one) => [`${one}.csv`, ''])),
    });
    const message =
      /^cannot upload .*: Git ignores "a.csv", .*"j.csv" and 2 more.*\.tepuiignore.*--git-ignored/;
    assert.throws(() => packDirectory(dir.path), { code: 'USAGE', message });
  });

  it('lets .tepuiignore overrule both, also for a whole directory', () => {
    write({ '.gitignore': 'data*/\n*.tmp', '.tepuiignore': '!data*/\n!.env\n.*ignore' });
    write({ '.env': '', 'data [1]/deep/x': '', 'data [1]/y.tmp': '' });
    assert.deepEqual(Object.keys(pack().sent), ['.env', 'data [1]/deep/x']);
  });

  it('follows the ignore files above it in a work tree, even if they name the directory itself', () => {
    write({
      '.git/info/exclude': 'key',
      '.gitignore': 'out/\n*.log',
      'out/app/run': '',
      'out/app/a.log': '',
      'out/app/key': '',
    });
    assert.deepEqual(Object.keys(pack('out/app').sent), ['run']);
  });

  it('keeps the executable bit, and odd names', () => {
    const names = ['-rf', '...', 'a b\t"$x"*', 'back\\slash', 'gr\u00fc\u00df \u65e5\u672c', 'x'.repeat(250)];
    write(Object.fromEntries(names.map((name) => [name, ''])));
    fs.writeFileSync(at('run'), '', { mode: 0o700 });
    assert.deepEqual(pack().sent, { ...Object.fromEntries(names.map((name) => [name, '644'])), run: '755' });
  });

  it('skips names that an agent would change', () => {
    write({ 'two\nlines': '' });
    fs.writeFileSync(Buffer.concat([Buffer.from(at('a')), Buffer.of(0xff)]), '');
    assert.deepEqual(Object.values(pack().skipped), [['a\ufffd', 'two\nlines']]);
  });

  it('keeps links that stay inside, and follows no other', () => {
    write({ secret: 'outside', 'app/lib/x': '' });
    const links = {
      absolute: at('app/lib/x'),
      'lib/top': '..',
      broken: 'none',
      loop: 'loop',
      out: '../secret',
      via: 'out',
    };
    for (const [name, target] of Object.entries(links)) fs.symlinkSync(target, at(`app/${name}`));
    const { sent, skipped } = pack('app');
    assert.deepEqual(sent, { absolute: 'lib/x', 'lib/top': '..', 'lib/x': '644' });
    assert.deepEqual(Object.values(skipped), [['broken', 'loop', 'out', 'via']]);
  });

  it('is refused above either limit, with the largest files and a remedy', () => {
    write({ 'train.py': 'x', 'runs/model.pt': '' });
    fs.truncateSync(at('runs/model.pt'), 2 ** 32);
    const message =
      /before compression, and the limit is 128 MiB. The largest files are runs\/model.pt \(4096 MiB\), train.py.*\.tepuiignore/;
    assert.throws(() => pack(), { code: 'USAGE', message });
    write({ 'runs/model.pt': randomBytes(2 ** 25) });
    assert.throws(
      () => pack(),
      /32.1 MiB compressed, and the limit is 32 MiB. The largest files are runs\/model.pt/,
    );
  });

  it('needs a directory', () => {
    write({ file: '' });
    assert.throws(() => pack('file'), { code: 'USAGE', message: /is not a directory/ });
    assert.throws(() => pack('none'), { code: 'USAGE', message: /no such directory/ });
  });
});
