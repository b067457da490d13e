import assert from 'node:assert/strict';
import { tempFolder } from '../../support/temp-folder.js';
import { FrameworkCluster } from '../cluster.js';
import { SPARK_4 } from '../java/packagings.js';
import { SUMS, Spark } from './spark.js';

describe('Apache Spark 4', () => {
  let folder: ReturnType<typeof tempFolder>;
  let spark: Spark;
  let cluster: FrameworkCluster;
  const states = async () => (await cluster.tasks()).map(({ id, state }) => `${id} ${state}`).sort();

  beforeEach(() => {
    folder = tempFolder();
    spark = new Spark(folder.path, SPARK_4);
  });

  afterEach(async () => {
    await spark.stop();
    await cluster.stop();
    folder.remove();
  });

  it('finishes a shuffle across a leader kill, and loses no executor', async () => {
    cluster = await FrameworkCluster.start(2);
    const driver = spark.submit(['--master', `spark-tepui://${cluster.zkUrl}`]);
    const places = await driver.until(() => spark.places('map'), 'the map stage');
    assert.notEqual(places[0]!.agent, places[1]!.agent);

    await cluster.killLeader();
    spark.proceed('map');
    assert.deepEqual(await driver.until(() => spark.places('reduce'), 'the reduce stage'), places);
    assert.deepEqual(await states(), ['0 TASK_RUNNING', '1 TASK_RUNNING']);
    assert.doesNotMatch(driver.log, /Lost executor|Lost task/);

    const [framework] = (await cluster.operator.frameworks()).items;
    spark.proceed('reduce');
    assert.deepEqual(await driver.until(() => spark.result(), 'the result'), SUMS);
    assert.equal(await driver.exited, 0);
    const { items } = await cluster.operator.frameworks();
    assert.deepEqual(
      items.map(({ id, state }) => [id, state]),
      [[framework!.id, 'removed']],
    );
  });

  it('replaces executors that cannot start, and fails the job after ten', async () => {
    cluster = await FrameworkCluster.start(1, { masters: 1 });
    const driver = spark.submit(['--master', `spark-tepui://${cluster.zkUrl}`], {
      'spark.tepui.executor.home': "/no such 'directory'",
    });
    assert.equal(await driver.exited, 1);
    assert.match(driver.log + driver.lines.join('\n'), /Executors cannot start.*TASK_FAILED/);
    assert.ok((await cluster.tasks()).length >= 10);
  });
});
