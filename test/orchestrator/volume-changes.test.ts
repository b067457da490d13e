import assert from 'node:assert/strict';
import { planApply, type Application } from '../../lib/orchestrator/api/apply.js';
import { deleteWrites, undoWrites } from '../../lib/orchestrator/api/changes.js';
import { parseSpec } from '../../lib/spec/index.js';
import { ModelCluster } from './support/model-cluster.js';

const volumes = (...paths: string[]): object[] => paths.map((path) => ({ path, size: 5 }));
const BACKUP = { name: 'backup', image: 'backup', mounts: ['data:/from'] };
const DB = {
  name: 'db',
  image: 'db',
  volumes: volumes('data', 'logs'),
  mounts: ['data:/var/db', 'logs:/var/log'],
  sidecars: [BACKUP],
};
const MOVED = {
  ...DB,
  volumes: volumes('data2', 'logs'),
  mounts: ['data2:/var/db', 'logs:/var/log'],
  sidecars: [],
};

describe('a change that would part a stateful instance from its data', () => {
  let cluster: ModelCluster;

  function apply(input: object, more: Partial<Application> = {}): void {
    const application = {
      specs: [{ spec: parseSpec(input) }],
      remove: [],
      prune: false,
      manager: '',
      ...more,
    };
    cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
  }
  const refusal = (message: RegExp): object => ({ code: 'INVALID_ARGUMENT', message });

  beforeEach(() => (cluster = new ModelCluster(1, 1)));

  for (const [what, change, fault] of [
    ['another path', MOVED, /^service db: volumes\.0\.path: .*empty volume data2, without the data in data,/],
    [
      'a volume less',
      { volumes: volumes('data'), mounts: ['data:/var/db'] },
      /^service db: volumes: .* data in logs,/,
    ],
    ['no volumes', { volumes: [], mounts: [], sidecars: [], stateful: true }, /data in data, logs,/],
    ['a mount less', { mounts: ['logs:/var/log'] }, /^service db: mounts: .* volume data at \/var\/db\./],
    ['a mount elsewhere', { mounts: ['data:/srv', 'logs:/var/log'] }, /volume data at \/var\/db\./],
    ['swapped mounts', { mounts: ['logs:/var/db', 'data:/var/log'] }, /volume data at \/var\/db\./],
    ['a mount of a subdirectory', { mounts: ['data/v2:/var/db', 'logs:/var/log'] }, /volume data at/],
    [
      'a new volume mounted over the old one',
      { ...MOVED, volumes: volumes('data', 'logs', 'data2') },
      /volume data at/,
    ],
    [
      "a sidecar's mount",
      { sidecars: [{ ...BACKUP, mounts: ['logs:/from'] }] },
      /^service db: sidecars\.0\.mounts: /,
    ],
    ['another name', { name: 'db2' }, /^service db2: name: .* while db is deleted/],
  ] as const) {
    it(`${what} is refused unless it is meant`, () => {
      apply(DB);
      assert.throws(() => apply({ ...DB, ...change }, { prune: true }), refusal(fault));
      assert.equal(cluster.service('db').version, 1);
      apply({ ...DB, ...change }, { prune: true, abandonVolumes: true });
    });
  }

  for (const [what, change] of [
    ['a volume more', { volumes: volumes('new', 'logs', 'data') }],
    ['a sidecar less', { sidecars: [] }],
    ['another spelling of a mount', { mounts: ['logs/:/var/log/', './data:/var/db:ro'] }],
    ['another image', { image: 'db:2', containerName: 'db' }],
  ] as const) {
    it(`${what} is no such change`, () => {
      apply(DB);
      apply({ ...DB, ...change });
      assert.equal(cluster.service('db').version, 2);
    });
  }

  it('an undo across such a change is refused unless it is meant', () => {
    apply(DB);
    apply(MOVED, { abandonVolumes: true });
    const undo = (abandon_volumes: boolean): void =>
      cluster.call((situation) => undoWrites(situation, { name: 'db', version: 1, abandon_volumes }));
    assert.throws(() => undo(false), refusal(/without the data in data2,/));
    undo(true);
    assert.equal(cluster.service('db').version, 3);
  });

  it('the volumes that a deleted service has kept count until they are deleted', async () => {
    const plain = (path: string): object => ({ name: 'db', command: 'run', volumes: volumes(path) });
    const remove = async (delete_volumes: boolean): Promise<void> => {
      cluster.call((situation) => deleteWrites(situation, { name: 'db', delete_volumes }));
      await cluster.until(() => cluster.truth.record('service/db') === null);
    };
    apply(plain('data'));
    await cluster.healthy('db');
    await remove(false);
    assert.throws(() => apply(plain('other')), refusal(/empty volume other, without the data in data,/));
    await remove(true);
    apply(plain('other'));
    await cluster.healthy('db');
  });
});
