import fs from 'node:fs';
import path from 'node:path';
import { lineLogger } from '../../../lib/agent/tasks/supervisor/line-logger.js';
import { runSupervisor } from '../../../lib/agent/tasks/supervisor/run-supervisor.js';
import { spawnTask, type SpawnTask } from '../../../lib/agent/tasks/supervisor/spawn.js';
import { lifelineFd } from '../../../lib/agent/common/lifeline.js';
import { agentDirectory } from '../../../lib/agent/common/names.js';

/**
 * Spawns tasks for a task supervisor that kills itself at a chosen point. For the task `dies-before-spawn`, that is
 * after the intent is synced. For `dies-after-spawn`, it is before the new process is recorded.
 */
const spawn: SpawnTask = (order, events, piping) => {
  if (order.taskId === 'dies-before-spawn') process.kill(process.pid, 'SIGKILL');
  spawnTask(
    order,
    {
      ...events,
      onStarted: (pid) => {
        if (order.taskId === 'dies-after-spawn') {
          // Wait until the task's process runs, so that the next supervisor has something to find.
          while (!fs.existsSync(path.join(order.sandbox, 'ready'))) continue;
          process.kill(process.pid, 'SIGKILL');
        }
        events.onStarted(pid);
      },
    },
    piping,
  );
};

const lifeline = lifelineFd(process.env);
await runSupervisor({
  directory: { ...agentDirectory(process.argv[2]!), supervisorSocket: 'meta/supervisor.sock' },
  ...(lifeline === undefined ? {} : { lifelineFd: lifeline }),
  logger: lineLogger(),
  spawn,
});
