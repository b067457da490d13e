import assert from 'node:assert/strict';
import { askSilentAgents } from '../../../../../lib/cluster/master/index.js';
import { World, keepAlive } from '../world.js';

describe('the agents that the leader does not hear', () => {
  let world: World;

  beforeEach(() => {
    world = new World({ members: 3 });
    for (const name of ['alive', 'dead']) world.addAgent(name, undefined, 3);
    keepAlive(world, ['alive'], 3);
  });

  async function silent(): Promise<string[]> {
    const answer = askSilentAgents(world.group.member(2));
    world.settle();
    return [...(await answer)].sort();
  }

  it('are those that have missed five heartbeats, although they count as connected', async () => {
    world.advance(4_000);
    assert.deepEqual(await silent(), []);
    world.advance(2_000);
    assert.deepEqual(await silent(), ['dead']);
    assert.ok(world.stateMachine.agents.list().every(({ status }) => status.kind === 'connected'));
  });

  it('are all of them for a new leader, until their next heartbeat', async () => {
    world.group.kill(1);
    world.group.elect(3);
    assert.deepEqual(await silent(), ['alive', 'dead']);
    world.advance(2_000);
    assert.deepEqual(await silent(), ['dead']);
  });
});
