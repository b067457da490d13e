import assert from 'node:assert/strict';
import { applyRequestOf } from '../../../../../lib/interfaces/api/http/marathon/changes.js';
import { planApply, type ApplyInput } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { killWrites, scaleWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { checkKeysKnown, type MastersBelow } from '../../../../../lib/platform/orchestrator/api/levels.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import {
  encodeSpec,
  parseSpec,
  type ServiceInput,
  type ServiceSpec,
} from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const name = 'web';
const CHANGED = { env: { V: '2' } };

describe('a change of a stored service', () => {
  let cluster: ModelCluster;

  const web = (more: Partial<ServiceInput> = {}): ServiceSpec =>
    parseSpec({ name, command: 'serve', instances: 2, ...more }) as ServiceSpec;
  const stored = () => new ServiceRecords(cluster.truth, name).desired()!;
  const scale = (instances: number): void =>
    cluster.call((situation) => scaleWrites(situation, { name, instances }));

  function apply(one: ApplyInput['specs'][number], mastersBelow: MastersBelow = () => null): void {
    const application = { specs: [one], remove: [], prune: false, manager: '' };
    cluster.call((situation) =>
      planApply({ ...situation, mastersBelow }, application).flatMap(({ writes }) => writes),
    );
  }

  beforeEach(async () => {
    cluster = new ModelCluster(1, 2);
    apply({ spec: web() });
    await cluster.healthy(name);
  });

  const SCALINGS: Record<string, () => void> = {
    'a call to scale': () => scale(5),
    'an apply': () => apply({ spec: web({ instances: 5 }) }),
    'an apply with expected_version': () => apply({ spec: web({ instances: 5 }), expectedVersion: 1 }),
    'a kill that scales': () => {
      const request = { name, instance: cluster.service(name).instances[0]!.id, scale: true, replace: false };
      cluster.call((situation) => killWrites(situation, request));
    },
    'a master of 5dbb4db2': () =>
      cluster.call(({ nowMs }) => [
        { key: 'service/web', value: { ...stored(), spec: web({ instances: 5 }), updatedMs: nowMs } },
      ]),
  };
  for (const [how, change] of Object.entries(SCALINGS)) {
    it(`that passes expected_version cannot undo the scaling by ${how}, but may keep it`, () => {
      change();
      const { instances } = stored().spec;
      for (const stale of [2, 3])
        assert.throws(() => apply({ spec: web({ ...CHANGED, instances: stale }), expectedVersion: 1 }), {
          code: 'BAD_VERSION',
          message: new RegExp(`^service web was scaled to ${instances} instances within version 1`),
        });
      apply({ spec: web({ ...CHANGED, instances }), expectedVersion: 1 });
      apply({ spec: web({ instances: 3 }), expectedVersion: 2 });
      assert.deepEqual([stored().version, stored().spec.instances], [3, 3]);
    });
  }

  it('that sends the spec from before a scaling again with expected_version is refused', () => {
    scale(5);
    scale(7);
    for (const instances of [2, 5])
      assert.throws(() => apply({ spec: web({ instances }), expectedVersion: 1 }), { code: 'BAD_VERSION' });
  });

  it('may scale up and down with expected_version', () => {
    scale(3);
    for (const instances of [5, 2, 5, 3]) {
      apply({ spec: web({ instances }), expectedVersion: 1 });
      assert.equal(stored().spec.instances, instances);
    }
  });

  it('leaves the number that autoscaling chose', async () => {
    const autoscale = { max: 5, cpu: 0.5 };
    apply({ spec: web({ autoscale }) });
    cluster.usage = { cpus: 1, memMb: 0 };
    await cluster.until(() => cluster.service(name).ready === 5);
    cluster.usage = { cpus: 0.05, memMb: 0 };
    const counts = new Set<number>();
    cluster.observers.push(() => counts.add(new ServiceRecords(cluster.truth, name).status()!.count));
    apply({ spec: web({ autoscale, ...CHANGED }), expectedVersion: 2 });
    await cluster.healthy(name);
    assert.deepEqual([...counts], [5]);
  });

  it('overrules autoscaling if it has a condition and changes only the number', async () => {
    const autoscale = { max: 5, cpu: 0.5 };
    apply({ spec: web({ autoscale, instances: 4 }) });
    await cluster.healthy(name);
    apply({ spec: web({ autoscale, instances: 1 }), expectedVersion: 2 });
    await cluster.run(1_000);
    assert.equal(cluster.service(name).desired, 1);
  });

  it("through Marathon's API is bound to the change that was listed", async () => {
    const { spec } = stored();
    const listed = { ...cluster.service(name), spec, spec_json: encodeSpec(spec) };
    const [sent] = (await applyRequestOf([listed], [web(CHANGED)], [])).specs;
    assert.equal(sent!.expected_change_id, listed.change_id);
  });

  it('scales a spec that would be refused today, within the limit', () => {
    const spec = { ...web(), stateful: true, role: 'services', cpus: 0 };
    cluster.call(() => [{ key: 'service/web', value: { ...stored(), spec } }]);
    scale(0);
    assert.deepEqual(stored().spec, { ...spec, instances: 0 });
    assert.throws(() => scale(1001), { code: 'INVALID_ARGUMENT', message: /must be at most 1000$/ });
  });

  it('may use a later key only once every master knows it', () => {
    const spec = web({ api: { generation: 1 } });
    const oneIsOld: MastersBelow = (level) => (level > 17 ? ['m2'] : null);
    assert.throws(() => checkKeysKnown(spec, oneIsOld), {
      code: 'UNSUPPORTED',
      message:
        'service web: api.generation: needs command level 18 on every master; upgrade m2, or remove the key',
    });
    assert.throws(() => checkKeysKnown(spec, () => []), { code: 'NO_LEADER' });
    apply({ spec: web({ ...CHANGED, update: { stopFirst: true } }) }, oneIsOld);
    assert.deepEqual([stored().version, stored().spec.update.stopFirst], [2, true]);
  });
});
