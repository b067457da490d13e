import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { candidates } from '../../../../lib/agent/control/api/address.js';
import { AGENT_ROUTES } from '../../../../lib/agent/control/api/routes.js';
import { AGENT_CALLS } from '../../../../lib/agent/control/calls/table.js';
import { PENDING_LIMITS } from '../../../../lib/agent/tasks/executors/tasks.js';
import { DEFAULT_LIMITS } from '../../../../lib/consensus/state/index.js';
import { mesosCodecs, type mesos } from '../../../../lib/protocol/wire/index.js';
import { ExecutorClient, statusOf } from '../../../support/agent/executor-client.js';
import { ExecutorHarness } from '../../../support/agent/executor-harness.js';
import { launch } from '../../../support/agent/launches.js';

const IDS = { framework_id: { value: 'F1' }, executor_id: { value: 'e' } };

describe("an agent's HTTP listener", () => {
  let rig: ExecutorHarness;
  beforeEach(async () => {
    rig = new ExecutorHarness();
    await rig.up();
  });
  afterEach(() => rig.close());

  const port = (): number | undefined => rig.master.connection!.registration.description.port;
  const url = (path: string): string => `http://127.0.0.1:${port()}${path}`;
  const post = (body: unknown, headers: Record<string, string> = {}, path = '/api/v1/executor') =>
    fetch(url(path), {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: typeof body === 'string' ? body : JSON.stringify(body),
    });

  it('serves /health and /version, also under /slave(1), and no state without http.open', async () => {
    const paths = ['/health', '/slave(1)/health', '/slave%281%29/version?x=1', '/state', '/api/v1/executor'];
    const statuses = await Promise.all(paths.map(async (path) => (await fetch(url(path))).status));
    assert.deepEqual(statuses, [200, 200, 200, 403, 405]);
    const version = (await (await fetch(url('/version'))).json()) as Record<string, unknown>;
    assert.deepEqual([version['version'], version['tepui_version']], ['1.11.0', '9.9.9']);
  });

  it('serves no route or call without http.open, except for status and executors', async () => {
    const routes = AGENT_ROUTES.filter(({ methods }) => methods.includes('GET'));
    const open: string[] = [];
    for (const { path } of routes) if ((await fetch(url(path))).status !== 403) open.push(path);
    const id = { value: 'x' };
    for (const type of Object.keys(AGENT_CALLS)) {
      const call = { type, [type.toLowerCase()]: { container_id: id, path: '/', offset: 0 } };
      if ((await post(call, {}, '/api/v1')).status !== 403) open.push(type);
    }
    assert.equal((await post('', { 'content-type': 'application/recordio' }, '/api/v1')).status, 403);
    assert.deepEqual(open, [
      '/health',
      '/version',
      '/metrics',
      '/metrics/snapshot',
      'GET_HEALTH',
      'GET_VERSION',
      'GET_METRICS',
    ]);
  });

  it('refuses to start on a configured port that is taken, and moves from a remembered one', async () => {
    const taken = port()!;
    await rig.agent.stop('leave-tasks');
    const other = createServer().listen(taken, '127.0.0.1');
    await once(other, 'listening');
    try {
      const http = { listen: `127.0.0.1:${taken}` };
      await assert.rejects(rig.up({ http }), { code: 'PORT_IN_USE', message: /listen\.http/ });
      await rig.up();
      assert.notEqual(port(), taken);
    } finally {
      other.close();
    }
  });

  it('prefers 127.0.0.1:5051 by default, unless executors know another port', () => {
    assert.deepEqual(candidates(undefined, null, false), { host: '127.0.0.1', ports: [5051, 0] });
    assert.deepEqual(candidates(undefined, '127.0.0.1:40000', false).ports, [5051, 40_000, 0]);
    assert.deepEqual(candidates(undefined, '127.0.0.1:40000', true).ports, [40_000, 5051, 0]);
  });

  it('is needed for executors: without it their tasks fail and name the setting', async () => {
    await rig.restart();
    await rig.registered();
    const first = rig.launch('t');
    await rig.states(first, ['FAILED']);
    assert.match(rig.master.lastOf(first.task)!.message, /listen\.http is off/);
  });

  it("answers a bad call with Mesos's status code and names the cause", async () => {
    const { env } = await rig.orderOf(rig.launch('t'));
    const own = { authorization: `Bearer ${env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN']}` };
    const subscribe = { ...IDS, type: 'SUBSCRIBE', subscribe: {} };
    const cases: [body: unknown, headers: Record<string, string>, status: number, text: RegExp][] = [
      ['{', own, 400, /JSON/],
      [subscribe, { ...own, 'content-type': 'text/plain' }, 415, /Content-Type/],
      [subscribe, { ...own, accept: 'text/html' }, 406, /Accept/],
      [{ ...IDS, type: 'UPDATE' }, own, 400, /'update'/],
      [{ ...subscribe, executor_id: { value: 'other' } }, own, 400, /Executor cannot be found/],
      [{ ...IDS, type: 'MESSAGE', message: { data: 'eA==' } }, own, 403, /not subscribed/],
      [' '.repeat((16 << 20) + 1), own, 413, /larger than/],
      [{ ...IDS, type: 'HEARTBEAT' }, {}, 202, /^$/],
    ];
    for (const [body, headers, status, text] of cases) {
      const response = await post(body, headers);
      assert.match(await response.text(), text);
      assert.equal(response.status, status, String(text));
    }
  });

  it('accepts a SUBSCRIBE without its body, as the npm package mesos-framework sends it', async () => {
    const { env } = await rig.orderOf(rig.launch('t'));
    const own = { authorization: `Bearer ${env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN']}` };
    const response = await post({ ...IDS, type: 'SUBSCRIBE' }, own, '/slave(1)/api/v1/executor');
    assert.equal(response.status, 200);
    await response.body?.cancel();
  });

  it('holds a SUBSCRIBE that is faster than the report of the start', async () => {
    rig.supervisor.startsAtOnce = false;
    const order = await rig.orderOf(rig.launch('t'));
    const client = new ExecutorClient(order.env);
    const subscribed = client.subscribe();
    await fetch(url('/health'));
    await rig.settled();
    rig.supervisor.begin(order);
    await subscribed;
    assert.equal(client.types[0], 'SUBSCRIBED');
  });

  it('refuses an update that the masters would refuse, and records nothing', async () => {
    const { first, client } = await rig.subscribed();
    const cases: [Partial<mesos.TaskStatus>, number, RegExp][] = [
      [{ state: 'TASK_STAGING' }, 400, /update\.status\.state/],
      [{ state: 'TASK_UNREACHABLE' }, 400, /update\.status\.state/],
      [{ uuid: Buffer.from('short') }, 400, /update\.status\.uuid/],
      [{ source: 'SOURCE_AGENT' }, 400, /update\.status\.source/],
      [{ executor_id: { value: 'other' } }, 400, /update\.status\.executor_id/],
      [{ timestamp: -1 }, 400, /update\.status\.timestamp/],
      [{ timestamp: 1e300 }, 400, /update\.status\.timestamp/],
      [{ data: Buffer.alloc(DEFAULT_LIMITS.specBytes) }, 413, /update\.status/],
    ];
    for (const [changes, status, text] of cases) {
      const reply = await client.update(statusOf('t', 'TASK_FAILED', changes));
      assert.match(reply.text, text);
      assert.equal(reply.status, status);
    }
    await client.update(statusOf('t', 'TASK_RUNNING', { message: `x${'𝄞'.repeat(5000)}` }));
    await rig.states(first, ['RUNNING']);
    const encoded = Buffer.from(rig.master.lastOf(first.task)!.encoded!, 'base64');
    const { message = '' } = mesosCodecs.taskStatus.decode(encoded);
    assert.match(message, /^x𝄞+$/u);
    assert.equal(Buffer.byteLength(message), DEFAULT_LIMITS.messageBytes - 3);
  });

  it('refuses updates beyond the backlog of a task, except the terminal one', async () => {
    const { client } = await rig.subscribed();
    rig.master.commits = false;
    const data = Buffer.alloc(PENDING_LIMITS.bytes / 20);
    const statuses: number[] = [];
    for (let i = 0; i < 21; i++)
      statuses.push((await client.update(statusOf('t', 'TASK_RUNNING', { data }))).status);
    assert.deepEqual(statuses.slice(-2), [202, 503]);
    assert.equal((await client.update(statusOf('t', 'TASK_FINISHED'))).status, 202);
  });

  it('lets nobody speak for an executor without its token or its connection', async () => {
    const victim = await rig.running();
    const other = await rig.running(rig.launch('u', { executor_id: { value: 'other' } }));
    const { MESOS_EXECUTOR_AUTHENTICATION_TOKEN: _, ...withoutToken } = victim.order.env;
    const failed = statusOf('t', 'TASK_FAILED');
    assert.equal((await new ExecutorClient(withoutToken).update(failed)).status, 401);
    const posing = new ExecutorClient({ ...other.order.env, MESOS_EXECUTOR_ID: 'e' });
    assert.equal((await posing.update(failed)).status, 403);
    await assert.rejects(posing.subscribe(), /403/);
    await victim.client.update(statusOf('t', 'TASK_FINISHED'));
    await rig.states(victim.first, ['RUNNING', 'FINISHED']);
  });

  it('lets no executor report on a task that is not its own', async () => {
    const victim = await rig.running();
    const command = launch(rig.master, 'command');
    const { client } = await rig.running(rig.launch('u', { executor_id: { value: 'other' } }));
    for (const id of ['t', 'command'])
      assert.equal((await client.update(statusOf(id, 'TASK_FAILED'))).status, 403);
    await client.subscribe({ unacknowledged_updates: [{ status: statusOf('t', 'TASK_FAILED') }] });
    await rig.settled();
    await rig.states(victim.first, ['RUNNING']);
    await rig.states(command, ['RUNNING']);
  });
});
