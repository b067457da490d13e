import assert from 'node:assert/strict';
import {
  SeededRandom,
  utf8Decode,
  utf8Encode,
  type ClusterId,
  type MemberId,
} from '../../../../../lib/base/primitives/index.js';
import type { CallReply, MemberChange } from '../../../../../lib/consensus/replica/index.js';
import {
  ChangeRequests,
  type ChangeReply,
} from '../../../../../lib/consensus/replica/membership/requests.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

const M2 = 'm2' as MemberId;
const LOST: CallReply = { ok: false, code: 'OUTCOME_UNKNOWN', message: 'lost', unknown: true };
const GONE: CallReply = { ok: false, code: 'UNKNOWN_MEMBER', message: 'm2 is none of m1', unknown: false };
const SLOW: CallReply = { ok: false, code: 'TRANSFERRING', message: 'ask again', unknown: false };
const NOW: CallReply = { ok: true, revision: 0, body: utf8Encode('{"voters":["m1"],"learners":[]}') };

interface Asked {
  readonly kind: string;
  readonly answer: (reply: CallReply) => void;
}

function removal(wanted: MemberChange = { kind: 'remove', member: M2 }): {
  time: VirtualTime;
  asked: Asked[];
  replies: ChangeReply[];
} {
  const time = new VirtualTime();
  const asked: Asked[] = [];
  const replies: ChangeReply[] = [];
  const requests = new ChangeRequests({
    memberId: 'm1' as MemberId,
    random: new SeededRandom(1),
    timers: time,
    nowMs: () => time.monotonicMs(),
    deadlineMs: 5000,
    clusterId: () => 'c'.repeat(32) as ClusterId,
    callLeader: (_method, body, answer) => {
      const { change } = JSON.parse(utf8Decode(body)) as { change: { kind: string } };
      asked.push({ kind: change.kind, answer });
    },
  });
  requests.make(wanted, (reply) => replies.push(reply));
  return { time, asked, replies };
}

describe('replica: membership changes that are retried at successive leaders', () => {
  it('a removal whose first answer was lost is done when the next leader knows no such member', () => {
    const { time, asked, replies } = removal();
    asked[0]!.answer(LOST);
    time.advance(100);
    asked[1]!.answer(GONE);
    assert.equal(asked[2]!.kind, 'upkeep');
    asked[2]!.answer(NOW);
    assert.deepEqual(
      replies.map(({ ok }) => ok),
      [true],
    );
  });

  it('a replacement whose first answer was lost counts as done only if the old member is gone and the new one votes', () => {
    const outcomeWith = (voters: string[], learners: string[]): string => {
      const { time, asked, replies } = removal({ kind: 'replace', member: M2, by: 'm4' as MemberId });
      asked[0]!.answer(LOST);
      time.advance(100);
      asked[1]!.answer(GONE);
      asked[2]!.answer({ ok: true, revision: 0, body: utf8Encode(JSON.stringify({ voters, learners })) });
      return replies[0]!.ok ? 'done' : replies[0]!.code;
    };
    assert.equal(outcomeWith(['m1', 'm4'], []), 'done');
    assert.equal(outcomeWith(['m1'], ['m4']), 'OUTCOME_UNKNOWN', 'somebody else removed m2');
    assert.equal(outcomeWith(['m1', 'm2'], []), 'OUTCOME_UNKNOWN', 'the unknown member was m4');
  });

  it('a change whose outcome was reported as unknown gets no second answer, however late its last request returns', () => {
    const { time, asked, replies } = removal();
    asked[0]!.answer(LOST);
    time.advance(100);
    asked[1]!.answer(GONE);
    time.advance(1000);
    assert.equal(replies.length, 1);
    asked[2]!.answer(NOW);
    assert.equal(replies.length, 1);
    assert.ok(replies[0]?.ok === false && replies[0].unknown);
  });

  it('such a change is not retried either: the members may have been changed in another way since', () => {
    const { time, asked } = removal();
    asked[0]!.answer(LOST);
    for (let i = 1; i <= 9; i++) {
      time.advance(100);
      asked[i]!.answer(SLOW);
    }
    time.advance(5000);
    assert.equal(asked.length, 10);
  });
});
