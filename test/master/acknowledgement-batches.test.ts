import assert from 'node:assert/strict';
import { must, type TaskId, type TepuiError } from '../../lib/base/index.js';
import { Framework, type TaskStatus } from '../../lib/client/index.js';
import { TASK_STATE, decodeCommand } from '../../lib/state/index.js';
import { schedulerService, type SchedulerRequest } from '../../lib/wire/index.js';
import { FakeNetwork, type ServerEnd } from '../client/fake-door.js';
import { VirtualWorld } from '../client/world.js';
import { World, acceptedAt, refusalCode, resources, taskInfo, type FakeScheduler } from './world.js';

const codecs = schedulerService.methods.connect;

/** Its tasks t0, t1, … run, and no update is acknowledged. */
function withUpdates(world: World, count: number): FakeScheduler {
  const agent = world.addAgent('a1', resources(1000, 1_000_000));
  const scheduler = world.subscribe('F');
  const tasks = Array.from({ length: count }, (_, i) => taskInfo(`t${i}`, agent));
  acceptedAt(scheduler.accept(must(scheduler.offers()[0], 'an offer'), tasks, 3600));
  for (const { name } of tasks) world.run(scheduler.frameworkId, name);
  return scheduler;
}

describe('acknowledgements of one turn, from the SDK to the state machine', () => {
  let world: World;
  let network: FakeNetwork;
  let client: VirtualWorld;
  let framework: Framework;
  let updates: TaskStatus[];
  let losesAnswers: boolean;
  /** As a master of an earlier release, which skips the fields that it does not know. */
  let skipsNewFields: boolean;

  function connect(stream: ServerEnd<'scheduler'>): (request: SchedulerRequest) => void {
    const connection = world.master(stream.address === 'm:1' ? 1 : 2).scheduler.connect({
      send: (reply) => {
        if (!losesAnswers) stream.reply(codecs.response.decode(codecs.response.encode(reply)));
        return true;
      },
      end: () => stream.end(),
    });
    return (request) => {
      const known = skipsNewFields ? { ...request, acknowledgements: undefined } : request;
      connection.request(codecs.request.decode(codecs.request.encode(known)));
    };
  }

  async function settle(ms: number = 0): Promise<void> {
    for (let round = 0; round < 4; round++) {
      await client.advance(ms);
      world.settle();
    }
  }

  async function start(tasks: number, commandLevel?: number): Promise<void> {
    world = new World({ members: 3 });
    const id = withUpdates(world, tasks).frameworkId;
    if (commandLevel !== undefined) world.group.commandLevel = commandLevel;
    const streams = new Map<unknown, ReturnType<typeof connect>>();
    network = new FakeNetwork({
      request: (stream, request) => {
        if (!streams.has(stream)) streams.set(stream, connect(stream as unknown as ServerEnd<'scheduler'>));
        streams.get(stream)!(request as SchedulerRequest);
      },
      ended: () => {},
      call: (_, method) =>
        Promise.resolve(
          (method === 'openSession' ? { session: world.openSession(), timeoutMs: 600_000 } : {}) as never,
        ),
    });
    client = new VirtualWorld();
    updates = [];
    losesAnswers = skipsNewFields = false;
    const handlers = { update: (status: TaskStatus) => void updates.push(status) };
    framework = new Framework(
      { addresses: ['m:1', 'm:2'], id, name: 'F', user: 'nobody', acknowledge: 'manual', handlers },
      { dial: network.dial, world: client },
    );
    void framework.start();
    await settle();
    assert.equal(updates.length, tasks);
    for (const member of world.group.members) member.proposed.length = 0;
  }

  afterEach(() => framework.close());

  /** The kinds of the commands that the framework's calls became. */
  function commands(): string[] {
    return world.group.members
      .flatMap(({ proposed }) => proposed.map(decodeCommand))
      .flatMap((command) => (command.kind === 'in-session' ? [command.command.kind] : []));
  }

  function acknowledge(statuses: readonly TaskStatus[]): Promise<string[]> {
    const outcomes = statuses.map((status) =>
      framework.acknowledge(status).then(
        () => 'done',
        ({ code, message }: TepuiError) => `${code}: ${message}`,
      ),
    );
    return Promise.all(outcomes);
  }

  function acknowledgeGoodAndBad(): Promise<string[]> {
    const [first, second, third] = updates as [TaskStatus, TaskStatus, TaskStatus];
    return acknowledge([
      first,
      { ...second, uuid: third.uuid! },
      { ...first, task_id: { value: 'x' } },
      first,
      third,
    ]);
  }

  function assertOwnOutcomes(outcomes: readonly string[]): void {
    assert.deepEqual(outcomes, [
      'done',
      'UNKNOWN_UPDATE: not the oldest unacknowledged update of task t1',
      `UNKNOWN_TASK: framework ${framework.id} has no task x`,
      'UNKNOWN_UPDATE: not the oldest unacknowledged update of task t0',
      'done',
    ]);
    const waiting = world.machine.tasks.namesOf(framework.id as never, (_, pending) => pending > 0);
    assert.deepEqual(
      [...waiting].map(({ taskId }) => taskId),
      ['t1'],
    );
  }

  it('are one command, and each has its own outcome', async () => {
    await start(3);
    const outcomes = acknowledgeGoodAndBad();
    await settle();
    assertOwnOutcomes(await outcomes);
    assert.deepEqual(commands(), ['task-acknowledge-many']);
  });

  it('are single commands with the same outcomes while a master is below level 13', async () => {
    await start(3, 12);
    const outcomes = acknowledgeGoodAndBad();
    await settle();
    assertOwnOutcomes(await outcomes);
    assert.deepEqual(commands(), Array(5).fill('task-acknowledge'));
  });

  it('are sent again one by one to a master of an earlier release', async () => {
    await start(3);
    skipsNewFields = true;
    const outcomes = acknowledgeGoodAndBad();
    await settle();
    assertOwnOutcomes(await outcomes);
    assert.deepEqual(commands(), Array(5).fill('task-acknowledge'));
  });

  it('keep their outcomes when the answer is lost and the next leader gets the call again', async () => {
    await start(3);
    losesAnswers = true;
    const outcomes = acknowledgeGoodAndBad();
    await settle();
    losesAnswers = false;
    world.group.elect(3);
    for (const address of ['m:1', 'm:2']) network.cut(address);
    await settle(100);
    assertOwnOutcomes(await outcomes);
    assert.deepEqual(commands(), Array(2).fill('task-acknowledge-many'));
  });

  it('are split at 100, and are not overtaken by a later call', async () => {
    await start(102);
    const outcomes = acknowledge(updates);
    void framework.kill('t0');
    await settle();
    assert.deepEqual(await outcomes, Array(102).fill('done'));
    assert.deepEqual(commands(), ['task-acknowledge-many', 'task-acknowledge-many', 'task-kill']);
  });

  it('release the next update of each task', async () => {
    await start(2);
    for (const task of ['t0', 't1']) world.report(framework.id as never, task, 2, TASK_STATE.FINISHED);
    void acknowledge(updates);
    await settle();
    assert.deepEqual(
      updates.slice(2).map(({ state }) => state),
      ['TASK_FINISHED', 'TASK_FINISHED'],
    );
  });

  it('do not fail with one that is too large for a command', async () => {
    await start(2);
    const outcomes = acknowledge([...updates, { ...updates[0]!, task_id: { value: 'x'.repeat(2 << 20) } }]);
    await settle();
    assert.deepEqual(
      (await outcomes).map((outcome) => outcome.split(':')[0]),
      ['done', 'done', 'TOO_LARGE'],
    );
  });
});

describe('a request with acknowledgements', () => {
  for (const [what, type, count, code] of [
    ['more than 100 of them', 'UNKNOWN', 101, 'TOO_LARGE'],
    ['a call of its own', 'TEARDOWN', 1, 'INVALID_ARGUMENT'],
  ] as const) {
    it(`is refused if it has ${what}, and changes nothing`, () => {
      const world = new World();
      const scheduler = withUpdates(world, 1);
      const one = { taskId: 't0' as TaskId, uuid: scheduler.updates()[0]!.uuid! };
      const { revision } = world.machine;
      const call = { type, framework_id: { value: scheduler.frameworkId } };
      const sequence = scheduler.request(
        call,
        undefined,
        Array.from({ length: count }, () => one),
      );
      world.settle();
      assert.equal(refusalCode(scheduler.answer(sequence)), code);
      assert.equal(world.machine.revision, revision);
    });
  }
});
