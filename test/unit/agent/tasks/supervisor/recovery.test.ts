import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { writeExitFile } from '../../../../../lib/agent/tasks/supervisor/exit-file.js';
import { Journal, type JournalTask } from '../../../../../lib/agent/tasks/supervisor/journal.js';
import type { ProcessOutcome } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { settleFormerTasks } from '../../../../../lib/agent/tasks/supervisor/recovery.js';
import { thisPlatform } from '../../../../../lib/agent/common/platform/index.js';
import { refOf, taskKey } from '../../../../../lib/agent/common/types.js';
import { shellTask } from '../../../../support/agent/master-double.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('what a new task supervisor does with the tasks of a dead one', () => {
  const platform = thisPlatform();
  const ref = refOf(shellTask('t', ''));
  let directory: ReturnType<typeof tempDirectory>;
  let child: ChildProcess;
  let started: { pid: number; startTime: string };

  beforeEach(async () => {
    directory = tempDirectory();
    child = spawn('sleep', ['1000'], { detached: true, stdio: 'ignore' });
    await new Promise((resolve) => child.once('spawn', resolve));
    started = { pid: child.pid!, startTime: platform.startTime(child.pid!)! };
  });
  afterEach(() => {
    child.kill('SIGKILL');
    directory.remove();
  });

  const lives = (): boolean => platform.startTime(started.pid) !== undefined;

  async function settle(changes: Partial<JournalTask>): Promise<ProcessOutcome | undefined> {
    const journal = new Journal(path.join(directory.path, 'journal'));
    const task = { ref, run: 'run1', sandbox: directory.path, bootId: platform.bootId, ...changes };
    await new Promise<void>((resolve) => journal.write(task, () => resolve()));
    await settleFormerTasks(journal, platform, quiet, (ms) => pause(ms));
    await journal.close();
    const again = new Journal(path.join(directory.path, 'journal'));
    await again.close();
    return again.tasks.get(taskKey(ref))?.outcome;
  }

  it('leaves one whose first process runs, to be adopted', async () => {
    assert.equal(await settle({ started }), undefined);
    assert.equal(lives(), true);
  });

  it('spares a process that has the pid of a task and another start time', async () => {
    const outcome = await settle({ started: { ...started, startTime: '12345' } });
    assert.deepEqual(outcome, { kind: 'lost', reason: 'holder-died' });
    assert.equal(lives(), true);
  });

  it('spares a process that has pid and start time of a task of an earlier boot', async () => {
    assert.deepEqual(await settle({ started, bootId: 'earlier' }), { kind: 'lost', reason: 'rebooted' });
    assert.equal(lives(), true);
  });

  it('does not know whether a task ran of which there is only the intent', async () => {
    assert.deepEqual(await settle({}), { kind: 'lost', reason: 'start-unknown' });
    assert.equal(lives(), true);
  });

  it('believes the exit that was recorded for this very run, also after a reboot', async () => {
    const recorded = { exit: { exitCode: 9, atMs: 1000 }, killed: false };
    await writeExitFile(directory.path, 'run1', recorded);
    assert.deepEqual(await settle({ bootId: 'earlier' }), { kind: 'exited', ...recorded });
    await writeExitFile(directory.path, 'run0', recorded);
    assert.deepEqual(await settle({ bootId: 'earlier' }), { kind: 'lost', reason: 'rebooted' });
  });

  it('leaves an outcome that is already known alone', async () => {
    const outcome: ProcessOutcome = { kind: 'cancelled' };
    assert.deepEqual(await settle({ started, outcome }), outcome);
    assert.equal(lives(), true);
  });
});
