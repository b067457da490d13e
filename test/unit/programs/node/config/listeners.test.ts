import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { listenOf } from '../../../../../lib/programs/node/config/listeners.js';
import { masterSchema } from '../../../../../lib/programs/node/config/master-schema.js';

function listenersOf(text: string): unknown {
  return listenOf(masterSchema.parse({ id: 'm1', dataDir: '/data', ...(parse(text) as object) }));
}

describe("a master's listeners", () => {
  it('default to the loopback address and the well-known ports', () => {
    assert.deepEqual(listenersOf('{}'), {
      grpc: '127.0.0.1:5060',
      peer: '127.0.0.1:5070',
      zookeeper: '127.0.0.1:2181',
      zookeeperPlain: null,
      zookeeperTls: null,
      http: '127.0.0.1:5050',
    });
  });

  it('are without one for ZooKeeper clients where that is off', () => {
    assert.deepEqual(listenersOf('listen: { zookeeper: off, grpc: "10.0.0.1:1" }'), {
      grpc: '10.0.0.1:1',
      peer: '127.0.0.1:5070',
      zookeeper: null,
      zookeeperPlain: null,
      zookeeperTls: null,
      http: '127.0.0.1:5050',
    });
  });

  it('are without one for HTTP where that is off', () => {
    assert.deepEqual(listenersOf('listen: { http: off, zookeeper: "127.0.0.1:2182" }'), {
      grpc: '127.0.0.1:5060',
      peer: '127.0.0.1:5070',
      zookeeper: '127.0.0.1:2182',
      zookeeperPlain: null,
      zookeeperTls: null,
      http: null,
    });
  });
});
