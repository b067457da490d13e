import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import { planApply, type ApplyInput } from '../../../../../lib/platform/orchestrator/api/apply.js';
import {
  deleteWrites,
  restartWrites,
  undoWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { warningFinder } from '../../../../../lib/platform/orchestrator/api/warnings.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { AGENT_PROTOCOL } from '../../../../../lib/protocol/wire/index.js';
import { ModelCluster } from '../support/model-cluster.js';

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

  function apply(input: object, more: Partial<ApplyInput> = {}): void {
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
    [
      'a mount of a subdirectory',
      { mounts: ['data/v2:/var/db', 'logs:/var/log'], sidecars: [] },
      /volume data at/,
    ],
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

  const sized = (path: string, size = 5): object => ({
    name: 'db',
    command: 'run',
    volumes: [{ path, size }],
  });

  it('an undo to a volume that was kept says that its data returns, and how to go on', async () => {
    for (const path of ['b', 'c']) {
      apply(sized(path), { abandonVolumes: true });
      await cluster.healthy('db');
    }
    const undo = (): void =>
      cluster.call((situation) => undoWrites(situation, { name: 'db', version: 0, abandon_volumes: false }));
    assert.throws(
      undo,
      refusal(
        /earlier data in the volume b, without the data in c,.*`tepui rollout undo db --to 1 --abandon-volumes`/,
      ),
    );
    apply({ ...sized('c'), instances: 2 });
    await cluster.healthy('db');
    assert.throws(undo, refusal(/volume b \(1 of 2 to an empty one\)/));
    assert.throws(
      () => apply(sized('b', 4), { abandonVolumes: true }),
      refusal(/size: the volume b has 5 MB, and cannot shrink; .* another path$/),
    );
  });

  it('a volume that a deleted service has kept cannot shrink until it is deleted', async () => {
    const remove = async (delete_volumes: boolean): Promise<void> => {
      cluster.call((situation) => deleteWrites(situation, { name: 'db', delete_volumes }));
      await cluster.until(() => cluster.truth.record('service/db') === null);
    };
    for (let round = 0; round < 2; round++) {
      apply(sized('data', 10));
      await cluster.healthy('db');
      await remove(false);
    }
    assert.throws(
      () => apply(sized('data', 2), { abandonVolumes: true }),
      refusal(
        /^service db: volumes\.0\.size: the volume data has 10 MB, and cannot shrink.*`tepui services remove db --volumes`$/,
      ),
    );
    await remove(true);
    apply(sized('data', 2));
    await cluster.healthy('db');
  });

  it("a pod's volume with a slash is a warning while an earlier release's instance runs", async () => {
    const pod = { ...sized('var/db'), sidecars: [{ name: 'side', command: 'run' }] };
    const plain = { ...sized('var/db'), name: 'plain' };
    const flat = { ...pod, name: 'flat', volumes: volumes('db') };
    const warnings = (input: object): string[] => {
      const find = warningFinder({
        world: cluster.truth,
        agents: [],
        access: FULL_ACCESS,
        hasSecret: () => true,
      });
      return find(parseSpec(input), true).map(({ key, message }) => `${key}: ${message}`);
    };
    const restart = async (): Promise<void> => {
      cluster.call((situation) => restartWrites(situation, { name: 'db' }));
      await cluster.healthy('db');
    };
    cluster.changeAgent('a0', { protocol: 1 });
    for (const one of [pod, plain, flat]) apply(one);
    for (const name of ['db', 'plain', 'flat']) await cluster.healthy(name);
    assert.deepEqual([plain, flat].flatMap(warnings), []);
    await restart();
    cluster.changeAgent('a0', { protocol: AGENT_PROTOCOL });
    for (const edit of [pod, { ...pod, sidecars: [] }])
      assert.match(warnings(edit).join(), /^volumes\.0\.path: .* db-0\.\w+ on a0\.test, .* shared-var%2Fdb,/);
    await restart();
    assert.deepEqual(warnings(pod), []);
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
