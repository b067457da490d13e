import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { addEntry, createFile, removeTree } from '../../../../lib/agent/common/confined/index.js';
import { markedDirectory } from '../../../support/agent/markers.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const MODULE = new URL('../../../../lib/agent/common/confined/index.js', import.meta.url).href;

describe("a task's tree", () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let tree: string;
  let describeOutside: () => string[];
  const outside = (name = ''): string => path.join(temporary.path, 'outside', name);

  beforeEach(() => {
    temporary = tempDirectory();
    tree = path.join(temporary.path, 'tree');
    fs.mkdirSync(tree);
    describeOutside = markedDirectory(outside(), ['marker']);
  });
  afterEach(() => temporary.remove());

  it('is deleted with links, named pipes and names that are not UTF-8', async () => {
    const odd = Buffer.concat([Buffer.from(`${tree}/`), Buffer.from([0xff, 0x0a, 0xc3])]);
    fs.mkdirSync(odd);
    fs.writeFileSync(Buffer.concat([odd, Buffer.from([0x2f, 0xfe])]), '');
    fs.symlinkSync(outside(), `${tree}/link`);
    fs.linkSync(outside('marker'), `${tree}/hard`);
    execFileSync('mkfifo', [`${tree}/pipe`]);
    const before = describeOutside();
    await removeTree(tree);
    await removeTree(tree);
    assert.deepEqual(fs.readdirSync(temporary.path), ['outside']);
    assert.deepEqual(describeOutside(), before);
  });

  it('is deleted when it is deeper than a path may be long, with few descriptors', () => {
    const script = `import fs from 'node:fs'; import { removeTree } from '${MODULE}';
      for (let depth = 0; depth < 500; depth++) { fs.mkdirSync('directory'); process.chdir('directory'); }
      process.chdir('/');
      await removeTree(process.argv[1]);`;
    const node = [process.execPath, '--input-type=module', '-e', script, tree];
    execFileSync('sh', ['-c', 'ulimit -n 100 && exec "$@"', 'sh', ...node], { cwd: tree });
    assert.ok(!fs.existsSync(tree));
  });

  it('gets a new output file in the place of a hard link', () => {
    fs.linkSync(outside('marker'), `${tree}/stdout`);
    const before = describeOutside();
    const fd = createFile(tree, 'stdout');
    fs.writeSync(fd, 'output');
    fs.closeSync(fd);
    assert.equal(fs.readFileSync(`${tree}/stdout`, 'utf8'), 'output');
    assert.deepEqual(describeOutside(), before);
  });

  it('gets no entry whose path leaves it', () => {
    assert.throws(() => addEntry(tree, 'a/../../x', 'file'), /must not contain "\.\."/);
    assert.throws(() => addEntry(tree, '.', 'file'), /is not the name of a file/);
    assert.deepEqual(fs.readdirSync(tree), []);
  });

  it('is written and deleted by plain paths on a platform without /proc/self/fd', () => {
    fs.symlinkSync(outside(), `${tree}/link`);
    const before = describeOutside();
    const script = `import assert from 'node:assert';
      Object.defineProperty(process, 'platform', { value: 'freebsd' });
      const { addEntry, admit, removeTree } = await import('${MODULE}');
      assert.ok(addEntry(process.argv[1], 'a/b/c', 'file'));
      assert.throws(() => addEntry(process.argv[1], 'link/c', 'file'), /link is not a directory/);
      assert.equal(admit(process.argv[1], [12345]), false);
      await removeTree(process.argv[1]);`;
    execFileSync(process.execPath, ['--input-type=module', '-e', script, tree]);
    assert.ok(!fs.existsSync(tree));
    assert.deepEqual(describeOutside(), before);
  });
});
