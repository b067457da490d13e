// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { shellLine } from '../../../lib/base/primitives/index.js';
import {
  Scheduler,
  Tree,
  type ConnectionOptions,
  type RunSpec,
  type SchedulerNotice,
  type SchedulerOptions,
  type TepuiError,
} from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { Program, TIMEOUT_MS } from '../../support/program.js';
import { sharedDirectory } from '../../support/temp-directory.js';

const SDK = new URL('../../../lib/client/index.js', import.meta.url).href;

describe('Scheduler, on a secure cluster', function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let blue: ConnectionOptions;
  let green: ConnectionOptions;
  let shared: ReturnType<typeof sharedDirectory>;
  let dir: string;
  let name: string;
  let notices: SchedulerNotice[];
  let tests = 0;
  const opened: { close(): Promise<unknown> }[] = [];

  async function connectionOf(principal: string, policy: string): Promise<ConnectionOptions> {
    const { stdout, stderr, code } = await cluster.runCli([
      'tokens',
      'create',
      principal,
      '--policy',
      policy,
    ]);
    assert.equal(code, 0, stderr);
    return { ...cluster.connection, token: stdout.trim() };
  }

  before(async () => {
    shared = sharedDirectory();
    cluster = await DevCluster.start({ agents: 2, secure: true });
    blue = await connectionOf('blue', 'framework');
    green = await connectionOf('green', 'framework');
  });

  beforeEach(() => {
    name = `s${++tests}`;
    notices = [];
    dir = path.join(shared.path, name);
    mkdirSync(dir);
    chmodSync(dir, 0o777);
  });

  afterEach(() => Promise.all(opened.splice(0).map((one) => one.close())));
  after(async () => {
    await cluster?.stop();
    shared.remove();
  });

  const optionsOf = (more: Partial<SchedulerOptions> = {}): SchedulerOptions => ({
    ...blue,
    name,
    user: 'nobody',
    onNotice: (notice) => void notices.push(notice),
    ...more,
  });

  async function start(more: Partial<SchedulerOptions> = {}): Promise<Scheduler> {
    const scheduler = await Scheduler.start(optionsOf(more));
    opened.push(scheduler);
    return scheduler;
  }

  function treeOf(connection: ConnectionOptions): Tree {
    const tree = new Tree(connection);
    opened.push(tree);
    return tree;
  }

  /** A task that notes each of its starts, and then runs `rest`. */
  function task(id: string, rest = 'true', more: Partial<RunSpec> = {}): RunSpec {
    return { id, command: `echo ${id} >> ${dir}/starts; ${rest}`, cpus: 0.1, memMb: 32, ...more };
  }

  const gate = (): string => `until [ -e ${dir}/open ]; do sleep 0.05; done`;
  const openGate = (): void => writeFileSync(`${dir}/open`, '');
  const starts = (): string[] =>
    existsSync(`${dir}/starts`) ? readFileSync(`${dir}/starts`, 'utf8').trim().split('\n').sort() : [];
  const started = (count: number): Promise<unknown> =>
    eventually(async () => starts().length >= count, TIMEOUT_MS);
  const noticed = (pattern: RegExp): Promise<unknown> =>
    eventually(async () => notices.some(({ message }) => pattern.test(message)), TIMEOUT_MS);
  const failureOf = (promise: Promise<unknown>): Promise<TepuiError> =>
    promise.then(
      () => assert.fail('it succeeded'),
      (error: TepuiError) => error,
    );

  it('runs tasks, and repeats nothing when it is started again after finish', async () => {
    const first = await start();
    const results = await Promise.all(['a', 'b'].map((id) => first.run(task(id))));
    const failure = await failureOf(first.run(task('c', 'exit 3')));
    assert.deepEqual(
      results.map(({ state, attempts, exitCode }) => [state, attempts, exitCode]),
      [
        ['TASK_FINISHED', 1, 0],
        ['TASK_FINISHED', 1, 0],
      ],
    );
    assert.deepEqual(
      [failure.code, failure.fields['state'], failure.fields['exitCode']],
      ['TASK_FAILED', 'TASK_FAILED', 3],
    );
    await first.finish();

    const second = await start();
    assert.deepEqual(await second.run(task('a')), results[0]);
    const stored = await failureOf(second.run(task('c', 'exit 3')));
    assert.deepEqual(stored.fields, failure.fields);
    assert.match(stored.message, /stored result/);
    assert.deepEqual(await second.run(task('a', 'true', { memMb: 64 })), results[0]);
    await assert.rejects(second.run(task('a', 'false')), { code: 'INVALID_ARGUMENT', message: /command/ });
    await second.finish();
    assert.deepEqual(starts(), ['a', 'b', 'c']);
  });

  it('takes any text as an id', async () => {
    const scheduler = await start();
    const ids = ['a/b', 'a b', '..', 'ü\n\0', 'x'.repeat(1024), '__proto__', 'a_b'];
    const results = await Promise.all(
      ids.map((id) => scheduler.run({ id, command: ['true'], cpus: 0.1, memMb: 32 })),
    );
    assert.deepEqual(
      results.map(({ id }) => id),
      ids,
    );
  });

  it('retries a failing task as often as it may, and ends an attempt at its time limit', async () => {
    const scheduler = await start();
    const flaky = scheduler.run(task('a', `[ $(grep -c a ${dir}/starts) = 3 ]`, { retries: 5 }));
    const slow = failureOf(scheduler.run(task('s', 'sleep 600', { timeoutMs: 1000, retries: 1 })));
    assert.equal((await flaky).attempts, 3);
    const { fields } = await slow;
    assert.deepEqual([fields['attempts'], fields['reason']], [2, 'REASON_MAX_COMPLETION_TIME_REACHED']);
  });

  it('lets a standby join the running tasks of a replica that is killed', async () => {
    const specs = JSON.stringify([task('a', gate()), task('b')]);
    const replica = replicaProcess(`await Promise.all(${specs}.map((spec) => scheduler.run(spec)));`, {
      sessionTimeoutMs: 600_000,
    });
    await started(2);
    const standby = start();
    await noticed(/standby/);
    await replica.kill();
    const scheduler = await standby;
    const runs = [task('a', gate()), task('b'), task('c')].map((spec) => scheduler.run(spec));
    await runs[2];
    openGate();
    await Promise.all(runs);
    assert.deepEqual(starts(), ['a', 'b', 'c']);
  });

  it("commits the program's writes with the launch and with the result, also after a takeover", async () => {
    const first = await start();
    const { dataPath } = first;
    const options = {
      withLaunch: [{ op: 'create', path: `${dataPath}/launched` }] as const,
      withResult: ({ state }: { state: string }) =>
        [{ op: 'create', path: `${dataPath}/result`, data: state }] as const,
    };
    void first.run(task('a', gate()), options);
    await started(1);
    await first.close();
    const second = await start();
    openGate();
    await eventually(
      async () =>
        (await cluster.tasks()).some(
          ({ frameworkId, state }) => frameworkId === second.frameworkId && state === 'TASK_FINISHED',
        ),
      TIMEOUT_MS,
    );
    await second.run(task('other'));
    assert.deepEqual((await second.tree.children(dataPath)).children, ['launched']);
    await second.run(task('a', gate()), options);
    assert.equal((await second.tree.get(`${dataPath}/result`)).text(), 'TASK_FINISHED');
  });

  it('launches no task whose own write is refused, and still launches its neighbours', async () => {
    const scheduler = await start();
    const withLaunch = [{ op: 'delete', path: `${scheduler.dataPath}/missing` }] as const;
    const runs = [
      scheduler.run(task('a')),
      failureOf(scheduler.run(task('b'), { withLaunch })),
      scheduler.run(task('c')),
    ] as const;
    assert.equal((await Promise.all(runs))[1].code, 'NO_NODE');
    assert.deepEqual(starts(), ['a', 'c']);
  });

  it('reports a result whose write is refused, and sends it again', async () => {
    const scheduler = await start();
    const withResult = () => [{ op: 'create', path: `${scheduler.dataPath}/parent/result` }] as const;
    const run = scheduler.run(task('a'), { withResult });
    await noticed(/withResult of task "a" has failed/);
    await scheduler.tree.create(`${scheduler.dataPath}/parent`);
    assert.equal((await run).attempts, 1);
  });

  it('rejects a task that the masters refuse for good, and lets a corrected one take its id', async () => {
    const scheduler = await start();
    const [refused] = await Promise.all([
      failureOf(scheduler.run(task('a', 'true', { user: 'root' }))),
      scheduler.run(task('b')),
    ]);
    assert.equal(refused.code, 'PERMISSION_DENIED');
    await scheduler.run(task('a'));
    assert.deepEqual(starts(), ['a', 'b']);
  });

  it('says why a task never fits, runs the others, and cancels waiting and running tasks', async () => {
    const scheduler = await start();
    const constraints = [{ field: 'rack', operator: 'IS', value: 'none' }] as const;
    const runs = [
      task('huge', 'true', { cpus: 9000, priority: 5 }),
      task('picky', 'true', { constraints }),
      task('long', 'sleep 600', { retries: 3 }),
    ].map((spec) => failureOf(scheduler.run(spec)));
    await noticed(/"huge" waits: it fits on no agent: it needs 9000 cpus/);
    await noticed(/"picky" waits: .*constraint rack/);
    await started(1);
    await Promise.all(['huge', 'picky', 'long'].map((id) => scheduler.cancel(id)));
    assert.deepEqual(
      (await Promise.all(runs)).map(({ fields }) => [
        fields['state'],
        fields['attempts'],
        fields['cancelled'],
      ]),
      [
        ['TASK_KILLED', 0, true],
        ['TASK_KILLED', 0, true],
        ['TASK_KILLED', 1, true],
      ],
    );
  });

  it('gives a cancelled task its killGraceMs to clean up', async () => {
    const scheduler = await start();
    const command = `trap 'sleep 5; echo cleaned >> ${dir}/starts; exit 1' TERM; echo ready >> ${dir}/starts; sleep 600 & wait`;
    const result = failureOf(scheduler.run(task('a', 'true', { command, killGraceMs: 60_000 })));
    await started(1);
    await Promise.all([scheduler.cancel('a'), result]);
    assert.deepEqual(starts(), ['cleaned', 'ready']);
  });

  it('leaves no scheduler behind if its start is refused', async () => {
    await assert.rejects(start({ roles: ['no role'] }), { code: 'INVALID_ARGUMENT' });
    await assert.rejects(start(await connectionOf('reader', 'read-only')), { code: 'PERMISSION_DENIED' });
    assert.deepEqual((await cluster.operator.schedulers({ name })).items, []);
  });

  /** Runs a replica in a process of its own. `body` has the variable `scheduler`. */
  function replicaProcess(body: string, more: Partial<SchedulerOptions> = {}): Program {
    const script = `import { Scheduler } from ${JSON.stringify(SDK)};
      const scheduler = await Scheduler.start(${JSON.stringify(optionsOf(more))});
      ${body}`;
    const replica = new Program(process.execPath, ['--input-type=module', '-e', script]);
    opened.push({ close: () => replica.kill() });
    return replica;
  }

  it("does not let a frozen replica overwrite its successor's value when it wakes", async () => {
    const frozen = replicaProcess(
      `await scheduler.tree.create(scheduler.dataPath + '/value', 'first');
      process.kill(process.pid, 'SIGSTOP');
      await scheduler.tree.set(scheduler.dataPath + '/value', 'stale').catch(() => undefined);
      console.log((await scheduler.whenEnded()).code);`,
      { sessionTimeoutMs: 3_000 },
    );
    await eventually(() => /\) T /.test(readFileSync(`/proc/${frozen.pid}/stat`, 'utf8')), TIMEOUT_MS);
    const { tree, dataPath } = await start();
    await tree.set(`${dataPath}/value`, 'second');
    frozen.child.kill('SIGCONT');
    assert.equal((await frozen.whenEnded).stdout, 'FENCED\n');
    assert.equal((await tree.get(`${dataPath}/value`)).text(), 'second');
  });

  for (const [how, listener, ending] of [
    ['dies of the signal', '', null],
    ['keeps its own listener', "process.once('SIGINT', () => setImmediate(() => process.exit(7)));", 7],
  ] as const)
    it(`says at Ctrl-C how to cancel its tasks, and ${how}`, async () => {
      const spec = JSON.stringify(task('a', 'true', { cpus: 9000 }));
      const replica = replicaProcess(
        `${listener} await scheduler.submit(${spec}); console.log('submitted');`,
      );
      await replica.next('submitted');
      const { code, stderr } = await replica.end('SIGINT');
      assert.equal(code, ending);
      assert.match(
        stderr,
        new RegExp(`^${name}: 1 task goes on .*: tepui schedulers cancel ${name} --all$`, 'm'),
      );
    });

  it('shows the counts as one line in a terminal, and erases it before the program prints', async function () {
    if (process.platform !== 'linux' || spawnSync('script', ['--version']).status !== 0) this.skip();
    const script = `import { Scheduler } from ${JSON.stringify(SDK)};
      const scheduler = await Scheduler.start(${JSON.stringify(optionsOf())});
      console.log((await scheduler.run(${JSON.stringify(task('a', gate()))})).state);
      await scheduler.finish();`;
    const command = shellLine([process.execPath, '--input-type=module', '-e', script]);
    const terminal = new Program('script', ['-qec', command, '/dev/null']);
    opened.push({ close: () => terminal.kill() });
    const line = `${name}: 0 done, 1 running, 0 waiting, 0 failed`;
    await terminal.until(() => terminal.stdout.includes(line), 'the line');
    openGate();
    const { stdout } = await terminal.whenEnded;
    assert.equal(stdout.slice(stdout.lastIndexOf(line) + line.length), '\r\u001B[KTASK_FINISHED\r\n');
  });

  it("returns a task's value, outputs and logs, and the end of a failure's standard error", async () => {
    const scheduler = await start();
    mkdirSync(`${dir}/src`);
    writeFileSync(`${dir}/src/text`, 'é\n');
    const inputs = { src: await scheduler.upload(`${dir}/src`) };
    const command = `cat src/text src/text > twice; echo out; echo '{"a":1}' > "$TEPUI_RESULT"`;
    const { value, outputs } = await scheduler.run(task('a', command, { inputs, outputs: ['twice'] }));
    assert.deepEqual(value!.json(), { a: 1 });
    assert.equal((await scheduler.run(task('b'))).value, null);
    const text = (await scheduler.run(task('c', 'printf é > "$TEPUI_RESULT"'))).value!;
    assert.equal(text.text(), 'é');
    assert.throws(() => text.json(), { code: 'MALFORMED', message: /task "c" is not JSON/ });
    const failure = await failureOf(scheduler.run(task('d', 'echo no luck >&2; exit 1')));
    assert.match(`${failure.message}|${String(failure.fields['stderr'])}`, /no luck.*\|.*no luck/s);
    await assert.rejects(scheduler.run(task('e', 'true', { outputs: ['absent'] })), {
      code: 'TASK_FAILED',
      message: /absent/,
    });
    await scheduler.finish();
    await scheduler.download(outputs['twice']!, `${dir}/twice`);
    assert.equal(readFileSync(`${dir}/twice`, 'utf8'), 'é\né\n');
    assert.deepEqual(await scheduler.logs('a'), { stdout: 'out\n', stderr: '', truncated: false });
  });

  it('takes paths like ./a and dir/, and returns the outputs under those names', async () => {
    const scheduler = await start();
    mkdirSync(`${dir}/given`);
    writeFileSync(`${dir}/given/text`, 'words');
    const [file, directory] = [
      await scheduler.upload(`${dir}/given/text`),
      await scheduler.upload(`${dir}/given`),
    ];
    const { outputs } = await scheduler.run(
      task('a', 'cp one a; cp -r two dir', {
        inputs: { './one': file, './two/': directory },
        outputs: ['./a', 'dir/'],
      }),
    );
    assert.deepEqual(outputs, { './a': file, 'dir/': directory });
  });

  it('uploads a file that Git ignores only after a decision, and says which links it leaves out', async () => {
    const scheduler = await start();
    const data = `${dir}/data`;
    for (const one of [data, `${dir}/.git`]) mkdirSync(one);
    writeFileSync(`${dir}/.gitignore`, 'b.csv');
    writeFileSync(`${data}/a.csv`, '1\n');
    writeFileSync(`${data}/b.csv`, '100\n');
    const sum = async (gitIgnored: 'send' | 'skip'): Promise<string> => {
      const inputs = { data: await scheduler.upload(data, { gitIgnored }) };
      const command = `awk '{ sum += $1 } END { printf sum }' data/*.csv > "$TEPUI_RESULT"`;
      return (await scheduler.run(task(gitIgnored, command, { inputs }))).value!.text();
    };
    await assert.rejects(scheduler.upload(data), {
      code: 'INVALID_ARGUMENT',
      message: /Git ignores "b.csv"/,
    });
    await assert.rejects(sum('yes' as 'send'), /'send' or 'skip'/);
    assert.equal(await sum('send'), '101');
    symlinkSync('..', `${data}/out`);
    assert.equal(await sum('skip'), '1');
    assert.deepEqual(
      notices.filter(({ kind }) => kind === 'skipped').map(({ message }) => message),
      [
        `the upload of "${data}" leaves out 1 special files, unusual names, or links that are broken or lead out, such as "out"`,
      ],
    );
  });

  it('replays a race whose branches each upload a file first', async () => {
    const first = await start();
    writeFileSync(`${dir}/slow`, '');
    writeFileSync(`${dir}/fast`, Buffer.alloc(20 << 20));
    const branch = async (scheduler: Scheduler, id: string) =>
      scheduler.run(task(id, 'true', { inputs: { file: await scheduler.upload(`${dir}/${id}`) } }));
    for (const id of ['fast', 'slow']) await branch(first, id);
    await first.close();
    const second = await start();
    const branches = [branch(second, 'slow'), branch(second, 'fast')];
    assert.equal((await Promise.race(branches)).id, 'fast');
    await Promise.all(branches);
  });

  it('repeats only the affected steps of a program without ids after an edit', async () => {
    /** Returns the steps that have run. */
    async function runProgram(left: string, convert: string): Promise<string[]> {
      writeFileSync(`${dir}/starts`, '');
      chmodSync(`${dir}/starts`, 0o666);
      const scheduler = await start();
      const step = async (label: string, command: string, inputs: RunSpec['inputs'] = {}) => {
        const { id: _, ...spec } = task(label, `${command} > out`, { inputs, outputs: ['out'] });
        return (await scheduler.run(spec)).outputs['out']!;
      };
      writeFileSync(`${dir}/left`, left);
      const [a, b] = await Promise.all([
        step('convert', `${convert} < in`, { in: await scheduler.upload(`${dir}/left`) }),
        step('right', 'echo right'),
      ]);
      await step('join', 'cat a b', { a, b });
      await scheduler.finish();
      return starts().filter((line) => line !== '');
    }
    assert.deepEqual(await runProgram('one', 'tr a-z A-Z'), ['convert', 'join', 'right']);
    assert.deepEqual(await runProgram('one', 'tr a-z A-Z'), []);
    assert.deepEqual(await runProgram('two', 'tr a-z A-Z'), ['convert', 'join']);
    assert.deepEqual(await runProgram('Two', 'tr a-z A-Z'), ['convert']);
    assert.deepEqual(await runProgram('Two', 'cat'), ['convert', 'join']);
  });

  it("keeps a principal's znodes from other frameworks and from operators", async () => {
    const scheduler = await start();
    await scheduler.tree.create(`${scheduler.dataPath}/secret`, 'x');
    const denied = { code: 'PERMISSION_DENIED' };
    for (const tree of [treeOf(green), treeOf(await connectionOf('olga', 'operator'))]) {
      await assert.rejects(tree.get(`${scheduler.dataPath}/secret`), denied);
      await assert.rejects(tree.create(`${scheduler.dataPath}/more`), denied);
      await assert.rejects(
        tree.setAcl('/tepui-schedulers', [{ scheme: 'auth', id: '', permissions: 'r' }]),
        denied,
      );
    }
    await assert.rejects(scheduler.tree.create('/elsewhere'), denied);
    assert.equal((await treeOf(cluster.connection).get(`${scheduler.dataPath}/secret`)).text(), 'x');
    assert.notEqual((await start(green)).frameworkId, scheduler.frameworkId);
  });

  it('is removed with its tasks, records and standbys, after which its name starts afresh', async () => {
    const first = await start();
    await Promise.all(Array.from({ length: 1200 }, (_, i) => first.tree.create(`${first.dataPath}/${i}`)));
    await first.run(task('a'));
    void first.run(task('long', 'sleep 600'));
    await started(2);
    const standby = failureOf(start());
    await noticed(/standby/);
    await first.remove();
    assert.equal((await standby).code, 'FRAMEWORK_REMOVED');
    const second = await start();
    assert.deepEqual((await second.tree.children(second.dataPath)).children, []);
    await second.run(task('a'));
    assert.deepEqual(starts(), ['a', 'a', 'long']);
    await eventually(
      async () =>
        (await cluster.tasks()).some(
          ({ frameworkId, state }) => frameworkId === first.frameworkId && state === 'TASK_KILLED',
        ),
      TIMEOUT_MS,
    );
  });

  it('is removed once its retention has passed', async () => {
    const scheduler = await start();
    await scheduler.run(task('a'));
    await scheduler.finish({ retentionMs: 200 });
    const tree = treeOf(blue);
    await eventually(async () => (await tree.exists(path.dirname(scheduler.dataPath))) === null, TIMEOUT_MS);
  });

  it('ends if an operator tears its framework down, and goes on when it is started again', async () => {
    const first = await start();
    await first.run(task('a'));
    const long = failureOf(first.run(task('b', gate(), { retries: 1 })));
    await started(2);
    await cluster.operator.teardownFramework(first.frameworkId);
    assert.equal((await long).code, 'FRAMEWORK_REMOVED');
    const second = await start();
    await second.run(task('a'));
    const again = second.run(task('b', gate(), { retries: 1 }));
    await started(3);
    openGate();
    assert.equal((await again).attempts, 2);
  });

  it('ends with RESTORED after a restore, and its next run repeats the results and writes that were taken back', async () => {
    const scheduler = await start();
    const { dataPath } = scheduler;
    const run = (client: Scheduler, id: string, rest?: string) =>
      client.run(task(id, rest, { retries: 1 }), {
        withResult: () => [{ op: 'create', path: `${dataPath}/${id}` }],
      });
    await run(scheduler, 'before');
    const early = failureOf(run(scheduler, 'early', gate()));
    await started(2);
    const file = path.join(dir, 'state.snapshot');
    assert.equal((await cluster.runCli(['snapshot', 'save', file])).code, 0);
    await run(scheduler, 'late');
    const { code, stderr } = await cluster.runCli(['snapshot', 'restore', '--online', '--yes', file]);
    assert.equal(code, 0, stderr);
    assert.equal((await early).code, 'RESTORED');
    await assert.rejects(scheduler.finish(), { code: 'RESTORED' });
    const second = await start();
    openGate();
    await Promise.all([run(second, 'before'), run(second, 'early', gate()), run(second, 'late')]);
    assert.deepEqual((await second.tree.children(dataPath)).children, ['before', 'early', 'late']);
    await second.finish();
    assert.deepEqual(starts(), ['before', 'early', 'late', 'late']);
  });

  it('runs each task once through the death of the leader', async () => {
    const scheduler = await start();
    const ids = Array.from({ length: 60 }, (_, i) => `t${i}`);
    const runs = Promise.all(ids.map((id) => scheduler.run(task(id, gate(), { cpus: 0.5 }))));
    await started(1);
    openGate();
    await cluster.killLeader();
    await runs;
    await scheduler.finish();
    assert.deepEqual(starts(), ids.toSorted());
  });
});
