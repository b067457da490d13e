import assert from 'node:assert/strict';
import { portForPackages } from '../../../../../lib/interfaces/cli/packages/zookeeper.js';

const IMPORTED = [
  { zk: null, zkPlain: 'a:2181' },
  { zk: null, zkPlain: 'b:2181' },
];

describe('the ZooKeeper port of a package', () => {
  it('is listen.zookeeper if a master has it', () => {
    const members = [{ zk: 'a:2182', zkPlain: 'a:2181' }];
    assert.deepEqual(portForPackages(members, true, true), { servers: 'a:2182', tls: true });
  });

  it('is the plain port after an import that turned listen.zookeeper off', () => {
    const plain = { servers: 'a:2181,b:2181', tls: false };
    assert.deepEqual(portForPackages(IMPORTED, false, true), plain);
    assert.deepEqual(portForPackages(IMPORTED, true, false), plain);
  });

  it('is never the plain port if a cluster with TLS would send a token there', () => {
    assert.throws(() => portForPackages(IMPORTED, true, true), /token without TLS. Set listen.zookeeper/);
  });
});
