import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { jarOf } from './jar.js';
import { isWildcard, listeners } from './listeners.js';

/** A call of `getLeader` in Thrift's binary protocol, as a client without a password frames it. */
const GET_LEADER = Buffer.from('\0\0\0\x16\x80\x01\0\x01\0\0\0\x09getLeader\0\0\0\x01\0', 'latin1');

/** The first bytes of the answer. Empty if the server closes the connection instead. */
function answerTo(request: Buffer, port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.write(request));
    socket.on('error', () => {}).on('close', () => resolve(''));
    socket.once('data', (bytes) => {
      resolve(bytes.toString('latin1'));
      socket.destroy();
    });
  });
}

describe('storm on a secure cluster', function () {
  let cluster: PackageCluster;
  let file: string;
  this.bail(true);
  before(async () => {
    cluster = await PackageCluster.start({ agents: 1, secure: true });
    file = path.join(cluster.dir, 'results/sum');
    mkdirSync(path.dirname(file));
    chmodSync(path.dirname(file), 0o777);
  });
  after(() => cluster.stop());

  const sum = () =>
    eventually(() => existsSync(file) && (readFileSync(file, 'utf8') || false), TIMEOUT_MS, 'the sum', 500);
  const supervisorId = async (instance: string) =>
    /Starting supervisor with id (\S+)/.exec(await cluster.tepui('logs', instance, '--stderr'))![1];

  it('installs, and runs a topology on two workers to the right result', async () => {
    assert.match(await cluster.install('storm', 'slots=2'), /^nimbus +127\.0\.0\.1:\d+$/m);
    await cluster.runWithInput(
      jarOf(cluster, 'SumTopology', 'storm'),
      'storm',
      'submit',
      'SumTopology',
      file,
    );
    assert.equal(await sum(), '500500\n');
  });

  it('answers no call without the password, at Nimbus or at a supervisor', async () => {
    for (const service of ['storm/nimbus', 'storm/supervisor']) {
      const { id, ports } = (await cluster.instances(service))[0]!;
      const { port } = ports.find(({ name }) => name === 'thrift')!;
      assert.doesNotMatch(await answerTo(GET_LEADER, port), /getLeader/, service);
      assert.doesNotMatch(await cluster.tepui('logs', id, '--stderr'), /storm:[\da-f]{64}/);
    }
  });

  it("listens only on the agent's address, as does its worker", () => {
    assert.notEqual(listeners().length, 0);
    assert.deepEqual(listeners().filter(isWildcard), []);
  });

  it('brings Nimbus back with its port and topology after the leader is killed', async () => {
    const { before, after } = await cluster.killLeaderAndInstance('storm/nimbus');
    assert.deepEqual(after.ports, before.ports);
    assert.match(await cluster.run('storm', 'list'), /^sum +ACTIVE/m);
  });

  it('brings a supervisor back with its id, and runs the topology there again', async () => {
    const id = await supervisorId((await cluster.instances('storm/supervisor'))[0]!.id);
    rmSync(file);
    const { after } = await cluster.killLeaderAndInstance('storm/supervisor');
    assert.equal(await sum(), '500500\n');
    assert.equal(await supervisorId(after.id), id);
  });

  it('adds a supervisor without restarting the other', async () => {
    const [first] = await cluster.instances('storm/supervisor');
    await cluster.tepui('upgrade', 'storm', '--set', 'supervisors=2');
    const ids = (await cluster.instances('storm/supervisor')).map(({ id }) => id);
    assert.deepEqual([ids.length, ids[0]], [2, first!.id]);
  });

  it('kills a topology', async () => {
    await cluster.run('storm', 'kill', 'sum', '-w', '600');
    assert.match(await cluster.run('storm', 'list'), /^sum +KILLED/m);
  });

  it('leaves no process or reservation when it is uninstalled', () => cluster.uninstallAll('storm'));
});
