import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { blocksOf, shellOn } from './pages.js';

describe('the guide to a pipeline of Kafka, Spark and Cassandra', function () {
  let cluster: PackageCluster;
  let query: string;
  let shell: ReturnType<typeof shellOn>;
  const commands = blocksOf('../examples/pipeline/README.md', 'sh');
  const [totals, roles] = blocksOf('../examples/pipeline/README.md', 'text');
  this.bail(true);

  before(async () => {
    cluster = await PackageCluster.start({ agents: 2 });
    shell = shellOn(cluster);
  });
  after(() => cluster.stop());

  /** Runs the guide's next block of commands. */
  const run = () => shell(commands.shift()!);
  const totalsBecome = (expected: string) =>
    eventually(async () => (await shell(query)) === expected, TIMEOUT_MS, expected, 10_000);
  const executors = async () =>
    (await cluster.tasks()).filter(
      ({ name, state }) => /^count-words \d/.test(name) && state === 'TASK_RUNNING',
    ).length;

  it('sets two quotas, and installs the three packages', async () => {
    await run();
    assert.match(await run(), /^cassandra \(package .*\) is healthy$/m);
    assert.match(await run(), /^spark \(package .*\) is healthy$/m);
  });

  it('counts the words of a message into Cassandra', async () => {
    assert.match(await run(), /"submissionId"/);
    await run();
    query = commands.shift()!;
    await totalsBecome(totals!);
  });

  it('gives the job its second executor only once the limit is raised', async () => {
    const allocated = (table: string) =>
      [...table.matchAll(/^(analytics|storage) .*? (cpus:\S+)/gm)].map(([, role, used]) => [role, used]);
    const shown = await run();
    assert.deepEqual(allocated(shown), allocated(roles!), shown);
    assert.equal(await executors(), 1);
    await run();
    await eventually(async () => (await executors()) === 2, TIMEOUT_MS, 'two executors', 1000);
  });

  it('goes on counting after the leader is killed', async () => {
    await cluster.killLeader();
    await run();
    await totalsBecome('be\t2\nnot\t2\nor\t2\nto\t4\n');
  });

  it('leaves no process or reservation after its last commands', async () => {
    await run();
    assert.deepEqual(commands, []);
    await cluster.uninstallAll();
  });
});
