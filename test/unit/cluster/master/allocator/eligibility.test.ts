import assert from 'node:assert/strict';
import { MASTER_LIMITS, parseMinimum } from '../../../../../lib/cluster/master/index.js';
import { fromMesos, parseAttributes } from '../../../../../lib/base/resources/index.js';
import type { mesos } from '../../../../../lib/protocol/wire/index.js';
import { World, acceptedAt } from '../world.js';
import { Team, addAgent, reasons, type TeamOptions } from './teams.js';

function domain(region: string, zone: string): mesos.DomainInfo {
  return { fault_domain: { region: { name: region }, zone: { name: zone } } };
}

function scalar(name: string, value: number, more: Partial<mesos.Resource> = {}): mesos.Resource {
  return { name, type: 'SCALAR', scalar: { value }, ...more };
}

describe('reserved resources', () => {
  it('go to their role and the roles below it, and the rest of the agent to another', () => {
    const world = new World();
    const teams = ['aaa', 'eng/web', 'engineers'].map(
      (role) => new Team(world, role.replace('/', '-'), role),
    );
    addAgent(world, 'a1', 'cpus:1;cpus(eng):2;cpus(eng/db):4');
    assert.deepEqual(
      teams.map((team) => team.offered()),
      [['a1 cpus:1'], ['a1 cpus(eng):2'], []],
    );
    assert.deepEqual(reasons(world, 'role', 'engineers'), { 'reserved for other roles': 1 });
  });

  const own = { type: 'DYNAMIC', role: 'eng/web' } as const;
  const volume = { persistence: { id: 'v' }, volume: { container_path: 'v', mode: 'RW' } } as const;
  const cases = [
    [
      'refined',
      'RESERVATION_REFINEMENT',
      'RESERVE',
      'reserve',
      [scalar('disk', 64, { reservations: [{ type: 'STATIC', role: 'eng' }, own] })],
      'disk(eng/web):64',
    ],
    [
      'shared',
      'SHARED_RESOURCES',
      'CREATE',
      'create',
      [scalar('disk', 64, { reservations: [{ type: 'STATIC', role: 'eng' }], disk: volume, shared: {} })],
      'disk(eng)[v]:64',
    ],
  ] as const;
  for (const [what, capability, type, field, list, text] of cases) {
    it(`that are ${what} go only to a framework with ${capability}`, () => {
      const world = new World();
      addAgent(world, 'a1', 'cpus:1;disk(eng):64');
      const able = new Team(world, 'able', 'eng/web', {
        capabilities: ['RESERVATION_REFINEMENT', 'SHARED_RESOURCES'],
      });
      const plain = new Team(world, 'plain', 'eng/web');
      const operation = {
        type,
        [field]: type === 'RESERVE' ? { resources: list } : { volumes: list },
      } as mesos.OfferOperation;
      const accept = {
        offer_ids: [able.offers()[0]!.id],
        operations: [operation],
        filters: { refuse_seconds: 1 },
      };
      acceptedAt(able.scheduler.ask({ type: 'ACCEPT', accept }));
      assert.deepEqual(plain.offered(), ['a1 cpus:1']);
      plain.decline(plain.offers()[0]!, 3600);
      world.advance(1_100);
      assert.ok(able.offered().includes(`a1 cpus:1;${text}`), able.offered().join());
    });
  }
});

describe('a capability', () => {
  it('is needed for revocable resources', () => {
    const world = new World();
    const agentId = addAgent(world, 'a1', 'cpus:1');
    const resources = fromMesos([scalar('cpus', 3, { revocable: {} })]);
    assert.ok(world.commit({ kind: 'agent-revocable', agentId, attachment: 1, resources }).ok);
    assert.deepEqual(new Team(world, 'plain', '*').offered(), ['a1 cpus:1']);
    assert.deepEqual(new Team(world, 'able', '*', { capabilities: ['REVOCABLE_RESOURCES'] }).offered(), [
      'a1 cpus{revocable}:3',
    ]);
  });

  it('is needed for anything of an agent with GPUs, unless that is turned off', () => {
    const world = new World();
    addAgent(world, 'a1', 'cpus:1;gpus:1');
    assert.deepEqual(new Team(world, 'plain', '*').agents(), []);
    assert.deepEqual(new Team(world, 'able', '*', { capabilities: ['GPU_RESOURCES'] }).agents(), ['a1']);
    const open = new World({ limits: { allocator: { ...MASTER_LIMITS.allocator, filterGpus: false } } });
    addAgent(open, 'a1', 'cpus:1;gpus:1');
    assert.deepEqual(new Team(open, 'plain', '*').agents(), ['a1']);
  });

  it("is needed for an agent outside the masters' region, whose offers name its domain", () => {
    const world = new World({ domain: domain('east', 'z1') });
    addAgent(world, 'far', 'cpus:1', { domain: domain('west', 'z1') });
    addAgent(world, 'near', 'cpus:1', { domain: domain('east', 'z2') });
    addAgent(world, 'nowhere', 'cpus:1');
    assert.deepEqual(new Team(world, 'plain', '*').agents(), ['near', 'nowhere']);
    const able = new Team(world, 'able', '*', { capabilities: ['REGION_AWARE'] });
    assert.deepEqual(
      able.offers().map((offer) => offer.domain),
      [domain('west', 'z1')],
    );
    assert.deepEqual(
      able.scheduler.events('SUBSCRIBED')[0]?.subscribed.master_info?.domain,
      domain('east', 'z1'),
    );
  });
});

describe('the minimum of an offer', () => {
  function offered(options: TeamOptions, configured?: string): string[] {
    const minimum = configured === undefined ? {} : { minimum: parseMinimum(configured) };
    const world = new World({ limits: { allocator: { ...MASTER_LIMITS.allocator, ...minimum } } });
    const agents = {
      both: 'cpus:2;mem:512',
      cpu: 'cpus:0.01',
      mem: 'mem:32',
      tiny: 'cpus:0.009;mem:31;disk:100',
    };
    for (const [name, resources] of Object.entries(agents)) addAgent(world, name, resources);
    return new Team(world, 'F', 'web', options).agents();
  }

  it('is 0.01 CPU or 32 MiB', () => assert.deepEqual(offered({}), ['both', 'cpu', 'mem']));

  it('can be configured', () => assert.deepEqual(offered({}, 'cpus:0.01;mem:32|disk:100'), ['both', 'tiny']));

  it('of a framework replaces the configured one, upwards and downwards', () => {
    assert.deepEqual(offered({ minimum: [{ cpus: 1, mem: 64 }] }), ['both']);
    assert.deepEqual(offered({ minimum: [] }), ['both', 'cpu', 'mem', 'tiny']);
  });

  it('that is negative or names nothing is refused', () => {
    const team = new Team(new World(), 'F', 'web');
    assert.match(JSON.stringify(team.update({ minimum: [{ cpus: -1 }] })), /cpus is -1; it must be/);
    assert.match(JSON.stringify(team.update({ minimum: [{}] })), /must name a resource/);
  });
});

describe('offer constraints', () => {
  const rack = (predicate: mesos.AttributeConstraintPredicate): mesos.AttributeConstraint => ({
    selector: { attribute_name: 'rack' },
    predicate,
  });
  const pseudo = (type: 'HOSTNAME' | 'REGION' | 'ZONE', regex: string): mesos.AttributeConstraint => ({
    selector: { pseudoattribute_type: type },
    predicate: { text_matches: { regex } },
  });

  function cluster(members = 1): World {
    const world = new World({ members });
    addAgent(world, 'none', 'cpus:1');
    addAgent(world, 'number', 'cpus:1', { attributes: parseAttributes('rack:7') });
    addAgent(world, 'r1', 'cpus:1', { attributes: parseAttributes('rack:r1'), domain: domain('east', 'z1') });
    addAgent(world, 'r12', 'cpus:1', {
      attributes: parseAttributes('rack:r12'),
      domain: domain('east', 'z2'),
    });
    return world;
  }

  const cases: readonly (readonly [string, TeamOptions['groups'] & object, string])[] = [
    ['exists', [[rack({ exists: {} })]], 'number r1 r12'],
    ['not_exists', [[rack({ not_exists: {} })]], 'none'],
    ['text_equals', [[rack({ text_equals: { value: 'r1' } })]], 'number r1'],
    ['text_not_equals', [[rack({ text_not_equals: { value: 'r1' } })]], 'none number r12'],
    ['text_matches, on the whole text,', [[rack({ text_matches: { regex: 'r\\d' } })]], 'number r1'],
    ['text_not_matches', [[rack({ text_not_matches: { regex: 'r\\d' } })]], 'none number r12'],
    ['a group of two', [[pseudo('REGION', 'east'), pseudo('ZONE', '.2')]], 'r12'],
    ['two groups', [[pseudo('HOSTNAME', 'no.*')], [pseudo('ZONE', 'z1')]], 'none r1'],
  ];
  for (const [what, groups, agents] of cases) {
    it(`with ${what} admit ${agents}`, () => {
      assert.equal(new Team(cluster(), 'F', 'web', { groups }).agents().join(' '), agents);
    });
  }

  it('hold under the next leader, and end with an update that has none', () => {
    const world = cluster(3);
    const team = new Team(world, 'F', 'web', { at: 3, groups: [[rack({ not_exists: {} })]] });
    world.group.elect(2);
    world.advance(500);
    assert.deepEqual(team.agents(), ['none']);
    assert.match(team.offers()[0]!.id.value, /^2-/);
    acceptedAt(team.update({}));
    assert.equal(team.agents().length, 4);
  });

  it('match an expression that would take a backtracking engine for ever', () => {
    const world = new World();
    addAgent(world, 'a1', 'cpus:1', { attributes: parseAttributes(`rack:${'a'.repeat(200)}!`) });
    const groups = [[rack({ text_not_matches: { regex: '(a+)+' } })]];
    assert.deepEqual(new Team(world, 'F', 'web', { groups }).agents(), ['a1']);
  });

  it('may have 256 expressions of the largest program', () => {
    const world = cluster();
    const groups = Array.from({ length: 256 }, (_, n) => [pseudo('ZONE', `(?i)[a-z]{90}-${n}`)]);
    assert.doesNotMatch(JSON.stringify(new Team(world, 'F', 'web').update({ groups })), /offer_constraints/);
  });

  it('that are invalid are refused with the cause, and the former ones stay', () => {
    const world = cluster();
    const team = new Team(world, 'F', 'web', { groups: [[rack({ not_exists: {} })]] });
    const invalid: readonly (readonly [TeamOptions['groups'] & object, RegExp])[] = [
      [[], /role web has no group/],
      [[[]], /has an empty group/],
      [[[rack({})]], /a predicate is empty/],
      [[[{ selector: {}, predicate: { exists: {} } }]], /a selector needs either/],
      [[[pseudo('ZONE', '(a)\\1')]], /is not in RE2 syntax/],
      [[[pseudo('ZONE', 'a{200}')]], /compiles to \d+ instructions/],
      ...[
        'a{1000}'.repeat(100),
        `((${'a'.repeat(500)}){10})(?i){100}`,
        `(?i)[${'B-\u{1e942}'.repeat(250)}]`,
        `(?i)[${'B-\\x{1e942}'.repeat(80)}]`,
        `[${'\\pL'.repeat(340)}]`,
      ].map(
        (regex) =>
          [[[pseudo('ZONE', regex)]], /take too long to compile/] as [mesos.AttributeConstraint[][], RegExp],
      ),
      [[[pseudo('ZONE', 'a'.repeat(2_000))]], /2000 characters; the limit is 1024/],
    ];
    for (const [groups, message] of invalid) assert.match(JSON.stringify(team.update({ groups })), message);
    assert.equal(reasons(world, 'framework', 'F')['excluded by offer constraints'], 3);
  });
});
