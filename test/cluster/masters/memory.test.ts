// Tags: slow, ci, serial
import { readFileSync } from 'node:fs';
import { Tree } from '../../../lib/client/index.js';
import { LoopbackCluster, freeListeners } from '../../support/loopback-cluster.js';

const MIB = 2 ** 20;

describe("a master's memory", function () {
  this.timeout(300_000);
  const cluster = new LoopbackCluster();
  let tree: Tree;

  before(async () => {
    const listen = await freeListeners();
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer } });
    tree = new Tree({ addresses: [listen.grpc] });
    await tree.create('/values', '');
  });

  after(async () => {
    await tree.close();
    await cluster.stop();
  });

  function residentMib() {
    return (
      Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${cluster.pid('m1')}/status`, 'utf8'))![1]) / 1024
    );
  }

  async function inBatches(paths: string[], call: (path: string) => Promise<unknown>) {
    for (let i = 0; i < paths.length; i += 32) await Promise.all(paths.slice(i, i + 32).map(call));
  }

  for (const size of [1_000_000, 20_000]) {
    it(`shrinks after 300 MiB in values of ${size} bytes were deleted`, async () => {
      const paths = Array.from({ length: (300 * MIB) / size }, (_, i) => `/values/${i}`);
      const data = Buffer.alloc(size, 1);
      await inBatches(paths, (path) => tree.create(path, data));
      const full = residentMib();
      await inBatches(paths, (path) => tree.delete(path));
      await cluster.waitFor(`250 MiB less than ${full}`, async () => residentMib() < full - 250);
    });
  }
});
