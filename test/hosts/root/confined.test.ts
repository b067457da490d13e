// Tags: ci
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { createFile, giveFiles, openConfined, removeTree } from '../../../lib/agent/common/confined/index.js';
import { whileSwapping } from '../../support/agent/link-swapper.js';
import { markedDirectory } from '../../support/agent/markers.js';
import { tempDirectory } from '../../support/temp-directory.js';

const MODULE = new URL('../../../lib/agent/common/confined/index.js', import.meta.url).href;
const DAEMON = { uid: 1, gid: 1 };

describe("root in a task's tree", () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let describeOutside: () => string[];
  const at = (name: string): string => path.join(temporary.path, name);

  beforeEach(() => {
    temporary = tempDirectory();
    for (const name of ['tree/dir', 'source', 'binds']) fs.mkdirSync(at(name), { recursive: true });
    fs.chownSync(at('tree'), DAEMON.uid, DAEMON.gid);
    describeOutside = markedDirectory(at('outside'), ['marker']);
  });
  afterEach(() => temporary.remove());

  it('gives away a link to a directory, and not that directory', async () => {
    fs.symlinkSync(at('outside'), at('tree/link'));
    const before = describeOutside();
    await giveFiles(at('tree/link'), 'anyone', DAEMON);
    assert.deepEqual([fs.lstatSync(at('tree/link')).uid, fs.statSync(at('outside')).uid], [DAEMON.uid, 0]);
    assert.deepEqual(describeOutside(), before);
  });

  it("gives away only one user's files, and the top directory last", async () => {
    const deep = at(`tree/dir${'/d'.repeat(1000)}`);
    fs.mkdirSync(deep, { recursive: true });
    const give = (): Promise<void> => giveFiles(at('tree'), DAEMON.uid, { uid: 2, gid: 2 });
    await assert.rejects(give(), /nested over 1000 deep/);
    assert.equal(fs.statSync(at('tree')).uid, DAEMON.uid);
    await removeTree(at('tree/dir/d'));
    await give();
    assert.deepEqual([fs.statSync(at('tree')).uid, fs.statSync(at('tree/dir')).uid], [2, 0]);
  });

  /** Repeats `mount` in a mount namespace of its own until it has often succeeded and been refused, and runs `check` after each success. */
  async function raceMounts(mount: string, check: string): Promise<void> {
    const script = `import assert from 'node:assert/strict'; import fs from 'node:fs';
      import { enterOwnMountNamespace, mountFrom, mountInto } from '${MODULE}';
      import { libc } from '${new URL('../platform/libc.js', MODULE).href}';
      const at = (name) => process.argv[1] + '/' + name;
      enterOwnMountNamespace();
      for (let [mounted, refused] = [0, 0]; mounted < 100 || refused < 100; ) {
        try { ${mount}; } catch (error) { assert.equal(error.code, 'ELOOP'); refused++; continue; }
        ${check};
        mounted++;
      }`;
    await whileSwapping([[at('tree/dir'), at('outside')]], async () => {
      await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script, temporary.path]);
    });
  }

  it('mounts read-only on the directory and never on what a link in its place leads to', async () => {
    await raceMounts(
      `mountInto(at('source'), at('tree/dir'), true)`,
      `const made = fs.readFileSync('/proc/self/mountinfo', 'utf8').split('\\n').filter((line) => line.includes(at('')));
       assert.equal(made.length, 1);
       assert.match(made[0], /\\/tree\\/dir(\\.link)? ro,nosuid,nodev/);
       for (let done = false; !done; ) try { done = libc('umount2', at('tree/dir'), 2 | 8) === 0; } catch {}`,
    );
  });

  it('mounts the directory and never what a link in its place leads to', async () => {
    await raceMounts(
      `mountFrom(at('tree/dir'), at('binds/' + mounted))`,
      `assert.deepEqual(fs.readdirSync(at('binds/' + mounted)), [])`,
    );
  });

  it('deletes nothing below a mount point, also of the same file system', async () => {
    const before = describeOutside();
    fs.writeFileSync(at('tree/file'), '');
    execFileSync('mount', ['--bind', at('outside'), at('tree/dir')]);
    try {
      await assert.rejects(removeTree(at('tree')), /a file system is mounted on "dir"/);
      assert.deepEqual(fs.readdirSync(at('tree')), ['dir']);
    } finally {
      execFileSync('umount', [at('tree/dir')]);
    }
    assert.deepEqual(describeOutside(), before);
  });

  it("neither serves nor gives away a hard link to a file that the task's user may not read", () => {
    fs.chmodSync(at('outside/marker'), 0o600);
    fs.linkSync(at('outside/marker'), at('tree/stdout'));
    const before = describeOutside();
    assert.equal(openConfined({ directory: at('tree'), volumes: [] }, 'stdout'), null);
    fs.closeSync(createFile(at('tree'), 'stdout', DAEMON));
    assert.deepEqual(describeOutside(), before);
  });
});
