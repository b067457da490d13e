// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { isRunning } from '../../support/agent/processes.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui } from '../../support/tepui-process.js';

const TIMEOUT_MS = 60_000;

describe('a pod with a secret while no master answers', () => {
  let cluster: DevCluster;
  let operator: Operator;

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: TIMEOUT_MS });
  });

  after(async () => {
    operator.close();
    await cluster.stop();
  });

  it('gets its crashed process back with the secret, and the masters hear of it later', async () => {
    const file = (name: string): string => path.join(cluster.dir, name);
    const masters = ['--masters', cluster.grpcAddresses.join()];
    const serve = (name: string): string => `echo $$ $WORD | tee -a ${file(name)}; exec sleep 600`;
    const start = (name: string, n: number): Promise<string[]> =>
      eventually(
        () =>
          fs
            .readFileSync(file(name), 'utf8')
            .match(/^.*(?=\n)/gm)
            ?.[n]?.split(' '),
        TIMEOUT_MS,
      );
    fs.writeFileSync(file('word'), 'sesame');
    assert.equal((await tepui(['secrets', 'set', 'word', '--file', file('word'), ...masters])).code, 0);
    const sidecars = [{ name: 'side', command: serve('side') }];
    await operator.services.apply([
      { name: 'web', command: serve('main'), secrets: { WORD: 'word' }, sidecars },
    ]);
    const [[first], [side]] = [await start('main', 0), await start('side', 0)];
    const ready = (restarts: number): Promise<string> =>
      eventually(
        async () => {
          const [instance] = (await operator.services.get('web')).instances;
          return instance?.ready === true && instance.restarts === restarts && instance.taskIds[0];
        },
        TIMEOUT_MS,
        `web is ready after ${restarts} restarts`,
        100,
      );
    const taskId = await ready(0);

    cluster.signal('m1', 'SIGSTOP');
    try {
      process.kill(Number(first), 'SIGKILL');
      assert.equal((await start('main', 1))[1], 'sesame');
    } finally {
      cluster.signal('m1', 'SIGCONT');
    }
    assert.equal(await ready(1), taskId);
    assert.ok(isRunning(Number(side)));
    assert.equal((await tepui(['logs', taskId, ...masters])).stdout, fs.readFileSync(file('main'), 'utf8'));
  });
});
