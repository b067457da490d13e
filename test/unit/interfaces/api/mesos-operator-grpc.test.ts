import assert from 'node:assert/strict';
import type { AgentId } from '../../../../lib/base/primitives/index.js';
import { Operator } from '../../../../lib/client/index.js';
import { mesosOperatorService, type master } from '../../../../lib/protocol/wire/index.js';
import { addAgent } from '../../cluster/master/allocator/teams.js';
import { eventually } from '../../../support/eventually.js';
import { ListenerWorld, Received } from './listener-world.js';

const { methods } = mesosOperatorService;

describe('the operator API over gRPC', () => {
  let world: ListenerWorld;
  let operator: Operator;

  beforeEach(async () => {
    world = new ListenerWorld();
    addAgent(world, 'a', 'cpus:4;mem:1024;disk:100');
    await world.start();
    operator = new Operator({ addresses: [`127.0.0.1:${world.port}`] });
  });

  afterEach(async () => {
    operator.close();
    await world.close();
  });

  it('answers a change with null, and a later read has it', async () => {
    const weight_infos = [{ role: 'web', weight: 2.5 }];
    assert.equal(await operator.call({ type: 'UPDATE_WEIGHTS', update_weights: { weight_infos } }), null);
    assert.deepEqual(await operator.weights.list(), weight_infos);
  });

  it('refuses a quota above the capacity with the numbers, unless it is forced', async () => {
    const quota = { guarantees: { cpus: 5 }, limits: {} };
    await assert.rejects(operator.quotas.set('web', quota), {
      code: 'INVALID_ARGUMENT',
      message: /cpus:5.*cpus:4/,
    });
    assert.deepEqual(await operator.quotas.list(), []);
    await operator.quotas.set('web', quota, { force: true });
    assert.deepEqual(await operator.quotas.list(), [{ role: 'web', ...quota }]);
  });

  it('unreserves across principals, and undoes a refinement one level at a time', async () => {
    const { reservations } = operator;
    const listed = async () =>
      (await reservations.list()).map(({ role, resources }) => `${role} ${resources}`).sort();
    await reservations.reserve('a', 'eng', 'cpus:1', { principal: 'one' });
    await reservations.reserve('a', 'eng', 'cpus:1', { principal: 'two' });
    await reservations.reserve('a', 'eng/web', 'cpus:2', { from: 'eng' });
    await assert.rejects(
      reservations.unreserve('a', 'eng', 'cpus:1'),
      /has none of it dynamically reserved for eng/,
    );
    await reservations.unreserve('a', 'eng/web', 'cpus:2');
    assert.deepEqual(await listed(), ['eng cpus:1', 'eng cpus:1']);
    await reservations.unreserve('a', 'eng', 'cpus:1.5');
    assert.deepEqual(await listed(), ['eng cpus:0.5']);
  });

  it('destroys no volume whose id two roles have until the role is named', async () => {
    for (const role of ['one', 'two']) {
      await operator.reservations.reserve('a', role, 'disk:10');
      await operator.volumes.create('a', { id: 'data', role, sizeMb: 10 });
    }
    await assert.rejects(
      operator.volumes.destroy('a', { id: 'data' }),
      /the roles one, two each have a volume/,
    );
    await operator.volumes.destroy('a', { id: 'data', role: 'two' });
    assert.deepEqual(
      (await operator.volumes.list()).map(({ role }) => role),
      ['one'],
    );
  });

  it('lists the volumes and reservations of an unreachable agent, and changes none of them', async () => {
    await operator.reservations.reserve('a', 'db', 'disk:10');
    await operator.volumes.create('a', { id: 'data', role: 'db', sizeMb: 10 });
    const [[volume], reservations] = [await operator.volumes.list(), await operator.reservations.list()];
    const agentId = 'a' as AgentId;
    world.commit({ kind: 'agent-unreachable', agentId, attachment: world.attachment(agentId) });
    assert.deepEqual(await operator.volumes.list(), [{ ...volume, unreachable: true }]);
    assert.deepEqual(await operator.reservations.list(), reservations);
    await assert.rejects(operator.volumes.destroy('a', { id: 'data' }), /agent a is unreachable/);
  });

  it('refuses to explain an unknown kind, and SUBSCRIBE as a single call', async () => {
    const asked = world.client.call(methods.explain, { kind: 'task', name: 't' }, { deadlineMs: 60_000 });
    await assert.rejects(asked, { code: 'INVALID_ARGUMENT', message: /framework, role, agent/ });
    await assert.rejects(operator.call({ type: 'SUBSCRIBE' }), { code: 'INVALID_ARGUMENT' });
  });

  it('resumes a stream after its last index, and forgets a subscriber that left', async () => {
    const first = world.client.subscribe(methods.subscribe, { after_index: 0 });
    const [subscribed] = await new Received<master.Event>(first).count(1);
    first.cancel();
    await eventually(async () => {
      const answer = await operator.call({ type: 'GET_METRICS', get_metrics: {} });
      const metrics = answer?.type === 'GET_METRICS' ? answer.get_metrics.metrics : [];
      return metrics?.find(({ name }) => name.endsWith('stream_subscribers'))?.value === 0;
    }, 30_000);
    addAgent(world, 'b', 'cpus:1');
    const second = world.client.subscribe(methods.subscribe, {
      after_index: Number(subscribed!.resume_index),
    });
    const [resumed, added] = await new Received<master.Event>(second).count(2);
    assert.deepEqual(resumed?.type === 'SUBSCRIBED' && resumed.subscribed, { heartbeat_interval_seconds: 5 });
    assert.equal(added?.type === 'AGENT_ADDED' && added.agent_added.agent.agent_info.id?.value, 'b');
  });
});
