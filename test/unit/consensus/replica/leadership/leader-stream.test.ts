import assert from 'node:assert/strict';
import type { MemberId, NodeId } from '../../../../../lib/base/primitives/index.js';
import type { RaftNode } from '../../../../../lib/consensus/raft/index.js';
import {
  LeaderStream,
  type LeaderStreamHost,
} from '../../../../../lib/consensus/replica/leadership/leader-stream.js';
import type { PeerHello, Transport } from '../../../../../lib/consensus/transport/index.js';
import { quiet } from '../../../../support/quiet.js';

const LEADER = 'm1' as MemberId;

function start(directory: string, boot: number): PeerHello {
  return { memberId: LEADER, nodeId: `${LEADER}@${directory}` as NodeId, boot } as PeerHello;
}

/** A member that follows m1, and how often it took that for gone. */
function follower(): { readonly stream: LeaderStream; readonly hints: () => number } {
  let hints = 0;
  const host: LeaderStreamHost = {
    raft: { campaignHint: () => void hints++ } as unknown as RaftNode,
    transport: {} as Transport,
    logger: quiet,
    view: () => ({ kind: 'following', term: 3, leader: LEADER }),
  };
  return { stream: new LeaderStream(host), hints: () => hints };
}

describe('replica: the stream to the leader', () => {
  it('hints that the leader is gone when a later boot of its process answers', () => {
    const { stream, hints } = follower();
    stream.heard(start('a', 4));
    stream.up(start('a', 5), 4);
    assert.equal(hints(), 1);
  });

  it('gives no such hint when that boot is the one that leads', () => {
    const { stream, hints } = follower();
    stream.heard(start('a', 5));
    stream.up(start('a', 5), 4);
    assert.equal(hints(), 0);
  });

  it('counts the boots of a new data directory from the beginning', () => {
    const { stream, hints } = follower();
    stream.heard(start('a', 9));
    stream.heard(start('b', 1));
    stream.up(start('b', 2), 1);
    assert.equal(hints(), 1);
  });
});
