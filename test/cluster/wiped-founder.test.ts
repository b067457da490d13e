// Tags: slow
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { LoopbackCluster, freeListeners } from '../support/loopback-cluster.js';

describe('the first master of a cluster that was configured by hand and has grown', function () {
  this.timeout(180_000);
  let cluster: LoopbackCluster;
  before(() => (cluster = new LoopbackCluster()));
  after(() => cluster.stop());

  it('founds no second cluster if it loses its data directory while the others are down, and rejoins them', async () => {
    const listen = { m1: await freeListeners(), m2: await freeListeners(), m3: await freeListeners() };
    cluster.env['TEPUI_MASTERS'] = listen.m1.grpc;
    const operator = cluster.connect({ addresses: [listen.m1.grpc] });
    const status = () => operator.status().catch(() => undefined);
    const hasVoters = (count: number) =>
      cluster.waitFor(`${count} voters`, async () => {
        const now = await status();
        return (
          typeof now?.leader === 'string' &&
          now.members.filter(({ voter, healthy }) => voter && healthy).length === count &&
          now
        );
      });
    cluster.launch('master', { id: 'm1', listen: listen.m1, members: { m1: listen.m1.peer } });
    const { clusterId } = await hasVoters(1);
    for (const id of ['m2', 'm3'] as const) {
      const { token } = JSON.parse((await cluster.runCli(['members', 'add', id, '--json'])).stdout) as {
        token: string;
      };
      cluster.launch('master', { id, listen: listen[id], join: { token, masters: [listen.m1.peer] } });
    }
    await hasVoters(3);
    for (const id of ['m1', 'm2', 'm3']) await cluster.end(id);
    rmSync(cluster.dataDir('m1'), { recursive: true });
    cluster.start('master', 'm1');
    const alone = await cluster.waitFor('m1 founds a cluster or waits for its peers', async () => {
      const now = await status();
      return now !== undefined && (now.clusterId !== null || now.trouble.includes('did not answer')) && now;
    });
    assert.equal(alone.clusterId, null);
    for (const id of ['m2', 'm3']) cluster.start('master', id);
    assert.equal((await hasVoters(3)).clusterId, clusterId);
  });
});
