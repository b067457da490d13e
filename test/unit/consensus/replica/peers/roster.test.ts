import assert from 'node:assert/strict';
import type { MemberId, NodeId } from '../../../../../lib/base/primitives/index.js';
import { PeerRoster } from '../../../../../lib/consensus/replica/peers/roster.js';
import type { PeerHello } from '../../../../../lib/consensus/transport/index.js';

const M1 = 'm1' as MemberId;
const M2 = 'm2' as MemberId;
const DIRECTORY = 'm2@0000000000000002' as NodeId;
const HELLO = { memberId: M2, nodeId: DIRECTORY, boot: 1 } as PeerHello;

describe('the roster', () => {
  it('remembers a connected peer that is briefly no member, because a stream carries only one hello', () => {
    const roster = new PeerRoster([M1]);
    roster.up(HELLO);
    roster.keep(new Set([M1]));
    roster.keep(new Set([M1, M2]));
    assert.equal(roster.connectedInstance(M2), DIRECTORY);
  });

  it('forgets a peer that is neither a member nor connected', () => {
    const roster = new PeerRoster([M1]);
    roster.up(HELLO);
    roster.down(M2, { kind: 'refused' });
    roster.keep(new Set([M1]));
    assert.equal(roster.hello(M2), null);
  });
});
