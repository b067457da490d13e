import assert from 'node:assert/strict';
import fc from 'fast-check';
import {
  BUILT_IN_POLICIES,
  Permissions,
  findExcess,
  type Action,
  type AuthorizationRule,
  type Target,
} from '../../../../lib/protocol/auth/index.js';

const of = (...rules: AuthorizationRule[]): Permissions => new Permissions(rules, 'ann');
const builtIn = (name: string, self = 'ann'): Permissions =>
  new Permissions(BUILT_IN_POLICIES.find((policy) => policy.name === name)!.rules, self);

describe('the rights that a principal may hand to a task', () => {
  it('include each built-in policy that it has, and those that it contains', () => {
    for (const { name } of BUILT_IN_POLICIES) {
      assert.equal(findExcess(builtIn(name), builtIn(name)), null, name);
      assert.equal(findExcess(builtIn('admin'), builtIn(name, 'bob')), null, name);
    }
    assert.equal(findExcess(builtIn('operator'), builtIn('read-only')), null);
    assert.equal(findExcess(builtIn('read-only'), builtIn('operator')), 'leader.transfer');
  });

  it('include narrower lists, and no wider ones', () => {
    const kill = (...roles: string[]): Permissions => of({ actions: ['task.kill'], roles });
    assert.equal(findExcess(kill('shop*', '-shop/db'), kill('shop/web*')), null);
    assert.equal(findExcess(kill('shop*', '-shop/db'), kill('shop/*')), 'task.kill');
    assert.equal(findExcess(kill('shop'), kill()), 'task.kill');
  });

  it("include no team but the principal's own", () => {
    const inTeam = (team: string): Permissions => new Permissions([], 'ann', [{ team, rules: [] }]);
    assert.equal(findExcess(inTeam('shop'), inTeam('shop')), null);
    assert.equal(findExcess(inTeam('shop'), inTeam('bank')), 'team:bank');
  });

  it("do not include another principal's `$self`, Unix user or schedulers", () => {
    const asBob = (rule: AuthorizationRule): string | null =>
      findExcess(of(rule), new Permissions([rule], 'bob'));
    assert.equal(asBob({ actions: ['task.kill'], owners: ['$self'] }), 'task.kill');
    assert.equal(asBob({ actions: ['task.launch'] }), 'task.launch');
    assert.equal(asBob({ actions: ['framework.call'] }), 'tree.write');
  });

  it('never allow a target that the principal is refused', () => {
    const list = (...items: string[]) => fc.subarray(items).map((one) => (one.length > 3 ? [] : one));
    const actions = ['task.launch', 'task.exec', 'task.read', 'tree.write', 'secret.write'] as const;
    const rule = fc.record(
      {
        actions: fc.constant([...actions]),
        roles: list('*', 'a*', 'ab', '$default', '-ab', '-a*'),
        users: list('*', 'app', 'root', '7', 'nobody', 'team:x', 'a*', '-root', '-app', '-nobody', '-*'),
        owners: list('*', '$self', 'bob', '-$self'),
        paths: list('/', '/a', '/a/b', '/tepui-schedulers/bob', '-/a/b'),
        privileged: fc.boolean(),
        rootInImages: fc.boolean(),
        checksReaders: fc.boolean(),
      },
      { requiredKeys: ['actions'] },
    );
    const users = ['', 'root', '0', 'app', 'apt', '7', 'nobody'].map((user): Target => ({ user }));
    const owned = ['team:x', 'principal:ann', 'principal:bob'].map((uidOwner) => ({
      user: 'nobody',
      uidOwner,
    }));
    const kinds: Target[] = [{}, { privileged: true }, { imageOnly: true, inImage: true }, { inImage: true }];
    const tasks = [...users, ...owned].flatMap((user) =>
      kinds.flatMap((kind) =>
        ['*', 'a', 'ab', 'z'].flatMap((role) =>
          ['ann', 'bob'].map((owner) => ({ ...user, ...kind, role, owner })),
        ),
      ),
    );
    const targets: Partial<Record<Action, Target[]>> = {
      'tree.write': ['/a', '/a/b/c', '/z', '/tepui-schedulers/bob/s'].map((path) => ({ path })),
      'secret.write': [{ secret: 's', anyReader: true }],
    };
    let covered = 0;
    const isSound = (
      own: AuthorizationRule,
      change: AuthorizationRule,
      self: string,
      action: Action,
    ): void => {
      const giver = of({ ...own, actions: [action] });
      const wanted = new Permissions([{ ...own, ...change, actions: [action] }], self);
      if (findExcess(giver, wanted) !== null) return;
      covered++;
      for (const target of targets[action] ?? tasks)
        if (wanted.allows(action, target) && !giver.allows(action, target))
          assert.fail(JSON.stringify(target));
    };
    const property = fc.property(
      rule,
      rule,
      fc.constantFrom('ann', 'bob'),
      fc.constantFrom(...actions),
      isSound,
    );
    fc.assert(property, { numRuns: 10_000, seed: 1 });
    assert.ok(covered > 1000, `only ${covered} pairs were covered`);
  });
});
