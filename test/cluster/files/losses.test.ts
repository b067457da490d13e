// Tags: slow
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Scheduler, type FileReference, type RunSpec } from '../../../lib/client/index.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';

const DATA = randomBytes(3 << 20);
const SMALL = { cpus: 0.1, memMb: 32 };
const NO_CACHE = { fetcher: { cacheMb: 0 } };

describe("a result's files", function () {
  this.timeout(200_000);
  let cluster: SecuredCluster;
  let scheduler: Scheduler;

  const start = (): Promise<Scheduler> =>
    Scheduler.start({ ...cluster.connection(cluster.bootstrap.token), name: 'losses', onNotice: () => {} });
  const doubling = (data: FileReference): RunSpec => ({
    ...SMALL,
    id: 'double',
    command: 'cat data data > out',
    inputs: { data },
    outputs: ['out'],
  });

  async function sizeInTask(id: string, data: FileReference, retries = 0): Promise<unknown> {
    const command = 'wc -c < data > $TEPUI_RESULT';
    return (await scheduler.run({ ...SMALL, id, command, retries, inputs: { data } })).value!.json();
  }

  async function checkDownload(out: FileReference): Promise<void> {
    const file = path.join(cluster.dir, 'out');
    await scheduler.download(out, file);
    assert.ok(fs.readFileSync(file).equals(Buffer.concat([DATA, DATA])));
  }

  async function produce(masters: number): Promise<{ data: FileReference; out: FileReference }> {
    cluster = await SecuredCluster.create(masters);
    await cluster.startMasters();
    await cluster.startAgent({}, NO_CACHE);
    scheduler = await start();
    const data = await scheduler.upload(cluster.write('data', DATA));
    return { data, out: (await scheduler.run(doubling(data))).outputs['out']! };
  }

  async function wipe(id: string): Promise<void> {
    await cluster.kill(id);
    fs.rmSync(cluster.dataDir(id), { recursive: true });
  }

  afterEach(async () => {
    await scheduler.close();
    await cluster.stop();
  });

  it('outlive the agent that made them, and the disk of the leader', async () => {
    const { data, out } = await produce(3);
    const { leader } = await cluster.admin.status();
    await Promise.all([wipe('a1'), wipe(leader!)]);
    await checkDownload(out);
    await cluster.restart(Number(leader!.slice(1)) - 1);
    await cluster.startAgent({}, NO_CACHE, 'a2');
    assert.deepEqual((await scheduler.run(doubling(data))).outputs, { out });
    // The first attempt may go to the lost agent.
    assert.equal(await sizeInTask('count', out, 1), 2 * DATA.length);
    await cluster.waitFor("the wiped master's copy", () =>
      Promise.resolve(fs.existsSync(path.join(cluster.dataDir(leader!), 'files', out.sha256))),
    );
  });

  it('are missing after a snapshot is restored on a new disk, and come back as the errors say', async () => {
    const { data, out } = await produce(1);
    await scheduler.close();
    const snapshot = path.join(cluster.dir, 'state.snapshot');
    const succeed = async (...args: string[]): Promise<void> => {
      const { code, stderr } = await cluster.cli(cluster.bootstrap.token, ...args);
      assert.equal(code, 0, stderr);
    };
    await succeed('snapshot', 'save', snapshot);
    await wipe('m1');
    await succeed('snapshot', 'restore', snapshot, '--id', 'm1', '--dir', cluster.dataDir('m1'));
    await cluster.restart(0);
    scheduler = await start();

    const message =
      /Upload the file again, or forget the task that produced it.*forget the tasks that have failed/;
    assert.deepEqual((await scheduler.run(doubling(data))).outputs, { out });
    await assert.rejects(checkDownload(out), { code: 'FILE_MISSING', message });
    await assert.rejects(sizeInTask('count', out), { code: 'TASK_FAILED', message });

    assert.deepEqual(await scheduler.upload(path.join(cluster.dir, 'data')), data);
    await scheduler.forget('double');
    assert.deepEqual((await scheduler.run(doubling(data))).outputs, { out });
    await checkDownload(out);
    await scheduler.forget('count');
    assert.equal(await sizeInTask('count', out), 2 * DATA.length);
  });
});
