import assert from 'node:assert/strict';
import path from 'node:path';
import type { TaskToRun } from '../../../../lib/agent/common/types.js';
import { AgentCheckpoint } from '../../../../lib/agent/tasks/checkpoint/checkpoint.js';
import { describeTask } from '../../../../lib/agent/tasks/logs/describe.js';
import { ORCHESTRATOR_ID, type FrameworkId } from '../../../../lib/base/primitives/index.js';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { launch } from '../../../support/agent/launches.js';
import { MasterDouble } from '../../../support/agent/master-double.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const SCRIPT = 'export HOME="$MESOS_SANDBOX"\nexec "$TEPUI_PROGRAM" lb $stopping --on-demand';
const ADMIN = { root: true, privileged: true };

function taskWith(
  value: string,
  grant = ADMIN,
  frameworkId: FrameworkId = ORCHESTRATOR_ID,
  master = new MasterDouble(),
): TaskToRun {
  const authorized = { user: '', privileged: false, grant };
  return launch(master, 't', { frameworkId, authorized, task: { command: { value } } }).task;
}

describe('a task of the package lb', () => {
  it('is recognised by a line of its command, and only if its author may launch everything', () => {
    assert.equal(taskWith(SCRIPT).isBalancer, true);
    for (const other of [
      taskWith(SCRIPT, { root: true, privileged: false }),
      taskWith(SCRIPT, { root: false, privileged: true }),
      taskWith('echo exec "$TEPUI_PROGRAM" lb --on-demand'),
      taskWith('exec "$TEPUI_PROGRAM" logs web'),
    ])
      assert.equal(other.isBalancer, undefined);
  });

  it('has its access log shipped only if the orchestrator launched it', () => {
    assert.equal(describeTask(taskWith(SCRIPT)).isBalancer, true);
    assert.equal(describeTask(taskWith(SCRIPT, ADMIN, 'F1' as FrameworkId)).isBalancer, undefined);
  });

  it("is recognised in the agent's log of release 0.4.0, which has no mark", async () => {
    const directory = tempDirectory();
    const file = path.join(directory.path, 'agent.log');
    const open = () =>
      new AgentCheckpoint({ file, timers: SYSTEM.timers, logger: quiet, onFatal: assert.ifError });
    const before = open();
    for (const [i, grant] of [ADMIN, { root: true, privileged: false }].entries()) {
      const { isBalancer: _, ...task } = taskWith(SCRIPT, grant, `F${i}` as FrameworkId);
      await new Promise<void>((resolve) => before.write({ op: 'launch', task, revision: 1 }, resolve));
    }
    await before.close();
    const after = open();
    const marks = [...after.model.tasks.values()].map(({ task }) => task.isBalancer);
    await after.close();
    directory.remove();
    assert.deepEqual(marks, [true, undefined]);
  });
});
