import assert from 'node:assert/strict';
import type { NodeId } from '../../../../../lib/base/primitives/index.js';
import { Boots } from '../../../../../lib/consensus/replica/startup/boots.js';
import type { RaftLog } from '../../../../../lib/consensus/storage/types.js';
import type { PeerHello } from '../../../../../lib/consensus/transport/index.js';

const NODE = 'm1@0123456789abcdef' as NodeId;

function hello(boot: number, start: string, unbound: boolean = false): PeerHello {
  return { nodeId: NODE, boot, start, unbound } as PeerHello;
}

function boots(): Boots {
  const log = { note: () => null, writeNote: () => Promise.resolve() } as unknown as RaftLog;
  return new Boots(log, (error) => assert.ifError(error));
}

describe('replica: the boots of data directories that peers remember', () => {
  it('a lower boot number, the same number from another process, or a hello without a cluster reveals an old copy', () => {
    const seen = boots();
    seen.saw(hello(3, 'a'));
    assert.match(seen.oldCopyEvidence(hello(2, 'b'))!.shown, /start number 2/);
    assert.match(seen.oldCopyEvidence(hello(3, 'b'))!.seen, /another process with start number 3/);
    assert.match(seen.oldCopyEvidence(hello(3, 'b', true))!.shown, /before the cluster was formed/);
    assert.match(seen.oldCopyEvidence(hello(4, 'b', true))!.shown, /before the cluster was formed/);
    assert.equal(seen.oldCopyEvidence(hello(4, 'b')), null);
  });

  it('a hello that a process sent before it joined the cluster may arrive after a later one', () => {
    const seen = boots();
    seen.saw(hello(1, 'a'));
    assert.equal(seen.oldCopyEvidence(hello(1, 'a', true)), null);
  });
});
