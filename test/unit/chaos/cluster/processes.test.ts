import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Cluster } from '../../../../chaos/cluster/cluster.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe("the processes of the harness's cluster", function () {
  this.timeout(60_000);

  it('are reported and restarted only after an exit that no fault has caused or expects', async () => {
    const directory = tempDirectory();
    const program = path.join(directory.path, 'idle.js');
    writeFileSync(program, 'setTimeout(() => {}, 60_000);');
    const cluster = await Cluster.create(directory.path, { masters: 1, agents: 0, smallDisks: false });
    const { processes } = cluster;
    try {
      processes.startAll({ program });
      await processes.kill('m1');
      processes.startAgain('m1');
      processes.expectExit('m1', null);
      processes.signal('m1', 'SIGKILL');
      await eventually(() => processes.expectedExitCount('m1') === 1, 30_000);
      assert.deepEqual([processes.pid('m1'), processes.unexpectedExits], [null, []]);

      processes.stopExpectingExit('m1');
      processes.startAgain('m1');
      const pid = processes.signal('m1', 'SIGKILL');
      await eventually(() => processes.unexpectedExits.length > 0, 30_000);
      assert.match(processes.unexpectedExits.join(), new RegExp(`^m1 \\(pid ${pid}\\) exited unexpectedly`));
      assert.notEqual(processes.pid('m1') ?? pid, pid);
    } finally {
      await cluster.stop();
      directory.remove();
    }
    assert.equal(processes.pids().size, 0);
  });
});
