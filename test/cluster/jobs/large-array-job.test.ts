// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { Operator } from '../../../lib/client/index.js';
import { DEFAULT_LIMITS } from '../../../lib/consensus/state/index.js';
import { DevCluster } from '../../support/dev-cluster.js';

describe('an array job with more tasks than the masters remember', function () {
  this.timeout(600_000);
  let dev: DevCluster;
  let operator: Operator;
  before(async () => {
    dev = await DevCluster.start({ masters: 1, agents: 2 });
    operator = new Operator({ addresses: dev.grpcAddresses, timeoutMs: 60_000 });
  });
  after(async () => {
    operator.close();
    await dev.stop();
  });

  it('runs each index once, and the output of an earlier job can still be read', async () => {
    const { jobs, services } = operator;
    const count = DEFAULT_LIMITS.completedTasksPerFramework + 50;
    const file = path.join(dev.dir, 'indexes');
    await services.apply([
      { kind: 'job', name: 'first', command: 'echo early' },
      {
        kind: 'job',
        name: 'many',
        parents: ['first'],
        command: 'echo $TEPUI_JOB_INDEX >> "$FILE"',
        env: { FILE: file },
        count,
        parallelism: 250,
        cpus: 0.01,
        mem: 8,
      },
    ]);
    assert.equal((await jobs.wait('many', 0)).succeeded, count);
    const indexes = readFileSync(file, 'utf8').trim().split('\n').map(Number);
    assert.deepEqual(
      indexes.toSorted((a, b) => a - b),
      [...Array.from({ length: count }).keys()],
    );

    const [task] = (await jobs.getRun('first')).tasks;
    await assert.rejects(text(operator.taskFiles('tepui-orchestrator', task!.taskId).logs()), {
      code: 'UNKNOWN_TASK',
    });
    assert.equal(await text(jobs.taskFiles(task!).logs()), 'early\n');
  });
});
