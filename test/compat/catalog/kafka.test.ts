import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createReadStream, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Program } from '../../support/program.js';
import { tepui } from '../../support/tepui-process.js';
import { PackageCluster, SOFTWARE_DIR } from './cluster.js';
import { acknowledged, FEW_PARTITIONS, startProducer } from './kafka-producer.js';

describe('kafka with three KRaft brokers', () => {
  let cluster: PackageCluster;
  let producer: Program | undefined;
  before(async () => (cluster = await PackageCluster.start({ agents: 1 })));
  after(async () => {
    await producer?.kill();
    await cluster.stop();
  });

  async function moreAreAcknowledged(): Promise<void> {
    const count = acknowledged(producer!).length;
    await producer!.until(() => acknowledged(producer!).length >= count + 20, 'acknowledgements');
  }

  it('installs, prints its endpoints, and takes messages', async () => {
    const output = await cluster.install('kafka', 'version=3.9.0', FEW_PARTITIONS);
    assert.match(output, /^bootstrap +(127\.0\.0\.1:\d+,?){3}$/m);
    producer = startProducer(
      cluster.dir,
      (await cluster.endpoints('kafka'))['bootstrap']!,
      await cluster.password('kafka'),
      await cluster.certificate('kafka'),
    );
    await moreAreAcknowledged();
  });

  it('brings a killed broker back with its id and ports after the leader is killed', async () => {
    const { before, after } = await cluster.killLeaderAndInstance('kafka/broker', 1);
    assert.deepEqual([after.ordinal, after.agentId, after.ports], [1, before.agentId, before.ports]);
    const log = await cluster.tepui('logs', after.id, '--stderr');
    assert.match(log, /Loaded 3 logs/);
    await moreAreAcknowledged();
  });

  it('upgrades one broker at a time under the producer', async () => {
    const output = await cluster.tepui('upgrade', 'kafka', '--set', 'version=3.9.1');
    assert.doesNotMatch(output, /[01] running/);
    for (const { id } of await cluster.instances('kafka/broker'))
      assert.match(await cluster.tepui('logs', id, '--stderr'), /Kafka version: 3\.9\.1/);
    await moreAreAcknowledged();
  });

  it('has every acknowledged message, and refused none', async () => {
    await producer!.kill();
    const sent = acknowledged(producer!);
    const tool = ['exec', (await cluster.instances('kafka/broker'))[0]!.id, '--', 'sh', 'tool.sh'];
    const ends = await cluster.tepui(...tool, 'GetOffsetShell', '--topic', 'numbers');
    const stored = [...ends.matchAll(/:(\d+)$/gm)].reduce((sum, [, end]) => sum + Number(end), 0);
    const flags = `--topic numbers --from-beginning --max-messages ${stored}`;
    const read = new Set((await cluster.run('kafka', 'consume', ...flags.split(' '))).split('\n'));
    assert.deepEqual(
      sent.filter((value) => !read.has(value)),
      [],
    );
    assert.deepEqual(
      producer!.lines.filter((line) => line.includes('producer_send_error')),
      [],
    );
  });

  it('leaves no process or reservation when it is uninstalled', () => cluster.uninstallAll('kafka'));
});

describe('kafka on the ZooKeeper port of a secure cluster', () => {
  const WORDS = ['one', 'three', 'two'];
  let cluster: PackageCluster;
  const downloads: string[] = [];
  const webServer = createServer(({ url }, response) => {
    downloads.push(url!);
    createReadStream(path.join(SOFTWARE_DIR, path.basename(url!))).pipe(response);
  });
  before(async () => {
    await once(webServer.listen(0, '127.0.0.1'), 'listening');
    cluster = await PackageCluster.start({ agents: 1, secure: true });
  });
  after(() => {
    webServer.close();
    return cluster.stop();
  });

  const zk = (...args: string[]) => cluster.tepui('zk', ...args, '--servers', cluster.zooKeeper);
  async function words(): Promise<string[]> {
    const flags = '--topic words --from-beginning --max-messages 3 --timeout-ms 120000'.split(' ');
    return (await cluster.run('kafka', 'consume', ...flags)).trim().split('\n').sort();
  }

  it('installs in a role from a web server, and its console clients write and read', async () => {
    const url = `http://127.0.0.1:${(webServer.address() as AddressInfo).port}`;
    const settings = ['metadata=zookeeper', 'brokers=1', 'role=queues', FEW_PARTITIONS];
    const flags = ['--software-dir', SOFTWARE_DIR, '--software-url', url];
    await cluster.tepui('install', 'kafka', ...flags, ...settings.flatMap((one) => ['--set', one]));
    assert.equal(downloads.length, 1);
    assert.match(await cluster.tepui('volumes'), /queues/);
    const input = path.join(cluster.dir, 'words');
    writeFileSync(input, WORDS.join('\n'));
    await cluster.runWithInput(input, 'kafka', 'produce', '--topic', 'words');
    assert.deepEqual(await words(), WORDS);
  });

  it('has a token of its own, which opens only its subtree', async () => {
    assert.match(await cluster.tepui('tokens'), /package-kafka +package-kafka +valid/);
    const { id } = (await cluster.instances('kafka/broker'))[0]!;
    const token = (await cluster.tepui('exec', id, '--', 'printenv', 'ZOOKEEPER_TOKEN')).trim();
    const { env, zooKeeper } = cluster;
    const list = (znode: string) =>
      tepui(['zk', 'ls', znode, '--servers', zooKeeper], { env: { ...env, TEPUI_TOKEN: token } });
    assert.equal((await list('/package-kafka/brokers/ids')).stdout, '0\n');
    await zk('create', '/other');
    assert.match((await list('/other')).stderr, /NO_AUTH|PERMISSION_DENIED|not allowed|may not/i);
  });

  it('brings a killed broker back with its data after the leader is killed', async () => {
    await cluster.killLeaderAndInstance('kafka/broker');
    assert.deepEqual(await words(), WORDS);
  });

  it('adds a broker without restarting the other, and moves partitions to it', async () => {
    const [first] = await cluster.instances('kafka/broker');
    await cluster.tepui('upgrade', 'kafka', '--set', 'brokers=2');
    assert.equal((await cluster.instances('kafka/broker'))[0]!.id, first!.id);
    await cluster.run('kafka', 'rebalance');
    assert.match(await cluster.run('kafka', 'topics', '--describe', '--topic', 'words'), /Leader: 1\s/);
  });

  it('restarts its brokers, and keeps the data', async () => {
    const before = (await cluster.instances('kafka/broker')).map(({ id }) => id);
    await cluster.run('kafka', 'restart');
    assert.ok((await cluster.instances('kafka/broker')).every(({ id }) => !before.includes(id)));
    assert.deepEqual(await words(), WORDS);
  });

  it('loses its token, secrets and znodes when it is uninstalled', async () => {
    await cluster.uninstallAll('kafka');
    assert.match(await cluster.tepui('tokens'), /package-kafka +package-kafka +revoked/);
    assert.doesNotMatch(await cluster.tepui('secrets'), /packages/);
    assert.doesNotMatch(await zk('ls', '/'), /package-kafka/);
  });
});

describe("release 0.5.0's kafka", () => {
  let cluster: PackageCluster;
  before(async () => (cluster = await PackageCluster.start({ masters: 1, agents: 1 })));
  after(() => cluster.stop());

  it('keeps its messages when it gets a password, which both of its listeners then require', async () => {
    await cluster.installRelease05('kafka', 'brokers=1', FEW_PARTITIONS);
    const input = path.join(cluster.dir, 'words');
    writeFileSync(input, 'kept\n');
    await cluster.runWithInput(input, 'kafka', 'produce', '--topic', 'words');
    await cluster.turnAuthOn('kafka/broker');
    const flags = '--topic words --from-beginning --max-messages 1'.split(' ');
    assert.equal(await cluster.run('kafka', 'consume', ...flags), 'kept\n');

    const listWith = (edit: string) =>
      cluster.attempt(
        'kafka/broker',
        `{ sed '${edit}' client.properties; echo request.timeout.ms=3000; echo default.api.timeout.ms=3000; } >other; sh tool.sh TopicCommand --command-config other --list`,
      );
    assert.match(await listWith('s/password="/&x/'), /Invalid username or password/);
    assert.match(await listWith('d'), /TimeoutException/);
    assert.match(await cluster.tepui('logs', 'kafka/broker', '--stderr'), /CONTROLLER:SASL_PLAINTEXT/);
  });
});
