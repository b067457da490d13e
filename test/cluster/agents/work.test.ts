// Tags: slow, ci
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch } from '../../support/agent/launches.js';
import { ADMIN, addDirectory, launchWork, resultOf, runWork } from '../../support/agent/work.js';
import { eventually } from '../../support/eventually.js';

const WAIT_MS = 60_000;
/** A command that makes a file of 1 TiB without using the disk. */
const MAKE_SPARSE = `node -e 'fs.ftruncateSync(fs.openSync(process.argv[1], "w"), 2 ** 40)'`;
const NEVER = (): Promise<undefined> => new Promise(() => {});

describe("a scheduler's task", () => {
  let rig: AgentRig;
  let count = 0;
  const start = (line: string, options?: Parameters<typeof launchWork>[3]): ReturnType<typeof launchWork> =>
    launchWork(rig, `t${++count}`, line, options);
  const run = (line: string, options?: Parameters<typeof runWork>[3]): ReturnType<typeof runWork> =>
    runWork(rig, `t${++count}`, line, options);

  before(async () => {
    rig = new AgentRig({ options: { logs: { maxFileMb: 1, maxFiles: 3 } } });
    await rig.start();
  });
  beforeEach(() => {
    const { files } = rig.master;
    files.intercept = () => undefined;
    files.reads.length = files.writes.length = 0;
  });
  after(() => rig.close());

  describe('returns a value', () => {
    it('that is absent if it writes none, without a call to the store', async () => {
      const result = await run('echo noise >&2');
      assert.deepEqual([result.state, result.value, result.stderr.length], ['FINISHED', undefined, 0]);
      assert.deepEqual(rig.master.files.writes, []);
    });

    it('inline up to 1 KiB, from any directory', async () => {
      assert.equal((await run('cd /; : > $TEPUI_RESULT')).value?.length, 0);
      assert.equal((await run('head -c 1024 /dev/zero > $TEPUI_RESULT')).value?.length, 1024);
      assert.deepEqual(rig.master.files.writes, []);
    });

    it('in the store up to 64 KiB', async () => {
      for (const bytes of [1025, 65_536]) {
        const { value, value_file: file } = await run(
          `head -c ${bytes} /dev/zero | tr '\\0' y > $TEPUI_RESULT`,
        );
        assert.equal(value, undefined);
        assert.equal(rig.master.files.textOf(file), 'y'.repeat(bytes));
      }
    });

    it('and fails with a longer one', async () => {
      const { state, message } = await run('head -c 65537 /dev/zero > $TEPUI_RESULT');
      assert.equal(state, 'FAILED');
      assert.match(
        message,
        /status 0, but \$TEPUI_RESULT has 65537 bytes, and the limit is 64 KiB.*`outputs`/,
      );
    });

    it('only after a success', async () => {
      const result = await run('echo 1 > $TEPUI_RESULT; touch out; exit 3', { outputs: ['out'] });
      assert.deepEqual([result.state, result.value, result.outputs], ['FAILED', undefined, {}]);
    });

    for (const [make, problem] of [
      ['ln -s /etc/passwd', /is a symbolic link/],
      ['mkfifo', /is a pipe/],
      ['mkdir', /is a directory/],
    ] as const)
      it(`and fails after ${make} $TEPUI_RESULT`, async () => {
        const { state, message, value } = await run(`${make} $TEPUI_RESULT`);
        assert.deepEqual([state, value], ['FAILED', undefined]);
        assert.match(message, problem);
      });
  });

  describe('that fails reports the end of its standard error', () => {
    it('inline up to 1 KiB, and not in the message', async () => {
      const { stderr, stderr_file: file, message } = await run('echo private >&2; exit 1');
      assert.deepEqual(
        [String(stderr), file, message],
        ['private\n', undefined, 'Command exited with status 1'],
      );
    });

    it('with the last 4 KiB in the store, across a rotation', async () => {
      const { stderr, stderr_file: file } = await run('seq 165700 >&2; exit 1');
      const all = Array.from({ length: 165_700 }, (_, i) => `${i + 1}\n`).join('');
      assert.ok(fs.statSync(rig.sandbox(`t${count}`, 'stderr')).size < 4096);
      assert.equal(rig.master.files.textOf(file), all.slice(-4096));
      assert.equal(String(stderr), all.slice(-1024));
    });

    it('without half a character, also if the store is full', async () => {
      rig.master.files.intercept = () => 'FILES_FULL';
      const { stderr, stderr_file: file } = await run(`printf ${'€'.repeat(500)} >&2; exit 1`);
      assert.deepEqual([String(stderr), file], ['€'.repeat(341), undefined]);
    });

    it('after a kill too', async () => {
      const task = start('echo waiting >&2; touch ready; exec sleep 600');
      await eventually(() => fs.existsSync(rig.sandbox(task.taskId, 'ready')), WAIT_MS);
      rig.master.kill(task);
      const { state, stderr } = await resultOf(rig, task);
      assert.deepEqual([state, String(stderr)], ['KILLED', 'waiting\n']);
    });

    it('as empty if it has replaced the file with a link or a pipe', async () => {
      for (const make of ['ln -s /etc/passwd', 'mkfifo']) {
        const { state, stderr } = await run(`rm stderr; ${make} stderr; exit 1`);
        assert.deepEqual([state, stderr.length], ['FAILED', 0]);
      }
    });
  });

  describe('gets its inputs', () => {
    it('as files, programs and directories, also inside each other', async () => {
      const inputs = {
        'src/lib/extra.txt': rig.master.files.add('extra '),
        'bin/show': rig.master.files.add('#!/bin/sh\ncat "$@"', { executable: true }),
        src: await addDirectory(rig, { 'lib/a.txt': 'a ', 'b.txt': 'b' }),
        nothing: await addDirectory(rig, {}),
        empty: rig.master.files.add(''),
      };
      const line =
        'rmdir nothing && bin/show empty src/lib/a.txt src/lib/extra.txt src/b.txt > $TEPUI_RESULT';
      assert.equal(String((await run(line, { inputs })).value), 'a extra b');
    });

    it('also 1,000 of them', async () => {
      const entries = Array.from(
        { length: 1000 },
        (_, i) => [`in/${i}`, rig.master.files.add(`${i}\n`)] as const,
      );
      const { value } = await run('cat in/* | sort -u | wc -l > $TEPUI_RESULT', {
        inputs: Object.fromEntries(entries),
      });
      assert.equal(Number(String(value)), 1000);
    });

    it('from one download, of which each task has its own copy', async () => {
      const bytes = randomBytes(3 << 20);
      const original = path.join(rig.directory, 'original');
      fs.writeFileSync(original, bytes);
      const inputs = { data: rig.master.files.add(bytes) };
      const line = `cmp data ${original} && printf same > $TEPUI_RESULT; echo changed > data`;
      const results = await Promise.all(Array.from({ length: 12 }, () => run(line, { inputs })));
      for (const { value } of [...results, await run(line, { inputs })]) assert.equal(String(value), 'same');
      assert.equal(rig.master.files.reads.length, 3);
    });

    it('of which the large ones leave the sandbox after a success, unless they are outputs', async () => {
      const large = rig.master.files.add(randomBytes(1 << 20));
      const tree = await addDirectory(rig, { file: 'x'.repeat(1 << 20) });
      const inputs = { é: large, 'a/b': large, tree, out: large, small: rig.master.files.add('x') };
      const left = (): string[] =>
        Object.keys(inputs).filter((name) => fs.existsSync(rig.sandbox(`t${count}`, name)));
      await run('true', { inputs, outputs: ['out'] });
      assert.deepEqual(left(), ['out', 'small']);
      await run('false', { inputs });
      assert.deepEqual(left(), Object.keys(inputs));
      await run('true', {
        inputs: { './out': large, './tree/': tree, 'a/': tree },
        outputs: ['out', './a/'],
      });
      assert.deepEqual(
        ['out', 'tree', 'a'].filter((name) => fs.existsSync(rig.sandbox(`t${count}`, name))),
        ['out', 'a'],
      );
    });

    it("from the masters if only another team has them in the cache, and never as a package's software", async () => {
      const inputs = { data: rig.master.files.add('of the shop') };
      await run('true', { inputs });
      rig.master.files.intercept = () => 'FILE_MISSING';
      assert.match(
        (await run('true', { inputs, team: 'other' })).message,
        /Cannot fetch the input "data": .*FILE_MISSING/,
      );
      const uris = [{ value: `software://data#sha256=${inputs.data.sha256}`, output_file: 'data' }];
      const { task } = launch(rig.master, 'software', { task: { command: { value: 'true', uris } } });
      await eventually(() => rig.master.hasEnded(task), WAIT_MS);
      assert.equal(rig.master.lastOf(task)?.state, 'FAILED');
    });

    it('only with the right checksum', async () => {
      const file = rig.master.files.add('right');
      rig.master.files.stored.set(file.sha256, Buffer.from('wrong'));
      const { state, message } = await run('true', { inputs: { data: file } });
      assert.equal(state, 'FAILED');
      assert.match(message, /Cannot fetch the input "data": .*checksum/);
    });

    it('only inside the sandbox', async () => {
      const tar = rig.master.files.stored.get((await addDirectory(rig, { 'xx.escaped': 'x' })).sha256)!;
      const escaping = Buffer.from(tar).fill('../escaped', 0, 10);
      const cases = [
        [{ src: rig.master.files.add(escaping, { directory: true }) }, /not the archive of a directory/],
        [{ '../escaped': rig.master.files.add('x') }, /could leave the sandbox/],
        [{ stderr: rig.master.files.add('x') }, /the input "stderr": .*choose another path/],
      ] as const;
      for (const [inputs, problem] of cases) assert.match((await run('true', { inputs })).message, problem);
      assert.ok(!fs.existsSync(rig.sandbox('escaped')));
    });

    it("through a master's failover", async () => {
      const inputs = { data: rig.master.files.add(randomBytes(2 << 20)) };
      rig.master.files.intercept = ({ offset }) => (offset === 0 ? undefined : NEVER());
      const task = start('true', { inputs });
      await eventually(() => rig.master.files.reads.length === 2, WAIT_MS);
      const refusals = ['NO_LEADER', 'OVERLOADED'] as const;
      rig.master.files.intercept = () => refusals[rig.master.files.reads.length - 3];
      rig.master.connection!.end('the master died');
      assert.equal((await resultOf(rig, task)).state, 'FINISHED');
      assert.equal(rig.master.files.reads.filter(({ offset }) => offset === 0).length, 1);
    });

    it('although the task that began their download is killed', async () => {
      const inputs = { data: rig.master.files.add('shared') };
      const first = start('true', { inputs });
      rig.master.files.intercept = async ({ attempt }) => {
        if (attempt?.task_id !== first.taskId) return undefined;
        await resultOf(rig, first);
        return 'UNKNOWN_TASK';
      };
      await eventually(() => rig.master.files.reads.length === 1, WAIT_MS);
      const second = start('cat data > $TEPUI_RESULT', { inputs });
      await eventually(() => fs.existsSync(rig.sandbox(second.taskId)), WAIT_MS);
      rig.master.kill(first);
      assert.equal((await resultOf(rig, first)).state, 'KILLED');
      assert.equal(String((await resultOf(rig, second)).value), 'shared');
    });
  });

  describe('stores its outputs', () => {
    it('so that a later task can take them', async () => {
      const line = `mkdir -p d/e d/none; echo x > d/e/x; ln -s e/x d/link; ln d/e/x d/hard
        printf '#!/bin/sh\\ncat "$@"' > show; chmod +x show; head -c 3000000 /dev/zero > d/large`;
      const { state, outputs } = await run(line, { outputs: ['d', 'show', 'd/large'] });
      assert.deepEqual([state, outputs['d/large']?.size], ['FINISHED', 3_000_000]);
      const inputs = { in: outputs['d']!, show: outputs['show']! };
      const { value } = await run('rmdir in/none && ./show in/link in/hard > $TEPUI_RESULT', { inputs });
      assert.equal(String(value), 'x\nx\n');
      assert.deepEqual(fs.readdirSync(path.join(rig.directory, 'meta/outputs')), []);
    });

    it('with the checksum that an upload of the same directory has', async () => {
      const { outputs } = await run('mkdir d; printf 2 > d/b; printf 1 > d/a', { outputs: ['d'] });
      assert.deepEqual(outputs['d'], await addDirectory(rig, { a: '1', b: '2' }));
    });

    for (const [line, output, problem] of [
      ['true', 'model.bin', /its output "model.bin" is missing/],
      ['ln -s /etc/passwd out', 'out', /its output "out" is a symbolic link/],
      ['ln -s /etc d', 'd/passwd', /"d\/passwd" needs the directory "d", which is a symbolic link/],
      ['mkfifo out', 'out', /its output "out" is a pipe/],
      ['mkdir d; ln -s /etc/passwd d/link', 'd', /its output "d" cannot be stored: "link" would be left out/],
      [`${MAKE_SPARSE} out`, 'out', /"out" cannot be stored: it is larger than 8192 MB/],
      [`mkdir d; ${MAKE_SPARSE} d/out`, 'd', /"d" cannot be stored: it is larger than 8192 MB/],
    ] as const)
      it(`and fails with ${output} after \`${line}\``, async () => {
        const { state, message, stderr } = await run(`${line}; echo hint >&2`, { outputs: [output] });
        assert.deepEqual([state, String(stderr), rig.master.files.writes], ['FAILED', 'hint\n', []]);
        assert.match(message, problem);
      });

    it('and fails if the store is full', async () => {
      rig.master.files.intercept = () => 'FILES_FULL';
      const { state, message } = await run('echo x > out', { outputs: ['out'] });
      assert.equal(state, 'FAILED');
      assert.match(message, /its output "out" cannot be stored: the store says FILES_FULL/);
    });

    it('before it finishes, through a restart of the agent, and runs once', async () => {
      rig.master.files.intercept = NEVER;
      const task = start('mkdir -p d; echo ran >> d/out; echo 7 > $TEPUI_RESULT', {
        outputs: ['d', 'd/out'],
      });
      await eventually(() => rig.master.files.writes.length === 1, WAIT_MS);
      await rig.signal('SIGKILL');
      assert.equal(rig.master.hasEnded(task), false);
      rig.master.files.intercept = () => undefined;
      await rig.start();
      const { state, outputs, value } = await resultOf(rig, task);
      assert.deepEqual(
        [state, rig.master.files.textOf(outputs['d/out']), String(value)],
        ['FINISHED', 'ran\n', '7\n'],
      );
      assert.deepEqual(fs.readdirSync(path.join(rig.directory, 'meta/outputs')), []);
    });

    it('until it is killed', async () => {
      rig.master.files.intercept = NEVER;
      const task = start('echo x > out', { outputs: ['out'] });
      await eventually(() => rig.master.files.writes.length === 1, WAIT_MS);
      rig.master.kill(task);
      const { state, message } = await resultOf(rig, task);
      assert.equal(state, 'KILLED');
      assert.match(message, /killed before its results were stored/);
    });
  });

  it('is a plain task if the masters have not marked its launch', async () => {
    const work = { inputs: { data: rig.master.files.add('x') }, outputs: ['missing'], team: 'shop' };
    const command = { value: 'test -z "$TEPUI_RESULT" && test ! -e data' };
    const { task } = launch(rig.master, 'forged', { task: { command }, launch: { work }, authorized: ADMIN });
    await eventually(() => rig.master.hasEnded(task), WAIT_MS);
    const { state, produced } = rig.master.lastOf(task)!;
    assert.deepEqual([state, produced, rig.master.files.reads], ['FINISHED', undefined, []]);
  });
});
