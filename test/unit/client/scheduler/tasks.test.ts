// Tags: slow, ci
import assert from 'node:assert/strict';
import { binPacking, spreading, type RunSpec, type SchedulerCounts } from '../../../../lib/client/index.js';
import { schedulersService } from '../../../../lib/protocol/wire/index.js';
import { keepAlive, resources } from '../../cluster/master/world.js';
import { ClientRig, failureOf, task } from './rig.js';

const ANONYMOUS = { command: 'true', cpus: 0.1, memMb: 32 };

describe("a Scheduler's tasks", () => {
  let rig: ClientRig;
  beforeEach(() => (rig = new ClientRig()));

  it('run without any program, at most maxRunning at a time, and give their results to a later one', async () => {
    const first = await rig.submitter({ maxRunning: 1 });
    await rig.awaited(Promise.all(['a', 'b'].map((id) => first.submit(task(id)))));
    await rig.awaited(first.close());
    await rig.pass(3_000);
    const second = await rig.submitter();
    assert.deepEqual(second.counts, { waiting: 1, running: 1, uncommitted: 0, succeeded: 0, failed: 0 });
    await rig.end(second, 'a');
    assert.equal((await rig.awaited(second.result('a'))).state, 'TASK_FINISHED');
    await assert.rejects(rig.awaited(second.result('c')), { code: 'UNKNOWN_TASK' });
  });

  it('get the same derived ids in each replica, and random ids in other programs', async () => {
    const specs = (env: Record<string, string>): RunSpec[] => [ANONYMOUS, { ...ANONYMOUS, env }, ANONYMOUS];
    const idsOf = async (kind: 'replica' | 'submitter', given: RunSpec[]): Promise<string[]> => {
      const scheduler = await rig[kind]();
      const ids = await rig.awaited(Promise.all(given.map((spec) => scheduler.submit(spec))));
      await rig.awaited(scheduler.close());
      return ids;
    };
    const ids = await idsOf('replica', [
      ...specs({ A: '1', B: '2' }),
      { ...ANONYMOUS, env: { B: '2', A: '1' } },
    ]);
    assert.equal(new Set(ids).size, 4);
    const edited = [
      { ...ANONYMOUS, command: 'new' },
      ...specs({ B: '2', A: '1' }).map((one) => ({ ...one, memMb: 64 })),
    ];
    assert.deepEqual((await idsOf('replica', edited)).slice(1), ids.slice(0, 3));
    const random = [...(await idsOf('submitter', specs({}))), ...(await idsOf('submitter', specs({})))];
    assert.equal(new Set([...ids, ...random]).size, 10);
  });

  it('keep a derived id when they are forgotten and run again, so that a replay finds the result', async () => {
    const scheduler = await rig.replica();
    const spec = { command: 'true', cpus: 0.1, memMb: 32 };
    const id = await rig.awaited(scheduler.submit(spec));
    for (let round = 0; round < 2; round++) {
      await rig.end(scheduler, id, 'FAILED');
      await rig.awaited(scheduler.forget(id));
      void scheduler.run(spec).catch(() => undefined);
    }
    await rig.end(scheduler, id);
    assert.equal(await rig.awaited(scheduler.submit(spec)), `${id}-1`);
  });

  it('run again once they are forgotten, also in the turn of the forget', async () => {
    const scheduler = await rig.replica();
    const failed = failureOf(scheduler.run(task('t')));
    await rig.running(scheduler, 't');
    await assert.rejects(rig.awaited(scheduler.forget('t')), { code: 'NOT_EMPTY' });
    await rig.end(scheduler, 't', 'FAILED');
    assert.doesNotMatch((await failed).message, /stored result/);
    await assert.rejects(rig.awaited(scheduler.run(task('t'))), {
      certainty: 'unknown',
      message: /stored result/,
    });
    const again = Promise.all([scheduler.forget('t'), scheduler.run(task('t'))]);
    await rig.end(scheduler, 't');
    assert.equal((await rig.awaited(again))[1].state, 'TASK_FINISHED');
  });

  it('leave a tombstone after taskRetentionMs', async () => {
    const scheduler = await rig.replica({ taskRetentionMs: 1_000 });
    void scheduler.run(task('t'));
    await rig.end(scheduler, 't');
    await rig.pass(50_000);
    await assert.rejects(rig.awaited(scheduler.run(task('t'))), { code: 'RESULT_EXPIRED' });
  });

  it('are stored once if the answer to their submission is lost', async () => {
    const scheduler = await rig.submitter();
    rig.replyDelaysMs.set(schedulersService.methods.attach.path, 600_000);
    const id = scheduler.submit(ANONYMOUS, {
      withLaunch: [{ op: 'create', path: `${scheduler.dataPath}/once` }],
    });
    await rig.pass(2_000);
    rig.replyDelaysMs.clear();
    assert.deepEqual(
      [await rig.awaited(id)],
      (await rig.listed(scheduler)).map((one) => one.id),
    );
  });

  it('report each change of their counts', async () => {
    const seen: SchedulerCounts[] = [];
    const scheduler = await rig.replica({ onProgress: (counts) => void seen.push(counts) });
    void scheduler.run(task('t'));
    await rig.pass(3_000);
    await rig.end(scheduler, 't');
    await rig.pass(3_000);
    const texts = seen.map(({ waiting, running, succeeded }) => `${waiting} ${running} ${succeeded}`);
    assert.deepEqual(
      texts.filter((text) => text !== '1 0 0'),
      ['0 1 0', '0 0 1'],
    );
  });

  it('wait for the busy agent instead of failing again on the broken one', async () => {
    const scheduler = await rig.replica();
    void scheduler.run(task('busy', { cpus: 4 }));
    await rig.running(scheduler, 'busy');
    keepAlive(rig, [rig.addAgent('broken')]);
    const ids = Array.from({ length: 12 }, (_, i) => `t${i}`);
    const results = Promise.all(ids.map((id) => scheduler.run(task(id, { retries: 3 }))));
    for (const id of ids) assert.equal((await rig.end(scheduler, id, 'FAILED')).agentId, 'broken');
    await rig.pass(30_000);
    assert.equal(scheduler.counts.waiting, 12);
    for (const id of ['busy', ...ids]) await rig.end(scheduler, id);
    assert.deepEqual(
      new Set((await rig.awaited(results)).map(({ agentId, attempts }) => `${agentId} ${attempts}`)),
      new Set(['a1 2']),
    );
  });

  it('are given up after lostAfterMs, although the replicas change every 8 s', async () => {
    const options = { lostAfterMs: 20_000 };
    const spec = task('t', { cpus: 8 });
    let scheduler = await rig.replica(options);
    await rig.awaited(scheduler.submit(spec));
    // No heartbeats keep this agent alive.
    rig.addAgent('silent', resources(8, 4096));
    await rig.running(scheduler, 't');
    for (let change = 0; change < 8; change++) {
      await rig.pass(8_000);
      await rig.awaited(scheduler.close());
      scheduler = await rig.replica(options);
    }
    assert.equal(scheduler.counts.failed, 1);
    assert.equal((await rig.awaited(failureOf(scheduler.run(spec)))).fields['state'], 'TASK_LOST');
  });

  it('start by priority when 20,000 wait, each with its own priority and time limit', async function () {
    this.timeout(120_000);
    const scheduler = await rig.replica();
    const specs = Array.from({ length: 20_000 }, (_, i) =>
      task(`t${i}`, { cpus: 5, priority: (i * 7919) % 20_000, timeoutMs: 60_000 + i }),
    );
    await rig.awaited(Promise.all(specs.map((spec) => scheduler.submit(spec))));
    keepAlive(rig, [rig.addAgent('large', resources(5, 4096))]);
    for (const { id } of specs.toSorted((a, b) => b.priority! - a.priority!).slice(0, 3))
      await rig.end(scheduler, id!);
    assert.equal((await rig.listed(scheduler)).length, 20_000);
  });

  it('are refused at once if a variable or the command is too long to start', async () => {
    const scheduler = await rig.replica();
    const long = 'x'.repeat(136_000);
    for (const more of [{ env: { A: long } }, { command: long }, { command: ['echo', long] }] as const)
      await assert.rejects(rig.awaited(scheduler.run(task('t', more))), {
        certainty: 'not-done',
        message: /131,?07\d|128 KiB/,
      });
    assert.deepEqual(await rig.listed(scheduler), []);
  });

  it('are refused for a value of the wrong type, and the error names it', async () => {
    const scheduler = await rig.replica();
    for (const [more, message] of [
      [{ env: { A: '', B: undefined } }, /env\["B"\] of a task must be a string, but is undefined/],
      [{ scalars: { disk: '1' } }, /scalars\["disk"\] of a task must be a number/],
      [{ command: ['sleep', 5] }, /command\[1\] of a task must be a string, but is the number 5/],
      [
        { inputs: { src: Promise.resolve() } },
        /inputs\["src"\].*await upload.*but is an instance of Promise/,
      ],
      [{ outputs: 'model' }, /outputs of a task must be a list/],
      [{ cpus: undefined }, /the cpus of a task must be/],
      [{ memMb: undefined }, /the memMb of a task must be/],
      [{ timeout: 5 }, /has no option "timeout"/],
    ] as const)
      await assert.rejects(scheduler.run(task('t', more as never)), { code: 'INVALID_ARGUMENT', message });
    assert.throws(() => scheduler.tasks({ state: 'done' as never }), /must be one of waiting, running/);
  });

  for (const [name, fitness, agents] of [
    ['binPacking', binPacking, 1],
    ['spreading', spreading, 2],
  ] as const)
    it(`are placed by ${name}`, async () => {
      keepAlive(rig, [rig.addAgent('a2')]);
      const scheduler = await rig.replica({ fitness: [{ score: fitness('cpus'), weight: 100 }] });
      const ids = ['a', 'b', 'c', 'd'];
      await rig.awaited(Promise.all(ids.map((id) => scheduler.submit(task(id, { cpus: 1 })))));
      for (const id of ids) await rig.running(scheduler, id);
      assert.equal(new Set((await rig.listed(scheduler)).map(({ agentId }) => agentId)).size, agents);
    });

  it("cannot be placed by a function of the program's own", async () => {
    const refusal = { code: 'INVALID_ARGUMENT', message: /use Framework and place/ };
    await assert.rejects(rig.campaign({ fitness: [{ score: () => 1, weight: 1 }] }), refusal);
  });
});
