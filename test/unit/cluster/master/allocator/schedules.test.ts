import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { add, contains, quantityOf, reservedRole } from '../../../../../lib/base/resources/index.js';
import { World } from '../world.js';
import { Accounts, ROLES, freeOn, isWithin, offeredOn, unreserved } from './model.js';
import { quota, setQuota } from './quota-support.js';
import { Team, addAgent, resourcesOf } from './teams.js';

/** The default minimum of an offer, in thousandths. */
const MINIMUM = new Map([
  ['cpus', 10],
  ['mem', 32_000],
]);
const RUNS = Number(process.env['TEPUI_TEST_RUNS'] ?? 30);

const role = fc.constantFrom(...ROLES);
const amounts = fc.record({ cpus: fc.nat(12), mem: fc.nat(12).map((n) => n * 100) }, { requiredKeys: [] });
const step = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('agent'),
      size: fc.integer({ min: 1, max: 6 }),
      reservedFor: fc.option(role, { freq: 2 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('team'), role }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('quota'), role, guarantees: amounts, limits: amounts }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constantFrom('launch', 'launch', 'decline', 'finish'),
      which: fc.nat(20),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('failover') }) },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function perform(world: World, teams: Team[], next: Step): void {
  if (next.kind === 'agent') {
    const reserved = next.reservedFor === null ? '' : `;cpus(${next.reservedFor}):2`;
    addAgent(
      world,
      `a${world.stateMachine.agents.size}`,
      `cpus:${next.size};mem:${700 - 100 * next.size}${reserved}`,
    );
  } else if (next.kind === 'team') teams.push(new Team(world, `F${teams.length}`, next.role, { at: 3 }));
  else if (next.kind === 'quota') {
    try {
      setQuota(world, quota(next.role, next.guarantees, next.limits));
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
    }
  } else if (next.kind === 'failover')
    world.group.elect(world.group.member(1).leadership().kind === 'leading' ? 2 : 1);
  else if (next.kind === 'finish') teams[next.which % teams.length]?.finishOldest();
  else {
    const all = teams.flatMap((team) => team.offers().map((offer) => ({ team, offer })));
    if (all.length === 0) return;
    const { team, offer } = all[next.which % all.length]!;
    const [cpus, mem] = ['cpus', 'mem'].map((name) => unreserved(resourcesOf(offer), name) / 1000) as [
      number,
      number,
    ];
    if (next.kind === 'launch' && cpus > 0 && mem > 0)
      team.launch(offer, Math.min(cpus, 2), Math.min(mem, 200));
    else team.decline(offer, 0);
  }
}

/** Checks after each step of random schedules, once the filters of 100 ms have expired. */
function always(check: (world: World, teams: readonly Team[]) => void): void {
  fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 40, size: 'max' }), (steps) => {
      const world = new World({ members: 3 });
      const teams: Team[] = [];
      for (const next of steps) {
        perform(world, teams, next);
        world.advance(300);
        check(world, teams);
      }
    }),
    { numRuns: RUNS },
  );
}

function levelsOf(team: Team): string[] {
  return ['', ...ROLES].filter((one) => isWithin(team.role, one));
}

/** Each team and resource of which the team holds an unreserved offer. */
function holders(teams: readonly Team[]): (readonly [Team, string])[] {
  return teams.flatMap((team) =>
    [...MINIMUM.keys()]
      .filter((name) => team.offers().some((offer) => unreserved(resourcesOf(offer), name) > 0))
      .map((name) => [team, name] as const),
  );
}

describe('in any schedule of agents, frameworks, quotas, launches and failovers', () => {
  it('no agent is over-committed, and no reservation goes to another role', () => {
    always(({ stateMachine }, teams) => {
      for (const agent of stateMachine.agents.list())
        assert.ok(
          contains(
            agent.resources,
            add(stateMachine.agents.allocated(agent.agentId), offeredOn(teams, agent)),
          ),
          agent.agentId,
        );
      for (const team of teams)
        for (const resource of team.offers().flatMap(resourcesOf))
          assert.ok(isWithin(team.role, reservedRole(resource) ?? ''), team.role);
    });
  });

  it('no role holds an offer that would take it or an ancestor past a limit', () => {
    always(({ stateMachine }, teams) => {
      for (const [team, name] of holders(teams)) {
        const accounts = new Accounts(stateMachine, teams, name);
        for (const level of levelsOf(team)) assert.ok(accounts.left(level) >= 0, `${name} of ${level}`);
      }
    });
  });

  it('what a guarantee lacks is offered only towards guarantees', () => {
    always(({ stateMachine }, teams) => {
      for (const [team, name] of holders(teams)) {
        const now = new Accounts(stateMachine, teams, name);
        const returned = new Accounts(stateMachine, teams, name, { role: team.role, milli: -1 });
        for (const level of levelsOf(team))
          assert.equal(returned.deficit(level), now.deficit(level), `${name} of ${team.role} under ${level}`);
      }
    });
  });

  it('nothing is withheld, except above a limit or as headroom for a guarantee', () => {
    always(({ stateMachine }, teams) => {
      const free = stateMachine.agents.list().map((agent) => freeOn(stateMachine, teams, agent));
      for (const team of teams) {
        const own = free.flat().filter((one) => isWithin(team.role, reservedRole(one) ?? 'nobody'));
        assert.equal(quantityOf(own, 'cpus'), 0, `reserved for ${team.role}`);
        for (const [name, milli] of MINIMUM) {
          if (!free.some((resources) => unreserved(resources, name) >= milli)) continue;
          const now = new Accounts(stateMachine, teams, name);
          const more = new Accounts(stateMachine, teams, name, { role: team.role, milli });
          const barred = levelsOf(team).some(
            (level) => more.left(level) < 0 || more.deficit(level) > now.deficit(level),
          );
          assert.ok(barred, `${team.role} could have ${name}`);
        }
      }
    });
  });
});
