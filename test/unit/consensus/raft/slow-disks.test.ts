import assert from 'node:assert/strict';
import { RAFT_DEFAULTS } from '../../../../lib/consensus/raft/index.js';
import { ledCluster, type Cluster } from './harness.js';
import { Solo, entriesOf } from './solo.js';

const { electionTicks } = RAFT_DEFAULTS;

function stall(cluster: Cluster, ...names: string[]): void {
  for (const name of names) cluster.member(name).slowDisk = true;
}

function recover(cluster: Cluster, ...names: string[]): void {
  for (const name of names) {
    const member = cluster.member(name);
    member.slowDisk = false;
    if (member.pendingWrite !== null) cluster.completeWrite(name);
  }
  cluster.pump();
}

/** Ticks all members. Each write of a stalled disk takes `writeTicks`. */
function tickWithSlowWrites(cluster: Cluster, ticks: number, writeTicks: number): void {
  const ages = new Map<object, number>();
  for (let n = 0; n < ticks; n++) {
    cluster.tickAll();
    for (const { id, pendingWrite } of cluster.members.values()) {
      if (pendingWrite === null) continue;
      ages.set(pendingWrite, (ages.get(pendingWrite) ?? 0) + 1);
      if (ages.get(pendingWrite) === writeTicks) cluster.completeWrite(id);
    }
    cluster.pump();
  }
}

function assertFirstLeaderStays(cluster: Cluster): void {
  assert.equal(cluster.member('m1').role, 'leader');
  for (const member of cluster.members.values()) assert.equal(member.term, 1);
}

describe('a leader whose disk hangs', () => {
  for (const [size, alsoStalled] of [
    [3, []],
    [5, []],
    [5, ['m2']],
  ] as const) {
    it(`hands over within two election timeouts if ${size - 1 - alsoStalled.length} of ${size} disks work`, () => {
      const cluster = ledCluster(size);
      stall(cluster, 'm1', ...alsoStalled);
      cluster.propose('m1', 'x');
      cluster.tickAll(2 * electionTicks);
      assert.equal(cluster.node('m1').lastStepDown?.cause, 'slow-disk');
      assert.equal(cluster.leader.term, 2);
      cluster.propose(cluster.leader.id, 'y');
      assert.deepEqual(cluster.leader.texts, ['x', 'y']);
    });
  }

  for (const [size, stalled] of [
    [1, ['m1']],
    [2, ['m1']],
    [3, ['m1', 'm2']],
    [3, ['m1', 'm2', 'm3']],
    [5, ['m1', 'm2', 'm3']],
  ] as const) {
    it(`stays if ${stalled.length} of ${size} disks stall for many election timeouts`, () => {
      const cluster = ledCluster(size);
      stall(cluster, ...stalled);
      cluster.propose('m1', 'x');
      cluster.tickAll(20 * electionTicks);
      recover(cluster, ...stalled);
      assertFirstLeaderStays(cluster);
      assert.deepEqual(cluster.leader.texts, ['x']);
    });
  }

  it('stays if the others synced its last entry just before their disks stalled too', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1');
    cluster.propose('m1', 'x');
    stall(cluster, 'm2', 'm3');
    cluster.tickAll(5 * electionTicks);
    assertFirstLeaderStays(cluster);
  });

  it('stays if the other disks recover less than an election timeout before its own', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1', 'm2', 'm3');
    cluster.propose('m1', 'x');
    cluster.tickAll(5 * electionTicks);
    recover(cluster, 'm2', 'm3');
    cluster.tickAll(electionTicks - 1);
    recover(cluster, 'm1');
    cluster.tickAll(5 * electionTicks);
    assertFirstLeaderStays(cluster);
  });

  it('hands over if only the other disks recover', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1', 'm2', 'm3');
    cluster.propose('m1', 'x');
    cluster.tickAll(5 * electionTicks);
    recover(cluster, 'm2', 'm3');
    cluster.tickAll(electionTicks + 1);
    assert.equal(cluster.leader.term, 2);
  });

  it('stays if a member that a successor would need has fallen silent meanwhile', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1');
    cluster.propose('m1', 'x');
    cluster.tickAll(electionTicks / 2 + 1);
    cluster.isolate('m3');
    cluster.tickAll(5 * electionTicks);
    assertFirstLeaderStays(cluster);
  });
});

describe('disks that are always slow', () => {
  it('do not make an idle leader append entries for ever', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1', 'm2', 'm3');
    cluster.propose('m1', 'x');
    tickWithSlowWrites(cluster, 30 * electionTicks, 2 * electionTicks);
    assertFirstLeaderStays(cluster);
    assert.deepEqual(cluster.leader.entries, ['1:noop', '1:x', '1:noop']);
  });

  for (const timeouts of [1.5, 3]) {
    it(`elect a leader although each write takes ${timeouts} election timeouts`, () => {
      for (let seed = 1; seed <= 20; seed++) {
        const cluster = ledCluster(3, { seed });
        stall(cluster, 'm1', 'm2', 'm3');
        cluster.isolate('m1');
        tickWithSlowWrites(cluster, 60 * electionTicks, timeouts * electionTicks);
        assert.ok(cluster.leader.node.view.commit > 1, `seed ${seed}`);
      }
    });
  }
});

describe('a follower whose disk hangs', () => {
  it('does not campaign before the disk answers', () => {
    const solo = new Solo({ term: 1 });
    solo.slowDisk = true;
    solo.append('m2', { entries: entriesOf([1]) });
    solo.tick(3 * electionTicks);
    assert.equal(solo.view.role, 'follower');
  });

  it('answers heartbeats, so its leader keeps a quorum', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm2', 'm3');
    cluster.propose('m1', 'x');
    cluster.tickAll(20 * electionTicks);
    assertFirstLeaderStays(cluster);
  });
});

describe('an election during which all disks stall', () => {
  it('is won in the same term once they recover', () => {
    const cluster = ledCluster(3);
    stall(cluster, 'm1', 'm2', 'm3');
    cluster.timeoutNow('m2');
    cluster.tickAll(5 * electionTicks);
    recover(cluster, 'm2');
    cluster.tickAll(electionTicks / 2);
    recover(cluster, 'm1', 'm3');
    assert.deepEqual([cluster.leader.id, cluster.leader.term], ['m2', 2]);
  });
});
