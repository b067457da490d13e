import assert from 'node:assert/strict';
import type { LaunchOrder } from '../../../../lib/agent/common/link.js';
import { thisPlatform } from '../../../../lib/agent/common/platform/index.js';
import { runOf, taskKey } from '../../../../lib/agent/common/types.js';
import { mesosCodecs } from '../../../../lib/protocol/wire/index.js';
import { ExecutorClient, statusOf } from '../../../support/agent/executor-client.js';
import { ExecutorHarness, LIMIT_MS } from '../../../support/agent/executor-harness.js';
import { eventually } from '../../../support/eventually.js';

describe('an executor', () => {
  let rig: ExecutorHarness;
  beforeEach(async () => {
    rig = new ExecutorHarness();
    await rig.up();
  });
  afterEach(() => rig.close());

  const reasonOf = ({ task }: LaunchOrder): string | undefined => rig.master.lastOf(task)?.reason;
  const exits = (count = 1): Promise<unknown> => eventually(() => rig.master.exits.length >= count, LIMIT_MS);
  const shutDown = ({ executor }: LaunchOrder): void =>
    rig.master.connection!.deliver({ kind: 'shutdown-executor', run: runOf(executor!) });

  it("starts once for several tasks, in a sandbox of its own, with Mesos's environment", async () => {
    const grace = { shutdown_grace_period: { nanoseconds: '2500000000' } };
    const first = rig.launch('t', grace, { framework: { checkpoint: true } });
    rig.launchBeside(first, 'u');
    await rig.orderOf(first);
    await rig.settled();
    const [{ env, sandbox, argv }] = rig.supervisor.orders as [(typeof rig.supervisor.orders)[0]];
    assert.equal(rig.supervisor.orders.length, 1);
    assert.deepEqual(argv, ['sh', '-c', './executor']);
    assert.ok(sandbox.endsWith(`/tasks/F1/e@${first.revision}`), sandbox);
    const endpoint = `127.0.0.1:${rig.master.connection!.registration.description.port}`;
    const { MESOS_EXECUTOR_AUTHENTICATION_TOKEN: token, ...others } = env;
    assert.match(token!, /^[0-9a-f]{64}$/);
    assert.deepEqual(
      Object.fromEntries(Object.entries(others).filter(([name]) => name.startsWith('MESOS_'))),
      {
        MESOS_AGENT_ENDPOINT: endpoint,
        MESOS_AGENT_ID: 'A1',
        MESOS_CHECKPOINT: '1',
        MESOS_DIRECTORY: sandbox,
        MESOS_EXECUTOR_ID: 'e',
        MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '2500ms',
        MESOS_FRAMEWORK_ID: 'F1',
        MESOS_HTTP_COMMAND_EXECUTOR: '0',
        MESOS_RECOVERY_TIMEOUT: '15mins',
        MESOS_SANDBOX: sandbox,
        MESOS_SLAVE_ID: 'A1',
        MESOS_SLAVE_PID: `slave(1)@${endpoint}`,
        MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs',
      },
    );
  });

  for (const mediaType of ['application/json', 'application/x-protobuf'] as const) {
    it(`gets SUBSCRIBED and then its queued tasks in order, as ${mediaType}`, async () => {
      const first = rig.launch(
        't 1',
        { data: Buffer.from('config') },
        { task: { data: Buffer.from('work') } },
      );
      rig.launchBeside(first, 'u');
      const client = new ExecutorClient((await rig.orderOf(first)).env, mediaType);
      await client.subscribe();
      assert.equal((await client.event('LAUNCH', 2)).launch.task.task_id.value, 'u');
      assert.deepEqual(client.types, ['SUBSCRIBED', 'LAUNCH', 'LAUNCH']);
      const { executor_info, framework_info, agent_info } = (await client.event('SUBSCRIBED')).subscribed;
      assert.deepEqual(
        [String(executor_info.data), executor_info.framework_id, framework_info.id, agent_info.id],
        ['config', { value: 'F1' }, { value: 'F1' }, { value: 'A1' }],
      );
      const { task } = (await client.event('LAUNCH')).launch;
      assert.deepEqual([task.task_id.value, String(task.data)], ['t 1', 'work']);
    });
  }

  it('has its update acknowledged, and passed on whole under its own uuid', async () => {
    const { first, client } = await rig.subscribed();
    const labels = { labels: [{ key: 'k', value: 'v' }] };
    const status = statusOf('t', 'TASK_RUNNING', {
      data: Buffer.from('d'),
      healthy: true,
      labels,
      timestamp: 5,
    });
    assert.equal((await client.update(status)).status, 202);
    const { acknowledged } = await client.event('ACKNOWLEDGED');
    assert.deepEqual(acknowledged, { task_id: status.task_id, uuid: status.uuid });
    await rig.states(first, ['RUNNING']);
    const passed = mesosCodecs.taskStatus.decode(
      Buffer.from(rig.master.lastOf(first.task)!.encoded!, 'base64'),
    );
    assert.deepEqual(passed, { ...status, agent_id: { value: 'A1' }, executor_id: { value: 'e' } });
  });

  it('has a repeated update, and one after the terminal update, acknowledged but not passed on', async () => {
    const { first, client } = await rig.subscribed();
    const running = statusOf('t', 'TASK_RUNNING');
    for (const status of [running, running, statusOf('t', 'TASK_FINISHED'), statusOf('t', 'TASK_FAILED')]) {
      assert.equal((await client.update(status)).status, 202);
    }
    await client.event('ACKNOWLEDGED', 4);
    await eventually(() => rig.agent.status().tasks === 0, LIMIT_MS);
    await rig.states(first, ['RUNNING', 'FINISHED']);
    assert.equal(rig.master.lastOf(first.task)!.sequence, 2);
  });

  it('gets KILL, with a kill policy only if the kill had one, and decides how the task ends', async () => {
    const { first, client } = await rig.running();
    rig.master.kill(first.task);
    rig.master.kill(first.task, 1500);
    assert.deepEqual((await client.event('KILL')).kill, { task_id: { value: 't' } });
    const { kill_policy } = (await client.event('KILL', 2)).kill;
    assert.deepEqual(kill_policy, { grace_period: { nanoseconds: '1500000000' } });
    await client.update(statusOf('t', 'TASK_KILLED'));
    await rig.states(first, ['RUNNING', 'KILLED']);
    assert.deepEqual(rig.supervisor.kills, []);
  });

  it('never hears of a task that was killed while queued, and is shut down if that was its only one', async () => {
    const first = rig.launch('t');
    const client = new ExecutorClient((await rig.orderOf(first)).env);
    rig.master.kill(first.task);
    await rig.states(first, ['KILLED']);
    assert.equal(reasonOf(first), 'TASK_KILLED_DURING_LAUNCH');
    await client.subscribe();
    assert.deepEqual(client.types, ['SHUTDOWN']);
  });

  it('exchanges framework messages with its scheduler', async () => {
    const { first, client } = await rig.subscribed();
    const { frameworkId, executorId } = first.executor!;
    const message = { kind: 'executor-message', frameworkId, executorId } as const;
    rig.master.connection!.deliver({ ...message, data: Buffer.from('ping') });
    assert.equal(String((await client.event('MESSAGE')).message.data), 'ping');
    await client.call({ type: 'MESSAGE', message: { data: Buffer.from('pong') } });
    const sent = await eventually(() => rig.master.messages[0], LIMIT_MS);
    assert.deepEqual(sent, { ...message, data: Buffer.from('pong') });
  });

  it('is killed if it does not subscribe within the registration time-out', async () => {
    const first = rig.launch('t');
    const order = await rig.orderOf(first);
    rig.time.advance(59_999);
    assert.deepEqual(rig.supervisor.kills, []);
    rig.time.advance(1);
    assert.deepEqual(rig.supervisor.kills, [{ key: taskKey(order), graceMs: 0 }]);
    rig.supervisor.exit(order, 1, true);
    await rig.states(first, ['FAILED']);
    assert.equal(reasonOf(first), 'EXECUTOR_REGISTRATION_TIMEOUT');
  });

  it('gets SHUTDOWN once, no further task, and is killed after its grace period', async () => {
    const grace = { shutdown_grace_period: { nanoseconds: '7000000000' } };
    const { first, order, client } = await rig.running(rig.launch('t', grace));
    shutDown(first);
    shutDown(first);
    await rig.states(rig.launchBeside(first, 'late'), ['DROPPED']);
    await client.update(statusOf('t', 'TASK_KILLED'));
    await client.event('ACKNOWLEDGED', 2);
    assert.deepEqual(client.types, ['SUBSCRIBED', 'LAUNCH', 'ACKNOWLEDGED', 'SHUTDOWN', 'ACKNOWLEDGED']);
    rig.time.advance(6999);
    assert.deepEqual(rig.supervisor.kills, []);
    rig.time.advance(1);
    assert.deepEqual(rig.supervisor.kills, [{ key: taskKey(order), graceMs: 0 }]);
  });

  it('that exits fails its tasks, and its exit is reported once their updates are committed', async () => {
    const { first, order } = await rig.running();
    rig.master.commits = false;
    rig.supervisor.exit(order, 3);
    await rig.states(first, ['RUNNING', 'FAILED']);
    assert.equal(reasonOf(first), 'EXECUTOR_TERMINATED');
    await rig.settled();
    assert.deepEqual(rig.master.exits, []);
    rig.master.commits = true;
    await eventually(() => rig.supervisor.forgotten.includes(taskKey(order)), LIMIT_MS);
    assert.deepEqual(rig.master.exits, [
      { kind: 'executor-exit', run: runOf(first.executor!), waitStatus: 768 },
    ]);
    await rig.up();
    assert.deepEqual(rig.master.connection!.registration.executors, []);
  });

  it('that has exited is reported until that is committed, also after a restart, and never starts again', async () => {
    const { first, order, client } = await rig.subscribed();
    await client.update(statusOf('t', 'TASK_FINISHED'));
    await eventually(() => rig.agent.status().tasks === 0, LIMIT_MS);
    rig.master.commits = false;
    rig.supervisor.end(order, { kind: 'exited', exit: { signal: 'SIGKILL', atMs: 1 }, killed: false });
    await exits();
    rig.time.advance(2000);
    await exits(2);
    await rig.up();
    await exits(3);
    assert.deepEqual(rig.master.connection!.registration.executors, [runOf(first.executor!)]);
    assert.equal(rig.master.exits[2]!.waitStatus, 9);
    await rig.states(rig.launchBeside(first, 'late'), ['DROPPED']);
    assert.equal(rig.supervisor.orders.length, 1);
  });

  it('that cannot be started fails its tasks with the cause, and is reported as exited', async () => {
    const first = rig.launch('t', { command: { value: 'x', user: 'no such user' } });
    await rig.states(first, ['FAILED']);
    assert.equal(reasonOf(first), 'CONTAINER_LAUNCH_FAILED');
    assert.match(
      rig.master.lastOf(first.task)!.message,
      /no user no such user .*create it there, or name another user/,
    );
    await exits();
    assert.equal(rig.master.exits[0]!.waitStatus, null);
  });

  it('gets no process if its only task is killed before the launch is recorded', async () => {
    const first = rig.launch('t');
    rig.master.kill(first.task);
    await exits();
    await rig.states(first, ['KILLED']);
    assert.deepEqual(rig.supervisor.orders, []);
  });

  it('that the agent has never heard of is reported as exited when it is to shut down', async () => {
    const run = { frameworkId: 'F1', executorId: 'unknown', revision: 7 } as ReturnType<typeof runOf>;
    rig.master.connection!.deliver({ kind: 'shutdown-executor', run });
    await exits();
    assert.deepEqual(rig.master.exits, [{ kind: 'executor-exit', run, waitStatus: null }]);
  });

  it('is told to kill a task that the masters do not know, and gets its successor only afterwards', async () => {
    const { first, client } = await rig.running();
    rig.master.unknownTasks = [first.task];
    rig.master.connection!.end('partition');
    await client.event('KILL');
    const again = rig.launchBeside(first, 't');
    await rig.settled();
    await client.update(statusOf('t', 'TASK_KILLED'));
    await client.event('LAUNCH', 2);
    await client.update(statusOf('t', 'TASK_FINISHED'));
    await rig.states(again, ['FINISHED']);
    await rig.states(first, ['RUNNING']);
  });

  it('is shut down, without a report, before an agent that was removed registers anew', async () => {
    const { order, client } = await rig.running();
    rig.master.answer = ({ agentId }) =>
      agentId === null
        ? rig.master.registered()
        : { kind: 'refused', code: 'UNKNOWN_AGENT', message: 'gone' };
    rig.master.connection!.end('partition');
    await client.event('SHUTDOWN');
    assert.equal(rig.agent.status().registered, false);
    rig.supervisor.exit(order, 0);
    await eventually(() => rig.agent.status().registered, LIMIT_MS);
    const { tasks, executors } = rig.master.connection!.registration;
    assert.deepEqual([tasks, executors, rig.master.exits], [[], [], []]);
  });

  it('is shut down when the agent stops with its tasks, which are reported as killed', async () => {
    const { first, order } = await rig.running();
    const stopped = rig.agent.stop('end-tasks');
    await eventually(() => rig.supervisor.kills.length > 0, LIMIT_MS);
    rig.supervisor.exit(order, 0, true);
    await stopped;
    await rig.states(first, ['RUNNING', 'KILLED']);
  });

  it('that closes its stream is left alone until a task waits for it', async () => {
    const { first, client } = await rig.running();
    client.stream!.destroy();
    await client.update(statusOf('t', 'TASK_FINISHED'));
    await rig.states(first, ['RUNNING', 'FINISHED']);
    rig.time.advance(3_600_000);
    assert.equal(rig.supervisor.kills.length, 0);
    rig.launchBeside(first, 'u');
    await rig.settled();
    rig.time.advance(30_000);
    assert.equal(rig.supervisor.kills.length, 1);
  });

  describe('after a restart of its agent', () => {
    it('subscribes at the same address; of its unacknowledged updates only the new ones are passed on', async () => {
      const { first, client } = await rig.subscribed();
      const [running, finished] = [statusOf('t', 'TASK_RUNNING'), statusOf('t', 'TASK_FINISHED')];
      await client.update(running);
      await rig.up();
      assert.equal((await client.update(finished)).status, 403);
      await client.subscribe({ unacknowledged_updates: [{ status: running }, { status: finished }] });
      await client.event('ACKNOWLEDGED', 2);
      await rig.states(first, ['RUNNING', 'FINISHED']);
      assert.equal(rig.master.lastOf(first.task)!.sequence, 2);
      assert.deepEqual(client.types, ['SUBSCRIBED', 'ACKNOWLEDGED', 'ACKNOWLEDGED']);
      assert.equal(rig.supervisor.orders.length, 1);
    });

    it('is not sent a task twice: one that it does not know is dropped', async () => {
      const { first, client } = await rig.subscribed();
      const missed = rig.launchBeside(first, 'missed');
      await client.event('LAUNCH', 2);
      const { task } = (await client.event('LAUNCH')).launch;
      await rig.up();
      rig.launchBeside(first, 'new');
      await client.subscribe({ unacknowledged_tasks: [task] });
      assert.equal((await client.event('LAUNCH')).launch.task.task_id.value, 'new');
      await rig.states(missed, ['DROPPED']);
      await rig.states(first, []);
    });

    it('gets the tasks that were still queued', async () => {
      const first = rig.launch('t');
      await rig.orderOf(first);
      await rig.up();
      await rig.running(first);
      assert.equal(rig.supervisor.orders.length, 1);
    });

    it('gets the kill that it missed', async () => {
      const { first, client } = await rig.running();
      await rig.up();
      rig.master.kill(first.task);
      await rig.settled();
      await client.subscribe();
      assert.equal((await client.event('KILL')).kill.task_id.value, 't');
    });

    it('is killed if it does not subscribe again in time, and its tasks are gone', async () => {
      const { first, order } = await rig.running();
      await rig.up();
      rig.time.advance(30_000);
      assert.deepEqual(rig.supervisor.kills, [{ key: taskKey(order), graceMs: 0 }]);
      rig.supervisor.exit(order, 1, true);
      await rig.states(first, ['RUNNING', 'GONE']);
      assert.equal(reasonOf(first), 'EXECUTOR_REREGISTRATION_TIMEOUT');
    });

    it('is still shut down if it was to be', async () => {
      const { first, client } = await rig.running();
      shutDown(first);
      await client.event('SHUTDOWN');
      await rig.up();
      await client.subscribe();
      assert.deepEqual(client.types, ['SHUTDOWN']);
      rig.time.advance(5000);
      assert.equal(rig.supervisor.kills.length, 1);
    });

    for (const [cause, bootId, reason] of [
      ['the host has restarted', 'another', 'AGENT_RESTARTED'],
      ['the supervisor has lost its record', thisPlatform().bootId, 'EXECUTOR_TERMINATED'],
    ] as const) {
      it(`is not started again if ${cause}`, async () => {
        const { first, order } = await rig.running();
        rig.supervisor.lose(order);
        await rig.up({ platform: { ...thisPlatform(), bootId } });
        await rig.states(first, ['RUNNING', 'FAILED']);
        assert.equal(reasonOf(first), reason);
        await exits();
        assert.equal(rig.supervisor.orders.length, 1);
      });
    }
  });
});
