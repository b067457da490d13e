import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { restartWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const WEB = {
  name: 'web',
  image: 'app:1',
  ports: [{ name: 'http', lb: { hosts: ['web.test'] } }],
  update: { stopFirst: true },
};
const SICK = { env: { FAULT: 'sick' } };

describe('an update that stops the only instance first', () => {
  let cluster: ModelCluster;
  let pulls: string[];

  beforeEach(() => {
    cluster = new ModelCluster(1, 3);
    pulls = [];
    answerPulls(undefined);
  });

  function answerPulls(answer: ReturnType<ModelCluster['rewrite']>): void {
    cluster.rewrite = ({ pull }) => {
      pulls.push(`${pull?.image}${pull?.force ? '!' : ''}`);
      return answer;
    };
  }

  async function apply(keys: Partial<ServiceInput>, forMs: number = 30_000): Promise<ModelTask[]> {
    cluster.apply({ ...WEB, ...keys });
    await cluster.run(forMs);
    return cluster.live();
  }

  for (const [kind, keys] of [
    ['stopFirst', {}],
    ['a stateful service', { stateful: true, update: {} }],
    ['minHealthy: 0', { update: { minHealthy: 0, maxSurge: 0 } }],
  ] as const)
    it(`keeps that instance for as long as its agent pulls the new image, with ${kind}`, async () => {
      const before = await apply(keys);
      answerPulls('busy');
      await apply({ ...keys, image: 'app:2' });
      cluster.failOver();
      await cluster.run(700_000);
      assert.deepEqual([cluster.live(), cluster.service('web').state], [before, 'deploying']);
      answerPulls(undefined);
      await cluster.healthy('web');
      const { info, facts } = cluster.live()[0]!;
      assert.deepEqual([info.container?.docker?.image, facts.agentId], ['app:2', before[0]!.facts.agentId]);
      assert.deepEqual(new Set(pulls), new Set(['app:2']));
    });

  for (const [kind, keys] of [
    ['a per-agent service', { instances: 'per-agent', update: { minHealthy: 0 } }],
    ['a stateful service', { instances: 3, stateful: true, update: {} }],
    ['replicas that stop first', { instances: 3, update: { minHealthy: 0.5, maxSurge: 0 } }],
    ['replicas with a surge', { instances: 3, update: { minHealthy: 0, maxSurge: 1 } }],
  ] as const)
    it(`stops none of several instances for an image that cannot be pulled, in ${kind}`, async () => {
      const before = await apply(keys, 100_000);
      const lost = (): ModelTask[] => before.filter((one) => !cluster.live().includes(one));
      answerPulls('busy');
      await apply({ ...keys, image: 'app:bad', env: { FAULT: 'staging' } });
      assert.deepEqual([before.length, lost()], [3, []]);
      answerPulls(new TepuiError('BAD_SPEC', 'cannot pull'));
      await cluster.run(30_000);
      assert.deepEqual([cluster.service('web').deployment!.rollback_reason, lost()], ['cannot pull', []]);
      answerPulls(undefined);
      await apply({ ...keys, image: 'app:2' }, 200_000);
      assert.deepEqual([cluster.service('web').state, lost()], ['healthy', before]);
    });

  it('fails if one agent of a per-agent service cannot pull, although the next is still pulling', async () => {
    const keys = { instances: 'per-agent', update: { minHealthy: 0 } } as const;
    const before = await apply(keys);
    cluster.rewrite = ({ task_id: id }) =>
      id === before[0]!.info.task_id.value ? new TepuiError('BAD_SPEC', 'no login') : 'busy';
    assert.deepEqual(await apply({ ...keys, image: 'app:2' }), before);
    assert.equal(cluster.service('web').deployment!.rollback_reason, 'no login');
  });

  it('starts the successor on the agent that has pulled, although another is emptier', async () => {
    const [{ facts }] = (await apply({})) as [ModelTask];
    cluster.apply({ name: 'load', command: 'x', constraints: [`hostname IS ${facts.agentId}.test`] });
    await apply({ image: 'app:2' });
    assert.equal(cluster.live().at(-1)!.facts.agentId, facts.agentId);
  });

  for (const autoRollback of [true, false])
    it(`fails without stopping it if the pull fails, with autoRollback: ${autoRollback}`, async () => {
      const update = { stopFirst: true, autoRollback };
      const before = await apply({ update });
      answerPulls(new TepuiError('BAD_SPEC', 'cannot pull app:2: 503'));
      assert.deepEqual(await apply({ update, image: 'app:2' }), before);
      const { message, rollback_reason: reason } = cluster.service('web').deployment!;
      assert.equal(autoRollback ? reason : message, 'cannot pull app:2: 503');
      answerPulls(undefined);
      const [after] = await apply({ update, image: 'app:2' });
      assert.equal(after!.info.container?.docker?.image, 'app:2');
    });

  it('asks again if the call does not reach the agent, but only until its deadline', async () => {
    const before = await apply({});
    answerPulls(new TepuiError('UNREACHABLE', 'no connection'));
    await apply({ image: 'app:2' });
    assert.equal(cluster.service('web').state, 'deploying');
    await cluster.run(600_000);
    assert.match(cluster.service('web').deployment!.rollback_reason, /no progress .* no connection/);
    assert.deepEqual(cluster.live(), before);
  });

  it('pulls an unchanged image only with pull: always', async () => {
    await apply({});
    await apply({ env: { V: '2' } });
    assert.deepEqual(pulls, []);
    await apply({ pull: 'always' });
    cluster.call((situation) => restartWrites(situation, { name: 'web' }));
    await cluster.run(30_000);
    assert.deepEqual(pulls, ['app:1!', 'app:1!']);
  });

  it('waits for no pull if the instance serves nobody', async () => {
    answerPulls('busy');
    await apply(SICK);
    const [last] = await apply({ image: 'app:2' });
    assert.deepEqual([last!.info.container?.docker?.image, pulls], ['app:2', []]);
  });

  it('is rolled back after a minute if the new instance does not listen', async () => {
    cluster.update((await apply({}))[0]!, { openPorts: ['http'] });
    await cluster.run(1_000);
    await apply(SICK, 55_000);
    assert.equal(cluster.service('web').state, 'deploying');
    await cluster.run(45_000);
    const { state, deployment } = cluster.service('web');
    assert.equal(state, 'healthy');
    assert.match(deployment!.rollback_reason, /down for 60 s.*does not listen on port http/);
  });

  it('waits three times as long as the working version took to listen', async () => {
    const [slow] = await apply(SICK, 100_000);
    cluster.update(slow!, { checkPassed: true, openPorts: ['http'] });
    await cluster.healthy('web');
    await apply({ ...SICK, image: 'app:2' }, 280_000);
    assert.equal(cluster.service('web').state, 'deploying');
    await cluster.run(60_000);
    assert.match(cluster.service('web').deployment!.rollback_reason, /down for 30\d s/);
  });

  for (const [when, keys] of [
    ['has a check', { ready: { command: 'check' } }],
    ["is starting under its image's check", { imageCheck: {} }],
    ['may be migrating its volume', { stateful: true, update: {} }],
    ['has a deadline of its own', { update: { stopFirst: true, deadline: 900 } }],
    ['starts beside the old one after all', { update: { stopFirst: false } }],
  ] as const)
    it(`keeps its whole deadline if the new instance ${when}`, async () => {
      await apply('stateful' in keys ? keys : {});
      const started = (await apply({ ...SICK, ...keys })).at(-1)!;
      cluster.update(started, { healthy: null });
      await cluster.run(500_000);
      assert.equal(cluster.service('web').state, 'deploying');
    });
});
