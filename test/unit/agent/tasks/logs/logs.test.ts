import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { emptyModel } from '../../../../../lib/agent/tasks/checkpoint/model.js';
import type { Containers } from '../../../../../lib/agent/tasks/isolation/containers.js';
import { openConfined, readAt, type Sandbox } from '../../../../../lib/agent/common/confined/index.js';
import { listFiles } from '../../../../../lib/agent/tasks/logs/files.js';
import { Locator } from '../../../../../lib/agent/tasks/logs/locator.js';
import { readOutput } from '../../../../../lib/agent/tasks/logs/output.js';
import { agentDirectory } from '../../../../../lib/agent/common/names.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('reading a sandbox', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let root: string;
  let sandbox: Sandbox;
  const at = (name: string): string => path.join(sandbox.directory, name);
  const write = (name: string, text: string): void => {
    fs.mkdirSync(path.dirname(at(name)), { recursive: true });
    fs.appendFileSync(at(name), text);
  };
  const read = (name: string): string | null => {
    const file = openConfined(sandbox, name);
    if (file === null) return null;
    const text = readAt(file, 0, 100).toString();
    fs.closeSync(file.fd);
    return text;
  };

  beforeEach(() => {
    temporary = tempDirectory();
    root = fs.realpathSync(temporary.path);
    sandbox = { directory: path.join(root, 'box'), volumes: [path.join(root, 'volume')] };
    write('dir/file', 'inside');
    write('../box2/file', 'secret');
    write('../volume/file', 'kept');
  });
  afterEach(() => temporary.remove());

  it('follows links within the sandbox and into its volumes, and no others', async () => {
    const links = { near: 'dir', absolute: at('dir'), data: '../volume', up: '../box2', far: at('../box2') };
    for (const [name, target] of Object.entries(links)) fs.symlinkSync(target, at(name));
    const found = [...Object.keys(links), '../box2', 'nul\0'].map((name) => read(`${name}/file`));
    assert.deepEqual(found, ['inside', 'inside', 'kept', null, null, null, null]);
    assert.deepEqual(
      (await listFiles({ sandbox, relative: 'data' }, 'data')).map((one) => one.path),
      ['data/file'],
    );
    await assert.rejects(listFiles({ sandbox, relative: 'up' }, 'up'), { code: 'NO_FILE' });
  });

  it('starts a tail of bytes in the file that has its first byte, and says whether there is more', () => {
    write('stdout.1', 'abc');
    write('stdout', 'de');
    const tails = [0, 2, 3, 5, 6].map((tail_bytes) =>
      readOutput(sandbox, { stderr: false, cursor: '', tail_bytes }),
    );
    assert.deepEqual(
      tails.map(({ data, more, tail_cut }) => `${String(data)} ${more} ${tail_cut === true}`),
      [' false true', 'de false true', 'c true true', 'abc true false', 'abc true false'],
    );
  });

  it('does not open a named pipe', () => {
    execFileSync('mkfifo', [at('pipe')]);
    assert.equal(read('pipe'), null);
  });

  it('never reads outside while a directory is being swapped for a link', async () => {
    fs.symlinkSync('../box2', at('link'));
    const swap = `const { renameSync: move } = require('node:fs'), { workerData: [dir, link, spare] } = require('node:worker_threads');
      for (;;) { move(dir, spare); move(link, dir); move(dir, link); move(spare, dir); }`;
    const worker = new Worker(swap, { eval: true, workerData: ['dir', 'link', 'spare'].map(at) });
    await once(worker, 'online');
    const seen = new Set<string | null>();
    try {
      for (let i = 0; i < 10_000 || seen.size < 2; i++) seen.add(read('dir/file'));
    } finally {
      await worker.terminate();
    }
    assert.deepEqual(seen, new Set(['inside', null]));
  });

  it("finds an ended task's output in the sandbox of the executor run that had it", () => {
    const directory = agentDirectory(root);
    for (const run of ['e@5', 'e@20', 'e@100', 'ee@21'])
      fs.mkdirSync(path.join(directory.tasks, 'F', run), { recursive: true });
    const locator = new Locator(directory, emptyModel(), {} as Containers, () => []);
    const target = { framework_id: 'F', task_id: 't', executor_id: 'e', launch_revision: 30, terminal: true };
    assert.equal(path.basename(locator.sandbox(target)!.directory), 'e@20');
    assert.equal(
      path.basename(locator.resolve('/frameworks/F/executors/e/runs/latest', null).sandbox.directory),
      'e@100',
    );
    for (const outside of [root, `${directory.tasks}/F`, `${directory.tasks}/F/e@5/../../../box`])
      assert.throws(() => locator.resolve(outside, null), { code: 'NO_FILE' });
  });

  describe('stdout', () => {
    const readOn = (cursor: string, tailLines: number | null = null) => {
      const tail = tailLines === null ? {} : { tail_lines: tailLines };
      let [text, skipped] = ['', false];
      for (let more = true; more;) {
        const output = readOutput(sandbox, { stderr: false, cursor, ...tail });
        ({ cursor, more } = output);
        text += Buffer.from(output.data).toString();
        skipped ||= output.skipped;
      }
      return { text, cursor, skipped };
    };
    const rotate = (text: string): void => {
      if (fs.existsSync(at('stdout.1'))) fs.renameSync(at('stdout.1'), at('stdout.2'));
      fs.renameSync(at('stdout'), at('stdout.1'));
      write('stdout', text);
    };

    it('goes on from a cursor across rotations, without a gap or a repeat', () => {
      write('stdout', 'a');
      const { cursor } = readOn('');
      write('stdout', 'b');
      rotate('c');
      rotate('d');
      assert.deepEqual(
        [readOn(cursor).text, readOn(cursor).skipped, readOn('').text],
        ['bcd', false, 'abcd'],
      );
    });

    it('says when the file of a cursor is gone', () => {
      write('stdout', 'a');
      const { cursor } = readOn('');
      for (const text of ['b', 'c']) rotate(text);
      fs.rmSync(at('stdout.2'));
      assert.deepEqual([readOn(cursor).text, readOn(cursor).skipped], ['bc', true]);
    });

    it('does not take other output in the same inode for the file of a cursor', () => {
      write('stdout', 'old');
      const { cursor } = readOn('');
      fs.writeFileSync(at('stdout'), 'newer');
      assert.deepEqual([readOn(cursor).text, readOn(cursor).skipped], ['newer', true]);
    });

    it('returns all the last lines that were asked for, also beyond 1 MiB', () => {
      const lines = Array.from({ length: 3000 }, (_, i) => `${String(i).padEnd(1023)}\n`);
      write('stdout', lines.slice(0, 2500).join(''));
      rotate(lines.slice(2500).join(''));
      assert.ok(readOn('', 2000).text === lines.slice(1000).join(''));
      assert.equal(readOutput(sandbox, { stderr: false, cursor: '', tail_lines: 2000 }).tail_cut, undefined);
    });

    it('truncates a tail that is too large at the start of a line, and says so', () => {
      write('stdout', `first\n${'x'.repeat(2 << 20)}\nlast\n`);
      const { data, tail_cut: isTruncated } = readOutput(sandbox, {
        stderr: false,
        cursor: '',
        tail_lines: 2,
      });
      assert.equal(isTruncated, true);
      assert.equal(Buffer.from(data).toString(), 'last\n');
    });

    it('counts the last lines across files', () => {
      write('stdout', '1\n2\n3');
      rotate('3\n4\n');
      assert.deepEqual(
        [0, 1, 2, 9].map((lines) => readOn('', lines).text),
        ['', '4\n', '33\n4\n', '1\n2\n33\n4\n'],
      );
    });
  });
});
