import assert from 'node:assert/strict';
import { Ticker } from '../../../../../lib/consensus/replica/loop/ticker.js';
import { VirtualTime } from '../../../../support/virtual-time.js';
import { Group } from '../group.js';

const TICK_MS = 20;
/** Spread over one sleep. */
const PHASES_MS = [0, 17, 39, 58, 81, 99];

function startTicker(): {
  time: VirtualTime;
  ticker: Ticker;
  seen: Record<'idle' | 'ticks' | 'counted', number>;
} {
  const time = new VirtualTime();
  const seen = { idle: 1000, ticks: 0, counted: 0 };
  const ticker = new Ticker(time, time, TICK_MS, {
    tick: () => void seen.ticks++,
    count: () => void seen.counted++,
    idleTicks: () => seen.idle,
  });
  ticker.start();
  time.advance(TICK_MS);
  seen.ticks = 0;
  return { time, ticker, seen };
}

async function idleGroup(phaseMs: number, size: number = 3): Promise<Group> {
  const group = await Group.serving({ size, seed: phaseMs + 1 });
  await group.pass(1000 + phaseMs);
  return group;
}

describe('the ticker', () => {
  it('wakes ten times in an idle second, and counts the other ticks', () => {
    const { time, seen } = startTicker();
    time.advance(1000);
    assert.deepEqual([seen.ticks, seen.counted], [10, 40]);
  });

  it('has counted, at each input, exactly the ticks whose time has come', () => {
    const { time, ticker, seen } = startTicker();
    for (let ms = 7; ms < 500; ms += 7) {
      time.advance(7);
      ticker.catchUp();
      assert.equal(seen.ticks + seen.counted, Math.floor(ms / TICK_MS));
    }
  });

  it('counts only the ticks of its planned sleep after a stall', () => {
    const { time, ticker, seen } = startTicker();
    time.freeze(5000);
    ticker.catchUp();
    assert.deepEqual([seen.ticks, seen.counted], [0, 4]);
  });

  it('gives the next tick on time when an input ends the sleep', () => {
    const { time, ticker, seen } = startTicker();
    time.advance(45);
    ticker.catchUp();
    seen.idle = 0;
    ticker.review();
    time.advance(14);
    assert.equal(seen.ticks, 0);
    time.advance(1);
    assert.deepEqual([seen.ticks, seen.counted], [1, 2]);
  });
});

describe('replica: an idle group', () => {
  it('sets a timer for each heartbeat interval, not for each tick', async () => {
    const group = await idleGroup(0);
    const timers = group.alive.map((one) => one.timers);
    const before = timers.map(({ fired }) => fired);
    await group.pass(1000);
    // Ten of them are the transport's.
    for (const [n, { fired }] of timers.entries())
      assert(fired - before[n]! <= 25, `${fired - before[n]!} timers`);
  });

  it('takes over within three ticks when the process of the leader is gone', async () => {
    for (const phaseMs of PHASES_MS) {
      const group = await idleGroup(phaseMs);
      group.leader!.crash();
      await group.untilLeader(3 * TICK_MS);
    }
  });

  it('replaces a frozen leader within the election timeout', async () => {
    for (const phaseMs of PHASES_MS) {
      const group = await idleGroup(phaseMs);
      const old = group.leader!;
      const followers = group.followers;
      old.freeze();
      await group.pass(290);
      assert(followers.every(({ leads }) => !leads));
      await group.until('another leader', () => followers.some(({ leads }) => leads), 530);
    }
  });

  it('has a leader that doubts its leadership after any stall of half an election timeout', async () => {
    for (const phaseMs of PHASES_MS) {
      const group = await idleGroup(phaseMs);
      const leader = group.leader!;
      leader.freeze();
      await group.pass(201);
      leader.thaw();
      await group.pass(1);
      assert.equal(leader.member.status().interruptions.doubts, 1);
    }
  });

  it('does not report its sleep as part of a stall', async () => {
    for (const phaseMs of PHASES_MS) {
      const group = await idleGroup(phaseMs, 1);
      const leader = group.leader!;
      leader.freeze();
      await group.pass(170);
      leader.thaw();
      await group.pass(1);
      assert.equal(leader.member.status().interruptions.loopGaps, 0);
    }
  });

  it('elects nobody while the lease of a crashed leader lasts', async () => {
    const leaseMs = 300;
    for (const phaseMs of PHASES_MS) {
      const group = await Group.serving();
      const leader = group.leader!;
      assert.ok(leader.member.setLease(leaseMs).ok);
      await group.pass(1000 + phaseMs);
      // A follower's read makes the leader send heartbeats now.
      const read = group.read(group.followers[0]!.id, '/');
      await group.until('the read', () => read.end !== null);
      leader.crash();
      await group.pass(leaseMs - 5);
      assert.equal(group.leader, null);
      await group.untilLeader(200);
    }
  });
});
