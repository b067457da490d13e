import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { jarOf } from './jar.js';
import { isWildcard, listeners } from './listeners.js';

const TEXT = 'to be or not to be\n';
const QUICK = [
  'dfs.namenode.safemode.extension=0',
  'dfs.namenode.checkpoint.check.period=5s',
  'dfs.namenode.checkpoint.txns=3',
];

describe('hadoop on a secure cluster', function () {
  let cluster: PackageCluster;
  let jar: string;
  this.bail(true);
  before(async () => (cluster = await PackageCluster.start({ agents: 2, secure: true })));
  after(() => cluster.stop());

  async function activeNodes(): Promise<number> {
    const { address } = (await cluster.instances('hadoop/resourcemanager'))[0]!;
    const response = await fetch(`http://${address}:8088/ws/v1/cluster/metrics`);
    return ((await response.json()) as { clusterMetrics: { activeNodes: number } }).clusterMetrics
      .activeNodes;
  }

  it('installs, and stores a file', async () => {
    const output = await cluster.install('hadoop', 'clients=friend', `properties=${QUICK.join(',')}`);
    assert.match(output, /^hdfs +hdfs:\/\/namenode\.hadoop:8020$/m);
    const file = path.join(cluster.dir, 'text');
    writeFileSync(file, TEXT);
    await cluster.runWithInput(file, 'hadoop', 'dfs', '-put', '-', '/text');
  });

  it('takes connections only from the clients that it names, also within its role', async () => {
    const targets = await Promise.all(
      Object.entries({ namenode: 8020, datanode: 9866, resourcemanager: 8032, nodemanager: 8041 }).map(
        async ([name, port]) => `${(await cluster.instances(`hadoop/${name}`))[0]!.address}/${port}`,
      ),
    );
    async function reachedBy(name: string, network: string): Promise<string[]> {
      const file = path.join(cluster.dir, `${name}.json`);
      writeFileSync(file, JSON.stringify({ name, network, command: 'exec sleep 3600', cpus: 0.1, mem: 32 }));
      await cluster.tepui('apply', '-f', file);
      const probe = 'for one; do (: <"/dev/tcp/$one") 2>/dev/null && echo "$one"; done; true';
      const { id } = (await cluster.instances(name))[0]!;
      const output = await cluster.tepui('exec', id, '--', 'bash', '-c', probe, 'bash', ...targets);
      await cluster.tepui('services', 'remove', name);
      return output.split('\n').filter(Boolean);
    }
    assert.deepEqual(await reachedBy('friend', 'cluster'), targets);
    assert.deepEqual(await reachedBy('neighbour', 'cluster'), []);
    assert.deepEqual(await reachedBy('on-the-host', 'host'), []);
    const isReachedBy = (uid: number) =>
      spawnSync('bash', ['-c', `: </dev/tcp/${targets[0]}`], { uid }).status === 0;
    assert.deepEqual([isReachedBy(0), isReachedBy(65_534)], [true, false]);
  });

  it('merges the edit log into a new image', async () => {
    const { id } = (await cluster.instances('hadoop/secondary'))[0]!;
    const merged = async () => (await cluster.tepui('logs', id, '--stderr')).includes('Checkpoint done');
    await eventually(merged, 120_000, 'a checkpoint', 3000);
  });

  it('brings the NameNode back with its files after the leader is killed', async () => {
    await cluster.killLeaderAndInstance('hadoop/namenode');
    await cluster.run('hadoop', 'dfsadmin', '-safemode', 'wait');
    assert.equal(await cluster.run('hadoop', 'dfs', '-cat', '/text'), TEXT);
  });

  it('brings the DataNode back with its blocks', async () => {
    await cluster.killLeaderAndInstance('hadoop/datanode');
    assert.equal(await cluster.run('hadoop', 'dfs', '-cat', '/text'), TEXT);
    assert.match(await cluster.run('hadoop', 'dfsadmin', '-report'), /^Live datanodes \(1\)/m);
  });

  it('counts words with MapReduce on YARN', async () => {
    jar = jarOf(cluster, 'WordCount', 'hadoop');
    await cluster.runWithInput(jar, 'hadoop', 'jar', 'WordCount', '/text', '/counts');
    assert.equal(
      await cluster.run('hadoop', 'dfs', '-cat', '/counts/part-r-00000'),
      'be\t2\nnot\t1\nor\t1\nto\t2\n',
    );
  });

  it('adds and removes NodeManagers', async () => {
    await cluster.tepui('upgrade', 'hadoop', '--set', 'nodeManagers=2');
    await eventually(async () => (await activeNodes()) === 2, TIMEOUT_MS, 'two nodes', 2000);
    await cluster.tepui('upgrade', 'hadoop', '--set', 'nodeManagers=0');
    await eventually(async () => (await activeNodes()) === 0, 120_000, 'no nodes', 2000);
  });

  it("keeps its files with network=host, and then listens only on the agent's address", async () => {
    const before = listeners();
    await cluster.tepui('upgrade', 'hadoop', '--set', 'network=host', '--set', 'nodeManagers=1');
    assert.match((await cluster.endpoints('hadoop'))['hdfs']!, /^hdfs:\/\/127\.0\.0\.1:\d+$/);
    await cluster.run('hadoop', 'dfsadmin', '-safemode', 'wait');
    assert.equal(await cluster.run('hadoop', 'dfs', '-cat', '/text'), TEXT);
    const seen = new Set<string>();
    const watch = setInterval(() => listeners().forEach((one) => seen.add(one)), 200);
    await cluster
      .runWithInput(jar, 'hadoop', 'jar', 'WordCount', '/text', '/again')
      .finally(() => clearInterval(watch));
    assert.deepEqual(
      [...seen].filter((one) => isWildcard(one) && !before.includes(one)),
      [],
    );
  });

  it('leaves no process or reservation when it is uninstalled', () => cluster.uninstallAll('hadoop'));
});
