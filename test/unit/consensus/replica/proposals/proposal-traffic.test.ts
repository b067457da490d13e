import assert from 'node:assert/strict';
import type { NodeId } from '../../../../../lib/base/primitives/index.js';
import { REPLICA_LIMITS } from '../../../../../lib/consensus/replica/index.js';
import {
  ProposalTraffic,
  type ProposalTrafficHost,
} from '../../../../../lib/consensus/replica/proposals/proposal-traffic.js';
import { DEFAULT_LIMITS, StateMachine } from '../../../../../lib/consensus/state/index.js';

const SELF = 'm1@00000000000000a1' as NodeId;
const FORMER = 'm2@00000000000000b1' as NodeId;
const RENEWED = 'm2@00000000000000b2' as NodeId;

/** Frames that a new leader sends while `m2` answers with `directory`. */
function framesAtElection(directory: NodeId | null): string[] {
  const sent: string[] = [];
  const configuration = { voters: [SELF, FORMER] };
  const host = {
    node: SELF,
    boot: 1,
    limits: REPLICA_LIMITS,
    raft: { status: () => ({ configuration }) },
    transport: { send: (to: string, kind: string) => sent.push(`${kind} to ${to}`) > 0 },
    answering: () => directory,
    stateMachine: () => new StateMachine(DEFAULT_LIMITS),
    view: () => ({ kind: 'leading', term: 2 }),
    schedule: () => undefined,
  } as unknown as ProposalTrafficHost;
  new ProposalTraffic(host).viewChanged({ kind: 'leading', term: 2 }, { kind: 'none', term: 2, since: 0 });
  return sent;
}

describe('replica: the proposal queues that a leader invites', () => {
  it('are those of the data directories that answer: the sequence numbers of a replaced one mean nothing', () => {
    assert.deepEqual(framesAtElection(FORMER), ['proposalReply to m2']);
    assert.deepEqual(framesAtElection(RENEWED), []);
  });
});
