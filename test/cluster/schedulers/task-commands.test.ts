// Tags: slow, ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Operator, Scheduler } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

const CLEAR_SCREEN = '\u001b[2J';
const HUGE = { command: 'true', cpus: 64, memMb: 32 };

interface Listing {
  readonly items: readonly { readonly id: string; readonly state: string }[];
  readonly next: string | null;
}

describe("the commands for a scheduler's tasks", function () {
  this.timeout(120_000);
  const directory = tempDirectory();
  const at = (name: string): string => path.join(directory.path, name);
  let cluster: DevCluster;
  let operator: Operator;

  const attempt = (...args: string[]): Promise<Ending> => cluster.runCli(['schedulers', ...args]);
  async function tepui(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await attempt(...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }
  async function assertRefused(message: RegExp, ...args: string[]): Promise<void> {
    const { code, stdout, stderr } = await attempt(...args);
    assert.match(stderr, message);
    assert.deepEqual([code === 0, stdout], [false, '']);
  }
  const list = async (...args: string[]): Promise<Listing> =>
    JSON.parse(await tepui('tasks', ...args, '--json')) as Listing;
  const states = async (name: string): Promise<string[]> =>
    (await list(name)).items.map(({ id, state }) => `${id} ${state}`);

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator(cluster.connection);
  });

  after(async () => {
    operator?.close();
    await cluster?.stop();
    directory.remove();
  });

  it('refuse an input with a file that Git ignores, until --git-ignored decides', async () => {
    fs.mkdirSync(at('partial'));
    fs.writeFileSync(at('partial/.gitignore'), 'rows');
    fs.writeFileSync(at('partial/rows'), '');
    const submit = ['submit', 'partial', '--create', '--input', at('partial'), '--wait'];
    const command = ['--', 'test', '-e', 'partial/rows'];
    await assertRefused(/Git ignores "rows".*--git-ignored/, ...submit, ...command);
    await tepui(...submit, '--git-ignored', 'send', ...command);
  });

  it('send files in, show the value, and download outputs without overwriting any', async () => {
    fs.mkdirSync(at('src'));
    fs.writeFileSync(at('src/words'), 'hello');
    fs.writeFileSync(at('local'), '!');
    const script =
      'mkdir out_dir; cat src/words mark | tr a-z A-Z | tee out_dir/a > b_c; printf "\\377" > $TEPUI_RESULT';
    const files = [
      '--input',
      at('src'),
      '--input',
      `mark=${at('local')}`,
      '--output',
      'out_dir',
      '--output',
      'b_c',
    ];
    await assertRefused(/no scheduler matches "files"; --create creates it/, 'submit', 'files', '--', 'true');
    const shown = await tepui(
      'submit',
      'files',
      '--create',
      '--id',
      'up',
      ...files,
      '--wait',
      '--',
      'sh',
      '-c',
      script,
    );
    assert.match(shown, /^state +succeeded$[^]*^b_c +6 B/m);
    const { valueBase64 } = JSON.parse(await tepui('tasks', 'files', 'up', '--json')) as {
      valueBase64: string;
    };
    assert.equal(valueBase64, '/w==');

    await tepui('download', 'files', 'up', 'b_c', '--to', at('got'));
    fs.writeFileSync(at('got/b_c'), 'mine');
    await assertRefused(/b_c exists; add --replace/, 'download', 'files', 'up', '--to', at('got'));
    await assertRefused(/has no output "x", only /, 'download', 'files', 'up', 'x', '--to', at('got'));
    assert.deepEqual(fs.readdirSync(at('got')), ['b_c']);
    await tepui('download', 'files', 'up', '--to', at('got'), '--replace');
    for (const file of ['got/b_c', 'got/out_dir/a'])
      assert.equal(fs.readFileSync(at(file), 'utf8'), 'HELLO!');
  });

  it('show a failure with its id and its standard error as plain text, and print its logs', async () => {
    const id = `bad${CLEAR_SCREEN}\nforged`;
    const script = `echo printed; printf 'first\\n\\033[2Jstate succeeded\\r\\a' >&2; exit 3`;
    const waited = await attempt(
      'submit',
      'fails',
      '--create',
      '--id',
      id,
      '--wait',
      '--',
      'sh',
      '-c',
      script,
    );
    assert.equal(waited.code, 1, waited.stderr);
    assert.match(waited.stdout, /^exit code +3$[^]*^end of stderr:\n {2}first\n {2}state succeeded\n/m);
    assert.equal(await tepui('tasks', 'fails', id), waited.stdout);
    const listed = await tepui('tasks', 'fails', '--failed');
    assert.match(listed, /^bad\uFFFD\[2J\uFFFDforged +failed +1 .*status 3$/m);
    assert.doesNotMatch(waited.stdout + waited.stderr + listed, /[^\P{Cc}\n]/u);
    assert.equal(await tepui('logs', 'fails', id), 'printed\n');
    assert.equal((await attempt('tasks', 'fails', id, '--wait')).code, 1);
    await assertRefused(/\(failed\) has no value/, 'tasks', 'fails', id, '--value');
  });

  it('say that an id is taken, by an open task and in JSON', async () => {
    const submit = ['submit', 'taken', '--create', '--id', 'huge', '--cpus', '64'];
    const earlierState = async (): Promise<unknown> =>
      (JSON.parse(await tepui(...submit, '--json', '--', 'true')) as { earlierState: unknown }).earlierState;
    assert.equal(await earlierState(), null);
    assert.match((await attempt(...submit, '--', 'true')).stderr, /already waiting, and was not added again/);
    await tepui('cancel', 'taken', 'huge');
    assert.equal(await earlierState(), 'failed');
  });

  it('run a task without waiting for it, and an id again only once it is forgotten', async () => {
    const command = ['--', 'sh', '-c', `echo x >> ${at('runs')}; wc -l < ${at('runs')} > $TEPUI_RESULT`];
    const id = (await tepui('submit', 'once', '--create', ...command)).trim();
    assert.equal(await tepui('tasks', 'once', id, '--wait', '--value'), '1\n');
    const again = await attempt('submit', 'once', '--id', id, '--wait', ...command);
    assert.match(again.stderr, /has already run.*`tepui schedulers forget once \w+` first/);
    assert.equal(await tepui('tasks', 'once', id, '--value'), '1\n');
    assert.equal(await tepui('forget', 'once', id), '1 task forgotten\n');
    await tepui('submit', 'once', '--id', id, '--wait', ...command);
    assert.equal(await tepui('tasks', 'once', id, '--value'), '2\n');
  });

  it('name a task without an id, and say why its program was not found', async () => {
    const scheduler = await Scheduler.connect({ ...cluster.connection, name: 'absent' });
    try {
      fs.writeFileSync(at('worker'), 'true', { mode: 0o755 });
      const spec = {
        name: 'thumb a',
        inputs: { worker: await scheduler.upload(at('worker')) },
        cpus: 0.1,
        memMb: 32,
      };
      for (const [program, hint] of [
        ['worker', /task "\w+" \("thumb a"\) was not launched: .*put \.\/ before its name/],
        ['./absent', /the agent lacks this program/],
        ['echo hi', /sh -c/],
      ] as const)
        await assert.rejects(scheduler.run({ ...spec, command: [program] }), hint);
      assert.match(await tepui('tasks', 'absent'), /failed .* thumb a /);
    } finally {
      await scheduler.close();
    }
  });

  it('leave the task running at Ctrl-C, and change nothing if one id is wrong', async () => {
    const args = ['schedulers', 'submit', 'ids', '--create', '--id', 'long', '--wait', '--', 'sleep', '900'];
    const waiting = new TepuiProcess(args, { env: cluster.env });
    await waiting.until(() => waiting.stderr.includes('waiting for the task long'), 'the submission');
    waiting.child.kill('SIGINT');
    assert.equal(await waiting.exited, 130);
    assert.match(waiting.stderr, /`tepui schedulers cancel ids long` cancels it/);
    await tepui('submit', 'ids', '--id', 'done', '--wait', '--', 'true');
    await operator.scheduledTasks.submit('ids', { id: 'huge', ...HUGE });
    await assertRefused(/has no task "typo".*UNKNOWN_TASK/, 'cancel', 'ids', 'huge', 'typo');
    await assertRefused(/"huge" has not ended/, 'forget', 'ids', 'done', 'huge');
    await assertRefused(/either the ids of tasks, or --all/, 'cancel', 'ids');
    await assertRefused(/either the ids of tasks, or --failed/, 'forget', 'ids', 'done', '--failed');
    assert.deepEqual(await states('ids'), ['done succeeded', 'huge waiting', 'long running']);
    assert.equal(await tepui('cancel', 'ids', 'huge', 'done'), '1 task cancelled\n');
    assert.deepEqual(await states('ids'), ['done succeeded', 'huge failed', 'long running']);
  });

  it('blame a frozen agent, and not the masters, for logs that do not come', async () => {
    await tepui('submit', 'frozen', '--create', '--id', 't', '--wait', '--', 'true');
    process.kill(cluster.pid('a1'), 'SIGSTOP');
    try {
      await assertRefused(/the task's agent did not answer in time/, 'logs', 'frozen', 't');
    } finally {
      process.kill(cluster.pid('a1'), 'SIGCONT');
    }
  });

  it('page through more tasks than one call takes, cancel them all, and forget only the failed', async () => {
    const scheduler = await Scheduler.connect({ ...cluster.connection, name: 'many', onNotice: () => {} });
    try {
      await scheduler.run({ id: 'good', ...HUGE, cpus: 0.1 });
      await scheduler.submit({ id: 'long', command: 'sleep 900', cpus: 0.1, memMb: 32 });
      const ids = Array.from({ length: 1100 }, (_, i) => `huge-${String(i).padStart(4, '0')}`);
      await Promise.all(ids.map((id) => scheduler.submit({ id, ...HUGE })));
      const first = await list('many', '--limit', '1050');
      const rest = await list('many', '--after', first.next!);
      assert.deepEqual([first.items.length, rest.next], [1050, null]);
      assert.deepEqual(
        [...first.items, ...rest.items].map(({ id }) => id),
        ['good', ...ids, 'long'],
      );
      assert.match((await attempt('tasks', 'many', '--waiting')).stderr, /more tasks.*--after=huge-0999/);

      assert.equal(await tepui('cancel', 'many', '--all'), '1,101 tasks cancelled\n');
      await assert.rejects(scheduler.result('long'), { code: 'TASK_FAILED' });
      await assert.rejects(scheduler.result('long'), /stored result; to run the work again, forget/);
      assert.match(await tepui('tasks', 'many', '--after', 'huge-1099'), /^long +failed .* cancelled$/m);
      assert.equal(await tepui('forget', 'many', '--failed'), '1,101 tasks forgotten\n');
      assert.deepEqual(await states('many'), ['good succeeded']);
    } finally {
      await scheduler.close();
    }
  });
});
