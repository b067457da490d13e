import assert from 'node:assert/strict';
import { transactionWorkBytes } from '../../../../lib/cluster/coordination/index.js';
import { type TransactionOp } from '../../../../lib/consensus/state/index.js';
import { Driver } from '../../consensus/state/support/driver.js';
import { Client } from '../../consensus/state/zookeeper/client.js';

describe("A gRPC client's transaction", () => {
  it('counts as costly if it deletes a subtree, or if it has the fence of one of many readers', () => {
    const driver = new Driver();
    const client = new Client(driver, 'a1');
    client.create('/lock');
    const readers = Array.from({ length: 1_000 }, () =>
      client.create('/lock/a__rlock__', 'ephemeral-sequential'),
    );
    const kibibytes = (op: TransactionOp): number =>
      transactionWorkBytes(driver.stateMachine.tree, { identities: [], owner: null, ops: [op] }) >> 10;
    assert(kibibytes({ op: 'delete-all', path: '/lock', descendants: readers, denied: '' }) >= 2_000);
    assert(kibibytes({ op: 'delete-all', path: '/lock', descendants: [], denied: readers[0]! }) >= 2_000);
    assert(kibibytes({ op: 'check-czxid', path: readers[0]!, czxid: 1, version: -1 }) >= 100);
    assert(kibibytes({ op: 'check-czxid', path: '/lock/a__lock__0000000000', czxid: 1, version: -1 }) < 10);
  });
});
