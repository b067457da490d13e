import assert from 'node:assert/strict';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { World, acceptedAt } from '../world.js';
import { Team, addAgent, explain, reasons } from './teams.js';

describe('the leader explains', () => {
  it('with counts per reason why a framework gets no offer, asked at any master', () => {
    const world = new World({ members: 3 });
    for (const name of ['a1', 'a2', 'a3', 'a4', 'a5']) addAgent(world, name, 'cpus:1');
    const team = new Team(world, 'F', 'web', { at: 2 });
    const [first, ...others] = team.offers();
    const [lost, resting] = others.map(({ agent_id }) => agent_id.value as AgentId);
    team.decline(first!, 3600);
    world.commit({ kind: 'agent-disconnect', agentId: lost!, attachment: 1 });
    world.commit({ kind: 'agent-mode', agentId: resting!, mode: { kind: 'deactivated' } });
    assert.deepEqual(explain(world, 'framework', 'F', 3), {
      offers: 2,
      agents: 5,
      frameworks: 1,
      obstacle: null,
      reasons: [
        { reason: 'offered and not answered yet', count: 2 },
        { reason: 'declined, and the filter has not expired', count: 1 },
        { reason: 'the agent is deactivated', count: 1 },
        { reason: 'the agent is disconnected', count: 1 },
      ],
    });
    assert.equal(explain(world, 'agent', resting!).obstacle, 'the agent is deactivated');
  });

  it('an agent by all frameworks, and a role by those in it and below it', () => {
    const world = new World();
    addAgent(world, 'a1', 'cpus(db):1');
    const teams = [new Team(world, 'F', 'eng'), new Team(world, 'G', 'eng/web'), new Team(world, 'H', 'ops')];
    acceptedAt(teams[1]!.scheduler.ask({ type: 'SUPPRESS' }));
    teams[2]!.scheduler.disconnect();
    const inRole = { 'reserved for other roles': 1, 'the role is suppressed': 1 };
    assert.deepEqual(reasons(world, 'role', 'eng'), inRole);
    assert.deepEqual(reasons(world, 'agent', 'a1'), { ...inRole, 'the framework is not connected': 1 });
  });

  it('what rules out every offer at once', () => {
    const world = new World();
    const { scheduler } = new Team(world, 'F', '*');
    assert.equal(explain(world, 'framework', 'F').obstacle, 'no agent is registered');
    acceptedAt(scheduler.ask({ type: 'SUPPRESS' }));
    assert.equal(explain(world, 'framework', 'F').obstacle, 'all of its roles are suppressed: *');
    scheduler.disconnect();
    assert.equal(explain(world, 'framework', 'F').obstacle, 'the framework is not connected');
    assert.match(explain(world, 'framework', 'nobody').obstacle ?? '', /not known/);
    assert.match(explain(world, 'agent', 'none').obstacle ?? '', /not known/);
    assert.match(explain(world, 'role', 'none').obstacle ?? '', /no framework is subscribed/);
  });
});
