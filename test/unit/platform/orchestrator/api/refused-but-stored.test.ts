import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import {
  deleteWrites,
  restartWrites,
  scaleWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { hashOf } from '../../../../../lib/platform/orchestrator/api/digest.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { versionWrites } from '../../../../../lib/platform/orchestrator/services/versions.js';
import {
  describeSchedule,
  parseSpec,
  specWarnings,
  type ServiceSpec,
} from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const DB = {
  name: 'db',
  image: 'postgres',
  command: ['CMD', 'postgres'],
  mounts: ['pgdata:/db', { source: '/a', path: '/b:z' }],
};

describe('a stored spec that would now be refused', () => {
  let cluster: ModelCluster;

  function stored(): ServiceSpec | undefined {
    let spec: ServiceSpec | undefined;
    cluster.call(({ world }) => {
      const desired = new ServiceRecords(world, 'db').desired();
      if (desired?.deleted !== true) spec = desired?.spec;
      return [];
    });
    return spec;
  }

  function apply(input: object): void {
    const application = { specs: [{ spec: parseSpec(input) }], remove: [], prune: false, manager: '' };
    cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
  }

  beforeEach(() => {
    cluster = new ModelCluster(1, 1);
    const spec = parseSpec(DB) as ServiceSpec;
    const version = {
      spec,
      grant: UNRESTRICTED,
      hash: hashOf(spec, 0),
      restart: 0,
      cause: 'apply',
      manager: '',
    } as const;
    cluster.call(({ world, nowMs }) => versionWrites(new ServiceRecords(world, 'db'), version, nowMs));
  });

  it('has its refusals as warnings', () => {
    assert.deepEqual(
      specWarnings(stored()!).map(({ path }) => path.join('.')),
      ['command', 'mounts.0', 'mounts.1'],
    );
  });

  it('can be scaled, restarted, updated and removed, and keeps its meaning', () => {
    cluster.call((situation) => scaleWrites(situation, { name: 'db', instances: 3 }));
    cluster.call((situation) => restartWrites(situation, { name: 'db' }));
    assert.deepEqual(stored(), parseSpec({ ...DB, instances: 3 }));
    assert.deepEqual([stored()?.command?.[0], stored()?.mounts[1]?.path], ['CMD', '/b:z']);
    apply({ ...DB, mem: 64 });
    assert.equal(stored()?.mem, 64);
    cluster.call((situation) => deleteWrites(situation, { name: 'db', delete_volumes: false }));
    assert.equal(stored(), undefined);
  });

  it('can be rolled back to after it was corrected', () => {
    apply({ name: 'db', image: 'postgres' });
    cluster.call((situation) => undoWrites(situation, { name: 'db', version: 1, abandon_volumes: false }));
    assert.deepEqual(stored(), parseSpec(DB));
  });

  it('cannot gain another such fault', () => {
    assert.throws(() => apply({ ...DB, mounts: ['other:/db'] }), /mounts.0: "other" is not a volume/);
  });

  it('keeps an ambiguous schedule, which fires every hour as it did', () => {
    const spec = parseSpec({ kind: 'job', name: 'j', command: 'x', schedule: '0 12 * * ? *' });
    assert.ok(spec.kind === 'job');
    const minutes = describeSchedule(spec.schedule!, spec.timeZone, 0).nextRunsMs.map((ms) => ms / 60_000);
    assert.deepEqual(minutes, [12, 72, 132]);
  });
});
