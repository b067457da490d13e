import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { rewriteFile } from '../../../../lib/agent/common/confined/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const owner = { uid: process.getuid!(), gid: process.getgid!() };

for (const inPlace of [false, true]) {
  describe(`rewriting a task's file ${inPlace ? 'in place' : 'by a rename'}`, () => {
    let directory: ReturnType<typeof tempDirectory>;
    let [sandbox, file, outside] = ['', '', ''];
    const rewrite = (text: string, relative = 'conf'): boolean =>
      rewriteFile(sandbox, relative, Buffer.from(text), { owner, mode: 0o644, inPlace });

    beforeEach(() => {
      directory = tempDirectory();
      [sandbox, outside] = [path.join(directory.path, 'sandbox'), path.join(directory.path, 'outside')];
      file = path.join(sandbox, 'conf');
      fs.mkdirSync(sandbox);
      fs.writeFileSync(outside, 'outside');
    });
    afterEach(() => directory.remove());

    it('says whether the content differs, and leaves no set-uid bit and no other file', () => {
      fs.writeFileSync(file, 'long text', { mode: 0o4755 });
      const { ino } = fs.statSync(file);
      assert.deepEqual([rewrite('long text'), rewrite('long'), rewrite('long')], [false, true, false]);
      const after = fs.statSync(file);
      assert.deepEqual(
        [fs.readFileSync(file, 'utf8'), after.mode & 0o7777, after.ino === ino, fs.readdirSync(sandbox)],
        ['long', 0o644, inPlace, ['conf']],
      );
    });

    for (const link of [fs.symlinkSync, fs.linkSync]) {
      it(`replaces what ${link.name} made, and leaves its target`, () => {
        link(outside, file);
        rewrite('new');
        assert.deepEqual(
          [fs.readFileSync(file, 'utf8'), fs.readFileSync(outside, 'utf8')],
          ['new', 'outside'],
        );
      });
    }

    it('refuses a path through a link, and a directory', () => {
      fs.symlinkSync(directory.path, path.join(sandbox, 'dir'));
      fs.mkdirSync(file);
      assert.throws(() => rewrite('new', 'dir/outside'), /leads through a link/);
      assert.throws(() => rewrite('new'), { code: 'EISDIR' });
      assert.deepEqual(fs.readdirSync(sandbox).sort(), ['conf', 'dir']);
    });
  });
}
