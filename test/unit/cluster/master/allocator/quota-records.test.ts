import assert from 'node:assert/strict';
import { quotaWrite, quotas, roleTree } from '../../../../../lib/cluster/master/index.js';
import { formatResources, parseResources } from '../../../../../lib/base/resources/index.js';
import { quota, setQuota } from './quota-support.js';
import { World, acceptedAt, taskInfo } from '../world.js';

function cluster(): World {
  const world = new World();
  world.addAgent('a1', parseResources('cpus:8;mem:8192'));
  return world;
}

describe('a quota', () => {
  it('is stored, replaced, and removed by an empty config', () => {
    const world = cluster();
    setQuota(world, quota('web', { cpus: 2 }, { cpus: 4, gpus: 0 }), quota('batch', {}, { mem: 512 }));
    assert.deepEqual(
      quotas(world.stateMachine).map(({ role, guarantees, limits }) => [role, [...guarantees], [...limits]]),
      [
        ['batch', [], [['mem', 512_000]]],
        [
          'web',
          [['cpus', 2_000]],
          [
            ['cpus', 4_000],
            ['gpus', 0],
          ],
        ],
      ],
    );
    setQuota(world, { role: 'web' });
    assert.deepEqual(
      quotas(world.stateMachine).map(({ role }) => role),
      ['batch'],
    );
  });

  const refused = [
    ['an illegal role', [quota('a b', { cpus: 1 })], /"a b" is not a valid role/],
    ['a role twice', [quota('a', { cpus: 1 }), quota('a', {})], /a is named twice/],
    ['a negative amount', [quota('a', { cpus: -1 })], /cpus:-1 must be a number from 0/],
    ['an amount that is no number', [quota('a', {}, { mem: Number.NaN })], /mem:NaN must be/],
    [
      'a guarantee above its limit',
      [quota('a', { cpus: 3 }, { cpus: 2 })],
      /cpus:3 is above the limit cpus:2/,
    ],
    [
      'children above the guarantee of an ancestor',
      [quota('a', { cpus: 3 }), quota('a/b/c', { cpus: 2 }), quota('a/d', { cpus: 2 })],
      /below a are guaranteed cpus:4 together, above its guarantee cpus:3/,
    ],
    [
      'a guarantee above the limit of its parent',
      [quota('a', {}, { cpus: 1 }), quota('a/b', { cpus: 2 })],
      /above its limit cpus:1/,
    ],
    [
      'a limit above that of its parent',
      [quota('a', {}, { cpus: 1 }), quota('a/b', {}, { cpus: 2 })],
      /cpus:2 of a\/b is above the limit cpus:1 of a/,
    ],
  ] as const;
  for (const [what, configs, message] of refused) {
    it(`with ${what} is refused, with force too`, () => {
      assert.throws(() => quotaWrite(cluster().stateMachine, configs, true), {
        code: 'INVALID_ARGUMENT',
        message,
      });
    });
  }

  it('above the capacity of the cluster needs force, and can be lowered without', () => {
    const world = cluster();
    const configs = [quota('a', { cpus: 6 }), quota('b/c', { cpus: 6 })];
    assert.throws(() => quotaWrite(world.stateMachine, configs, false), /add up to cpus:12, above .* cpus:8/);
    assert.ok(world.commit(quotaWrite(world.stateMachine, configs, true)).ok);
    assert.ok(world.commit(quotaWrite(world.stateMachine, [quota('a', { cpus: 5 })], false)).ok);
  });

  it('whose limit is below what the role consumes needs force', () => {
    const world = cluster();
    world.addAgent('a2', parseResources('cpus(a/b):2'));
    const configs = [quota('a', {}, { cpus: 1 })];
    assert.throws(
      () => quotaWrite(world.stateMachine, configs, false),
      /consumes cpus:2, above the limit cpus:1/,
    );
    assert.ok(world.commit(quotaWrite(world.stateMachine, configs, true)).ok);
  });

  it('that was checked before another one was applied is refused', () => {
    const world = cluster();
    const writes = ['a', 'b'].map((role) =>
      quotaWrite(world.stateMachine, [quota(role, { cpus: 6 })], false),
    );
    const results = writes.map((write) => world.commit(write));
    assert.deepEqual(
      results.map((result) => (result.ok ? 'done' : result.code)),
      ['done', 'BAD_VERSION'],
    );
  });
});

describe('the role tree', () => {
  it('counts tasks and reservations for a role and its ancestors', () => {
    const world = cluster();
    const scheduler = world.subscribe('F', { roles: ['eng/web'] });
    acceptedAt(scheduler.accept(scheduler.offers()[0]!, [taskInfo('t', 'a1', 3, 128)]));
    world.addAgent('a2', parseResources('cpus(eng/db):4'));
    world.commit({ kind: 'role-weight', role: 'eng-x', weightMilli: 2_500 });
    assert.deepEqual(
      roleTree(world.stateMachine).map(
        ({ role, weight, allocated, reserved, consumed, frameworks, share }) => [
          role,
          weight,
          ...[allocated, reserved, consumed].map(formatResources),
          frameworks.length,
          share,
        ],
      ),
      [
        ['eng', 1, 'cpus:3;mem:128', 'cpus:4', 'cpus:7;mem:128', 0, 0.25],
        ['eng/db', 1, '', 'cpus:4', 'cpus:4', 0, 0],
        ['eng/web', 1, 'cpus:3;mem:128', '', 'cpus:3;mem:128', 1, 0.25],
        ['eng-x', 2.5, '', '', '', 0, 0],
      ],
    );
  });
});
