import assert from 'node:assert/strict';
import type { MemberId } from '../../../../../lib/base/primitives/index.js';
import { PeerNotices } from '../../../../../lib/consensus/replica/peers/peer-notices.js';

const LEADER = 'm1' as MemberId;
const NOTHING = new Uint8Array(0);

describe('A member’s liveness reports', () => {
  it('carry unique times that are not in the future, also when thousands leave at once, as for clients that ping together', () => {
    let nowMs = 5_000;
    const frames: Uint8Array[] = [];
    const acknowledged: number[] = [];
    const notices = new PeerNotices({
      memberId: 'm2' as MemberId,
      leadership: () => ({ kind: 'following', term: 1, leader: LEADER }),
      heardFromQuorum: () => true,
      revision: () => 0,
      stale: () => false,
      nowMs: () => nowMs,
      soon: (callback) => callback(),
      each: (call) => call({ livenessAcknowledged: (sentAtMs) => acknowledged.push(sentAtMs) }),
      send: (_to, _kind, body) => frames.push(body) > 0,
    });
    const named: number[] = [];
    for (let n = 0; n < 5_000; n++) {
      nowMs += 0.02;
      named.push(notices.reportLiveness(NOTHING));
      assert.ok(named.at(-1)! < nowMs + 0.01, `${named.at(-1)} ms at ${nowMs} ms`);
    }
    assert.equal(new Set(named).size, named.length);
    // The leader sends back what names a report, and its revision.
    for (const frame of frames) notices.livenessAcknowledged(Uint8Array.of(...frame, 0));
    assert.deepEqual(acknowledged, named);
  });
});
