import assert from 'node:assert/strict';
import type { AgentSilence } from '../../../../../lib/protocol/wire/index.js';
import { planApply, type PlannedChange } from '../../../../../lib/platform/orchestrator/api/apply.js';
import {
  encodeSpec,
  parseSpec,
  withoutDefaults,
  type ServiceInput,
} from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const WEB = { name: 'web', command: 'run', instances: 3 };
const WRITTEN = { unreachable: { replaceAfter: 60 } };

async function running(more: Partial<ServiceInput> = {}, agents = 3): Promise<ModelCluster> {
  const cluster = new ModelCluster(1, agents);
  cluster.apply({ ...WEB, ...more });
  await cluster.healthy('web');
  return cluster;
}

function silence(cluster: ModelCluster, id: string, peers: AgentSilence['peers']): void {
  const nowMs = cluster.time.wallMs();
  cluster.changeAgent(id, { silence: { peers, sinceMs: nowMs, peersSinceMs: nowMs } });
}

/** From the verdict until the next launch, which is never if it takes 200 s. The agents become unreachable after 10 s. */
async function secondsToReplace(
  cluster: ModelCluster,
  peers: AgentSilence['peers'],
  ...ids: string[]
): Promise<number> {
  const [{ size }, startMs] = [cluster.tasks, cluster.time.wallMs()];
  for (const [i, id] of ids.entries()) {
    cluster.time.after(i * 1500, () => silence(cluster, id, peers));
    cluster.time.after(10_000, () => cluster.setReachable(id, false));
  }
  await cluster.run(200_000);
  const launched = [...cluster.tasks.values()].slice(size).map(({ facts }) => facts);
  assert.ok(launched.every(({ agentId }) => !ids.includes(agentId)));
  return Math.floor(((launched[0]?.launchedMs ?? Infinity) - startMs) / 1000);
}

describe('an instance on a silent host', () => {
  const cases: [string, Partial<ServiceInput>, AgentSilence['peers'], number][] = [
    ['is replaced 2 s after the host is found gone', {}, 'unreached', 2],
    ['waits for replaceAfter while other hosts reach it', {}, 'reached', 70],
    ['waits for replaceAfter if no host can say', {}, 'unknown', 70],
    ['waits for a written replaceAfter that equals the default', WRITTEN, 'unreached', 70],
    [
      'waits until it is unreachable with replaceAfter 0',
      { unreachable: { replaceAfter: 0 } },
      'unreached',
      10,
    ],
    [
      'is replaced quickly if the spec asks for both',
      { unreachable: { replaceAfter: 90, replaceWhenGone: true } },
      'unreached',
      2,
    ],
    [
      'is not replaced with replaceAfter never',
      { unreachable: { replaceAfter: 'never' } },
      'unreached',
      Infinity,
    ],
    ['is not replaced if it has a volume', { volumes: [{ path: 'data', size: 10 }] }, 'unreached', Infinity],
  ];
  for (const [title, more, peers, seconds] of cases)
    it(title, async () => {
      const cluster = await running(more);
      assert.equal(await secondsToReplace(cluster, peers, 'a0'), seconds);
      assert.equal(cluster.tasks.size, seconds === Infinity ? 3 : 4);
    });

  it('waits for replaceAfter if more than a third of the hosts fall silent together', async () => {
    assert.equal(await secondsToReplace(await running({}, 5), 'unreached', 'a0', 'a1'), 70);
    assert.equal(await secondsToReplace(await running({}, 6), 'unreached', 'a0', 'a1'), 2);
  });

  it('is replaced quickly although another host was lost long before', async () => {
    const cluster = await running();
    await secondsToReplace(cluster, 'unreached', 'a0');
    assert.equal(await secondsToReplace(cluster, 'unreached', 'a1'), 2);
  });

  it('is not forgotten before its replacement is ready, while other hosts reach it', async () => {
    const cluster = await running({
      constraints: ['hostname UNIQUE'],
      unreachable: { replaceAfter: 0, forgetAfter: 0 },
    });
    const hosts = (): string[] =>
      cluster
        .service('web')
        .instances.map((one) => one.agent_id)
        .sort();
    await secondsToReplace(cluster, 'reached', 'a0');
    assert.deepEqual(hosts(), ['a0', 'a1', 'a2']);
    cluster.addAgent('a3');
    await cluster.run(10_000);
    assert.deepEqual(hosts(), ['a1', 'a2', 'a3']);
  });

  it('of a per-agent service survives, although its agent is unreachable a moment before its task', async () => {
    const cluster = await running({ instances: 'per-agent' });
    cluster.changeAgent('a0', { status: 'unreachable' });
    for (const isReachable of [false, true]) {
      await cluster.run(1000);
      cluster.setReachable('a0', isReachable);
    }
    await cluster.run(10_000);
    assert.deepEqual([cluster.tasks.size, cluster.service('web').ready], [3, 3]);
  });
});

describe('the default of quick replacement', () => {
  function plan(
    cluster: ModelCluster,
    input: ServiceInput,
    oldMasters: string[] | null = null,
  ): PlannedChange['change'] {
    const application = { specs: [{ spec: parseSpec(input) }], remove: [], prune: false, manager: '' };
    let planned: PlannedChange[] = [];
    cluster.call((situation) => {
      planned = planApply({ ...situation, mastersBelow: () => oldMasters }, application);
      return [];
    });
    return planned[0]!.change;
  }

  it('does not change a service that an earlier release stored, unless its file asks for that', async () => {
    const cluster = await running(WRITTEN);
    assert.equal(plan(cluster, WEB).action, 'none');
    assert.equal(plan(cluster, { ...WEB, instances: 4 }).action, 'scale');
    const { action, restarts } = plan(cluster, { ...WEB, unreachable: { replaceWhenGone: true } });
    assert.deepEqual([action, restarts], ['update', false]);
  });

  it('gives way to a replaceAfter that is set in a spec that was read back', () => {
    const edited = encodeSpec(parseSpec(WEB)).replace('"replaceAfter":60', '"replaceAfter":300');
    assert.deepEqual(parseSpec(edited), parseSpec({ ...WEB, unreachable: { replaceAfter: 300 } }));
  });

  it('is left out of the short form of a spec, which keeps what turns it off', () => {
    for (const more of [{}, WRITTEN, { unreachable: { replaceWhenGone: false } }])
      assert.deepEqual(withoutDefaults(parseSpec({ ...WEB, ...more })), { ...WEB, ...more });
  });

  it('cannot be turned on for an instance that must not run twice', () => {
    const unreachable = { replaceWhenGone: true };
    assert.throws(() => parseSpec({ ...WEB, stateful: true, unreachable }), /replaceWhenGone: .*stateful/);
    assert.throws(
      () => parseSpec({ ...WEB, unreachable: { ...unreachable, replaceAfter: 'never' } }),
      /replaceWhenGone: .*never/,
    );
  });
});
