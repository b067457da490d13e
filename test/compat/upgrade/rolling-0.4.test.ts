// Tags: release
import assert from 'node:assert/strict';
import { TEPUI } from '../../support/dev-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';
import { MixedCluster } from './cluster.js';
import { Load } from './load.js';
import { buildRelease04 } from './release.js';
import {
  UNCHANGED,
  applyWorkloads,
  clientFlags,
  databaseStarts,
  orchestrate,
  runningWork,
  servicesHealthy,
  startWorkloads,
} from './workloads.js';

const MASTERS = ['m1', 'm2', 'm3'];

describe('a cluster of release 0.4.0 with services, jobs and a framework', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let old: string;
  let cluster: MixedCluster;
  let load: Load;

  before(() => {
    old = buildRelease04();
  });

  beforeEach(async () => {
    directory = tempDirectory();
    cluster = await MixedCluster.in(directory.path, MASTERS.length);
    load = new Load(cluster);
    await cluster.startAndWait(MASTERS, old);
    await cluster.startAndWait(['a1'], old);
    await startWorkloads(cluster, old);
    await load.start(['a1']);
  });

  afterEach(async () => {
    await load.close();
    await cluster.stop();
    directory.remove();
  });

  for (const [first, order] of [
    ['masters go', [...MASTERS, 'a1']],
    ['agent goes', ['a1', ...MASTERS]],
  ] as const)
    it(`restarts no task in a rolling upgrade in which the ${first} first`, async () => {
      const work = await runningWork(cluster.operator);
      for (const id of order) {
        await load.during(() => cluster.restart(id, TEPUI));
        // m3 is the last master to be upgraded, so leaders of both releases take their turns.
        for (const leader of ['m1', 'm3']) await orchestrate(cluster, leader);
        for (const program of [old, TEPUI])
          assert.deepEqual(await applyWorkloads(cluster.addresses, program), UNCHANGED);
        await servicesHealthy(cluster.operator);
        assert.deepEqual(await runningWork(cluster.operator), work, `after the upgrade of ${id}`);
        // Without a successor, this command only prints a join token.
        const { code, stderr } = await tepui(['members', 'replace', 'm3', ...clientFlags(cluster.addresses)]);
        assert.deepEqual([code, stderr.includes('m3 is the last old master')], [0, id === 'm2'], stderr);
      }
      assert.equal(databaseStarts(cluster.dataDir('a1')), 1);
      await load.finish();
      await cluster.assertMastersAgree();
    });
});
