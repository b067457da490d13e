import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { jarOf } from './jar.js';

const ANY_JOB = ['--set', 'jar=/job.jar', '--set', 'class=Job'];

/** Enough keys for each partition to get some. */
const linesOf = (word: string): string[] => Array.from({ length: 20 }, (_, i) => `${word}${i}`);

describe('samza on a secure cluster', function () {
  let cluster: PackageCluster;
  this.bail(true);
  before(async () => {
    cluster = await PackageCluster.start({ agents: 1, secure: true });
    // The job's jar is there.
    chmodSync(cluster.dir, 0o755);
  });
  after(() => cluster.stop());

  async function send(...words: readonly string[]): Promise<void> {
    const file = path.join(cluster.dir, 'lines');
    writeFileSync(
      file,
      words
        .flatMap(linesOf)
        .map((line) => `${line}\t${line}\n`)
        .join(''),
    );
    await cluster.runWithInput(
      file,
      'kafka',
      'produce',
      ...'--topic quiet --property parse.key=true'.split(' '),
    );
  }

  /** There may be more lines, since a processor resumes at its last checkpoint. */
  async function outputHas(expected: readonly string[]): Promise<void> {
    const hasAll = async () => {
      const read = await cluster.run(
        'kafka',
        'consume',
        ...'--topic loud --from-beginning --timeout-ms 15000'.split(' '),
      );
      assert.deepEqual(
        expected.filter((line) => !read.split('\n').includes(line)),
        [],
      );
      return true;
    };
    await eventually(hasAll, TIMEOUT_MS, 'all lines');
  }

  it('runs two processors, which handle every message', async () => {
    await cluster.install('kafka', 'brokers=1', 'properties=offsets.topic.num.partitions=1');
    await cluster.run('kafka', 'topics', ...'--create --topic quiet --partitions 2'.split(' '));
    await send('old');
    await cluster.install('samza', `jar=${jarOf(cluster, 'Shout', 'samza', ...ANY_JOB)}`, 'class=Shout');
    assert.equal((await cluster.instances('samza/processor')).length, 2);
    await outputHas(linesOf('OLD'));
  });

  it('brings a processor back with its id after the leader is killed, and misses no message or stored key', async () => {
    const { before, after } = await cluster.killLeaderAndInstance('samza/processor', 1);
    assert.deepEqual([after.ordinal, after.agentId], [1, before.agentId]);
    assert.match(
      await cluster.tepui('logs', after.id, '--stderr'),
      /Starting the container: .* for the stream processor: 1\b/,
    );
    await send('old', 'new');
    await outputHas([...linesOf('OLD').map((line) => `${line} AGAIN`), ...linesOf('NEW')]);
  });

  it('hands all partitions to the processor that remains, which restarts without waiting for its old session', async () => {
    await cluster.tepui(
      'upgrade',
      'samza',
      '--set',
      'processors=1',
      '--set',
      'properties=task.commit.ms=1000',
    );
    const { id } = (await cluster.instances('samza/processor'))[0]!;
    assert.doesNotMatch(await cluster.tepui('logs', id, '--stderr'), /Waiting until the ZooKeeper session/);
    await send('new');
    await outputHas(linesOf('NEW').map((line) => `${line} AGAIN`));
  });

  it('leaves no process or reservation when it is uninstalled', () => cluster.uninstallAll('samza', 'kafka'));
});
