import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { Scheduler } from '../../../lib/client/index.js';
import { LoopbackCluster, freeListeners } from '../../support/loopback-cluster.js';
import { TIMEOUT_MS } from '../../support/program.js';

class AgentDiskCluster extends LoopbackCluster {
  override dataDir(id: string): string {
    return path.join(this.dir, id, 'data');
  }

  sh(script: string): void {
    execFileSync('sh', ['-ec', `PATH=$PATH:/sbin; ${script}`], { cwd: this.dir, stdio: 'pipe' });
  }
}

describe('an agent whose disk hangs', function () {
  this.timeout(5 * TIMEOUT_MS);
  let cluster: AgentDiskCluster;
  let scheduler: Scheduler | undefined;

  before(() => {
    cluster = new AgentDiskCluster();
    cluster.sh('mkdir a1; truncate -s 8G a1.img; mkfs.ext4 -q a1.img; mount -o loop a1.img a1');
  });

  after(async () => {
    cluster.sh('fsfreeze --unfreeze a1 || true');
    await scheduler?.close();
    await cluster.end('a1', 'SIGINT');
    cluster.sh('umount --lazy a1');
    await cluster.stop();
  });

  it('stays connected, is shown as unhealthy with the reason, and works again with its disk', async () => {
    const listen = await freeListeners();
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer } });
    cluster.launch('agent', { id: 'a1', masters: [listen.grpc] });
    scheduler = await Scheduler.start({ addresses: [listen.grpc], name: 'hung', onNotice: () => {} });
    const task = { command: 'true', cpus: 0.1, memMb: 32 };
    await scheduler.run({ id: 'before', ...task });

    cluster.sh('fsfreeze --freeze a1');
    const during = scheduler.run({ id: 'during', ...task, retries: 10 });
    const listing = await cluster.waitFor('a change of the agent', async () => {
      const { stdout } = await cluster.runCli(['agents', '--masters', listen.grpc]);
      return /unhealthy|unreachable/.test(stdout) && stdout;
    });
    assert.match(listing, /unhealthy[^]*does not respond/);

    cluster.sh('fsfreeze --unfreeze a1');
    assert.equal((await during).state, 'TASK_FINISHED');
  });
});
