// Tags: slow
import assert from 'node:assert/strict';
import { Cluster } from '../../../chaos/cluster/cluster.js';
import { DropCall } from '../../../chaos/faults/drop-call.js';
import { Framework } from '../../../lib/client/index.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe("a fault of a replica's proxies", function () {
  this.timeout(120_000);

  it('fails if the framework is connected to a master directly', async () => {
    const directory = tempDirectory();
    const cluster = await Cluster.create(directory.path, {
      masters: 1,
      agents: 0,
      replicas: 1,
      smallDisks: false,
    });
    const framework = new Framework({
      addresses: cluster.addresses,
      name: 'direct',
      handlers: { offers: () => {}, update: () => {} },
    });
    try {
      await cluster.start();
      await framework.start(60_000);
      await assert.rejects(
        new DropCall('reply', cluster, ['r1'], () => true).inject(),
        /this fault cannot reach it/,
      );
    } finally {
      await framework.close();
      await cluster.stop();
      directory.remove();
    }
  });
});
