import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Scheduler, type FileReference, type RunSpec, type TaskResult } from '../../../lib/client/index.js';
import { SoftwareCluster } from '../../unit/platform/packages/software-cluster.js';
import { debianPackages } from '../../support/debian-packages.js';

const DATA = randomBytes(3 << 20);
const SMALL = { cpus: 0.1, memMb: 32 };

async function withScheduler<T>(cluster: SoftwareCluster, use: (one: Scheduler) => Promise<T>): Promise<T> {
  const { token, ca } = cluster.initialized;
  const connection = { addresses: [cluster.address('m1')], token, tls: { ca: fs.readFileSync(ca, 'utf8') } };
  const scheduler = await Scheduler.start({ ...connection, name: 'saved', onNotice: () => {} });
  try {
    return await use(scheduler);
  } finally {
    await scheduler.close();
  }
}

describe("tasks' files in backups", function () {
  this.timeout(300_000);
  this.bail(true);
  let old: SoftwareCluster;
  let rebuilt: SoftwareCluster;
  let access: string[];
  let data: FileReference;
  let result: TaskResult;
  const doubling = (): RunSpec => ({
    ...SMALL,
    command: 'cat data data > out',
    inputs: { data },
    outputs: ['out'],
  });

  before(async () => {
    debianPackages('restic');
    [old, rebuilt] = [new SoftwareCluster(), new SoftwareCluster()];
    const [repository, password] = [path.join(rebuilt.dir, 'backups'), path.join(rebuilt.dir, 'password')];
    fs.mkdirSync(repository);
    fs.writeFileSync(password, 'the password of these backups', { mode: 0o600 });
    access = [repository, '--password', `@${password}`];
    await old.form();
    await old.output('backups', 'configure', '--schedule', '@yearly', '--repository', ...access);
  });
  after(() => Promise.all([old.stop(), rebuilt.stop()]));

  it('are saved with the state, also those that an earlier backup has', async () => {
    fs.writeFileSync(path.join(old.dir, 'data'), DATA);
    await withScheduler(old, async (scheduler) => {
      data = await scheduler.upload(path.join(old.dir, 'data'));
      await old.output('backups', 'run');
      result = await scheduler.run(doubling());
    });
    await old.output('backups', 'run');
  });

  it("come back with a rebuild, as a result's output and as a new task's input", async () => {
    await old.stop();
    await rebuilt.form('--take-over', '--from-backup', ...access);
    await withScheduler(rebuilt, async (scheduler) => {
      const { taskId, outputs } = await scheduler.run(doubling());
      assert.equal(taskId, result.taskId);
      await scheduler.download(outputs['out']!, path.join(rebuilt.dir, 'out'));
      assert.ok(fs.readFileSync(path.join(rebuilt.dir, 'out')).equals(Buffer.concat([DATA, DATA])));
      const { value } = await scheduler.run({
        ...SMALL,
        command: 'wc -c < data > $TEPUI_RESULT',
        inputs: { data },
      });
      assert.equal(value!.json(), DATA.length);
    });
    assert.doesNotMatch(await rebuilt.doctor(), /files-missing/);
  });
});
