import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { DevCluster } from '../../../support/dev-cluster.js';
import type { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { SUMS, Spark, driverCoresWorkaround } from './spark.js';

const subscriptions = ({ stderr }: Program) => stderr.split('Subscribed at').length - 1;

describe('Apache Spark 3.5', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let spark: Spark;
  let cluster: DevCluster;

  beforeEach(async () => {
    directory = tempDirectory();
    spark = new Spark(directory.path);
    cluster = await DevCluster.start({ agents: 2, respawn: true });
  });

  afterEach(async () => {
    await spark.stop();
    await cluster.stop();
    directory.remove();
  });

  it('finishes a shuffle on two agents, and loses no executor, while the leader is killed twice', async () => {
    const driver = spark.submit(['--master', `mesos://${cluster.zkUrl}`]);
    const places = await driver.until(() => spark.places('map'), 'the map stage');
    assert.notEqual(places[0]!.agent, places[1]!.agent);
    const [framework] = (await cluster.operator.frameworks()).items;
    assert.equal(framework!.failoverTimeoutMs, 0);

    for (const stage of ['map', 'reduce'] as const) {
      assert.deepEqual(await driver.until(() => spark.places(stage), `the ${stage} stage`), places);
      const before = subscriptions(driver);
      const { master } = (await cluster.operator.frameworks()).items[0]!;
      // A subscription at a follower outlives the leader.
      if ((await cluster.killLeader()) === master) {
        await driver.until(() => subscriptions(driver) > before, 'a new subscription');
      }
      const tasks = (await cluster.tasks()).map(({ id, state }) => `${id} ${state}`);
      assert.deepEqual(tasks.sort(), ['0 TASK_RUNNING', '1 TASK_RUNNING']);
      spark.proceed(stage);
    }

    assert.deepEqual(await driver.until(() => spark.result(), 'the result'), SUMS);
    assert.equal(await driver.exited, 0);
    assert.doesNotMatch(driver.stderr, /Lost executor|Lost task|TASK_(LOST|FAILED|KILLED|ERROR)/);
    const { items } = await cluster.operator.frameworks();
    assert.deepEqual(
      items.map(({ id, state }) => [id, state]),
      [[framework!.id, 'removed']],
    );
  });

  it('finishes a job in cluster mode although its dispatcher is killed and restarted', async () => {
    writeFileSync(path.join(spark.confDir, 'spark-env.sh'), driverCoresWorkaround());
    const startDispatcher = async () => {
      const args = [
        '--master',
        `mesos://${cluster.zkUrl}`,
        '--host',
        '127.0.0.1',
        '--port',
        '0',
        '--webui-port',
        '0',
      ];
      const conf = ['spark.deploy.recoveryMode=ZOOKEEPER', `spark.deploy.zookeeper.url=${cluster.zooKeeper}`];
      const program = spark.start(
        'spark-class',
        [
          'org.apache.spark.deploy.mesos.MesosClusterDispatcher',
          ...args,
          ...conf.flatMap((one) => ['--conf', one]),
        ],
        { SPARK_DAEMON_CLASSPATH: spark.jar },
      );
      const find = (pattern: RegExp) =>
        program.until(() => pattern.exec(program.stderr)?.[1], String(pattern));
      const port = await find(/Started REST server for submitting applications on .* port (\d+)/);
      return { program, port, id: await find(/Registered as framework ID (\S+)/) };
    };

    const first = await startDispatcher();
    const submit = spark.submit(['--master', `mesos://127.0.0.1:${first.port}`, '--deploy-mode', 'cluster'], {
      'spark.master.rest.enabled': 'true',
    });
    assert.equal(await submit.exited, 0, submit.stderr);
    const [, submission] = /"submissionId" : "(.+?)"/.exec(submit.stderr)!;
    await first.program.until(() => spark.places('map'), 'the map stage');
    await first.program.kill();

    const second = await startDispatcher();
    assert.equal(second.id, first.id);
    const hasState = async (state: string) => {
      const response = await fetch(`http://127.0.0.1:${second.port}/v1/submissions/status/${submission}`);
      const { driverState, message } = (await response.json()) as { driverState: string; message?: string };
      return driverState === state && message?.includes(`TASK_${state}`) === true;
    };
    await second.program.until(() => hasState('RUNNING'), 'the recovered driver');
    spark.proceed('map');
    spark.proceed('reduce');
    await second.program.until(() => hasState('FINISHED'), 'the end of the driver');
    assert.deepEqual(spark.result(), SUMS);
    const drivers = (await cluster.tasks()).filter(({ frameworkId }) => frameworkId === first.id);
    assert.deepEqual(
      drivers.map(({ id, state }) => [id, state]),
      [[submission, 'TASK_FINISHED']],
    );
  });
});
