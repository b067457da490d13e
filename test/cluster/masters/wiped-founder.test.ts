// Tags: slow
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import path from 'node:path';
import { LoopbackCluster, freeListeners } from '../../support/loopback-cluster.js';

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

describe('the only master of a cluster', function () {
  this.timeout(180_000);
  let cluster: LoopbackCluster;
  before(() => (cluster = new LoopbackCluster()));
  after(() => cluster.stop('SIGINT'));

  it('costs no task and no volume if it loses its data directory, and gets its agent back after a restore', async () => {
    const listen = await freeListeners();
    cluster.env['TEPUI_MASTERS'] = listen.grpc;
    const operator = cluster.connect({ addresses: [listen.grpc] });
    const cli = async (...args: string[]): Promise<void> => {
      const { code, stderr } = await cluster.runCli(args);
      assert.equal(code, 0, stderr);
    };
    const [snapshot, starts, crash] = ['snapshot', 'starts', 'crash'].map((name) =>
      path.join(cluster.dir, name),
    );
    const hasStarted = (dots: string) =>
      cluster.waitFor(
        `${dots.length} starts`,
        async () => existsSync(starts!) && readFileSync(starts!, 'utf8') === dots,
      );
    const readyInstance = () =>
      cluster.waitFor('db is ready', async () =>
        (await operator.services.get('db').catch(() => undefined))?.instances.find(({ ready }) => ready),
      );
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer } });
    cluster.launch('agent', {
      id: 'a1',
      masters: [listen.grpc],
      listen: { http: '127.0.0.1:0' },
      resources: { cpus: 1, mem: 512, disk: 512 },
    });
    await cluster.waitFor(
      'a leader',
      async () => typeof (await operator.status().catch(() => undefined))?.leader === 'string',
    );
    const command = `printf . >> data/starts; cp data/starts ${starts}; until rm ${crash}; do sleep 0.1; done 2>/dev/null; exit 1`;
    await operator.services.apply([
      {
        name: 'db',
        command,
        user: userInfo().username,
        stateful: true,
        volumes: [{ path: 'data', size: 10 }],
      },
    ]);
    const { id } = await readyInstance();
    await cli('snapshot', 'save', snapshot!);
    await cluster.end('m1');
    rmSync(cluster.dataDir('m1'), { recursive: true });
    cluster.start('master', 'm1');
    await cluster.waitFor('the agent meets the empty cluster', async () =>
      cluster.logs().includes('FOREIGN_CLUSTER'),
    );
    writeFileSync(crash!, '');
    await hasStarted('..');
    await cluster.end('m1');
    await cli(
      'snapshot',
      'restore',
      snapshot!,
      '--id',
      'm1',
      '--dir',
      cluster.dataDir('m1'),
      '--replace',
      '--force-cluster',
    );
    cluster.start('master', 'm1');
    await cluster.waitFor(
      'the agent reports the restart',
      async () => (await readyInstance()).restarts === 1,
    );
    assert.equal((await readyInstance()).id, id);
  });
});
