import assert from 'node:assert/strict';
import type { Timers } from '../../../../../lib/base/primitives/index.js';
import { TurnScheduler } from '../../../../../lib/consensus/replica/loop/turn-scheduler.js';

/** A loop by hand: events, each with what is to follow it at once, and what comes at the end of a round. */
class Loop implements Timers {
  readonly turns: string[] = [];
  private phase: 'early' | 'late' = 'late';
  readonly rounds: TurnScheduler = new TurnScheduler(this, { monotonicMs: () => this.count }, () => {
    this.turns.push(this.phase);
    this.within?.();
  });
  within: (() => void) | null = null;
  private count = 0;
  private prompt: (() => void)[] = [];
  private end: (() => void)[] = [];

  after(): never {
    throw new Error('no timers here');
  }

  soon(callback: () => void): void {
    this.end.push(callback);
  }

  promptly(callback: () => void): void {
    this.prompt.push(callback);
  }

  round(): number {
    return this.count;
  }

  /** One round with so many events; returns the turns of it. */
  pass(events: number): string[] {
    this.count++;
    this.turns.length = 0;
    for (let n = 0; n < events; n++) {
      this.rounds.schedule();
      this.phase = 'early';
      for (const callback of this.prompt.splice(0)) callback();
      this.phase = 'late';
    }
    for (const callback of this.end.splice(0)) callback();
    return [...this.turns];
  }
}

describe('rounds of the loop', () => {
  it('a single event has its turn at once', () => {
    assert.deepEqual(new Loop().pass(1), ['early']);
  });

  it('a turn gives way while each round brings a connection, for 10 ms at most', () => {
    const loop = new Loop();
    const turnsWith = (connection: boolean): number => {
      if (connection) loop.rounds.giveWay();
      return loop.pass(5).length;
    };
    for (let n = 0; n < 5; n++) turnsWith(false);
    assert.deepEqual([true, true, false, false].map(turnsWith), [0, 0, 1, 1]);
    assert.equal(Array.from({ length: 12 }, () => turnsWith(true)).join(''), '000000000010');
  });

  it('a quiet round has nothing to do at its end', () => {
    const loop = new Loop();
    loop.soon = () => assert.fail('a call at the end of the round');
    for (let n = 0; n < 3; n++) assert.deepEqual(loop.pass(1), ['early']);
  });

  it('further events in the same round share one turn, at its end', () => {
    assert.deepEqual(new Loop().pass(5), ['early', 'late']);
  });

  it('a single busy round among quiet ones does not defer the turns of later rounds', () => {
    const loop = new Loop();
    for (let n = 0; n < 10; n++) {
      loop.pass(5);
      for (let quiet = 0; quiet < 100; quiet++) assert.deepEqual(loop.pass(1), ['early']);
    }
  });

  it('after several busy rounds, turns run at the end of their round until many rounds have been quiet', () => {
    const loop = new Loop();
    for (let n = 0; n < 10; n++) loop.pass(5);
    assert.deepEqual(loop.pass(1), ['late']);
    let quiet = 1;
    while (quiet < 1000 && loop.pass(1)[0] === 'late') quiet++;
    assert.ok(quiet > 50 && quiet < 1000, `${quiet}`);
  });

  it('a turn that another turn schedules runs at the end of the round, never at once', () => {
    const loop = new Loop();
    loop.within = () => {
      loop.within = null;
      loop.rounds.schedule();
    };
    assert.deepEqual(loop.pass(1), ['early', 'late']);
  });

  it('without `promptly` all turns are at the end', () => {
    const loop = new Loop();
    Object.defineProperty(loop, 'promptly', { value: undefined });
    assert.deepEqual(loop.pass(1), ['late']);
  });
});
