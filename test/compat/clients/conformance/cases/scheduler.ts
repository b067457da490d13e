import assert from 'node:assert/strict';
import type { ConformanceRig } from '../rig.js';
import type { SchedulerProgram } from '../scheduler-program.js';

const refused = (error: string): object => ({ error, unknown: false });

export function schedulerCases(rig: ConformanceRig): void {
  const textAt = async (path: string): Promise<string> => (await rig.tree.get(path)).text();
  const childrenOf = async (path: string): Promise<readonly string[]> =>
    (await rig.tree.children(path)).children;

  it('runs each of three equal calls once through a dropped reply, a dropped request and a leader kill, and replays them', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'failovers'), rig.gates()];
    const command = `touch a b; ${gates.command('equal')}`;
    const requests = [0, 1, 2].map((i) => ({
      // The order of the outputs is no part of a task's identity.
      spec: { command, outputs: i === 1 ? ['b', 'a'] : ['a', 'b'] },
      withLaunch: `${a.dataPath}/launch-${i}`,
      withResult: `${a.dataPath}/result-${i}`,
    }));
    const runs: number[] = [];
    const run = async (): Promise<void> => {
      runs.push(a.send('run', requests[runs.length]!));
      await a.program.until(() => gates.starts.length >= runs.length, 'the start of a task');
    };
    await rig.cluster.dropReply('r1', 'launch', run);
    await rig.cluster.dropRequest('r1', 'launch', run);
    await run();
    await rig.cluster.killLeader();
    gates.open('equal');
    const results = await Promise.all(runs.map((id) => a.reply(id)));
    assert.equal(new Set(results.map(({ task }) => task)).size, 3);
    for (const [i, { withLaunch, withResult }] of requests.entries())
      assert.deepEqual(
        [results[i]!['state'], await textAt(withLaunch), await textAt(withResult)],
        ['TASK_FINISHED', 'launched', 'TASK_FINISHED'],
      );
    assert.deepEqual([await a.ask('finish', {}), await a.ask('ended', {})], [{}, { code: null }]);

    const replay = await rig.scheduler('r2', 'start', 'failovers');
    for (const [i, request] of requests.entries())
      assert.equal((await replay.ask('run', request))['task'], results[i]!['task']);
    assert.deepEqual([replay.finished, gates.starts.length], [true, 3]);
  });

  it("fetches once in each of a job's runs, also after a night that did not finish, and says what it reuses", async () => {
    const gates = rig.gates();
    for (const name of ['fetch', 'build']) gates.open(name);
    const night = async (number: string, settings: object = {}): Promise<SchedulerProgram> => {
      const env = { TEPUI_JOB_RUN: number, TEPUI_JOB_DUE: `2030-01-0${number}T00:00:00.000Z` };
      const replica = await rig.scheduler('r1', 'start', 'nightly', settings, env);
      await replica.ask('run', { spec: { command: gates.command('fetch'), reuse: false } });
      await replica.ask('run', { spec: { command: gates.command('build') } });
      return replica;
    };
    const says = ({ program }: SchedulerProgram, text: string): Promise<unknown> =>
      program.until(() => program.stderr.includes(text), `the notice "${text}"`);
    await (await night('1')).program.kill();
    const retry = await night('1');
    await says(retry, 'continues the unfinished run "job run 1');
    await retry.program.kill();
    assert.deepEqual(gates.starts, ['build', 'fetch']);
    const second = await night('2');
    await second.ask('finish', {});
    await says(second, 'took 1 result from earlier runs');
    await night('2', { run: 'by hand' });
    assert.deepEqual(gates.starts, ['build', 'fetch', 'fetch', 'fetch']);
  });

  it('starts no waiting task of a killed replica that its successor does not ask for', async () => {
    const [buggy, gates] = [await rig.scheduler('r1', 'start', 'fixed', { maxRunning: 1 }), rig.gates()];
    const run = (replica: SchedulerProgram, name: string): number =>
      replica.send('run', { spec: { command: gates.command(name) } });
    run(buggy, 'first');
    await buggy.program.until(() => gates.starts.length === 1, 'the start of a task');
    for (const name of ['bug-1', 'bug-2', 'kept']) run(buggy, name);
    await buggy.program.until(
      async () => (await buggy.ask('counts', {}))['waiting'] === 3,
      'the waiting tasks',
    );
    await buggy.program.kill();
    const fixed = await rig.scheduler('r2', 'start', 'fixed', { maxRunning: 1 });
    for (const name of ['first', 'bug-1', 'bug-2', 'kept']) gates.open(name);
    await fixed.reply(run(fixed, 'kept'));
    assert.deepEqual(await fixed.ask('finish', {}), {});
    await fixed.program.until(() => fixed.program.stderr.includes('deleted 2 waiting tasks'), 'the notice');
    assert.deepEqual(gates.starts, ['first', 'kept']);
  });

  it('picks the same winner of a race on a replay', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'race'), rig.gates()];
    const specs = [gates.spec('slow'), gates.spec('fast'), gates.spec('slower')];
    gates.open('fast');
    assert.deepEqual(await a.ask('race', { specs }), { task: 'fast' });
    for (const task of ['slow', 'slower']) {
      gates.open(task);
      await a.ask('result', { task });
    }
    await a.program.kill();
    const b = await rig.scheduler('r2', 'start', 'race');
    assert.deepEqual(await b.ask('race', { specs }), { task: 'fast' });
    assert.deepEqual(await b.ask('race', { specs: [specs[2], specs[0]] }), { task: 'slow' });
    // A request has at most 500 steps, so the winner's result comes in a later reply than the loser's.
    const many = [...Array.from({ length: 600 }, () => specs[0]), specs[1]];
    assert.deepEqual(await b.ask('race', { specs: many }), { task: 'fast' });
  });

  it('refuses the write of a frozen replica that another one has replaced, and ends it', async () => {
    const a = await rig.scheduler('r1', 'start', 'deposed');
    const path = `${a.dataPath}/value`;
    assert.deepEqual(await a.ask('put', { path, data: 'first' }), {});
    let late = 0;
    await rig.cluster.pauseFramework('r1', a.program, async () => {
      const b = await rig.scheduler('r2', 'start', 'deposed');
      assert.deepEqual(await b.ask('put', { path, data: 'second' }), {});
      // The frozen replica could be elected again now, with what it has read before.
      await b.program.kill();
      late = a.send('put', { path, data: 'stale' });
    });
    assert.ok('error' in (await a.reply(late)));
    assert.deepEqual([await a.ask('ended', {}), await textAt(path)], [{ code: 'FENCED' }, 'second']);
  });

  it('goes on after a lost session if no other replica was active', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'alone'), rig.gates()];
    const run = a.send('run', { spec: gates.spec('task'), withResult: `${a.dataPath}/result` });
    await a.lists('running', ['task']);
    await rig.cluster.pauseFramework('r1', a.program, async () => gates.open('task'));
    assert.equal((await a.reply(run))['state'], 'TASK_FINISHED');
    assert.deepEqual(await a.ask('put', { path: `${a.dataPath}/value`, data: '' }), {});
    await rig.contenders(a, a.dataPath.replace(/data$/, 'lock'), 1);
    assert.deepEqual(await a.ask('finish', {}), {});
  });

  it('keeps a result open until a replica commits its withResult', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'open'), rig.gates()];
    const [spec, withResult] = [gates.spec('task'), `${a.dataPath}/missing/result`];
    a.send('run', { spec, withResult });
    await a.lists('running', ['task']);
    await a.program.kill();
    gates.open('task');
    const finishing = await rig.scheduler('r1', 'start', 'open');
    assert.deepEqual(await finishing.ask('finish', {}), refused('RESULT_PENDING'));
    // A client may close its Scheduler when `finish` fails.
    await finishing.program.kill();
    const b = await rig.scheduler('r2', 'start', 'open');
    assert.deepEqual(await b.ask('run', { spec }), refused('RESULT_PENDING'));
    const counts = { waiting: 0, running: 0, uncommitted: 1, succeeded: 0, failed: 0 };
    assert.deepEqual(await b.ask('counts', {}), counts);
    // The commit is refused until the znode's parent exists.
    const run = b.send('run', { spec, withResult });
    await b.lists('uncommitted', ['task']);
    await b.ask('put', { path: `${a.dataPath}/missing`, data: '' });
    assert.equal((await b.reply(run))['state'], 'TASK_FINISHED');
    assert.deepEqual([await textAt(withResult), gates.starts], ['TASK_FINISHED', ['task']]);
    assert.deepEqual(await b.ask('finish', {}), {});
  });

  it('cancels a waiting and a running task, commits their writes, and finishes', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'cancel', { maxRunning: 1 }), rig.gates()];
    const running = a.send('run', { spec: { ...gates.spec('running'), retries: 3 } });
    await a.program.until(() => gates.starts.length > 0, 'the start of a task');
    const [withLaunch, withResult] = [`${a.dataPath}/launch`, `${a.dataPath}/result`];
    const waiting = a.send('run', { spec: gates.spec('waiting'), withLaunch, withResult });
    await a.lists('waiting', ['waiting']);
    const finish = a.send('finish', {});
    for (const [task, run, attempts] of [
      ['waiting', waiting, 0],
      ['running', running, 1],
    ] as const) {
      assert.deepEqual([a.replies(finish), await a.ask('cancel', { task })], [[], {}]);
      const result = await a.reply(run);
      assert.deepEqual(
        [result['state'], result['cancelled'], result['attempts']],
        ['TASK_KILLED', true, attempts],
      );
    }
    assert.deepEqual(await a.reply(finish), { id: finish });
    assert.deepEqual([await childrenOf(a.dataPath), gates.starts], [['launch', 'result'], ['running']]);
  });

  it('lets programs that are no replicas submit, read, forget and remove', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'connect', 'shared'), rig.gates()];
    const spec = { command: gates.command('task') };
    const { task } = await a.ask('submit', { spec });
    await a.program.kill();
    gates.open('task');
    const [b, replica] = await Promise.all([
      rig.scheduler('r1', 'connect', 'shared'),
      rig.scheduler('r2', 'start', 'shared'),
    ]);
    assert.equal((await b.ask('result', { task }))['state'], 'TASK_FINISHED');
    assert.notEqual((await b.ask('run', { spec }))['task'], task);
    assert.deepEqual(await b.ask('counts', {}), {
      waiting: 0,
      running: 0,
      uncommitted: 0,
      succeeded: 2,
      failed: 0,
    });

    assert.deepEqual(await b.ask('forget', { task }), {});
    assert.equal((await replica.ask('result', { task }))['error'], 'UNKNOWN_TASK');
    assert.equal((await b.ask('run', { spec: { ...spec, id: task } }))['state'], 'TASK_FINISHED');
    assert.equal(gates.starts.length, 3);

    assert.deepEqual([await b.ask('remove', {}), await b.ask('ended', {})], [{}, { code: null }]);
    assert.deepEqual(await replica.ask('ended', {}), { code: 'FRAMEWORK_REMOVED' });
  });

  it('fails only the call that the masters refuse', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'start', 'refusals'), rig.gates()];
    const run = a.send('run', { spec: gates.spec('task') });
    await a.lists('running', ['task']);
    const withLaunch = `${a.dataPath}/missing/launch`;
    for (const [op, fields, error] of [
      ['run', { spec: { id: 'task', command: 'other' } }, 'INVALID_ARGUMENT'],
      ['run', { spec: { id: 'refused', command: 'true' }, withLaunch }, 'NO_NODE'],
      ['cancel', { task: 'refused' }, 'UNKNOWN_TASK'],
      ['forget', { task: 'task' }, 'NOT_EMPTY'],
    ] as const)
      assert.deepEqual(await a.ask(op, fields), refused(error));
    const long = await a.ask('submit', { spec: { command: 'x'.repeat(136_000) } });
    assert.match(String(long['error']), /^(?:TOO_LARGE|INVALID_ARGUMENT)$/);
    gates.open('task');
    assert.deepEqual([(await a.reply(run))['exitCode'], await a.ask('tasks', {})], [0, { tasks: ['task'] }]);
  });
}
