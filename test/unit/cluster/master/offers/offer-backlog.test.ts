import assert from 'node:assert/strict';
import { World, acceptedAt, keepAlive, taskInfo } from '../world.js';

describe('offers past their timeout', () => {
  it('stay while their framework is still launching on equally old ones, and go when it stops', () => {
    const world = new World();
    const agents = ['a1', 'a2', 'a3', 'a4'];
    for (const name of agents) world.addAgent(name);
    keepAlive(world, agents);
    const scheduler = world.subscribe('f');
    world.advance(1000);
    const offers = scheduler.offers();
    const launchOn = (i: number) =>
      scheduler.accept(offers[i]!, [taskInfo(`t${i}`, offers[i]!.agent_id.value, 0.1, 16)], 3600);
    world.advance(28_000);
    acceptedAt(launchOn(0));
    world.advance(2500);
    acceptedAt(launchOn(1));
    world.advance(2500);
    acceptedAt(launchOn(2));
    world.advance(7000);
    assert.equal(launchOn(3)?.kind, 'refused');
  });
});
