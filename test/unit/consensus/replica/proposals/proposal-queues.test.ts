import assert from 'node:assert/strict';
import {
  SeededRandom,
  below,
  chance,
  nodeId,
  type MemberId,
} from '../../../../../lib/base/primitives/index.js';
import { VirtualTime } from '../../../../support/virtual-time.js';
import { Gathering } from '../../../../../lib/consensus/replica/proposals/gathering.js';
import { ProposalIntake } from '../../../../../lib/consensus/replica/proposals/intake.js';
import type {
  Invitation,
  ProposalReply,
} from '../../../../../lib/consensus/replica/proposals/proposal-frames.js';
import { ProposalQueue } from '../../../../../lib/consensus/replica/proposals/proposal-queue.js';
import {
  REPLICA_LIMITS,
  type ProposalOutcome,
  type ProposalOrder,
} from '../../../../../lib/consensus/replica/index.js';
import { DEFAULT_LIMITS, StateMachine, encodeCommand } from '../../../../../lib/consensus/state/index.js';

const ORIGIN = nodeId('m1' as MemberId, '0000000000000001');

type Sent = { readonly invitation: Invitation; readonly bytes: Uint8Array };

/** One origin and one leader with a stream each way; the log commits at once. */
class Pair {
  readonly stateMachine = new StateMachine(DEFAULT_LIMITS);
  readonly proposalQueue: ProposalQueue;
  readonly intake: ProposalIntake;
  readonly outcomes: (ProposalOutcome | null)[] = [];
  toLeader: Sent[] = [];
  toOrigin: ProposalReply[] = [];
  pushingBack = false;
  accepting = true;
  /** The leader's stream is full, so whatever it sends is lost. */
  mute = false;
  nowMs = 0;
  term = 1;
  private index = 0;

  constructor(window: number) {
    const limits = { ...REPLICA_LIMITS, proposalWindow: window, subBatchCommands: 2, entryBytes: 200 };
    this.proposalQueue = new ProposalQueue({
      node: ORIGIN,
      boot: 1,
      limits,
      nowMs: () => this.nowMs,
      trouble: () => 'none',
      send: (invitation, bytes) => {
        this.toLeader.push({ invitation: { term: invitation.term, epoch: invitation.epoch }, bytes });
        return true;
      },
    });
    this.intake = new ProposalIntake({
      stateMachine: () => this.stateMachine,
      propose: (datas) => {
        if (!this.accepting) return { ok: false, reason: 'transferring' };
        for (const data of datas) this.apply(data);
        return { ok: true, index: this.index, term: this.term };
      },
      appended: () => {},
      appendedForAll: () => {},
      accepting: () => this.accepting,
      answer: (_queue, reply) => {
        if (this.mute) return false;
        this.toOrigin.push(reply);
        return true;
      },
      stampMs: () => 0,
      isMember: () => true,
      isLogCommitted: () => true,
      gathering: new Gathering(
        new VirtualTime(),
        () => 0,
        () => {},
      ),
      pushBack: () => (this.pushingBack ? 'OVERLOADED' : null),
      entryBytes: limits.entryBytes,
    });
    this.intake.open(this.term, [ORIGIN]);
  }

  propose(order?: ProposalOrder, wanted?: () => boolean): number {
    const number = this.outcomes.push(null) - 1;
    const command = encodeCommand({ kind: 'tree-create', path: `/${number}`, data: new Uint8Array(0) });
    const ended = (outcome: ProposalOutcome): void => {
      assert.equal(this.outcomes[number], null, `proposal ${number} ended twice`);
      this.outcomes[number] = outcome;
    };
    assert(
      this.proposalQueue.add(
        command,
        ended,
        number % 3 === 0 ? 'within-apply' : 'after-entry',
        order,
        wanted,
      ),
    );
    return number;
  }

  /** The leader reads what arrived first. */
  leaderReads(): void {
    const sent = this.toLeader.shift();
    if (sent !== undefined) this.intake.take(ORIGIN, sent.invitation, sent.bytes);
  }

  originReads(): void {
    const reply = this.toOrigin.shift();
    if (reply === undefined || reply.term !== this.term) return;
    if (reply.kind === 'open') this.proposalQueue.invited(reply);
    else this.proposalQueue.refused(reply);
  }

  ask(): void {
    if (this.proposalQueue.waitsForInvitation) this.intake.invite(ORIGIN);
  }

  settle(): void {
    this.pushingBack = false;
    this.accepting = true;
    this.mute = false;
    for (let round = 0; round < 200; round++) {
      this.ask();
      this.proposalQueue.flush();
      while (this.toLeader.length > 0) this.leaderReads();
      this.intake.flush();
      while (this.toOrigin.length > 0) this.originReads();
    }
  }

  check(): void {
    let applied = 0;
    for (const [number, outcome] of this.outcomes.entries()) {
      const exists = this.stateMachine.tree.exists(`/${number}`) !== null;
      assert(outcome !== null, `proposal ${number} never ended`);
      assert.equal(
        exists,
        outcome.kind === 'applied',
        `proposal ${number}: ${outcome.kind}, in the log: ${exists}`,
      );
      if (outcome.kind === 'applied')
        assert(outcome.result.ok, `proposal ${number} got the result of another`);
      if (exists) applied++;
    }
    assert.equal(this.stateMachine.revision, applied, 'something ran twice');
  }

  private apply(data: Uint8Array): void {
    const { batches } = this.stateMachine.apply(++this.index, this.term, data, {
      event: () => {},
      result: ({ number }, position, result) =>
        this.proposalQueue.commandApplied(number, position, result, this.term),
    });
    for (const { number, results, skipped } of batches) {
      assert(!skipped, `sub-batch ${number} was appended out of order`);
      this.proposalQueue.applied(number, results, this.term);
    }
  }
}

describe('replica: proposal queues', () => {
  it('never appends what was refused, though it was sent again before the refusal arrived', () => {
    const pair = new Pair(4);
    pair.originReads();
    const number = pair.propose();
    pair.proposalQueue.flush();
    pair.pushingBack = true;
    pair.leaderReads();
    // The stream to the leader is a new one: what the origin knows nothing of may be lost.
    pair.proposalQueue.resend();
    pair.proposalQueue.flush();
    pair.pushingBack = false;
    pair.leaderReads();
    pair.intake.flush();
    pair.originReads();
    assert.equal(pair.outcomes[number]?.kind, 'refused');
    pair.propose();
    pair.settle();
    pair.check();
  });

  it('answers within apply every command of an entry that holds several sub-batches of one queue', () => {
    const pair = new Pair(4);
    pair.originReads();
    // Two commands make a sub-batch here.
    for (let i = 0; i < 6; i++) pair.propose();
    pair.proposalQueue.flush();
    for (let i = 0; i < 3; i++) pair.leaderReads();
    assert.equal(pair.stateMachine.revision, 0);
    pair.intake.flush();
    assert.deepEqual(
      pair.outcomes.map((outcome) => outcome?.kind),
      Array.from({ length: 6 }, () => 'applied'),
    );
    pair.check();
  });

  it('gives a command back as refused when the leader cannot take it, and uses its number again', () => {
    const pair = new Pair(4);
    pair.pushingBack = true;
    pair.originReads();
    pair.propose();
    pair.proposalQueue.flush();
    pair.leaderReads();
    pair.originReads();
    assert.deepEqual(
      pair.outcomes.map((outcome) => outcome?.kind),
      ['refused'],
    );
    pair.pushingBack = false;
    pair.propose();
    pair.settle();
    pair.check();
    assert.deepEqual(pair.stateMachine.proposerPosition(ORIGIN), { boot: 1, number: 1 });
  });

  it('keeps commands during a leadership transfer, and sends them again when the transfer fails', () => {
    const pair = new Pair(4);
    pair.originReads();
    pair.accepting = false;
    const number = pair.propose();
    pair.proposalQueue.flush();
    pair.leaderReads();
    pair.intake.flush();
    pair.originReads();
    assert.equal(pair.outcomes.filter(Boolean).length, 0);
    pair.settle();
    pair.check();
    assert.equal(pair.outcomes[number]?.kind, 'applied');
  });

  it('has the leader drop what was sent to it in an earlier term', () => {
    const pair = new Pair(4);
    pair.originReads();
    pair.propose();
    pair.proposalQueue.flush();
    pair.term = 3;
    pair.intake.open(3, [ORIGIN]);
    pair.leaderReads();
    pair.intake.flush();
    assert.equal(pair.stateMachine.revision, 0);
    pair.proposalQueue.hold();
    pair.settle();
    pair.check();
  });

  it('ends a command at its own deadline, whatever it travels with', () => {
    const pair = new Pair(4);
    pair.propose();
    pair.nowMs = 6000;
    pair.propose();
    pair.originReads();
    pair.proposalQueue.flush();
    pair.nowMs = REPLICA_LIMITS.proposalDeadlineMs;
    pair.proposalQueue.expire();
    assert.deepEqual(
      pair.outcomes.map((outcome) => outcome?.kind ?? 'waits'),
      ['unknown', 'waits'],
    );
  });

  it('refuses for certain, at the deadline, what never had a leader to go to', () => {
    const pair = new Pair(4);
    pair.propose();
    pair.nowMs = REPLICA_LIMITS.proposalDeadlineMs;
    pair.proposalQueue.expire();
    assert.equal(pair.outcomes[0]?.kind, 'refused');
  });

  describe('that resend after an interruption', () => {
    const done = ({ outcomes, stateMachine }: Pair): string[] =>
      outcomes.map(
        (outcome, n) => `${outcome?.kind}${stateMachine.tree.exists(`/${n}`) === null ? '' : ', there'}`,
      );

    /** All that was proposed leaves, and is lost. */
    function sendInVain(pair: Pair): void {
      pair.originReads();
      pair.proposalQueue.flush();
      pair.toLeader = [];
    }

    for (const how of ['a new stream', 'another term'] as const) {
      it(`omit a command that is no longer wanted, and give the others of its sub-batch their own results: ${how}`, () => {
        const pair = new Pair(4);
        pair.propose(undefined, () => false);
        pair.propose(undefined, () => true);
        pair.settle();
        let wanted = true;
        pair.propose(undefined, () => wanted);
        pair.propose();
        sendInVain(pair);
        wanted = false;
        if (how === 'a new stream') pair.proposalQueue.resend();
        else pair.intake.open(++pair.term, [ORIGIN]);
        pair.settle();
        assert.deepEqual(done(pair), ['refused', 'applied, there', 'unknown', 'applied, there']);
      });
    }

    it('omit a command past its deadline, unless it is ordered, since the next one would follow a gap', () => {
      const pair = new Pair(4);
      pair.propose();
      pair.propose({ broken: false });
      sendInVain(pair);
      pair.nowMs = REPLICA_LIMITS.proposalDeadlineMs;
      pair.proposalQueue.expire();
      pair.proposalQueue.resend();
      pair.settle();
      assert.deepEqual(done(pair), ['unknown', 'unknown, there']);
    });

    it('answer once, with an unknown outcome, for a withdrawn command whose first copy had arrived', () => {
      const pair = new Pair(4);
      let wanted = true;
      pair.propose(undefined, () => wanted);
      pair.originReads();
      pair.proposalQueue.flush();
      pair.leaderReads();
      wanted = false;
      pair.proposalQueue.resend();
      pair.settle();
      assert.deepEqual(done(pair), ['unknown, there']);
    });
  });

  describe('with ordered commands', () => {
    const kinds = (pair: Pair): (string | undefined)[] => pair.outcomes.map((outcome) => outcome?.kind);

    it('run none without its predecessors: those behind a command that passed its deadline are refused with it', () => {
      const pair = new Pair(4);
      const order = { broken: false };
      pair.propose(order);
      pair.nowMs = 6000;
      pair.propose(order);
      const other = pair.propose({ broken: false });
      pair.nowMs = REPLICA_LIMITS.proposalDeadlineMs;
      pair.proposalQueue.expire();
      assert.deepEqual(kinds(pair), ['refused', 'refused', undefined]);
      assert(order.broken);
      pair.settle();
      pair.check();
      assert.equal(pair.outcomes[other]?.kind, 'applied');
    });

    it('refuse those behind a command that the leader did not accept, even if its deadline had passed', () => {
      const pair = new Pair(1);
      const order = { broken: false };
      pair.originReads();
      pair.pushingBack = true;
      pair.propose(order);
      pair.proposalQueue.flush();
      pair.nowMs = REPLICA_LIMITS.proposalDeadlineMs;
      pair.proposalQueue.expire();
      pair.propose(order);
      pair.leaderReads();
      pair.originReads();
      assert.deepEqual(kinds(pair), ['unknown', 'refused']);
    });
  });

  for (let seed = 1; seed <= 300; seed++) {
    it(`answers truly whatever is lost, repeated or refused (seed ${seed})`, () => {
      const random = new SeededRandom(seed);
      const pair = new Pair(1 + below(random, 6));
      for (let step = 0; step < 300; step++) step1(pair, random);
      pair.settle();
      pair.check();
    });
  }
});

function step1(pair: Pair, random: SeededRandom): void {
  const dice = below(random, 100);
  if (dice < 20) pair.propose();
  else if (dice < 40) pair.proposalQueue.flush();
  else if (dice < 62) pair.leaderReads();
  else if (dice < 78) pair.originReads();
  else if (dice < 88) pair.intake.flush();
  else if (dice < 91) pair.pushingBack = chance(random, 0.4);
  else if (dice < 93) pair.accepting = chance(random, 0.7);
  else if (dice < 94) pair.mute = chance(random, 0.3);
  else if (dice < 96) pair.ask();
  else if (dice < 97) {
    // The origin's stream broke and is up again.
    pair.toLeader = [];
    pair.proposalQueue.resend();
  } else if (dice < 98) {
    // The leader's stream broke and is up again.
    pair.toOrigin = [];
    pair.intake.invite(ORIGIN);
  } else if (dice < 99) pair.proposalQueue.hold();
  else {
    // Another term of the same leader: frames of the one before may still be on their way.
    pair.term++;
    pair.proposalQueue.hold();
    pair.intake.open(pair.term, [ORIGIN]);
  }
}
