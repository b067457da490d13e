import assert from 'node:assert/strict';
import {
  ACTION_NAMES,
  ANONYMOUS,
  BUILT_IN_POLICIES,
  Permissions,
  describeFault,
  isBoundTo,
  policyFault,
  type Policy,
  type Principal,
  type AuthorizationRule,
} from '../../../../lib/protocol/auth/index.js';
import { PRINCIPAL } from '../../../../lib/platform/orchestrator/engine/placement.js';

const of = (...rules: AuthorizationRule[]): Permissions => new Permissions(rules, 'ann');
const builtIn = (name: string): Permissions =>
  of(...BUILT_IN_POLICIES.find((policy) => policy.name === name)!.rules);
const allowed = (permissions: Permissions): string[] =>
  ACTION_NAMES.filter((action) => permissions.allows(action));

describe('rules', () => {
  it('do not let a uid get around an exception for a user', () => {
    const allows = (users: string[], user: string): boolean =>
      of({ actions: ['task.launch'], users }).allows('task.launch', { role: 'a', user });
    assert.deepEqual(
      ['2', '+2', '002', '1000', 'ann'].filter((user) => allows(['*', '-bin', '1000'], user)),
      ['1000', 'ann'],
    );
    assert.deepEqual(
      ['2', '02', 'root', '3'].filter((user) => allows(['*', '-2', '-0'], user)),
      ['3'],
    );
    assert.ok(allows(['*', '-root'], '2'));
  });

  it("of the policy for CI allow imports into the volumes of services, and not into a framework's", () => {
    const allows = (owner: string): boolean =>
      builtIn('tepui:deploy').allows('volume.import', { id: 'data', role: 'shop', owner });
    assert.deepEqual([PRINCIPAL, 'cassandra', ''].filter(allows), [PRINCIPAL]);
  });

  it('allow nothing but the public actions and WhoAmI when there are none', () => {
    const open = allowed(new Permissions([], ''));
    assert.ok(
      open.includes('health.read') && !open.includes('identity.read') && !open.includes('cluster.read'),
    );
    assert.deepEqual(
      allowed(of()).filter((action) => !open.includes(action)),
      ['identity.read'],
    );
  });

  it('do not let a wildcard on one role include actions that have no role', () => {
    const team = of({ actions: ['*'], roles: ['a'], users: ['web'] });
    assert.ok(team.allows('task.kill', { role: 'a', user: 'web' }));
    for (const action of ['snapshot.save', 'token.write', 'secret.use', 'agent.remove'] as const) {
      assert.ok(!team.allows(action), action);
    }
    assert.deepEqual(
      team
        .pathsOf('tree.write')
        .flat()
        .map((path) => path.split('/')[1]),
      ['tepui-schedulers'],
    );
    assert.ok(!team.allows('tree.write', { path: '/app' }));
  });

  it('do not match a target that lacks a kind which they restrict', () => {
    assert.ok(!of({ actions: ['task.read'], roles: ['a'] }).allows('task.read', {}));
    assert.ok(!of({ actions: ['task.read'], roles: ['*', '-b'] }).allows('task.read', {}));
    assert.ok(of({ actions: ['task.read'], roles: ['*'] }).allows('task.read', {}));
  });

  it('match roles by name, by prefix and with exceptions', () => {
    const permissions = of({ actions: ['role.read'], roles: ['a', 'a/*', '-a/secret', '$default'] });
    const roles = ['a', 'ab', 'a/web', 'a/secret', 'b', '*'];
    assert.deepEqual(
      roles.filter((role) => permissions.allows('role.read', { role })),
      ['a', 'a/web', '*'],
    );
  });

  it('need each role of a framework, from any rule', () => {
    const permissions = of(
      { actions: ['framework.call'], roles: ['a'] },
      { actions: ['framework.call'], roles: ['b'] },
    );
    assert.ok(permissions.allows('framework.call', { role: ['a', 'b'] }));
    assert.ok(!permissions.allows('framework.call', { role: ['a', 'c'] }));
    assert.ok(!permissions.allows('framework.call', { role: [], owner: 'bob' }));
    assert.ok(permissions.allows('framework.call', { role: [], owner: 'ann' }));
  });

  it('let code run as root only where they name it, however root is written', () => {
    for (const user of ['root', '', '0', '00', '0:0', 'web:0']) {
      assert.ok(!of({ actions: ['task.launch'] }).allows('task.launch', { role: 'a', user }), user);
      assert.ok(
        !of({ actions: ['task.launch'], users: ['*', '-root'] }).allows('task.launch', { role: 'a', user }),
        user,
      );
      assert.ok(
        of({ actions: ['task.launch'], users: ['root'] }).allows('task.launch', { role: 'a', user }),
        user,
      );
    }
  });

  it('allow a privileged container only in a rule that also covers its role', () => {
    const permissions = of(
      { actions: ['task.launch'], users: ['web'] },
      { actions: ['task.launch'], roles: ['infra'], users: ['web'], privileged: true },
    );
    assert.ok(permissions.allows('task.launch', { role: 'infra', user: 'web', privileged: true }));
    assert.ok(!permissions.allows('task.launch', { role: 'a', user: 'web', privileged: true }));
  });

  it('match a framework by name or id, and a path with what is below it', () => {
    const permissions = of(
      { actions: ['framework.read'], frameworks: ['spark-*', 'f1'] },
      { actions: ['tree.write'], paths: ['/a', '-/a/b'] },
    );
    assert.ok(permissions.allows('framework.read', { framework: 'spark-1', frameworkId: 'f2' }));
    assert.ok(permissions.allows('framework.read', { framework: 'other', frameworkId: 'f1' }));
    assert.ok(!permissions.allows('framework.read', { framework: 'other', frameworkId: 'f2' }));
    assert.deepEqual(
      ['/', '/a', '/a/x', '/ab', '/a/b/c'].filter((path) => permissions.allows('tree.write', { path })),
      ['/a', '/a/x'],
    );
  });

  it('do not take a framework without a principal for that of an anonymous caller', () => {
    assert.ok(
      !new Permissions([{ actions: ['task.kill'], owners: ['$self'] }], '').allows('task.kill', {
        owner: '',
      }),
    );
  });
});

describe('the built-in policies', () => {
  it('give admin every action, as root and with privileges', () => {
    assert.deepEqual(allowed(builtIn('admin')), ACTION_NAMES);
    assert.ok(builtIn('admin').allows('task.exec', { user: 'root', privileged: true }));
  });

  it('keep operator from root, and from what would make it an admin', () => {
    const operator = builtIn('operator');
    assert.ok(operator.allows('task.launch', { role: 'a', user: 'nobody', uidOwner: '$self' }));
    assert.ok(!operator.allows('task.exec', { role: 'a', user: 'root' }));
    assert.deepEqual(
      allowed(operator).filter((action) =>
        /^(token|policy|snapshot|member|key|join-token|certificate|principal)\./.test(action),
      ),
      // Public: the request proves itself by its signature.
      ['certificate.renew'],
    );
  });
});

describe('a policy', () => {
  const rules = [{ actions: ['task.read'] }];
  const principal = (name: string, kind: Principal['kind'], ...groups: string[]): Principal => ({
    name,
    kind,
    groups,
  });

  it('goes to the principals and groups that it names, and by a pattern to no agent or anonymous caller', () => {
    assert.ok(isBoundTo({ name: 'p', rules, groups: ['oidc:ops'] }, principal('oidc:x', 'oidc', 'oidc:ops')));
    assert.ok(!isBoundTo({ name: 'p', rules }, principal('ann', 'token')));
    const everyone = { name: 'p', rules, principals: ['*', '-bob'] };
    const callers = [
      principal('ann', 'token'),
      principal('bob', 'token'),
      principal('agent:a1', 'certificate'),
      ANONYMOUS,
    ];
    assert.deepEqual(
      callers.map((one) => isBoundTo(everyone, one)),
      [true, false, false, false],
    );
  });

  const FAULTS: readonly (readonly [Partial<Policy>, RegExp])[] = [
    [{ name: 'admin' }, /^name: admin is a built-in policy/],
    [{ name: 'a b' }, /^name: must be/],
    [{ rules: [] }, /^rules: must have/],
    [{ rules: [{ actions: ['task.kil'] }] }, /^rules.0.actions.0: there is no action "task.kil"/],
    [
      { rules: [{ actions: ['task.read', 'agent.read'], roles: ['a'] }] },
      /actions.1: agent.read cannot be restricted by roles/,
    ],
    [{ rules: [{ actions: ['task.read'], roles: ['*-prod'] }] }, /roles.0: may have \* only at its end/],
    [{ rules: [{ actions: ['task.launch'], users: ['-root'] }] }, /users: has only exceptions/],
    [{ rules: [{ actions: ['tree.read'], paths: ['/a/'] }] }, /paths.0: must be a path/],
  ];
  for (const [wrong, message] of FAULTS) {
    it(`is refused with ${JSON.stringify(wrong)}`, () => {
      assert.match(describeFault(policyFault({ name: 'p', rules, ...wrong })!), message);
    });
  }
});
