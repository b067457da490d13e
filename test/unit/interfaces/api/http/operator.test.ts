import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import { LEGACY_ROUTES } from '../../../../../lib/interfaces/api/http/legacy/routes.js';
import type { FrameworkId } from '../../../../../lib/base/primitives/index.js';
import { formatResources } from '../../../../../lib/base/resources/index.js';
import { TASK_STATE } from '../../../../../lib/consensus/state/index.js';
import type { master, mesos } from '../../../../../lib/protocol/wire/index.js';
import { JSON_TYPE, PROTOBUF_TYPE, type AsJson, type Response } from '../../../../compat/mesos/http.js';
import { OperatorClient, type OperatorEvent } from '../../../../compat/mesos/operator/client.js';
import { scalar } from '../../../../compat/mesos/scheduler.js';
import { resources, taskInfo, type FakeScheduler } from '../../../cluster/master/world.js';
import { eventually } from '../../../../support/eventually.js';
import { LIMIT_MS, SchedulerWorld } from './scheduler-world.js';

const agent_id = { value: 'a1' };
const reserved = (cpus: number): object[] => [
  { ...scalar('cpus', cpus), reservations: [{ type: 'DYNAMIC', role: 'db' }] },
];

describe('the operator API over HTTP', () => {
  let world: SchedulerWorld;
  let client: OperatorClient;

  async function open(options: Parameters<typeof SchedulerWorld.open>[0] = {}): Promise<void> {
    world = await SchedulerWorld.open(options);
    client = new OperatorClient(`127.0.0.1:${world.port}`);
    world.masters.addAgent('a1', resources(4, 4096));
  }

  async function reopen(options: Parameters<typeof SchedulerWorld.open>[0]): Promise<void> {
    await world.close();
    await open(options);
  }

  function launch(tasks: readonly mesos.TaskInfo[]): FakeScheduler {
    const scheduler = world.masters.subscribe('web');
    world.masters.advance(1_000);
    assert.equal(scheduler.accept(scheduler.offers()[0]!, tasks)?.kind, 'accepted');
    return scheduler;
  }

  const small = (count: number): mesos.TaskInfo[] =>
    Array.from({ length: count }, (_, i) => taskInfo(`t${i}`, 'a1', 0.01, 1));

  async function refusal(type: string, fields: object): Promise<string> {
    const { revision } = world.masters.stateMachine.agents.list()[0]!;
    const { status, body } = await client.call(type, fields);
    assert.equal(world.masters.stateMachine.agents.list()[0]!.revision, revision);
    return `${status} ${String(body)}`;
  }

  beforeEach(() => open());
  afterEach(() => world.close());

  it('has committed a reservation when it answers', async () => {
    assert.equal((await client.call('RESERVE_RESOURCES', { agent_id, resources: reserved(1) })).status, 202);
    assert.match(
      formatResources(world.masters.stateMachine.agents.list()[0]!.resources),
      /cpus\(db[^)]*\):1/,
    );
  });

  it('refuses with the numbers, and changes nothing', async () => {
    assert.match(
      await refusal('RESERVE_RESOURCES', { agent_id, resources: reserved(5) }),
      /^409 .*cpus:1 more.*cpus:4/,
    );
    assert.match(
      await refusal('UNRESERVE_RESOURCES', { agent_id, resources: reserved(2) }),
      /^409 .*cpus\(db[^)]*\):2/,
    );
    const quota_configs = [{ role: 'db', guarantees: { cpus: { value: 9 } } }];
    assert.match(await refusal('UPDATE_QUOTA', { quota_configs }), /^400 .*cpus:9.*capacity of cpus:4/);
    assert.deepEqual((await client.request('/quota')).body, {});
  });

  it('sets no weight of a call that has one bad weight', async () => {
    const weight_infos = [
      { role: 'a', weight: 2 },
      { role: 'b', weight: -1 },
    ];
    assert.match(await refusal('UPDATE_WEIGHTS', { weight_infos }), /^400 role b: the weight -1 must be/);
    assert.deepEqual((await client.request('/weights')).body, []);
  });

  it('accepts only one of two quotas that together are above the capacity', async () => {
    const { operator } = world.masters.master(1);
    const set = (role: string): Promise<unknown> =>
      operator.call(
        {
          type: 'UPDATE_QUOTA',
          update_quota: { quota_configs: [{ role, guarantees: { cpus: { value: 3 } } }] },
        },
        FULL_ACCESS,
      );
    const [first, second] = await Promise.allSettled([set('a'), set('b')]);
    assert.equal(first.status, 'fulfilled');
    assert.match(String((second as PromiseRejectedResult).reason), /add up to cpus:6/);
  });

  it('refuses files and resource providers by name', async () => {
    assert.match(await refusal('READ_FILE', { path: '/master/log', offset: 0 }), /^501 READ_FILE/);
    const provided = [{ ...reserved(1)[0], provider_id: { value: 'csi' } }];
    assert.match(
      await refusal('RESERVE_RESOURCES', { agent_id, resources: provided }),
      /^501 .*resource providers/,
    );
  });

  it('answers 503 without a leader, and still gives its metrics', async () => {
    world.masters.group.lose();
    assert.equal((await client.call('GET_STATE')).status, 503);
    assert.equal((await client.request('/state')).status, 503);
    const metrics = (await client.request('/metrics/snapshot')).body as Record<string, number>;
    assert.deepEqual([metrics['master/elected'], metrics['master/cpus_total']], [0, 4]);
  });

  it('counts scheduler calls, subscriptions and the reasons for which tasks ended', async () => {
    launch(small(2));
    await client.call('MARK_AGENT_GONE', { agent_id });
    world.masters.advance(1_000);
    const metrics = (await client.request('/metrics/snapshot')).body as Record<string, number>;
    const names = [
      'messages_launch_tasks',
      'messages_kill_task',
      'messages_register_framework',
      'messages_register_slave',
      'task_gone_by_operator/source_master/reason_slave_removed_by_operator',
    ];
    assert.deepEqual(
      names.map((name) => metrics[`master/${name}`]),
      [1, 0, 1, 1, 2],
    );
  });

  it('lists more tasks than fit one slice alike in JSON, protobuf and /state', async () => {
    launch(small(300));
    const json = await client.call('GET_TASKS');
    const protobuf = await new OperatorClient(`127.0.0.1:${world.port}`, PROTOBUF_TYPE).call('GET_TASKS');
    const tasksOf = ({ body }: typeof json): unknown[] => [
      ...(body as { get_tasks: AsJson<master.ResponseGetTasks> }).get_tasks.tasks!,
    ];
    assert.equal(tasksOf(json).length, 300);
    assert.deepEqual(tasksOf(protobuf), tasksOf(json));
    const { frameworks } = (await client.request('/master/state')).body as {
      frameworks: { tasks: unknown[]; used_resources: object }[];
    };
    assert.equal(frameworks[0]!.tasks.length, 300);
    assert.deepEqual(frameworks[0]!.used_resources, { cpus: 3, mem: 300, disk: 0, gpus: 0 });
  });

  it('lists a task once that ends while the answer is made', async () => {
    const scheduler = launch(small(2));
    const lists = (await world.masters.master(1).operator.cluster(FULL_ACCESS)).tasksOf([
      scheduler.frameworkId,
    ]);
    const first = lists.tasks.next().value;
    world.masters.report(scheduler.frameworkId, 't0', 1, TASK_STATE.FINISHED);
    scheduler.acknowledge(scheduler.updates()[0]!);
    assert.equal(world.masters.stateMachine.tasks.completedOf(scheduler.frameworkId).length, 1);
    const all = [first, ...lists.tasks, ...lists.unreachable, ...lists.completed];
    assert.deepEqual(
      all.flatMap((task) => task?.taskId ?? []),
      ['t0', 't1'],
    );
  });

  it('does not take a new task for a forgotten one whose row it got', () => {
    const scheduler = launch(small(1));
    world.masters.report(scheduler.frameworkId, 't0', 1, TASK_STATE.FINISHED);
    scheduler.acknowledge(scheduler.updates()[0]!);
    const history = world.masters.stateMachine.tasks.listing(scheduler.frameworkId, true);
    world.masters.stateMachine['state'].tasks.forgetHistory(scheduler.frameworkId);
    world.masters.advance(10_000);
    assert.equal(scheduler.accept(scheduler.offers().at(-1)!, [taskInfo('next', 'a1')])?.kind, 'accepted');
    assert.deepEqual([...history], [null]);
  });

  it('pages /tasks, and refuses a limit that is no number', async () => {
    launch(small(120));
    const ids = async (query: string): Promise<string[]> =>
      ((await client.request(`/tasks${query}`)).body as { tasks: { id: string }[] }).tasks.map(
        ({ id }) => id,
      );
    assert.equal((await ids('')).length, 100);
    assert.equal((await ids('?limit=-1')).length, 120);
    assert.deepEqual(await ids('?order=asc&offset=1&limit=2'), ['t1', 't2']);
    assert.deepEqual(await ids('?limit=1'), ['t119']);
    assert.deepEqual(await ids('?task_id=t7'), ['t7']);
    assert.deepEqual(await ids('?framework_id=other'), []);
    assert.equal((await client.request('/tasks?limit=many')).status, 400);
  });

  it('takes only one JSON value as the body of a legacy request', async () => {
    const { status } = await client.request('/weights', { method: 'PUT', body: '[],"more":[]' });
    assert.equal(status, 400);
  });

  it('answers JSONP only when it is allowed, and only to a function name', async () => {
    assert.match(String((await client.request('/weights?jsonp=show')).body), /http\.jsonp: true/);
    await reopen({ jsonp: true });
    assert.deepEqual(await client.request('/weights?jsonp=a.b_1'), { status: 200, body: 'a.b_1([]);' });
    assert.equal((await client.request('/weights?jsonp=a(1)')).status, 400);
  });

  it("refuses a foreign page's form", async () => {
    const body = new URLSearchParams({ frameworkId: world.masters.subscribe('web').frameworkId });
    const headers = { origin: 'http://other.example' };
    assert.equal((await client.request('/teardown', { method: 'POST', body, headers })).status, 403);
    assert.equal(world.masters.stateMachine.frameworks.list()[0]!.status.kind, 'connected');
  });

  it('serves only the metrics on a listener that is neither on loopback nor open', async () => {
    await reopen({ access: { loopback: false, open: false, allowedHosts: [] } });
    assert.equal((await client.call('GET_STATE')).status, 403);
    const pages = LEGACY_ROUTES.filter(({ access }) => access !== 'guarded');
    assert.deepEqual(
      pages.map(({ path }) => path),
      ['/metrics/snapshot'],
    );
    assert.equal((await client.request('/flags')).status, 403);
    assert.equal((await client.request('/metrics/snapshot')).status, 200);
  });

  describe('streams events', () => {
    /** The events up to the first of this type, without heartbeats. */
    async function until(
      { events }: Response<OperatorEvent>,
      type: master.EventType,
    ): Promise<OperatorEvent[]> {
      await eventually(() => events.items.some((event) => event.type === type), LIMIT_MS, type);
      return events.items.splice(0).filter((event) => event.type !== 'HEARTBEAT');
    }

    function finish(frameworkId: FrameworkId): void {
      world.masters.run(frameworkId, 't0');
      world.masters.report(frameworkId, 't0', 2, TASK_STATE.FINISHED);
      world.masters.commit({ kind: 'agent-remove', agentId: world.masters.addAgent('a2'), cause: 'gone' });
    }

    const outline = (event: OperatorEvent): string =>
      event.type === 'TASK_UPDATED' ? event.task_updated.state : event.type;

    for (const mediaType of [JSON_TYPE, PROTOBUF_TYPE] as const) {
      it(`after the whole state, in ${mediaType}`, async () => {
        const stream = await new OperatorClient(`127.0.0.1:${world.port}`, mediaType).subscribe();
        const [first] = await until(stream, 'HEARTBEAT');
        assert.equal(
          first?.type === 'SUBSCRIBED' && first.subscribed.get_state?.get_agents?.agents?.length,
          1,
        );
        finish(launch(small(1)).frameworkId);
        const events = await until(stream, 'AGENT_REMOVED');
        assert.deepEqual(events.map(outline), [
          'FRAMEWORK_ADDED',
          'TASK_ADDED',
          'TASK_RUNNING',
          'TASK_FINISHED',
          'AGENT_ADDED',
          'AGENT_REMOVED',
        ]);
        assert.ok(events.every((event) => event.resume_index === undefined));
      });
    }

    it('from an index, and repeats the events of a command that was read in part', async () => {
      const earlier = await client.subscribe('?after=0');
      const { frameworkId } = launch(small(2));
      const seen = (await until(earlier, 'TASK_ADDED')).find(({ type }) => type === 'TASK_ADDED')!;
      earlier.close();
      finish(frameworkId);
      const [first, ...events] = await until(
        await client.subscribe(`?after=${seen.resume_index}`),
        'AGENT_REMOVED',
      );
      assert.equal(first?.type === 'SUBSCRIBED' && first.subscribed.get_state, undefined);
      assert.deepEqual(events.map(outline), [
        'TASK_ADDED',
        'TASK_ADDED',
        'TASK_RUNNING',
        'TASK_FINISHED',
        'AGENT_ADDED',
        'AGENT_REMOVED',
      ]);
    });

    it('after the whole state again if the index is no longer kept', async () => {
      const stream = await client.subscribe('?after=0');
      world.masters.group.member(1).reset();
      assert.equal(await stream.events.take('the end', () => false), null);
      const [first] = await until(await client.subscribe('?after=1'), 'SUBSCRIBED');
      assert.ok(first?.type === 'SUBSCRIBED' && first.subscribed.get_state !== undefined);
    });

    it('until the reader falls too far behind', async () => {
      const { frameworkId } = world.masters.subscribe('web');
      const events = world.masters
        .master(1)
        .operator.subscribe({ after: null, access: FULL_ACCESS, signal: new AbortController().signal });
      await events.next();
      const { revision } = world.masters.stateMachine;
      const change = { kind: 'framework-disconnected', revision, frameworkId } as const;
      world.masters.group.member(1).tell(Array.from({ length: 20_001 }, () => change));
      await assert.rejects(events.next(), { code: 'OUT_OF_RANGE' });
    });

    it('until the master has been without a leader for three heartbeats', async () => {
      const stream = await client.subscribe();
      await until(stream, 'HEARTBEAT');
      world.masters.group.member(1).trouble = 'no leader';
      world.masters.advance(15_000);
      assert.equal(await stream.events.take('the end', () => false), null);
      assert.deepEqual(stream.events.items, []);
    });

    it('and forgets a subscriber that has gone', async () => {
      const subscribers = async (): Promise<unknown> =>
        ((await client.request('/metrics/snapshot')).body as Record<string, number>)[
          'master/operator_event_stream_subscribers'
        ];
      const stream = await client.subscribe();
      assert.equal(await subscribers(), 1);
      stream.close();
      await eventually(async () => (await subscribers()) === 0, LIMIT_MS, 'no subscriber');
    });
  });
});
