import assert from 'node:assert/strict';
import { nodeId, type MemberId, type NodeId } from '../../../../../lib/base/primitives/index.js';
import { simpleConfiguration, type Configuration } from '../../../../../lib/consensus/raft/index.js';
import { Candidacy } from '../../../../../lib/consensus/replica/startup/candidacy.js';
import type { LogHealth, LogPosition, RaftLog } from '../../../../../lib/consensus/storage/index.js';
import type { PeerLogStatus } from '../../../../../lib/consensus/transport/types.js';
import { quiet } from '../../../../support/quiet.js';

const [N1, N2, N3, N4, N5] = ['m1', 'm2', 'm3', 'm4', 'm5'].map((id) =>
  nodeId(id as MemberId, '0000000000000001'),
) as [NodeId, NodeId, NodeId, NodeId, NodeId];

function holding(
  last: LogPosition,
  voters: readonly NodeId[],
  outgoing: readonly NodeId[] = [],
): PeerLogStatus {
  return { ...last, damaged: false, voters, outgoing };
}

class Case {
  last: LogPosition = { term: 1, index: 10 };
  commit = 0;
  asked = 0;
  recoveries = 0;
  readonly marked: LogPosition[] = [];
  readonly forgotten: string[] = [];
  nowMs = 0;
  readonly candidacy: Candidacy;

  constructor(health: LogHealth = { kind: 'intact' }, configuration?: Configuration) {
    const log = {
      health,
      hardState: { term: 2, vote: null },
      lastIndex: () => this.last.index,
      termAt: () => this.last.term,
      markRecovering: (promised: LogPosition) => {
        this.marked.push(promised);
        return Promise.resolve();
      },
      markRecovered: () => {
        this.recoveries++;
        return Promise.resolve();
      },
    } as unknown as RaftLog;
    this.candidacy = new Candidacy(
      {
        node: N1,
        log,
        logger: quiet,
        retryMs: 100,
        nowMs: () => this.nowMs,
        askIndex: () => ++this.asked,
        commit: () => this.commit,
        changed: () => {},
        oldCopyDetected: (message) => this.forgotten.push(message),
        fatal: (error) => assert.fail(String(error)),
      },
      configuration ?? simpleConfiguration([N1, N2, N3]),
    );
    this.candidacy.evaluate();
  }
}

const DAMAGED: LogHealth = {
  kind: 'log-damaged',
  found: { term: 1, index: 10 },
  promised: { term: 1, index: 20 },
  detail: 'entry 11 is missing',
};

describe('replica: the candidacy of a restarted member', () => {
  it('waits for a majority, itself included', () => {
    const { candidacy } = new Case();
    assert(!candidacy.open);
    candidacy.heard(N2, { term: 0, index: 0 });
    assert(candidacy.open && !candidacy.recovering);
  });

  it('waits for majorities of both halves of a joint configuration', () => {
    const joint = { ...simpleConfiguration([N1, N2, N3]), outgoing: [N1, N3, N4] };
    const { candidacy } = new Case({ kind: 'intact' }, joint);
    candidacy.heard(N2, { term: 0, index: 0 });
    assert(!candidacy.open);
    candidacy.heard(N4, { term: 0, index: 0 });
    assert(candidacy.open);
  });

  it('asks the voters of a peer’s more recent log when the voters in its own log are gone', () => {
    const { candidacy } = new Case();
    candidacy.notePeerLog(holding({ term: 1, index: 11 }, [N1, N4, N5]));
    assert(!candidacy.open, 'it has yet to hear what it had acknowledged');
    candidacy.heard(N4, { term: 0, index: 0 });
    assert(candidacy.open && !candidacy.recovering);
  });

  it('asks both halves if that log has a joint configuration', () => {
    const { candidacy } = new Case();
    candidacy.notePeerLog(holding({ term: 2, index: 9 }, [N1, N4, N5], [N1, N2, N4]));
    candidacy.heard(N5, { term: 0, index: 0 });
    assert(!candidacy.open);
    candidacy.heard(N4, { term: 0, index: 0 });
    assert(candidacy.open);
  });

  for (const [what, holds] of [
    ['that ends where its own does', holding({ term: 1, index: 10 }, [N1, N4, N5])],
    ['by which it has no vote: there it would ask nobody', holding({ term: 1, index: 11 }, [N4, N5])],
    ['of an earlier release, which does not tell', holding({ term: 1, index: 11 }, [])],
  ] as const) {
    it(`ignores the voters of a log ${what}`, () => {
      const { candidacy } = new Case();
      candidacy.notePeerLog(holds);
      candidacy.heard(N4, { term: 0, index: 0 });
      assert(!candidacy.open);
      candidacy.heard(N2, { term: 0, index: 0 });
      assert(candidacy.open);
    });
  }

  it('uses the voters of the most up-to-date log that it hears of', () => {
    const { candidacy } = new Case();
    candidacy.notePeerLog(holding({ term: 2, index: 9 }, [N1, N4, N5]));
    candidacy.notePeerLog(holding({ term: 1, index: 30 }, [N1, N2, N3, N4, N5]));
    candidacy.heard(N5, { term: 0, index: 0 });
    assert(candidacy.open);
  });

  it('starts recovery when too few of the voters in its log answer and the cluster sends it messages', () => {
    const joint = { ...simpleConfiguration([N1, N2, N3]), outgoing: [N1, N3, N4] };
    const one = new Case({ kind: 'intact' }, joint);
    const { candidacy } = one;
    candidacy.heard(N2, { term: 0, index: 0 });
    candidacy.raftMessageArrived();
    assert(!candidacy.open, 'at once it only waits');
    one.nowMs = 2000;
    candidacy.raftMessageArrived();
    assert(candidacy.open && candidacy.recovering);
    candidacy.tick();
    one.commit = 30;
    one.last = { term: 1, index: 30 };
    candidacy.indexGiven(one.asked, 30);
    assert(!candidacy.recovering);
  });

  it('ends recovery when enough voters answer after all, unless they know that its log was longer', () => {
    for (const [known, recovering] of [
      [10, false],
      [11, true],
    ] as const) {
      const one = new Case();
      one.nowMs = 2000;
      one.candidacy.raftMessageArrived();
      assert(one.candidacy.recovering);
      one.candidacy.heard(N2, { term: 1, index: known });
      assert.equal(one.candidacy.recovering, recovering);
    }
  });

  it('starts recovery when a peer knows that its log was longer, even a peer that answers late', () => {
    const { candidacy, marked } = new Case();
    candidacy.heard(N2, { term: 1, index: 10 });
    assert(!candidacy.recovering);
    candidacy.heard(N3, { term: 1, index: 11 });
    assert(candidacy.recovering);
    assert.deepEqual(marked, [{ term: 1, index: 11 }], 'the next start knows it from its own folder');
  });

  it('retires this instance when a peer knows it from a later term than it remembers', () => {
    const { candidacy, forgotten } = new Case();
    candidacy.heard(N2, { term: 2, index: 10 });
    assert.deepEqual(forgotten, []);
    candidacy.heard(N3, { term: 3, index: 11 });
    assert.match(forgotten[0]!, /m3 knows that this member held entry 11 of term 3, .* no term above 2/);
  });

  it('finishes recovery only with everything that was committed when it asked', () => {
    const one = new Case(DAMAGED);
    one.candidacy.heard(N2, { term: 0, index: 0 });
    one.candidacy.tick();
    one.candidacy.indexGiven(one.asked, 30);
    one.last = { term: 1, index: 25 };
    one.commit = 25;
    one.candidacy.check();
    assert(one.candidacy.recovering, 'it lacks 26 to 30');
    one.last = { term: 1, index: 30 };
    one.candidacy.check();
    assert(one.candidacy.recovering, 'it does not know whether its 30 is the one that was committed');
    one.commit = 30;
    one.candidacy.check();
    assert(!one.candidacy.recovering);
    assert.equal(one.recoveries, 1);
  });

  it('finishes recovery only with everything that it is known to have acknowledged', () => {
    const one = new Case(DAMAGED);
    one.candidacy.heard(N2, { term: 0, index: 0 });
    one.candidacy.tick();
    one.commit = 10;
    one.candidacy.indexGiven(one.asked, 10);
    assert(one.candidacy.recovering, 'it had 20 once');
    one.last = { term: 2, index: 15 };
    one.candidacy.check();
    assert(!one.candidacy.recovering, 'what it had of term 1 above 14 was never committed');
  });

  it('asks again when the request or its answer was lost or refused, and ignores answers from before its first request', () => {
    const one = new Case(DAMAGED);
    one.candidacy.heard(N2, { term: 0, index: 0 });
    one.candidacy.tick();
    one.candidacy.tick();
    assert.equal(one.asked, 1);
    one.nowMs = 100;
    one.candidacy.tick();
    assert.equal(one.asked, 2);
    one.last = { term: 1, index: 20 };
    one.commit = 20;
    one.candidacy.indexGiven(0, 20);
    one.candidacy.indexGiven(2, -1);
    assert(one.candidacy.recovering);
    one.nowMs = 200;
    one.candidacy.tick();
    one.candidacy.indexGiven(3, 20);
    assert(!one.candidacy.recovering);
  });

  it('finishes recovery by an answer that arrives after it has asked again', () => {
    const one = new Case(DAMAGED);
    one.candidacy.heard(N2, { term: 0, index: 0 });
    for (one.nowMs = 0; one.nowMs <= 200; one.nowMs += 100) one.candidacy.tick();
    assert.equal(one.asked, 3);
    one.candidacy.indexGiven(1, 20);
    // Of a read: it would ask for more and more while others write.
    one.candidacy.indexGiven(4, 30);
    one.last = { term: 1, index: 20 };
    one.commit = 20;
    one.candidacy.check();
    assert(!one.candidacy.recovering);
  });
});
