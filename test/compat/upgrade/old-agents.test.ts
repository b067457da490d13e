import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { isRunning } from '../../support/agent/processes.js';
import { TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { PREVIOUS, buildRelease } from './release.js';

const OLD = '0.5.0';

describe('a master and an agent that are two releases apart', function () {
  this.timeout(600_000);
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: MixedCluster;
  let pid: number;

  /** Starts a cluster of the older release, with one instance of a service. */
  async function start(): Promise<void> {
    const program = buildRelease(OLD);
    await cluster.startAndWait(['m1', 'a1'], program);
    const [spec, pidFile] = ['web.json', 'web.pid'].map((name) => path.join(directory.path, name));
    const command = `echo $$ > ${pidFile}; exec sleep 600`;
    fs.writeFileSync(spec!, JSON.stringify({ name: 'web', command, update: { stableFor: 0.1 } }));
    const flags = ['--masters', cluster.addresses.join(), '--timeout', '60'];
    const applied = await tepui(['apply', '-f', spec!, ...flags], { program });
    assert.equal(applied.code, 0, applied.stderr);
    pid = await eventually(() => Number(fs.readFileSync(pidFile!, 'utf8')) || undefined, WAIT_MS);
  }

  function logged(id: string, text: RegExp): number {
    const lines = fs.readFileSync(path.join(cluster.dataDir(id), 'log.jsonl'), 'utf8').split('\n');
    return lines.filter((line) => text.test(line)).length;
  }

  beforeEach(async () => {
    directory = tempDirectory();
    // The tasks of an agent that is root run as nobody.
    fs.chmodSync(directory.path, 0o777);
    cluster = await MixedCluster.in(path.join(directory.path, 'cluster'), 1);
  });

  afterEach(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('refuse an agent of 0.5.0, which keeps its id and its task until it is upgraded', async () => {
    const reason = /runs release 0\.5\.0.*upgrade it to 0\.6\.0 first/;
    await start();
    const { id } = (await cluster.agent('a1'))!;
    await cluster.restart('m1', TEPUI);
    const isShown = async (): Promise<boolean> => reason.test(JSON.stringify(await cluster.agent('a1')));
    await eventually(isShown, WAIT_MS, 'the agent is shown with the reason');
    // The agent logs each refusal, and the second one is delayed.
    await eventually(() => logged('a1', reason) >= 2, WAIT_MS);
    assert.equal(logged('m1', new RegExp(`"msg":"the agent ${reason.source}`)), 1);
    assert.ok(logged('a1', reason) <= 4);
    assert.equal((await cluster.agent('a1'))?.state, 'disconnected');

    await cluster.restart('a1', buildRelease(PREVIOUS));
    await eventually(async () => !(await isShown()), WAIT_MS, 'the reason is gone');
    const { instances } = await cluster.operator.services.get('web');
    assert.deepEqual([(await cluster.agent('a1'))?.id, instances.length, isRunning(pid)], [id, 1, true]);
  });

  it('have the agent name 0.6.0 to a master of 0.5.0, and keep its task', async () => {
    await start();
    await cluster.endKeepingTasks('a1');
    cluster.start('agent', 'a1', { program: TEPUI });
    await eventually(() => logged('a1', /upgrade the masters to 0\.6\.0/) > 0, WAIT_MS);
    assert.ok(isRunning(pid));
  });
});
