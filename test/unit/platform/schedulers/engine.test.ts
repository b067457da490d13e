import assert from 'node:assert/strict';
import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import type { OfferManager } from '../../../../lib/cluster/master/offers/offer-manager.js';
import { HISTORY_START, TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { HEAD_NAMESPACE, RECORD_GROUPS, idsIn } from '../../../../lib/platform/schedulers/records.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { keepAlive, refusalCode, resources } from '../../cluster/master/world.js';
import { ANYONE, QueueRig, submit } from './queue-rig.js';

describe("the masters' queue of a scheduler", () => {
  let rig: QueueRig;
  const addAgent = (name: string, cpus: number): void =>
    keepAlive(rig, [rig.addAgent(name, resources(cpus, 4096))]);
  const frameworkId = (): FrameworkId => rig.head.framework_id as FrameworkId;
  const reasons = async (): Promise<string[]> =>
    (await rig.summary()).progress!.waits.map(({ reason }) => reason);
  const changeLeader = async (n: number): Promise<void> => {
    rig.group.elect(n);
    await rig.pass(500);
  };

  beforeEach(() => {
    rig = new QueueRig({ members: 3 });
    addAgent('a1', 2);
  });

  it('goes on under a new leader, in the order of priority', async () => {
    await rig.steps([submit('a'), submit('b')]);
    await rig.steps([submit('low'), submit('high', { priority: 1 })]);
    await changeLeader(2);
    await rig.end('a');
    assert.deepEqual(rig.phases('a', 'b', 'low', 'high'), ['SUCCEEDED', 'RUNNING', 'WAITING', 'RUNNING']);
    assert.equal(rig.task('b')!.record.attempts, 1);
    await rig.pass(100);
    assert.equal(rig.stateMachine.tasks.get(frameworkId(), 'a.1' as TaskId)!.completed, true);
  });

  it('launches a task once if the outcome of its launch is unknown', async () => {
    await rig.steps([submit('a', { cpus: 2 }), submit('b', { cpus: 2 })]);
    rig.report(frameworkId(), 'a.1', 1, TASK_STATE.RUNNING);
    const stop = rig.group.member(1).listen({
      changed: (event) => void (rig.group.holding ||= event.kind === 'resources-freed'),
    });
    rig.report(frameworkId(), 'a.1', 2, TASK_STATE.FINISHED);
    stop();
    await rig.pass(50);
    rig.group.giveUp();
    await rig.pass(500);
    rig.group.release();
    await rig.pass(2_000);
    assert.deepEqual([rig.phases('a', 'b'), rig.task('b')!.record.attempts], [['SUCCEEDED', 'RUNNING'], 1]);
    await rig.end('b');
    assert.deepEqual([rig.task('a')!.record.order, rig.task('b')!.record.order], [1, 2]);
  });

  it('gives two results different orders, also if the first commit is in doubt', async () => {
    await rig.steps([submit('a', { cpus: 9 }), submit('b', { cpus: 9 })]);
    await rig.pass(4_000);
    const { revision } = rig.stateMachine;
    rig.group.holding = true;
    const calls = [rig.forward([{ cancel: 'a' }], revision)];
    await rig.pass(50);
    rig.group.giveUp();
    calls.push(rig.forward([{ cancel: 'b' }], revision));
    await rig.pass(500);
    rig.group.release();
    await Promise.all(calls);
    await rig.pass(2_000);
    assert.deepEqual([rig.task('a')!.record.order, rig.task('b')!.record.order], [1, 2]);
  });

  it('launches nothing after a restore until a program submits, and then under new attempt ids', async () => {
    await rig.steps([submit('a', { cpus: 2 }), submit('b')]);
    rig.commit({ kind: 'records-write', term: 0, writes: [HISTORY_START] });
    await rig.end('a');
    await rig.pass(4_000);
    assert.deepEqual([rig.phases('b'), (await rig.summary()).state], [['WAITING'], 'paused']);
    await rig.steps([submit('b')]);
    assert.match(await rig.end('b'), /^b~\w+\.1$/);
  });

  it('gives a forgotten task a new attempt id, and refuses a request that was sent before it was forgotten', async () => {
    await rig.steps([submit('a')]);
    const seenIndex = rig.stateMachine.revision;
    const first = await rig.end('a');
    await rig.steps([{ forget: 'a' }]);
    assert.equal(await rig.forward([submit('a')], seenIndex), 'STALE_CONNECTION');
    assert.equal(await rig.forward([submit('other')], seenIndex), 'ok');
    await changeLeader(2);
    assert.equal(await rig.forward([submit('a')], seenIndex), 'STALE_CONNECTION');
    assert.equal(rig.task('a'), null);
    assert.equal(await rig.forward([submit('a')], rig.stateMachine.revision), 'ok');
    await rig.pass(50);
    assert.notEqual(await rig.end('a'), first);
  });

  it('refuses to forget a result that was stored after the request was sent', async () => {
    await rig.steps([{ forget: 'a' }]);
    const seenIndex = rig.stateMachine.revision;
    await rig.steps([submit('a')]);
    await rig.end('a');
    assert.equal(await rig.forward([{ forget: 'a' }], seenIndex), 'STALE_CONNECTION');
    assert.deepEqual(rig.phases('a'), ['SUCCEEDED']);
    assert.equal(await rig.forward([{ forget: 'a' }], rig.stateMachine.revision), 'ok');
    assert.equal(rig.task('a'), null);
  });

  it('lets no late copy of a cancellation of an unknown id cancel a later task', async () => {
    await rig.steps([submit('other')]);
    const seenIndex = rig.stateMachine.revision;
    await rig.forward([{ cancel: 'a' }], seenIndex);
    await rig.steps([submit('a')]);
    assert.equal(await rig.forward([{ cancel: 'a' }], seenIndex), 'STALE_CONNECTION');
    await changeLeader(2);
    assert.equal(await rig.forward([{ cancel: 'a' }], seenIndex), 'STALE_CONNECTION');
    assert.equal(await rig.end('a'), 'a.1');
  });

  it('says at once that a task would fit on a new agent, although its reason had long been the same', async () => {
    await rig.steps([submit('a', { cpus: 2 }), submit('b', { cpus: 4 })], { max_running: 1 });
    await rig.pass(6_000);
    assert.match((await reasons()).join(), /^it fits on no agent/);
    addAgent('a2', 4);
    await rig.pass(1_500);
    assert.deepEqual(await reasons(), ['the scheduler runs at most 1 tasks at a time']);
  });

  it("spares the allocator's full rules for a scheduler whose tasks are too large for what is free", async () => {
    await rig.steps([submit('huge', { cpus: 9 })], {}, 'other');
    const { filters }: OfferManager = rig.master(1).hosted['offers'];
    const refused = filters.refused.bind(filters);
    const examined = new Set<string>();
    filters.refused = (id, ...more) => (examined.add(id), refused(id, ...more));
    await rig.steps([submit('a')]);
    await rig.end('a');
    assert.deepEqual([...examined], [frameworkId()]);
  });

  it('applies new limits to a waiting task, and refuses another identity', async () => {
    await rig.steps([submit('a', { cpus: 9, env: { A: '1', B: '2' } })]);
    await rig.pass(4_000);
    assert.deepEqual(await reasons(), [
      'it fits on no agent: it needs 9 cpus, and the largest agent has 2 that no other role has reserved',
    ]);
    const [other, smaller] = await rig.steps([
      submit('a', { env: { A: '2', B: '2' } }),
      submit('a', { env: { B: '2', A: '1' } }),
    ]);
    assert.match(other!.refusal!.message, /task "a": it was already given with another value for env/);
    assert.deepEqual([smaller, rig.phases('a')], [{ id: 'a', joined: true }, ['RUNNING']]);
  });

  it('refuses other work under the id of an expired result', async () => {
    await rig.steps([submit('a')], { task_retention_ms: 1_000 });
    await rig.end('a');
    await rig.pass(20_000);
    const [same, other] = await rig.steps([submit('a', { cpus: 2 }), submit('a', { shell: 'false' })]);
    assert.deepEqual(
      [rig.phases('a'), same!.refusal, other!.refusal!.code],
      [['EXPIRED'], undefined, 'INVALID_ARGUMENT'],
    );
  });

  it('runs a failure again for new limits only if its id is derived', async () => {
    const [{ id }] = (await rig.steps([submit(''), submit('named')])) as [api.StepAnswer];
    await rig.end(id, 'FAILED');
    await rig.end('named', 'FAILED');
    await rig.steps([submit('', { priority: 1 }), submit('named', { mem_mb: 64 })]);
    assert.deepEqual(rig.phases(id, 'named'), ['FAILED', 'FAILED']);
    await rig.steps([submit('', { mem_mb: 64 })]);
    assert.deepEqual(rig.phases(id), ['RUNNING']);
  });

  it('retries on the only agent, and says why a retry waits for a busy one', async () => {
    await rig.steps([submit('a', { retries: 2 })]);
    await rig.end('a', 'FAILED');
    await rig.pass(500);
    addAgent('a2', 2);
    await rig.steps([submit('busy', { cpus: 2 })]);
    await rig.end('a', 'FAILED');
    await rig.pass(5_000);
    assert.deepEqual(await reasons(), ['it has failed there, and waits for another agent (1 agent)']);
    await rig.end('busy');
    assert.deepEqual([rig.task('a')!.record.attempts, rig.task('a')!.record.agent!.id], [3, 'a2']);
  });

  it('reaches a task behind 1,000 whose constraints no agent meets, and runs those once an agent does', async () => {
    const pinned = (i: number) =>
      submit(`p${i}`, {
        cpus: 0.01,
        constraints: [{ field: 'hostname', operator: 'IS', value: `h${i}.test` }],
      });
    for (const from of [0, 500]) await rig.steps(Array.from({ length: 500 }, (_, i) => pinned(from + i)));
    await rig.steps([submit('free')]);
    assert.deepEqual(rig.phases('free'), ['RUNNING']);
    await rig.pass(4_000);
    assert.match((await reasons())[0]!, /fits on no agent: none meets the constraint hostname IS h\d+/);
    addAgent('h700', 1);
    await rig.pass(2_000);
    assert.deepEqual(rig.phases('p699', 'p700'), ['WAITING', 'RUNNING']);
  });

  it('lets the next task of a UNIQUE group start as soon as the first has ended', async () => {
    const unique = { cpus: 0.1, constraints: [{ field: 'hostname', operator: 'UNIQUE' }] };
    await rig.steps([submit('a', unique), submit('b', unique)]);
    assert.deepEqual(rig.phases('a', 'b'), ['RUNNING', 'WAITING']);
    await rig.end('a');
    assert.deepEqual(rig.phases('b'), ['RUNNING']);
  });

  it('gives freed resources to the scheduler with the lower share, and leaves unused ones to other frameworks', async () => {
    await rig.steps([submit('a'), submit('b'), submit('c'), submit('huge', { cpus: 9 })]);
    await rig.steps([submit('x')], {}, 'other');
    await rig.end('a');
    assert.deepEqual(rig.phases('c'), ['WAITING']);
    addAgent('a2', 4);
    await rig.pass(50);
    const plain = rig.subscribe('plain');
    await rig.pass(50);
    const offered = plain.offers().flatMap((offer) => offer.resources!);
    const cpus = offered.filter(({ name }) => name === 'cpus');
    assert.deepEqual([rig.phases('c'), cpus.map(({ scalar }) => scalar!.value)], [['RUNNING'], [3]]);
  });

  it("kills a cancelled task with its spec's grace period, and lets no retry follow", async () => {
    await rig.steps([submit('a', { kill_grace_ms: 9_000, retries: 3 }), submit('b')]);
    await rig.steps([{ cancel: 'a' }, { cancel: 'b' }]);
    const graces = ['a.1', 'b.1'].map(
      (id) => rig.stateMachine.tasks.get(frameworkId(), id as TaskId)!.kill?.graceMs,
    );
    await rig.end('a', 'KILLED');
    assert.deepEqual([graces, rig.phases('a')], [[9_000, 3_000], ['FAILED']]);
  });

  it("lets no client subscribe as the scheduler's framework, which never times out", async () => {
    await rig.steps([submit('a')]);
    const intruder = rig.subscribe('s', { id: frameworkId() });
    assert.equal(refusalCode(intruder.answer(1)), 'UNSUPPORTED');
    await rig.pass(50_000);
    assert.equal(rig.stateMachine.frameworks.get(frameworkId())!.status.kind, 'connected');
  });

  it('pauses when an operator tears its framework down, until a program submits', async () => {
    await rig.steps([submit('a', { cpus: 2 }), submit('b')]);
    const first = frameworkId();
    rig.commit({ kind: 'framework-teardown', frameworkId: first, cause: 'asked', subscription: 0 });
    await rig.pass(100);
    await rig.end('a', 'KILLED');
    await rig.pass(4_000);
    assert.deepEqual([rig.phases('a', 'b'), (await rig.summary()).state], [['FAILED', 'WAITING'], 'paused']);
    await rig.steps([submit('b')]);
    assert.deepEqual([rig.phases('b'), frameworkId() === first], [['RUNNING'], false]);
  });

  it('cancels its retention when a new id opens it again, and leaves nothing behind once that has passed', async () => {
    await rig.steps([submit('a')]);
    assert.equal((await rig.steps([{ finish: {} }]))[0]!.refusal!.code, 'NOT_EMPTY');
    await rig.end('a');
    await rig.steps([{ finish: { retention_ms: 5_000 } }]);
    assert.equal(rig.stateMachine.frameworks.get(frameworkId())!.status.kind, 'completed');
    await rig.steps([submit('a'), submit('b')]);
    await rig.pass(10_000);
    await rig.end('b');
    const { id, path } = rig.head;
    await rig.steps([{ finish: { retention_ms: 5_000 } }]);
    await changeLeader(3);
    await rig.pass(5_000);
    const left = RECORD_GROUPS.flatMap((group) => [...idsIn(rig.stateMachine, id, group)]);
    assert.deepEqual([left, rig.stateMachine.store.list(HEAD_NAMESPACE), rig.has(path)], [[], [], false]);
  });

  it('is removed with its running task once it is abandoned', async () => {
    await rig.steps([submit('a')], { abandoned_after_ms: 10_000 });
    const id = frameworkId();
    await rig.pass(9_000);
    assert.deepEqual(rig.phases('a'), ['RUNNING']);
    await rig.pass(4_000);
    assert.equal(rig.head, undefined);
    assert.notEqual(rig.stateMachine.tasks.get(id, 'a.1' as TaskId)!.kill, null);
  });

  it("refuses a task for whose result the state has no space, and still stores the others' results", async () => {
    rig.put('/of-others', new Uint8Array(100_000));
    await rig.steps([submit('a')]);
    const { stateMachine } = rig.group.member(1);
    const usage = stateMachine.usage();
    stateMachine.usage = () => ({ ...usage, budgetBytes: usage.bytes + 10_000 });
    const answers = await rig.steps(['b', 'c', 'd', 'e', 'f'].map((id) => submit(id)));
    assert.deepEqual(
      answers.map(({ refusal }) => refusal?.code),
      [undefined, undefined, undefined, 'GROWTH_REFUSED', 'GROWTH_REFUSED'],
    );
    await rig.end('a');
    assert.deepEqual(rig.phases('a'), ['SUCCEEDED']);
  });

  it('lists its tasks in pages, in the order of their ids', async () => {
    const ids = Array.from({ length: 23 }, (_, i) => `t${(i * 7) % 23}`);
    await rig.steps(ids.map((id) => submit(id)));
    const listed: string[] = [];
    for (let after = ''; ;) {
      const request = { scheduler: { name: 's', id: '' }, phases: [], after, limit: 4 };
      const { items, next } = (await rig.awaited(
        rig.handlers.listScheduledTasks(request, ANYONE),
      )) as api.ListScheduledTasksReply;
      listed.push(...items.map(({ id }) => id));
      if ((after = next) === '') break;
    }
    assert.deepEqual(listed, ids.toSorted());
  });

  const file = { sha256: 'a'.repeat(64), size: 1 };
  for (const [spec, message] of [
    [{ shell: '' }, /needs a command or an image/],
    [{ shell: 'a\0b' }, /zero byte/],
    [{ env: { 'A=B': 'c' } }, /name without =/],
    [{ arguments: ['echo', 'x'.repeat(131_072)], shell: '' }, /131072 bytes/],
    [{ env: { A: 'x'.repeat(131_070) } }, /variable A has 131072 bytes/],
    [{ cpus: 0, mem_mb: 0 }, /asks for no resources/],
    [{ cpus: NaN }, /cpus is NaN/],
    [{ scalars: { gpus: 1 } }, /option gpus/],
    [{ role: 'other' }, /not among the scheduler's roles/],
    [{ outputs: ['../x'] }, /no path in the sandbox/],
    [{ outputs: ['./'] }, /no path in the sandbox/],
    [{ outputs: ['.//etc'] }, /no path in the sandbox/],
    [{ outputs: ['./a', 'a/'] }, /an output twice/],
    [{ inputs: { a: file, './a': file } }, /an input twice/],
    [{ inputs: { './stdout': file } }, /would replace a file of the sandbox/],
    [{ inputs: { 'a/': file } }, /is a file, but its path ends with a slash/],
    [{ inputs: { './a': file, 'a/b': file } }, /lies within the input a/],
    [{ inputs: { stdout: file } }, /would replace a file of the sandbox/],
    [{ inputs: { a: file, 'a/b': file } }, /lies within the input a/],
    [{ inputs: { a: file } }, /the input a: /],
    [{ constraints: [{ field: 'hostname', operator: 'LIKE', value: '(\\pL{100}){9}' }] }, /too costly/],
  ] as const)
    it(`refuses a spec at once, and stores nothing: ${message.source}`, async () => {
      const [answer] = await rig.steps([submit('a', spec)]);
      assert.match(answer!.refusal!.message, message);
      assert.equal(rig.task('a'), null);
    });
});
