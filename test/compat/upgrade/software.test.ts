import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { softwareService } from '../../../lib/protocol/wire/index.js';
import { SoftwareCluster } from '../../unit/platform/packages/software-cluster.js';
import type { Role } from '../../support/loopback-cluster.js';
import { buildRelease03 } from './release.js';

describe('the software of packages beside release 0.3.0', function () {
  this.bail(true);
  let cluster: SoftwareCluster;
  let tasks: string[];

  async function upgradeProcess(role: Role, id: string): Promise<void> {
    // `cluster.stop` would also close the lifeline, which ends the tasks.
    cluster.signal(id, 'SIGTERM');
    await cluster.processes.get(id)!.whenEnded;
    cluster.programs.delete(id);
    cluster.start(role, id);
    await cluster.voters(1);
    await cluster.agentState('a1', 'registered');
  }

  async function checkUsesPaths(): Promise<void> {
    const { stdout, stderr } = await cluster.cli(
      'install',
      cluster.demo,
      '--name',
      'new',
      '--dry-run',
      '--json',
    );
    assert.match(stderr, /warning: the cluster cannot keep software until/);
    assert.ok(stdout.includes(cluster.cache), stdout);
  }

  before(async () => {
    cluster = new SoftwareCluster();
    const old = buildRelease03();
    for (const id of ['cli', 'm1', 'a1']) cluster.programs.set(id, old);
    await cluster.form();
    cluster.download('old');
    await cluster.output('install', cluster.demo);
    tasks = await cluster.taskIds('demo');
    cluster.programs.delete('cli');
  });
  after(() => cluster.stop());

  it('stays outside the cluster while a master or an agent is old', async () => {
    await checkUsesPaths();
    await upgradeProcess('master', 'm1');
    await checkUsesPaths();
  });

  it('keeps its place and its tasks until the operator moves it', async () => {
    await upgradeProcess('agent', 'a1');
    await cluster.asAdmin((operator) =>
      cluster.waitFor(
        'the new agent',
        async () => (await operator.invoke(softwareService.methods.getSoftware, {})).supported,
      ),
    );
    await cluster.output('upgrade', 'demo');
    assert.deepEqual(await cluster.taskIds('demo'), tasks);
    await cluster.output('upgrade', 'demo', '--software-in-cluster');
    rmSync(cluster.cache, { recursive: true });
    await cluster.output('services', 'restart', 'demo/web');
    assert.equal(await cluster.say('demo'), 'old');
  });
});
