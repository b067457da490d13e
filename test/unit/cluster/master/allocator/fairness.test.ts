import assert from 'node:assert/strict';
import { mock } from 'node:test';
import * as fc from 'fast-check';
import { DeclineFilters } from '../../../../../lib/cluster/master/allocator/filters.js';
import { Lap } from '../../../../../lib/cluster/master/allocator/lap.js';
import { MASTER_LIMITS, type Sorter } from '../../../../../lib/cluster/master/index.js';
import { contains } from '../../../../../lib/base/resources/index.js';
import { World, resources } from '../world.js';
import { Team, addAgent, resourcesOf } from './teams.js';

type Demand = readonly [cpus: number, mem: number];

/** Each team launches one task for each offer that it fits in, until no offer is left. */
function fill(demands: ReadonlyMap<Team, Demand>): void {
  for (;;) {
    const team = [...demands.keys()].find((one) => one.offers().length > 0);
    if (team === undefined) return;
    const [offer] = team.offers();
    const demand = demands.get(team)!;
    if (contains(resourcesOf(offer!), resources(...demand))) team.launch(offer!, ...demand);
    else team.decline(offer!, 3600);
  }
}

function tasksOn(agent: string, demands: readonly Demand[], weights: readonly number[] = []): number[] {
  const world = new World();
  weights.forEach((weight, i) =>
    world.commit({ kind: 'role-weight', role: `r${i}`, weightMilli: weight * 1000 }),
  );
  const teams = demands.map((_, i) => new Team(world, `F${i}`, `r${i}`));
  addAgent(world, 'a1', agent);
  fill(new Map(teams.map((team, i) => [team, demands[i]!])));
  return teams.map(({ tasks }) => tasks.length);
}

function offersPerTeam(world: World, roles: readonly string[], agents: number): number[] {
  const teams = roles.map((role, i) => new Team(world, `F${i}`, role));
  for (let i = 0; i < agents; i++) addAgent(world, `a${i}`, 'cpus:1;mem:1024');
  return teams.map((team) => team.offers().length);
}

function withSorter(sorter: Sorter): World {
  return new World({ limits: { allocator: { ...MASTER_LIMITS.allocator, sorter } } });
}

describe('dominant resource fairness', () => {
  it('gives three tasks of <1 CPU, 4 GB> and two of <3 CPUs, 1 GB> from <9 CPUs, 18 GB> (NSDI 2011, section 4.1)', () => {
    assert.deepEqual(
      tasksOn('cpus:9;mem:18432', [
        [1, 4096],
        [3, 1024],
      ]),
      [3, 2],
    );
  });

  it('gives both <1, 3> and <1, 1> half of their dominant resource of <30, 30>, which asset fairness does not', () => {
    assert.deepEqual(
      tasksOn('cpus:30;mem:3000', [
        [1, 300],
        [1, 100],
      ]),
      [5, 15],
    );
  });

  it('gives a role of twice the weight twice the dominant share', () => {
    assert.deepEqual(
      tasksOn(
        'cpus:12;mem:12000',
        [
          [1, 100],
          [2, 100],
        ],
        [2, 1],
      ),
      [8, 2],
    );
  });

  it('divides among roles first, and then among the frameworks of each', () => {
    assert.deepEqual(offersPerTeam(new World(), ['one', 'two', 'two'], 8), [4, 2, 2]);
  });

  it('divides the share of a role among its child roles and its own frameworks, which count as one child', () => {
    assert.deepEqual(
      offersPerTeam(new World(), ['ops', 'eng/a', 'eng/b/c', 'eng', 'eng'], 12),
      [6, 2, 2, 1, 1],
    );
  });

  it('applies a changed weight to the next offer', () => {
    const world = new World();
    const teams = [new Team(world, 'F', 'a'), new Team(world, 'G', 'b')];
    for (const name of ['a1', 'a2']) addAgent(world, name, 'cpus:1');
    world.commit({ kind: 'role-weight', role: 'b', weightMilli: 3_000 });
    for (const name of ['a3', 'a4']) addAgent(world, name, 'cpus:1');
    assert.deepEqual(
      teams.map((team) => team.offers().length),
      [1, 3],
    );
  });

  it('leaves out the resources that are excluded from sharing', () => {
    const world = new World({ limits: { allocator: { ...MASTER_LIMITS.allocator, unshared: ['cards'] } } });
    const teams = [new Team(world, 'F', 'a'), new Team(world, 'G', 'b')];
    addAgent(world, 'special', 'cpus:1;cards:1');
    for (let i = 0; i < 5; i++) addAgent(world, `a${i}`, 'cpus:1');
    assert.deepEqual(
      teams.map((team) => team.offers().length),
      [3, 3],
    );
  });

  it('is reached from any start as tasks end, at each level of the role tree (property)', () => {
    const weight = fc.integer({ min: 1, max: 4 });
    const demand = fc.constantFrom<Demand>([1, 256], [0.5, 1024], [1, 1024]);
    const agents = 24;
    fc.assert(
      fc.property(
        fc.tuple(weight, weight, weight, weight),
        fc.tuple(demand, demand, demand),
        fc.nat(2),
        (weights, [ops, ...eng], first) => {
          const world = new World();
          ['ops', 'eng', 'eng/a', 'eng/b'].forEach((role, i) =>
            world.commit({ kind: 'role-weight', role, weightMilli: weights[i]! * 1000 }),
          );
          for (let i = 0; i < agents; i++) addAgent(world, `a${i}`, 'cpus:1;mem:1024');
          const demands = new Map<Team, Demand>();
          const teams: Team[] = [];
          // The first to come takes the whole cluster. Each task is a dominant share of one agent.
          for (const at of [first, (first + 1) % 3, (first + 2) % 3]) {
            teams[at] = new Team(world, `F${at}`, ['ops', 'eng/a', 'eng/b'][at]!, {
              minimum: [{ cpus: 1, mem: 1024 }],
            });
            demands.set(teams[at], at === 0 ? ops : eng[0]);
            fill(demands);
          }
          assert.equal(teams[first]!.tasks.length, agents);
          for (let ended = 0; ended < agents; ended++) {
            teams[first]!.finishOldest();
            fill(demands);
          }
          const [inOps, inA, inB] = teams.map(({ tasks }) => tasks.length) as [number, number, number];
          assert.equal(inOps + inA + inB, agents);
          assert.ok(
            Math.abs(inOps - (agents * weights[0]) / (weights[0] + weights[1])) <= 1,
            `${inOps} tasks in ops`,
          );
          assert.ok(
            Math.abs(inA - ((inA + inB) * weights[2]) / (weights[2] + weights[3])) <= 1,
            `${inA} and ${inB} tasks in eng`,
          );
        },
      ),
      { numRuns: 10 },
    );
  });
});

describe('another sorter', () => {
  it('decides the order', () => {
    assert.deepEqual(
      offersPerTeam(withSorter({ rank: ({ role }) => (role === 'z' ? 0 : 1) }), ['a', 'z'], 4),
      [0, 4],
    );
  });

  it('that throws, returns no number or changes its arguments leaves DRF in force', () => {
    const broken: Sorter['rank'][] = [
      () => assert.fail('broken'),
      ({ held }) => {
        (held as Map<string, number>).clear();
        return Number.NaN;
      },
    ];
    for (const rank of broken) assert.deepEqual(offersPerTeam(withSorter({ rank }), ['a', 'z'], 4), [2, 2]);
  });
});

describe('an agent that idle frameworks decline', () => {
  it('comes to a framework with a higher share, even if their filters expire before the last has answered', () => {
    const world = new World();
    const busy = new Team(world, 'busy', '*');
    addAgent(world, 'a1', 'cpus:1;mem:128');
    busy.launch(busy.offers()[0]!, 1, 128);
    const idle = ['F', 'G', 'H'].map((name) => new Team(world, name, '*'));
    addAgent(world, 'a2', 'cpus:1;mem:128');
    for (const team of idle) {
      world.advance(1_000);
      assert.deepEqual(team.agents(), ['a2']);
      team.decline(team.offers()[0]!, 0.5);
    }
    assert.deepEqual(busy.agents(), ['a2']);
    busy.decline(busy.offers()[0]!, 0.5);
    assert.deepEqual(idle[0]!.agents(), ['a2'], 'the next lap');
  });

  it('keeps nothing of the frameworks that declined it and were removed', () => {
    const world = new World();
    addAgent(world, 'a1', 'cpus:1');
    const pass = mock.method(Lap.prototype, 'pass');
    try {
      for (let i = 0; i < 5; i++) {
        const team = new Team(world, `F${i}`, `r${i}`);
        team.decline(team.offers()[0]!, 3600);
        team.scheduler.ask({ type: 'TEARDOWN' });
      }
      const laps = pass.mock.calls.map((call) => call.this as Lap);
      assert.deepEqual(
        laps.map(({ passed }) => passed.size),
        [0, 0, 0, 0, 0],
      );
    } finally {
      pass.mock.restore();
    }
  });

  it('visits each of 300 once, without a look at the filters of those before', () => {
    const world = new World();
    const teams = Array.from({ length: 300 }, (_, i) => new Team(world, `F${1000 + i}`, `r${i % 7}`));
    addAgent(world, 'a1', 'cpus:1');
    const original = Object.getOwnPropertyDescriptor(DeclineFilters.prototype, 'refused')!;
    let looks = 0;
    const counted = function (this: DeclineFilters, ...asked: unknown[]): unknown {
      looks++;
      return Reflect.apply(original.value as () => unknown, this, asked);
    };
    Object.defineProperty(DeclineFilters.prototype, 'refused', { ...original, value: counted });
    try {
      const waiting = new Set(teams);
      while (waiting.size > 0) {
        const team = [...waiting].find((one) => one.offers().length > 0)!;
        team.decline(team.offers()[0]!, 3600);
        waiting.delete(team);
      }
    } finally {
      Object.defineProperty(DeclineFilters.prototype, 'refused', original);
    }
    assert.ok(looks <= 2 * teams.length, `${looks} looks`);
  });
});
