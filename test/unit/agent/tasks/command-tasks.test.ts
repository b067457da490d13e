import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { FetchRequest } from '../../../../lib/agent/tasks/fetcher/index.js';
import type { SpawnOrder } from '../../../../lib/agent/tasks/supervisor/port.js';
import type { AgentOptions } from '../../../../lib/agent/options.js';
import { ExecutorHarness, LIMIT_MS } from '../../../support/agent/executor-harness.js';
import { launch } from '../../../support/agent/launches.js';
import { eventually } from '../../../support/eventually.js';

interface Fetch extends FetchRequest {
  finish(): void;
  fail(error: Error): void;
}

const WITH_URI = { task: { command: { value: 'true', uris: [{ value: '/srv/job.tgz' }] } } };

describe('a command task', () => {
  let rig: ExecutorHarness;
  let fetches: Fetch[];
  beforeEach(async () => {
    rig = new ExecutorHarness();
    fetches = [];
    await up();
  });
  afterEach(() => rig.close());

  /** With a fetcher that leaves a file and then waits for the test. */
  function up(changes: Partial<AgentOptions> = {}): Promise<void> {
    const fetch = (request: FetchRequest): Promise<void> =>
      new Promise((finish, fail) => {
        fs.mkdirSync(request.sandbox, { recursive: true });
        fs.writeFileSync(path.join(request.sandbox, `fetch-${fetches.length}`), '');
        request.signal.addEventListener('abort', () => fail(new Error('aborted')));
        fetches.push({ ...request, finish, fail });
      });
    return rig.up({ uriFetcher: { fetch }, ...changes });
  }

  const order = (index = 0): Promise<SpawnOrder> => eventually(() => rig.supervisor.orders[index], LIMIT_MS);
  const fetching = (index = 0): Promise<Fetch> => eventually(() => fetches[index], LIMIT_MS);

  it('reports STARTING and KILLING if its framework asks for them', async () => {
    const framework = { capabilities: [{ type: 'TASK_KILLING_STATE' as const }] };
    const task = launch(rig.master, 't', { reportStarting: true, framework });
    await rig.states(task, ['STARTING', 'RUNNING']);
    rig.master.kill(task.task);
    rig.master.kill(task.task);
    await rig.states(task, ['STARTING', 'RUNNING', 'KILLING']);
    await up();
    rig.supervisor.exit(await order(), 143, true);
    await rig.states(task, ['STARTING', 'RUNNING', 'KILLING', 'KILLED']);
  });

  it('reports neither otherwise', async () => {
    const task = launch(rig.master, 't');
    await rig.states(task, ['RUNNING']);
    rig.master.kill(task.task);
    await eventually(() => rig.supervisor.kills.length > 0, LIMIT_MS);
    rig.supervisor.exit(await order(), 143, true);
    await rig.states(task, ['RUNNING', 'KILLED']);
  });

  it('that reported STARTING but never reached the supervisor starts after a restart of the agent', async () => {
    rig.supervisor.startsAtOnce = false;
    const task = launch(rig.master, 't', { reportStarting: true });
    await rig.states(task, ['STARTING']);
    rig.supervisor.lose(await order());
    rig.supervisor.startsAtOnce = true;
    await up();
    await rig.states(task, ['STARTING', 'RUNNING']);
  });

  it("may override Mesos's variables with its own, but not its ids", async () => {
    const variables = ['LIBPROCESS_PORT', 'MESOS_TASK_ID'].map((name) => ({ name, value: 'mine' }));
    launch(rig.master, 'a b', { task: { command: { value: 'true', environment: { variables } } } });
    const { env, sandbox } = await order();
    assert.deepEqual(
      [env['LIBPROCESS_PORT'], env['MESOS_TASK_ID'], env['MESOS_EXECUTOR_ID']],
      ['mine', 'a b', 'a b'],
    );
    assert.equal(path.basename(sandbox), 'a%20b');
    assert.equal(env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN'], undefined);
  });

  describe('whose id is used again', () => {
    it('starts in an empty sandbox, with the earlier one kept beside it', async () => {
      const first = launch(rig.master, 't');
      const { sandbox } = await order();
      fs.mkdirSync(sandbox, { recursive: true });
      fs.writeFileSync(path.join(sandbox, 'stdout'), 'first');
      rig.supervisor.exit(await order(), 0);
      await rig.states(first, ['RUNNING', 'FINISHED']);
      await rig.states(launch(rig.master, 't'), ['RUNNING']);
      assert.equal((await order(1)).sandbox, sandbox);
      assert.deepEqual(fs.readdirSync(sandbox), []);
      const [, kept, ...others] = fs.readdirSync(path.dirname(sandbox)).sort();
      assert.match(kept!, /^t~/);
      assert.deepEqual(others, []);
      assert.equal(fs.readFileSync(path.join(sandbox, '..', kept!, 'stdout'), 'utf8'), 'first');
    });

    it('begins a new sequence, which a late acknowledgement for the earlier task does not touch', async () => {
      const first = launch(rig.master, 't');
      await rig.states(first, ['RUNNING']);
      rig.master.commits = false;
      rig.supervisor.exit(await order(), 0);
      await rig.states(first, ['RUNNING', 'FINISHED']);
      const second = launch(rig.master, 't');
      await rig.states(second, ['RUNNING']);
      assert.equal(rig.master.lastOf(second.task)!.sequence, 1);
      rig.master.commit(rig.master.updatesOf(first.task)[0]!);
      await rig.settled();
      // The marker of `settled` is the other one.
      assert.equal(rig.agent.status().unreported, 2);
    });

    it('is not run again by a repeat of either launch', async () => {
      const first = launch(rig.master, 't');
      rig.supervisor.exit(await order(), 0);
      await rig.states(first, ['RUNNING', 'FINISHED']);
      const second = launch(rig.master, 't');
      await rig.states(second, ['RUNNING']);
      for (const repeat of [first, second]) rig.master.connection!.deliver(repeat);
      await rig.settled();
      assert.deepEqual([rig.supervisor.orders.length, rig.supervisor.kills], [2, []]);
    });

    it('starts only when the earlier process has ended', async () => {
      await rig.states(launch(rig.master, 't'), ['RUNNING']);
      const second = launch(rig.master, 't');
      await rig.settled();
      assert.deepEqual([rig.supervisor.orders.length, rig.supervisor.kills.length], [1, 1]);
      rig.supervisor.exit(await order(), 143, true);
      await rig.states(second, ['RUNNING']);
    });

    it('never starts if it is killed while it waits for that', async () => {
      await rig.states(launch(rig.master, 't'), ['RUNNING']);
      const second = launch(rig.master, 't');
      rig.master.kill(second.task);
      await rig.settled();
      rig.supervisor.exit(await order(), 143, true);
      await rig.states(second, ['KILLED']);
      assert.equal(rig.supervisor.orders.length, 1);
    });

    it('never starts if its kill came before its launch', async () => {
      const { connection } = rig.master;
      rig.master.connections.length = 0;
      const overtaken = launch(rig.master, 't');
      rig.master.connections.push(connection!);
      rig.master.kill(overtaken.task);
      connection!.deliver(overtaken);
      await rig.settled();
      assert.deepEqual([rig.master.statesOf(overtaken.task), rig.supervisor.orders], [['KILLED'], []]);
    });
  });

  describe('with URIs', () => {
    it('starts when they are fetched, and does not hold up other tasks until then', async () => {
      await up({ limits: { maxStarts: 1 } });
      const task = launch(rig.master, 't', { ...WITH_URI, reportStarting: true });
      await rig.states(launch(rig.master, 'other'), ['RUNNING']);
      await rig.states(task, []);
      const fetch = await fetching();
      assert.deepEqual(fetch.uris, [{ value: '/srv/job.tgz' }]);
      fetch.finish();
      await rig.states(task, ['STARTING', 'RUNNING']);
      assert.equal((await order(1)).sandbox, fetch.sandbox);
    });

    it('fails with the cause if the fetch does', async () => {
      const task = launch(rig.master, 't', { ...WITH_URI, reportStarting: true });
      (await fetching()).fail(new Error('/srv/job.tgz: no such file'));
      await rig.states(task, ['FAILED']);
      const { reason, message } = rig.master.lastOf(task.task)!;
      assert.deepEqual([reason, rig.supervisor.orders], ['CONTAINER_LAUNCH_FAILED', []]);
      assert.match(message, /job\.tgz: no such file/);
    });

    it('never starts if it is killed during the fetch, which is aborted', async () => {
      const task = launch(rig.master, 't', WITH_URI);
      const { signal } = await fetching();
      rig.master.kill(task.task);
      await rig.states(task, ['KILLED']);
      assert.deepEqual([signal.aborted, rig.supervisor.orders], [true, []]);
    });

    it('is fetched again into an empty sandbox if the agent restarts during the fetch, and runs once', async () => {
      const task = launch(rig.master, 't', WITH_URI);
      await fetching();
      await up();
      const again = await fetching(1);
      assert.deepEqual(fs.readdirSync(again.sandbox), ['fetch-1']);
      again.finish();
      await rig.states(task, ['RUNNING']);
      await up();
      await rig.settled();
      assert.deepEqual([fetches.length, rig.supervisor.orders.length], [2, 1]);
    });

    it('is fetched once if the connection to the supervisor is renewed during the fetch', async () => {
      const task = launch(rig.master, 't', WITH_URI);
      const fetch = await fetching();
      rig.supervisor.disconnect();
      rig.supervisor.reconnect();
      fetch.finish();
      await rig.states(task, ['RUNNING']);
      assert.equal(fetches.length, 1);
    });
  });
});
