import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { Harness } from '../harness.js';

// Building needs a JDK: test/compat/frameworks/java/packagings.test.ts covers it.
describe('tepui driver jar', () => {
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  async function refusal(env: Record<string, string>, ...args: string[]): Promise<string> {
    const harness = new Harness();
    Object.assign(harness.env, { XDG_CACHE_HOME: directory.path }, env);
    assert.equal(await harness.start('driver', 'jar', ...args), 2);
    assert.equal(harness.out, '');
    assert.equal(existsSync(path.join(directory.path, 'tepui')), false);
    return harness.err;
  }

  it('needs --for or SPARK_HOME', async () => {
    assert.match(await refusal({}), /Pass --for .* or set SPARK_HOME/);
  });

  it('looks in the jars of SPARK_HOME by default, and names a directory that is missing', async () => {
    assert.match(await refusal({ SPARK_HOME: directory.path }), /Cannot read .*\/jars: ENOENT/);
  });

  it('says so when no jar holds the Mesos classes', async () => {
    writeFileSync(path.join(directory.path, 'spark-mesos.jar'), 'org/apache/spark/Other.class');
    assert.match(
      await refusal({}, '--for', directory.path),
      /No jar in .* holds org\.apache\.mesos\.SchedulerDriver/,
    );
  });

  it('says where it looked when there is no JDK', async () => {
    writeFileSync(path.join(directory.path, 'all.jar'), 'org/apache/mesos/SchedulerDriver.class');
    const args = ['--for', directory.path];
    assert.match(await refusal({ PATH: directory.path }, ...args), /needs a JDK.* no javac on PATH/);
    assert.match(
      await refusal({ JAVA_HOME: directory.path }, ...args),
      /needs a JDK.* no javac in JAVA_HOME/,
    );
  });
});
