import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { hasSandboxIn } from '../../../../lib/agent/control/local-users/index.js';
import { ORCHESTRATOR_ID, type TaskId } from '../../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe("an agent's data directory", () => {
  const directory = tempDirectory();
  after(() => directory.remove());

  it("is the cluster's if it has the sandbox of a task or executor, and not just of that framework", async () => {
    for (const name of ['task', 'pod@7'])
      fs.mkdirSync(path.join(directory.path, 'tasks', ORCHESTRATOR_ID, name), { recursive: true });
    const has = (taskId: string, executorId: string | null): Promise<boolean> =>
      hasSandboxIn(directory.path, [{ frameworkId: ORCHESTRATOR_ID, taskId: taskId as TaskId, executorId }]);
    assert.deepEqual(
      await Promise.all([has('task', null), has('other', 'pod'), has('other', null), has('other', 'po')]),
      [true, true, false, false],
    );
  });
});
