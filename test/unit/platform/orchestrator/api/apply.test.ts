import assert from 'node:assert/strict';
import {
  FULL_ACCESS,
  Permissions,
  UNRESTRICTED,
  type Access,
} from '../../../../../lib/protocol/auth/index.js';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { planApply, type ApplyInput } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { undoWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('applying specs', () => {
  let cluster: ModelCluster;

  beforeEach(() => (cluster = new ModelCluster(1, 1)));

  function apply(inputs: readonly object[], more: Partial<ApplyInput> = {}, access = FULL_ACCESS): string[] {
    const specs = inputs.map((input) => ({ spec: parseSpec({ command: 'run', ...input }) }));
    const changes: string[] = [];
    cluster.call((situation) => {
      const planned = planApply(
        { ...situation, access },
        { specs, remove: [], prune: false, manager: '', ...more },
      );
      changes.push(...planned.map(({ change }) => `${change.action} ${change.name} ${change.version}`));
      return planned.flatMap(({ writes }) => writes);
    });
    return changes;
  }

  it('only a change of the spec makes a version', () => {
    const inputs = [{}, {}, { instances: 5 }, { instances: 5, mem: 64 }];
    assert.deepEqual(
      inputs.flatMap((input) => apply([{ name: 'a', ...input }])),
      ['create a 1', 'none a 1', 'scale a 1', 'update a 2'],
    );
  });

  it('warns of entries of allowFrom.services that admit nobody', () => {
    apply([
      { name: 'shop/cli', role: 'shop' },
      { name: 'other/cli', role: 'other' },
    ]);
    const services = ['shop/cli', 'other/cli', 'cli', 'typo', 'job:later'];
    const spec = parseSpec({
      name: 'shop/web',
      role: 'shop',
      command: 'run',
      network: 'cluster',
      allowFrom: { services },
    });
    cluster.call((situation) => {
      const [planned] = planApply(situation, { specs: [{ spec }], remove: [], prune: false, manager: '' });
      assert.deepEqual(
        planned!.warnings.map(({ text }) => text),
        [
          'other/cli has the role other, and cannot connect; add that to allowFrom.roles',
          'there is no service cli; write the whole name, shop/cli',
          'there is no service typo that you may read; check its spelling',
        ],
      );
      return [];
    });
  });

  it('pruning deletes only what has the same manager', () => {
    apply([{ name: 'a' }, { name: 'b' }, { kind: 'job', name: 'c' }]);
    apply([{ name: 'd' }], { manager: 'marathon' });
    assert.deepEqual(apply([{ name: 'a' }], { prune: true }), ['none a 1', 'delete c 1', 'delete b 1']);
  });

  it('an undo that would start tasks without their secret is refused', async () => {
    const undo = (): void =>
      cluster.call((situation) => undoWrites(situation, { name: 'a', version: 1, abandon_volumes: false }));
    apply([{ name: 'a', secrets: { KEY: 'old' } }]);
    await cluster.healthy('a');
    apply([{ name: 'a' }]);
    // The instance of version 1 still runs.
    undo();
    apply([{ name: 'a' }]);
    await cluster.healthy('a');
    assert.throws(undo, { message: /^service a: version 1: secrets.KEY: there is no secret old,/ });
    assert.equal(cluster.service('a').version, 4);
    cluster.secrets.add('old');
    undo();
    assert.equal(cluster.service('a').version, 5);
  });

  it('a spec with an expected version is refused after another change', () => {
    apply([{ name: 'a' }]);
    const specs = [{ spec: parseSpec({ name: 'a', command: 'other' }), expectedVersion: 0 }];
    assert.throws(() => apply([], { specs }), { code: 'BAD_VERSION' });
  });

  for (const [input, fault] of [
    [{ name: 'b', dependsOn: ['x'] }, /^service b: dependsOn: there is no service x/],
    [
      { name: 'db', dependsOn: ['web'], volumes: [{ path: 'data', size: 5 }] },
      /^service db: dependsOn: .* is a cycle/,
    ],
    [{ name: 'b', mem: 9000 }, /^service b: mem: 9000 MB is more than any agent has \(at most 8192 MB\)/],
    [{ name: 'db' }, /^service db: stateful: cannot change/],
    [{ name: 'b', image: 'x', network: 'no such' }, /^service b: image: cannot be launched/],
    [{ name: 'b', image: 'x', mounts: ['pgdata:/db'] }, /^service b: mounts.0: "pgdata" is not a volume/],
    [{ name: 'b', command: ['CMD', 'x'] }, /^service b: command: CMD would be run as a program/],
    [{ kind: 'job', name: 'b', schedule: '0 12 * * ? *' }, /^job b: schedule: .* is ambiguous/],
    [{ name: 'new' }, /^service new: name: it is given twice/],
  ] as const) {
    it(`${JSON.stringify(input)} is refused, and the rest is not applied`, () => {
      apply([
        { name: 'db', volumes: [{ path: 'data', size: 5 }] },
        { name: 'web', dependsOn: ['db'] },
      ]);
      assert.throws(() => apply([{ name: 'new' }, input]), { code: 'INVALID_ARGUMENT', message: fault });
      assert.equal(cluster.truth.record('service/new'), null);
    });
  }

  it('a service that another depends on is deleted only with it', () => {
    apply([{ name: 'db' }, { name: 'web', dependsOn: ['db'] }]);
    const remove = ['db', 'web'].map((name) => ({ kind: 'service', name }));
    assert.throws(() => apply([], { remove: remove.slice(0, 1) }), /it needs db, which would be deleted/);
    assert.deepEqual(apply([], { remove }), ['delete db 1', 'delete web 1']);
  });

  it('an operator of one role cannot preempt, and an operator of all can', () => {
    const accessOf = (roles: readonly string[]): Access => {
      const permissions = new Permissions([{ actions: ['operator'], roles }], 'someone');
      const check: Access['check'] = (action, target) => {
        if (!permissions.allows(action, target)) throw new TepuiError('PERMISSION_DENIED', action);
      };
      return { ...FULL_ACCESS, check };
    };
    const urgent = { name: 'urgent', role: 'mine', user: 'nobody', priority: 100 };
    apply([urgent], {}, accessOf(['mine']));
    assert.throws(() => apply([{ ...urgent, preempt: true }], {}, accessOf(['mine'])), {
      message: 'task.preempt',
    });
    assert.deepEqual(apply([{ ...urgent, preempt: true }], {}, accessOf([])), ['update urgent 2']);
  });

  it("a caller's limits are stored beside the spec, and come back with its version", () => {
    const allows: Access['allows'] = (_action, { user, privileged } = {}) => user !== 'root' && !privileged;
    const team = { ...FULL_ACCESS, principal: { ...FULL_ACCESS.principal, name: 'ann' }, allows };
    const limits = { root: false, privileged: false, principal: 'ann' };
    const stored = (): unknown[] => {
      let found: unknown[] = [];
      cluster.call(({ world }) => {
        const { grant, hash } = new ServiceRecords(world, 'a').desired()!;
        found = [grant, hash];
        return [];
      });
      return found;
    };
    apply([{ name: 'a', user: 'me' }]);
    const [, hash] = stored();
    assert.deepEqual(apply([{ name: 'a', user: 'me' }], {}, team), ['none a 1']);
    assert.deepEqual(stored(), [limits, hash]);
    apply([{ name: 'a', user: 'me', mem: 64 }]);
    assert.equal(stored()[0], UNRESTRICTED);
    cluster.call((situation) => undoWrites(situation, { name: 'a', version: 1, abandon_volumes: false }));
    assert.deepEqual(stored(), [limits, hash]);
  });

  it('a caller needs the old role, the new role, and the user, secrets and privileges of every container', () => {
    const allows: Access['allows'] = (_action, { role, user, secret, privileged } = {}) =>
      (role ?? 'mine') === 'mine' && (user ?? 'me') === 'me' && secret === undefined && privileged !== true;
    const check: Access['check'] = (action, target) => {
      if (!allows(action, target)) throw new TepuiError('PERMISSION_DENIED', action);
    };
    const access = { ...FULL_ACCESS, allows, check };
    const own = { name: 'own', role: 'mine', user: 'me' };
    apply([{ name: 'theirs', role: 'other' }]);
    for (const more of [
      { name: 'theirs' },
      { role: 'other' },
      { secrets: { KEY: 'key' } },
      { secretFiles: { 'key.pem': 'key' } },
      { image: 'x', mounts: ['/etc:/host'] },
      { sidecars: [{ name: 'root', command: 'id' }] },
    ])
      assert.throws(() => apply([{ ...own, ...more }], {}, access), { code: 'PERMISSION_DENIED' });
    assert.deepEqual(apply([own], { prune: true }, access), ['create own 1']);
  });
});
