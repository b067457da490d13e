import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { PackageCluster } from './cluster.js';

const SETTINGS = ['nodes=2', 'ringDelay=5', 'role=storage'];
const KEYS = Array.from({ length: 20 }, (_, i) => i);

describe('cassandra with two nodes', () => {
  let cluster: PackageCluster;
  before(async () => (cluster = await PackageCluster.start({ agents: 1 })));
  after(() => cluster.stop());

  const cql = async (...statements: string[]) =>
    (await cluster.run('cassandra', 'cql', ...statements)).trim().split('\n');
  const keys = async () => (await cql('SELECT k FROM shop.items')).map(Number).sort((a, b) => a - b);

  /** Of both nodes, which must be up and in the ring. */
  async function hostIds(): Promise<string[]> {
    const status = await cluster.run('cassandra', 'nodetool', 'status');
    const nodes = [...status.matchAll(/^([UD][NLJM]) .* ([0-9a-f-]{36}) /gm)];
    assert.deepEqual(
      nodes.map(([, state]) => state),
      ['UN', 'UN'],
      status,
    );
    return nodes.map(([, , id]) => id!).sort();
  }

  it('installs one node at a time, and the Java driver writes and reads', async () => {
    const output = await cluster.install('cassandra', ...SETTINGS);
    assert.match(output, /^cql +(127\.0\.0\.1:\d+,?){2}$/m);
    const [first, second] = await cluster.instances('cassandra/node');
    assert.ok(second!.launchedMs >= first!.readyMs, 'the second node started before the first had joined');
    const rows = await cql(
      "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
      'CREATE TABLE shop.items (k int PRIMARY KEY)',
      ...KEYS.map((key) => `INSERT INTO shop.items (k) VALUES (${key})`),
      'SELECT count(*) FROM shop.items',
    );
    assert.deepEqual(rows, ['20']);
  });

  it('refuses JMX without the password', async () => {
    const { id } = (await cluster.instances('cassandra/node'))[0]!;
    const nodetool = 'sh tool.sh org.apache.cassandra.tools.NodeTool -p "$PORT_JMX" version 2>&1 || true';
    assert.match(await cluster.tepui('exec', id, '--', 'sh', '-c', nodetool), /Credentials required/);
  });

  it('brings a killed node back with its host id and data after the leader is killed', async () => {
    const before = await hostIds();
    await cluster.killLeaderAndInstance('cassandra/node', 1);
    assert.deepEqual(await hostIds(), before);
    assert.deepEqual(await keys(), KEYS);
  });

  it('streams the data of a replaced node to a new one', async () => {
    const before = await hostIds();
    await cluster.tepui('catalog', 'run', 'cassandra', 'replace', '--yes', '--', '0');
    assert.equal((await hostIds()).filter((id) => before.includes(id)).length, 1);
    const { id } = (await cluster.instances('cassandra/node'))[0]!;
    assert.match(await cluster.tepui('logs', id, '--stderr'), /Bootstrap completed/);
    assert.deepEqual(await keys(), KEYS);
  });

  it('repairs each node, the new one too, in a job that also has a schedule', async () => {
    await cluster.run('cassandra', 'repair');
    const log = await cluster.tepui('jobs', 'logs', 'cassandra/repair');
    assert.equal(log.match(/^Repairing/gm)?.length, 2, log);
    assert.equal(log.match(/Starting repair command .* keyspace shop/g)?.length, 2, log);
    assert.match(await cluster.tepui('jobs'), /cassandra\/repair .*0 2 \* \* 0/);
  });

  it('finds its data again when it is installed anew', async () => {
    await cluster.tepui('uninstall', 'cassandra');
    await cluster.install('cassandra', ...SETTINGS);
    assert.deepEqual(await keys(), KEYS);
  });

  it('leaves no process or reservation when it is uninstalled', () => cluster.uninstallAll('cassandra'));
});

describe("release 0.5.0's cassandra", () => {
  let cluster: PackageCluster;
  before(async () => (cluster = await PackageCluster.start({ masters: 1, agents: 1 })));
  after(() => cluster.stop());

  it('keeps its rows when it gets a password, and then serves no stranger on any port', async () => {
    await cluster.installRelease05('cassandra', 'nodes=1', 'ringDelay=1');
    await cluster.run(
      'cassandra',
      'cql',
      "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
      'CREATE TABLE shop.items (k int PRIMARY KEY)',
      'INSERT INTO shop.items (k) VALUES (7)',
    );
    await cluster.turnAuthOn('cassandra/node');
    assert.equal(await cluster.run('cassandra', 'cql', 'SELECT k FROM shop.items'), '7\n');

    const query = "PASSWORD=cassandra sh tool.sh Cql.java 'SELECT k FROM shop.items'";
    assert.match(await cluster.attempt('cassandra/node', query), /password is wrong/);
    const { ports } = (await cluster.instances('cassandra/node'))[0]!;
    const portOf = (wanted: string): number => ports.find(({ name }) => name === wanted)!.port;
    assert.equal((await fetch(`http://127.0.0.1:${portOf('admin')}/repair`, { method: 'POST' })).status, 403);
    const stranger = connect({
      host: '127.0.0.1',
      port: portOf('storage'),
      rejectUnauthorized: false,
    }).resume();
    assert.match(String(await once(stranger, 'error')), /alert (certificate required|bad certificate)/);
  });
});
