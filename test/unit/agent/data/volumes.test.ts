import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { addEntry } from '../../../../lib/agent/common/confined/index.js';
import type { LaunchOrder } from '../../../../lib/agent/common/link.js';
import { taskProcess } from '../../../../lib/agent/tasks/processes/names.js';
import type { VolumeUse } from '../../../../lib/protocol/wire/index.js';
import { statusOf } from '../../../support/agent/executor-client.js';
import { ExecutorHarness, LIMIT_MS } from '../../../support/agent/executor-harness.js';
import { launch } from '../../../support/agent/launches.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';

function use(id: string, containerPath: string, root = ''): VolumeUse {
  return { volume: { id, instance: 7, root }, containerPath, readOnly: false };
}

describe('a persistent volume', () => {
  let rig: ExecutorHarness;
  beforeEach(async () => {
    rig = new ExecutorHarness();
    await rig.up();
  });
  afterEach(() => rig.close());

  const failureOf = async (order: LaunchOrder): Promise<string> =>
    (await eventually(() => rig.master.lastOf(order.task), LIMIT_MS)).message;

  it("is in an executor's sandbox for as long as the executor or its task has it", async () => {
    const volumes = { volumes: [use('first', 'data')], executorVolumes: [use('own', 'state')] };
    const { first, order, client } = await rig.running(rig.launch('t', {}, volumes));
    const targets = (): string[] =>
      ['data', 'state'].map((name) => path.basename(fs.realpathSync(path.join(order.sandbox, name))));
    assert.deepEqual(targets(), ['first@7', 'own@7']);
    const directory = fs.realpathSync(path.join(order.sandbox, 'data'));

    await client.update(statusOf('t', 'TASK_FINISHED'));
    rig.launch('u', {}, { executorRevision: first.revision, volumes: [use('second', 'data')] });
    await rig.settled();
    assert.deepEqual(targets(), ['second@7', 'own@7']);
    assert.ok(fs.existsSync(directory));
  });

  it('fails a task that would get it read-only in an executor that runs already', async () => {
    const { first, order } = await rig.running();
    const volumes = [{ ...use('v', 'data'), readOnly: true }];
    const late = rig.launch('late', {}, { executorRevision: first.revision, volumes });
    await rig.states(late, ['FAILED']);
    assert.match(await failureOf(late), /volume v is read-only/);
    assert.equal(fs.existsSync(path.join(order.sandbox, 'data')), false);
  });

  it('keeps an executor from starting, and a running one from getting its task, until its user is gone', async () => {
    const users = ['v', 'w'].map((id) => launch(rig.master, id, { volumes: [use(id, 'data')] }));
    const { first, order, client } = await rig.running();
    const beside = rig.launch(
      'beside',
      {},
      { executorRevision: first.revision, volumes: [use('v', 'data')] },
    );
    const apart = rig.launch(
      'apart',
      { executor_id: { value: 'f' } },
      { executorVolumes: [use('w', 'data')] },
    );
    for (const one of [beside, apart]) await rig.states(one, ['STARTING']);
    await eventually(() => rig.supervisor.orders.length >= 3, LIMIT_MS);
    assert.equal(rig.supervisor.orders.length, 3);
    assert.equal(fs.existsSync(path.join(order.sandbox, 'data')), false);

    for (const { task } of users) rig.supervisor.exit(taskProcess(task), 0);
    await rig.orderOf(apart);
    await client.event('LAUNCH');
    assert.equal(path.basename(fs.realpathSync(path.join(order.sandbox, 'data'))), 'v@7');
  });

  it('ends the run of an executor whose only task is killed while it waits', async () => {
    launch(rig.master, 'user', { volumes: [use('v', 'data')] });
    const waiting = rig.launch('t', {}, { executorVolumes: [use('v', 'data')] });
    await rig.states(waiting, ['STARTING']);
    rig.master.kill(waiting.task);
    await eventually(() => rig.master.exits.length > 0, LIMIT_MS);
    assert.equal(rig.supervisor.orders.length, 1);
  });

  it('is not deleted under its user', async () => {
    const { volume } = use('v', 'data');
    const user = launch(rig.master, 'user', { volumes: [use('v', 'data')] });
    await rig.states(user, ['RUNNING']);
    const directory = fs.realpathSync(path.join(rig.supervisor.orders[0]!.sandbox, 'data'));
    const destroy = (): void => rig.master.connection!.deliver({ kind: 'deleteVolume', ...volume });
    destroy();
    await rig.settled();
    assert.ok(fs.existsSync(directory));
    rig.supervisor.exit(taskProcess(user.task), 0);
    destroy();
    await eventually(() => !fs.existsSync(directory), LIMIT_MS);
  });

  it('fails the launch if its disk is missing, or its path is taken', async () => {
    const missing = launch(rig.master, 't', { volumes: [use('v', 'data', '/no/such/disk')] });
    assert.match(await failureOf(missing), /the disk \/no\/such\/disk of volume v is missing/);
    const twice = launch(rig.master, 'u', { volumes: [use('v', 'data'), use('w', 'data')] });
    assert.match(await failureOf(twice), /the sandbox already has data/);
  });

  it('is never attached through a link in the sandbox', () => {
    const directory = tempDirectory();
    try {
      fs.mkdirSync(path.join(directory.path, 'sandbox'));
      fs.symlinkSync(directory.path, path.join(directory.path, 'sandbox/out'));
      const attach = (): boolean => addEntry(path.join(directory.path, 'sandbox'), 'out/data', 'directory');
      assert.throws(attach, /out is not a directory/);
      assert.deepEqual(fs.readdirSync(directory.path), ['sandbox']);
    } finally {
      directory.remove();
    }
  });
});
