import assert from 'node:assert/strict';
import { LONGEST_PATH_BYTES, type TreeLimits } from '../../../../../lib/consensus/state/index.js';
import { World } from '../world.js';

const RAISED: TreeLimits = {
  pathBytes: LONGEST_PATH_BYTES,
  requestBytes: 4 << 20,
  sessionTimeoutMs: 7_200_000,
};

/** Whether a long name, and a value of 3 MB, are created. */
function creates(world: World, name: string): boolean[] {
  return [
    world.commit({ kind: 'tree-create', path: `/${name.repeat(4_298)}`, data: new Uint8Array(0) }).ok,
    world.commit({ kind: 'tree-create', path: `/${name}`, data: new Uint8Array(3_000_000) }).ok,
  ];
}

describe("the leader's limits on ZooKeeper clients", () => {
  it('apply on every master', () => {
    const world = new World({ members: 3, limits: { tree: RAISED } });
    world.settle();
    world.advance(2_000);
    assert.deepEqual(creates(world, 'b'), [true, true]);
    for (const { stateMachine } of world.group.members) assert.deepEqual(stateMachine.treeLimits, RAISED);
  });

  it('are committed once', () => {
    const world = new World({ limits: { tree: RAISED } });
    world.advance(2_000);
    const { version } = world.stateMachine.store.get('zookeeper', 'limits')!;
    world.advance(10_000);
    assert.equal(world.stateMachine.store.get('zookeeper', 'limits')?.version, version);
  });
});
