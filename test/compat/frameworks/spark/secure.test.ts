import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import path from 'node:path';
import { authService, secretsService } from '../../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../../support/dev-cluster.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { SUMS, Spark, driverCoresWorkaround } from './spark.js';

describe('Apache Spark 3.5 on dev --secure', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let spark: Spark;
  let cluster: DevCluster;
  let env: { TEPUI_TLS_CA: string; TEPUI_TOKEN: string };

  beforeEach(async () => {
    directory = tempDirectory();
    spark = new Spark(directory.path);
    cluster = await DevCluster.start({ agents: 2, respawn: true, masters: 1, secure: true });
    // The test may run as root, which the policy `framework` alone does not allow.
    const rules = [
      { actions: ['task.launch'], users: [userInfo().username] },
      { actions: ['secret.use'], secrets: ['spark/*'] },
    ];
    const { putPolicies, createToken } = authService.methods;
    await cluster.operator.invoke(putPolicies, { policies: [{ name: 'spark', rules }] });
    const { token } = await cluster.operator.invoke(createToken, {
      principal: 'spark',
      policies: ['framework', 'spark'],
    });
    env = { TEPUI_TLS_CA: cluster.announcement.ca!, TEPUI_TOKEN: token };
    spark.proceed('map');
    spark.proceed('reduce');
  });

  afterEach(async () => {
    await spark.stop();
    await cluster.stop();
    directory.remove();
  });

  it('finds the masters through zk:// over TLS, and finishes a job with its token as the secret', async () => {
    const file = path.join(directory.path, 'spark.token');
    writeFileSync(file, `${env.TEPUI_TOKEN}\n`);
    const conf = {
      'spark.mesos.principal': 'spark',
      'spark.mesos.secret.file': file,
      'spark.authenticate': 'true',
      'spark.authenticate.secret': 'shared',
      'spark.executorEnv._SPARK_AUTH_SECRET': 'shared',
      'spark.executor.defaultJavaOptions': '-Dspark.authenticate=true',
      'spark.ui.enabled': 'false',
    };
    const driver = spark.submit(['--master', `mesos://${cluster.zkUrl}`], conf, {
      TEPUI_TLS_CA: env.TEPUI_TLS_CA,
    });
    assert.deepEqual(await driver.until(() => spark.result(), 'the result'), SUMS);
    assert.equal(await driver.exited, 0);
  });

  it('finishes a job in cluster mode, whose driver gets its token as a secret', async () => {
    writeFileSync(path.join(spark.confDir, 'spark-env.sh'), driverCoresWorkaround());
    await cluster.operator.invoke(secretsService.methods.setSecret, {
      name: 'spark/token',
      value: Buffer.from(env.TEPUI_TOKEN),
    });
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
    const dispatcher = spark.start(
      'spark-class',
      ['org.apache.spark.deploy.mesos.MesosClusterDispatcher', ...args],
      {
        ...env,
        SPARK_DAEMON_CLASSPATH: spark.jar,
      },
    );
    const port = await dispatcher.until(
      () => /Started REST server .* port (\d+)/.exec(dispatcher.stderr)?.[1],
      'its port',
    );
    await dispatcher.until(() => dispatcher.stderr.includes('Registered as framework'), 'its subscription');
    const submit = spark.submit(['--master', `mesos://127.0.0.1:${port}`, '--deploy-mode', 'cluster'], {
      'spark.master.rest.enabled': 'true',
      'spark.mesos.driver.secret.names': 'spark/token',
      'spark.mesos.driver.secret.envkeys': 'TEPUI_TOKEN',
      'spark.mesos.driverEnv.TEPUI_TLS_CA': env.TEPUI_TLS_CA,
    });
    assert.equal(await submit.exited, 0, submit.stderr);
    assert.deepEqual(await dispatcher.until(() => spark.result(), 'the result'), SUMS);
  });
});
