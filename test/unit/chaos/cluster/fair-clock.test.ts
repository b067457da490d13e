import assert from 'node:assert/strict';
import { FairClock } from '../../../../chaos/cluster/fair-clock.js';
import { waitFor } from '../../../../chaos/cluster/wait.js';

const TICK_MS = 100;

/** Ticks by hand; each process waits as it is told. */
class StateMachine {
  readonly waited: Map<number, number> = new Map();
  readonly clock: FairClock;
  private nowMs = 0;

  constructor() {
    const ports = { nowMs: () => this.nowMs, waitedMs: (pid: number) => this.waited.get(pid) ?? null };
    this.clock = new FairClock(() => [...this.waited.keys()], ports);
    this.clock.start();
    this.clock.stop();
  }

  pass(ms: number, waits: Readonly<Record<number, number>> = {}): void {
    this.nowMs += ms;
    for (const [pid, wait] of Object.entries(waits)) {
      this.waited.set(Number(pid), (this.waited.get(Number(pid)) ?? 0) + wait);
    }
    this.clock.tick();
  }
}

describe('the clock of a busy host', () => {
  it('goes on like any other while everybody runs', () => {
    const stateMachine = new StateMachine();
    for (let i = 0; i < 5; i++) stateMachine.pass(TICK_MS, { 1: 0, 2: 0 });
    assert.equal(stateMachine.clock.nowMs(), 500);
    assert.equal(stateMachine.clock.starvedMs, 0);
  });

  it('does not count the time that the worst off of the processes waited for a processor', () => {
    const stateMachine = new StateMachine();
    stateMachine.pass(TICK_MS, { 1: 0, 2: 0 });
    stateMachine.pass(TICK_MS, { 1: 30, 2: 80 });
    assert.equal(stateMachine.clock.nowMs(), 120);
    assert.equal(stateMachine.clock.starvedMs, 80);
  });

  it('does not count the time by which this process was late', () => {
    const stateMachine = new StateMachine();
    stateMachine.pass(700, { 1: 0 });
    assert.equal(stateMachine.clock.nowMs(), TICK_MS);
    assert.equal(stateMachine.clock.starvedMs, 600);
  });

  it('never goes back, however long a new process says that it waited', () => {
    const stateMachine = new StateMachine();
    stateMachine.pass(TICK_MS, { 3: 5000 });
    assert.equal(stateMachine.clock.nowMs(), 0);
    stateMachine.pass(TICK_MS, { 3: 10 });
    assert.equal(stateMachine.clock.nowMs(), 90);
  });

  it('counts nothing for those who are gone', () => {
    const stateMachine = new StateMachine();
    stateMachine.pass(TICK_MS, { 1: 50 });
    stateMachine.waited.delete(1);
    stateMachine.pass(TICK_MS);
    assert.equal(stateMachine.clock.starvedMs, 50);
  });
});

describe('waiting for a cluster', () => {
  it('ends when the clock says so, and tells what was not counted', async () => {
    let [nowMs, starvedMs] = [0, 0];
    const clock = {
      nowMs: () => nowMs,
      get starvedMs() {
        return starvedMs;
      },
    };
    const look = () => {
      nowMs += 400;
      starvedMs += 600;
      return null;
    };
    await assert.rejects(waitFor(clock, 'a wonder', 1000, look), {
      message: 'not within 1000 ms: a wonder (not counting 1800 ms in which processes waited for a CPU)',
    });
  });

  it('ends at ten times the limit when the clock stands still', async () => {
    const clock = { nowMs: () => 0, starvedMs: 0 };
    await assert.rejects(
      waitFor(clock, 'a wonder', 3, () => null),
      /not within 3 ms: a wonder/,
    );
  });
});
