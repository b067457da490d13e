import assert from 'node:assert/strict';
import { FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import { mergeAccess } from '../../../../../lib/base/primitives/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { deleteWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { parseSpec, type JobInput, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { JobRig } from '../jobs/rig.js';
import { ModelCluster } from '../support/model-cluster.js';

const SHARE = { type: 'nfs', source: 'nas:/db', path: '/data' } as const;
const PLAIN = { name: 'db', image: `app@sha256:${'0'.repeat(64)}`, user: 'app', update: { stableFor: 0.1 } };
const DB: ServiceInput = { ...PLAIN, networkShares: [SHARE] };
const RADIO: ServiceInput = { ...PLAIN, devices: ['/dev/ttyUSB0'] };
const NOTHING = mergeAccess([]);
const ALLOWED = { ...NOTHING, shareTypes: ['nfs'], devices: ['/dev/ttyUSB0'] };
const HOUR_MS = 3_600_000;

describe('network shares and devices', () => {
  let cluster: ModelCluster;
  let mostAtOnce: number;

  const agents = (): string[] => cluster.live().map(({ facts }) => facts.agentId);

  async function deploy(input: ServiceInput): Promise<void> {
    cluster.apply(input);
    await cluster.healthy(input.name);
  }

  beforeEach(() => {
    cluster = new ModelCluster(1, 2);
    mostAtOnce = 0;
    for (const id of cluster.agents.keys()) cluster.changeAgent(id, { hostAccess: ALLOWED });
    cluster.observers.push(() => void (mostAtOnce = Math.max(mostAtOnce, cluster.live().length)));
  });

  for (const [key, input] of Object.entries({ networkShares: DB, devices: RADIO })) {
    it(`${key} need an admin, and the right to privileged containers is not enough`, () => {
      const access: Access = {
        ...FULL_ACCESS,
        allows: (_, target) => target?.user !== 'root',
        allowsAll: () => false,
      };
      const application = { specs: [{ spec: parseSpec(input) }], remove: [], prune: false, manager: '' };
      assert.throws(
        () =>
          cluster.call((situation) =>
            planApply({ ...situation, access }, application).flatMap(({ writes }) => writes),
          ),
        new RegExp(`${key}: need an admin`),
      );
    });

    it(`${key} go only to an agent that reports them`, async () => {
      for (const id of ['a0', 'a1']) cluster.changeAgent(id, { hostAccess: NOTHING });
      assert.throws(() => cluster.apply(input), /install nfs-common|config allow --device \/dev\/ttyUSB0/);
      cluster.changeAgent('a1', { hostAccess: ALLOWED });
      await deploy({ ...input, instances: 2 });
      assert.deepEqual(agents(), ['a1', 'a1']);
    });

    it(`a single instance with ${key} ends before its successor starts, also under a new name`, async () => {
      await deploy(input);
      await deploy({ ...input, env: { V: '2' }, drainDelay: 5 });
      cluster.call((situation) => deleteWrites(situation, { name: 'db', delete_volumes: false }));
      await deploy({ ...input, name: 'renamed' });
      assert.equal(mostAtOnce, 1);
    });
  }

  it('a drain moves the writer, but only once another agent could run it', async () => {
    cluster.changeAgent('a1', { hostAccess: NOTHING });
    await deploy(DB);
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.run(60_000);
    assert.deepEqual(agents(), ['a0']);
    cluster.changeAgent('a1', { hostAccess: ALLOWED });
    await cluster.until(() => agents().includes('a1'));
    assert.equal(mostAtOnce, 1);
  });

  it('a shutdown moves a writer that a drain may not stop', async () => {
    await deploy({ ...DB, maxUnavailable: 0 });
    cluster.changeAgent('a0', { mode: 'draining' });
    await cluster.run(60_000);
    assert.deepEqual(agents(), ['a0']);
    cluster.changeAgent('a0', { shutdown: { sinceMs: cluster.time.wallMs() } });
    await cluster.until(() => agents().includes('a1'));
    assert.equal(mostAtOnce, 1);
  });

  it('an unreachable writer is not replaced by time, a new leader or an update, but after the removal of its agent', async () => {
    await deploy(DB);
    cluster.setReachable('a0', false);
    await cluster.run(HOUR_MS);
    cluster.failOver();
    cluster.apply({ ...DB, env: { V: '2' } });
    await cluster.run(HOUR_MS);
    assert.ok(!agents().includes('a1'));
    // The masters end these tasks themselves, so the updates need no contact with the agent.
    for (const task of cluster.live()) task.hidden = null;
    cluster.removeAgent('a0');
    await cluster.until(() => agents().includes('a1'));
  });

  it('a service that had a written replaceAfter before it got a share has not opted in', async () => {
    await deploy({ ...PLAIN, unreachable: { replaceAfter: 60 } });
    await deploy(DB);
    const before = agents();
    cluster.setReachable(before[0]!, false);
    await cluster.run(HOUR_MS);
    assert.deepEqual(agents(), before);
  });

  const replaced: Record<string, Partial<ServiceInput>> = {
    'a writer that opts in': { unreachable: { replaceAfter: 60 } },
    'a reader': { networkShares: [{ ...SHARE, readOnly: true }] },
    'one of two writers': { instances: 2 },
  };
  for (const [title, more] of Object.entries(replaced))
    it(`${title} is replaced while it is unreachable`, async () => {
      await deploy({ ...DB, ...more });
      cluster.setReachable('a0', false);
      await cluster.run(120_000);
      assert.equal(agents().filter((id) => id === 'a1').length, more.instances ?? 1);
    });

  it('a spec is refused with a password, a mount in the background, a bad source, or two versions of one writer', () => {
    const parse = (more: object) => () => parseSpec({ ...DB, networkShares: [{ ...SHARE, ...more }] });
    assert.throws(parse({ options: 'password=hunter2' }), /^(?!.*hunter2).*passwordSecret/s);
    assert.throws(parse({ options: 'hard,bg' }), /bg is not supported/);
    assert.throws(parse({ source: '--bind:/' }), /must be HOST:\/PATH/);
    assert.throws(() => parseSpec({ ...DB, update: { strategy: 'canary' } }), /must be rolling/);
  });
});

describe('a job whose task is unreachable while it has a network share', () => {
  function anHourLater(more: Partial<JobInput>): JobRig {
    const rig = new JobRig();
    rig.apply({ name: 'sync', image: PLAIN.image, networkShares: [SHARE], retries: 1, ...more });
    rig.pass(600);
    rig.report(rig.live()[0]!.id, { state: 'TASK_UNREACHABLE' });
    rig.settle();
    rig.pass(3600);
    return rig;
  }

  it('starts neither a retry nor another run until that task has exited', () => {
    const schedule = '10 * * * *';
    for (const more of [{}, { count: 2, parallelism: 1 }, { schedule, overlap: 'replace' }] as const) {
      const rig = anHourLater(more);
      assert.equal(rig.started.length, 1);
      assert.match(JSON.stringify(rig.status('sync')), /may still write to a network share/);
      rig.finish(1);
      rig.pass(10);
      assert.equal(rig.started.length, 2);
    }
  });

  it('retries if it opts in, or only reads', () => {
    for (const more of [{ lostAfter: 60 }, { networkShares: [{ ...SHARE, readOnly: true }] }])
      assert.equal(anHourLater(more).started.length, 2);
  });
});
