import assert from 'node:assert/strict';
import type { SessionId } from '../../../../../lib/base/primitives/index.js';
import { CoordinationDeadlines } from '../../../../../lib/cluster/master/liveness/coordination-deadlines.js';
import type { CoordinationView } from '../../../../../lib/consensus/state/index.js';

const S = '00000000000000a1' as SessionId;
const TIMEOUT_MS = 6_000;
const SLOT_MS = 50;
const PACE = { sweepMs: SLOT_MS, sessionsPerSweep: 100, ephemeralsInFlight: 1 };

describe('The deadline of a coordination session whose expiry came to nothing', () => {
  let deadlines: CoordinationDeadlines;

  beforeEach(() => {
    const session = { timeoutMs: TIMEOUT_MS, attachment: 1 };
    const view = { get: () => session, ephemeralWeightOf: () => 0 } as unknown as CoordinationView;
    deadlines = new CoordinationDeadlines(PACE, () => view);
    deadlines.restartTimeout(S, 0);
    assert.equal(deadlines.expired(TIMEOUT_MS, []).length, 1);
  });

  it('expires again at the time set for the retry', () => {
    deadlines.retry(S, TIMEOUT_MS + 500);
    assert.equal(deadlines.expired(TIMEOUT_MS + 400, []).length, 0);
    assert.equal(deadlines.expired(TIMEOUT_MS + 500, []).length, 1);
  });

  it('is a whole timeout away if its client was heard of or came back before that was known', () => {
    deadlines.restartTimeout(S, TIMEOUT_MS + 100);
    deadlines.retry(S, TIMEOUT_MS + 500);
    assert.equal(deadlines.expired(2 * TIMEOUT_MS, []).length, 0);
    assert.equal(deadlines.expired(2 * TIMEOUT_MS + 100, []).length, 1);
  });
});

describe('Coordination sessions that are over together', () => {
  it('are looked at once each, however many sweeps they take, and live on when heard of before their turn', () => {
    let looks = 0;
    const view = {
      get: () => (looks++, { timeoutMs: TIMEOUT_MS, attachment: 1 }),
      ephemeralWeightOf: () => 0,
    } as unknown as CoordinationView;
    const deadlines = new CoordinationDeadlines(PACE, () => view);
    for (let n = 0; n < 1000; n++) deadlines.restartTimeout(String(n) as SessionId, 0);
    let over = deadlines.expired(TIMEOUT_MS, []).length;
    deadlines.restartTimeout('999' as SessionId, TIMEOUT_MS);
    for (let sweep = 1; sweep <= 12; sweep++)
      over += deadlines.expired(TIMEOUT_MS + sweep * SLOT_MS, []).length;
    assert.deepEqual([over, looks], [999, 2000]);
  });
});
