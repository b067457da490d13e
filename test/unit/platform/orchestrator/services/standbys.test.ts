import assert from 'node:assert/strict';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { HostWatch } from '../../../../../lib/cluster/master/health/index.js';
import { ServiceRecords, imageHolders } from '../../../../../lib/platform/orchestrator/index.js';
import { parseResources } from '../../../../../lib/base/resources/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { hostReport, imageKey, type api } from '../../../../../lib/protocol/wire/index.js';
import { World } from '../../../cluster/master/world.js';
import { quiet } from '../../../../support/quiet.js';
import { ModelCluster } from '../support/model-cluster.js';

const WEB = { name: 'web', image: `web@sha256:${'0'.repeat(64)}`, pull: 'always' } as const;

async function standbys(cluster: ModelCluster): Promise<readonly string[]> {
  await cluster.run(120_000);
  return new ServiceRecords(cluster.truth, 'web').status()!.standbys ?? [];
}

const homes = (cluster: ModelCluster): string[] =>
  cluster.live().flatMap(({ facts }) => (facts.state === 'TASK_RUNNING' ? facts.agentId : []));

describe("a service's standby agents", () => {
  for (const agents of [20, 60]) {
    it(`are two of ${agents}, stay when others join, and are replaced when they leave`, async () => {
      const cluster = new ModelCluster(1, agents);
      cluster.apply(WEB);
      const first = await standbys(cluster);
      assert.equal(new Set([...first, ...homes(cluster)]).size, 3);
      for (let i = 0; i < 20; i++) {
        cluster.addAgent(`b${i}`);
      }
      assert.deepEqual(await standbys(cluster), first);
      cluster.changeAgent(first[0]!, { mode: 'draining' });
      const next = await standbys(cluster);
      assert.deepEqual([next.length, next[0], next.includes(first[0]!)], [2, first[1], false]);
    });
  }

  it('are not at fault, against the constraints, or reserved for another role', async () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply({ ...WEB, constraints: ['rack UNLIKE cold'] });
    assert.deepEqual(await standbys(cluster), []);
    const kinds = {
      full: { fault: 'the disk is full' },
      cold: { attributes: { rack: 'cold' } },
      foreign: { resources: parseResources('cpus(other):8;mem(other):8192') },
      good: {},
    };
    for (const [id, facts] of Object.entries(kinds)) {
      cluster.addAgent(id);
      cluster.changeAgent(id, facts);
    }
    assert.deepEqual(await standbys(cluster), ['good']);
  });

  it('do not exist for a service without an image or with volumes', async () => {
    const specs: ServiceInput[] = [
      { name: 'web', command: 'run' },
      { ...WEB, volumes: [{ path: 'data', size: 1 }], mounts: ['data:/data'] },
    ];
    for (const spec of specs) {
      const cluster = new ModelCluster(1, 3);
      cluster.apply(spec);
      assert.deepEqual([await standbys(cluster), homes(cluster).length], [[], 1]);
    }
  });

  it('count as having the image while they report it', async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.apply(WEB);
    const [standby] = await standbys(cluster);
    const masters = new World();
    const { time } = masters.group;
    const context = {
      replica: masters.group.member(1),
      clock: time,
      timers: time,
      random: cluster.random,
      logger: quiet,
    };
    const holdersWith = (...images: string[]): string[] | null => {
      const report: Partial<api.HostReport> = { images: { keys: images.map(imageKey) } };
      const heartbeat = { sentAtMs: 0, report: hostReport.encode(report as api.HostReport) };
      new HostWatch().heartbeat(context, standby as AgentId, heartbeat);
      masters.settle();
      return imageHolders(masters.stateMachine, cluster.truth, 'web');
    };
    assert.deepEqual(holdersWith('other'), homes(cluster));
    assert.deepEqual(holdersWith('other', WEB.image), [...homes(cluster), standby]);
    assert.deepEqual(holdersWith(), homes(cluster));
  });

  it('get the replacement, which asks no registry about its digest', async () => {
    const cluster = new ModelCluster(1, 40);
    cluster.apply(WEB);
    const chosen = await standbys(cluster);
    cluster.setReachable(homes(cluster)[0]!, false);
    await cluster.run(120_000);
    assert.ok(chosen.includes(homes(cluster)[0]!));
    assert.equal(cluster.live().at(-1)!.info.container!.docker!.force_pull_image, false);
  });

  it("go before the spec's affinity only after a failed pull", async () => {
    const cluster = new ModelCluster(1, 3);
    cluster.apply({ ...WEB, affinity: [{ field: 'rack', operator: 'IS', value: 'new', weight: 100 }] });
    const chosen = await standbys(cluster);
    cluster.addAgent('new', { rack: 'new' });
    cluster.changeAgent(homes(cluster)[0]!, { mode: 'draining' });
    await cluster.until(() => cluster.tasks.size === 2);
    const replacement = cluster.live().at(-1)!;
    assert.equal(replacement.facts.agentId, 'new');
    cluster.update(replacement, {
      state: 'TASK_FAILED',
      terminal: true,
      message: 'cannot pull web: no route',
    });
    await cluster.run(120_000);
    assert.ok(chosen.includes(homes(cluster)[0]!));
  });
});
