import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { REMOVALS_MS } from '../../../../lib/agent/agent.js';
import { STOP_LIMIT_MS } from '../../../../lib/agent/run-process.js';
import { VolumeDirectoryUsers } from '../../../../lib/agent/data/volumes/users.js';
import { Containers } from '../../../../lib/agent/tasks/isolation/containers.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import type { SpawnOrder } from '../../../../lib/agent/tasks/supervisor/port.js';
import { refOf } from '../../../../lib/agent/common/types.js';
import { shellTask } from '../../../support/agent/master-double.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe("a volume's writer whose container is slow to remove", () => {
  const name = refOf(shellTask('t', ''));

  it('does not make an agent that is stopped with SIGTERM give up its exit, and fail', () => {
    assert.ok(STOP_LIMIT_MS['leave-tasks'] > REMOVALS_MS);
  });

  for (const cgroup of ['/cgroup', undefined])
    it(`counts as ended ${cgroup ? 'at once if it had a cgroup' : 'only after the removal if it had no cgroup'}`, async () => {
      const time = new VirtualTime();
      const use = { volume: { id: 'data', instance: 1, root: '' }, containerPath: 'data', readOnly: false };
      const users = new VolumeDirectoryUsers(
        () => [use],
        () => '/data',
      );
      let finishRemoval!: () => void;
      const removed = new Promise<void>((resolve) => (finishRemoval = resolve));
      const containers = new Containers({
        isolators: [users, { cgroup: () => cgroup, destroy: () => removed }],
        records: {
          describe: () => ({ id: '0'.repeat(32), name }) as Container,
          orderOf: () => undefined,
          restartable: () => [],
        },
        onLimitation() {},
        clock: time,
        timers: time,
        logger: quiet,
      });
      await containers.prepare(name as SpawnOrder, new AbortController().signal);
      assert.ok(users.isWritten('/data'));
      const vacated = containers.vacate(name).then(() => true);
      assert.equal(await Promise.race([vacated, turn(false)]), cgroup !== undefined);
      if (cgroup !== undefined) assert.ok(!users.isWritten('/data'));
      assert.ok(containers.isDestroying);
      finishRemoval();
      await Promise.all([vacated, containers.destroyed()]);
    });
});
