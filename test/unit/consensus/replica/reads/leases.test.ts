import assert from 'node:assert/strict';
import type { MemberId } from '../../../../../lib/base/primitives/index.js';
import { LEASE_CLOCK_BOUND, LeaseClock } from '../../../../../lib/consensus/replica/reads/lease-clock.js';
import { Group } from '../group.js';

const LEASE_MS = 300;

/** A group whose leader holds a lease. */
async function leased(leaseMs: number = LEASE_MS): Promise<Group> {
  const group = await Group.serving();
  assert.ok(group.leader!.member.setLease(leaseMs).ok);
  await group.until('a lease', () => group.leader?.member.status().lease.held === true);
  return group;
}

/** Reads `path` at `id` and lets no time go by in which anybody could be asked. */
async function readAlone(group: Group, id: string, path: string): Promise<string | null> {
  group.isolate(id);
  const read = group.read(id, path);
  await group.pass(2);
  group.rejoin(id);
  return read.end;
}

describe('the clock of leases', () => {
  it('a lease counts from the tick at which it was requested, less the bound on clock drift', () => {
    const clock = new LeaseClock();
    for (const nowMs of [1000, 1020, 1040]) clock.ticked(nowMs);
    const endMs = 1020 + 100 * (1 - LEASE_CLOCK_BOUND);
    assert.equal(clock.holds(1, 100, endMs - 0.001), true);
    assert.equal(clock.holds(1, 100, endMs), false);
  });

  it('a lease from before the first tick, or from too many ticks ago, does not hold', () => {
    const clock = new LeaseClock();
    assert.equal(clock.holds(0, 1e9, 0), false);
    for (let n = 0; n < 600; n++) clock.ticked(n);
    assert.equal(clock.holds(511, 1e9, 600), true);
    assert.equal(clock.holds(512, 1e9, 600), false);
  });

  it('fewer ticks fall within a duration when they come late', () => {
    const clock = new LeaseClock();
    assert.equal(clock.ticksWithin(100, 0), Infinity);
    for (const nowMs of [1000, 1020, 1040, 1060, 1160, 1260]) clock.ticked(nowMs);
    assert.equal(clock.ticksWithin(100, 1260), 1);
    assert.equal(clock.ticksWithin(100, 1350), 0);
    assert.equal(clock.ticksWithin(100, 1361), -1);
    assert.equal(clock.ticksWithin(300, 1260), Infinity);
  });
});

describe('replica: reads under a lease', () => {
  it('are answered by the leader alone, and see everything acknowledged before', async () => {
    const group = await leased();
    const leader = group.leader!;
    for (let n = 0; n < 10; n++) {
      const { path } = await group.create(group.followers[0]!.id);
      await group.until('a lease', () => leader.member.status().lease.held);
      assert.equal(await readAlone(group, leader.id, path), 'seen');
    }
    assert.equal(leader.member.status().lease.reads, 10);
  });

  it('without the option the leader asks a quorum', async () => {
    const group = await Group.serving();
    assert.equal(await readAlone(group, group.leader!.id, '/x'), null);
    assert.deepEqual(group.leader!.member.status().lease, { leaseMs: 0, held: false, reads: 0 });
  });

  it('stay on across a restart, and need a quorum again once leases are turned off', async () => {
    const group = await leased();
    for (const id of group.ids) await group.restart(id);
    await group.untilServing();
    const leader = group.leader!;
    assert.equal(leader.member.status().lease.leaseMs, LEASE_MS);
    assert.ok(leader.member.setLease(0).ok);
    await group.pass(50);
    assert.equal(await readAlone(group, leader.id, '/x'), null);
  });

  it('follow the leader’s configuration, which it writes to the log for all members', async () => {
    const group = new Group();
    group.leaseMs = 250;
    await group.startAll();
    await group.untilServing();
    await group.until('a lease', () => group.leader?.member.status().lease.held === true);
    await group.untilLevel();
    for (const { member } of group.alive) assert.equal(member.status().lease.leaseMs, 250);

    // Another leader, configured otherwise, changes it for all; one that is not told keeps it.
    const [next, last] = group.followers;
    group.leaseMs = 0;
    await group.restart(next!.id);
    group.leaseMs = null;
    await group.restart(last!.id);
    await group.untilServing();
    const lead = async (to: MemberId): Promise<void> => {
      group.leader!.member.transferLeadership(to, () => {});
      await group.until(`${to} leads`, () => group.leader?.id === to);
      await group.pass(1500);
    };
    await lead(last!.id);
    assert.equal(group.leader!.member.status().lease.leaseMs, 250);
    await lead(next!.id);
    assert.equal(group.leader!.member.status().lease.leaseMs, 0);
  });

  it('of a follower still go to the leader', async () => {
    const group = await leased();
    const { path } = await group.create(group.leader!.id);
    assert.equal(await group.sees(group.followers[0]!.id, path), true);
  });

  it('a leader that is cut off answers alone until its lease is over, and then no more', async () => {
    const group = await leased();
    const old = group.leader!;
    group.isolate(old.id);
    const sinceMs = group.time.monotonicMs();
    let lastMs = sinceMs;
    for (;;) {
      const read = group.read(old.id, '/x');
      await group.pass(1);
      if (read.end === null) break;
      lastMs = group.time.monotonicMs();
    }
    assert(lastMs - sinceMs <= LEASE_MS * (1 - LEASE_CLOCK_BOUND), `${lastMs - sinceMs} ms`);
    assert(group.leader === old, 'nobody else was elected meanwhile');
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
  });

  it('a leader that stalled past its lease answers no read with stale data', async () => {
    const group = await leased();
    const old = group.leader!;
    old.freeze();
    group.isolate(old.id);
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
    await group.create(group.leader!.id, '/new');
    old.thaw();
    const read = group.read(old.id, '/new');
    await group.pass(10);
    assert.equal(read.end, null);
    group.healAll();
    await group.until('the read ends', () => read.end !== null);
    assert.equal(read.end, 'seen');
  });

  it('a pause of half an election timeout voids a lease that by the clock would still hold', async () => {
    const group = await leased(1000);
    const leader = group.leader!;
    leader.freeze();
    await group.pass(250);
    leader.thaw();
    group.isolate(leader.id);
    await group.pass(30);
    const read = group.read(leader.id, '/x');
    await group.pass(10);
    assert.equal(read.end, null);
    assert.equal(leader.member.status().lease.held, false);
    group.healAll();
    await group.until('the read ends', () => read.end !== null);
    await group.until('a lease again', () => leader.member.status().lease.held);
  });

  it('verifying leadership asks a quorum even under a lease', async () => {
    const group = await leased();
    const leader = group.leader!;
    const confirmed: boolean[] = [];
    group.isolate(leader.id);
    leader.member.verifyLeadership((yes) => confirmed.push(yes));
    await group.pass(20);
    assert.deepEqual(confirmed, []);
    group.healAll();
    await group.until('an answer', () => confirmed.length > 0);
    assert.deepEqual(confirmed, [true]);
  });

  it('a transfer ends the lease of the old leader before the new one can answer', async () => {
    const group = await leased();
    const old = group.leader!;
    const [to] = group.followers;
    old.member.transferLeadership(to!.id, () => {});
    assert.equal(old.member.status().lease.held, false);
    await group.until('it leads', () => group.leader === to);
    await group.until('a lease', () => to!.member.status().lease.held);
  });

  it('the process of the leader is replaced once its lease is over, well before an election timeout', async () => {
    const group = await leased(100);
    const old = group.leader!;
    old.crash();
    const sinceMs = group.time.monotonicMs();
    await group.untilLeader(1000);
    const tookMs = group.time.monotonicMs() - sinceMs;
    assert(tookMs < 300, `${tookMs} ms`);
  });
});

describe('replica: clocks beyond the bound of leases', () => {
  it('NOT PROMISED: a leader whose clock stops while the others go on may answer with stale data', async () => {
    const group = await leased();
    const old = group.leader!;
    // The leader's host is frozen, and resumes with the clock it had, so the leader cannot notice the pause.
    old.freezeWithClock();
    group.isolate(old.id);
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
    await group.create(group.leader!.id, '/new');
    old.thaw();
    const read = group.read(old.id, '/new');
    await group.pass(1);
    assert.equal(read.end, 'absent', 'this is what the bound is for; if it changed, say so in the documents');
  });
});
