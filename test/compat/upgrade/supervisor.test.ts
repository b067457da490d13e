import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { AgentRig, type RigOptions } from '../../support/agent/agent-process.js';
import { launch } from '../../support/agent/launches.js';
import { WAIT_MS, ending, restarted, written } from '../../support/agent/limited-tasks.js';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';
import { PREVIOUS, buildRelease } from './release.js';

const UNTIL_GO = 'until [ -e go ]; do sleep 0.1; done';

describe(`an agent with a task supervisor of ${PREVIOUS}`, function () {
  this.timeout(600_000);
  // With rotation, a task's output goes through the supervisor, which then has a standby shell.
  const options: Pick<RigOptions, 'options'> & { supervisorMain?: string } = {
    options: { logs: { maxFileMb: 1, maxFiles: 3 } },
  };
  let rig: AgentRig;
  let old: number;

  beforeEach(async () => {
    options.supervisorMain = path.join(buildRelease(PREVIOUS), '../../dist/lib/agent/holder/main.js');
    rig = new AgentRig(options);
    await rig.start();
    old = rig.supervisorPid();
  });

  afterEach(() => rig.close());

  async function upgradeAgent(): Promise<void> {
    await rig.signal('SIGTERM');
    delete options.supervisorMain;
    await rig.start();
  }

  const go = (task: string): void => fs.writeFileSync(rig.sandbox(task, 'go'), '');

  it('replaces it if it is idle', async () => {
    await upgradeAgent();
    assert.equal((await ending(rig, launch(rig.master, 'new'))).state, 'FINISHED');
    assert.equal(isRunning(old), false);
  });

  it("keeps it through the restart of a service's process, and replaces it after its last task", async () => {
    const value = `[ -e go ] && { echo second; exec sleep 600; }; echo first; ${UNTIL_GO}`;
    const service = launch(rig.master, 'service', { restart: {}, task: { command: { value } } });
    await written(rig, 'service');
    await upgradeAgent();
    go('service');
    await restarted(rig, service, 1);
    await eventually(() => rig.read('service', 'stdout') === 'first\nsecond\n', WAIT_MS);
    assert.equal(rig.supervisorPid(), old);
    rig.master.kill(service.task, 0);
    await eventually(() => !isRunning(old), WAIT_MS, 'the old supervisor exits');
    assert.equal((await ending(rig, launch(rig.master, 'new'))).state, 'FINISHED');
  });

  it('keeps its tasks and their output if SIGKILL replaces it', async () => {
    const value = `echo first; ${UNTIL_GO}; echo later; exec sleep 600`;
    const { task } = launch(rig.master, 'old', { task: { command: { value } } });
    await written(rig, 'old');
    await upgradeAgent();
    process.kill(old, 'SIGKILL');
    await eventually(() => rig.log().includes('"adopted":1'), WAIT_MS, 'the adoption');
    go('old');
    await eventually(() => rig.read('old', 'stdout') === 'first\nlater\n', WAIT_MS);
    assert.equal(rig.master.hasEnded(task), false);
  });

  it('starts a supervisor whose standby shell needs no forwarding file', async () => {
    await upgradeAgent();
    await written(
      rig,
      launch(rig.master, 'new', { task: { command: { value: 'echo; exec sleep 600' } } }).task.taskId,
    );
    await rig.signal('SIGTERM');
    const first = rig.supervisorPid();
    process.kill(first, 'SIGKILL');
    const next = await eventually(() => rig.supervisorPid() !== first && rig.supervisorPid(), WAIT_MS);
    assert.match(fs.readFileSync(`/proc/${next}/cmdline`, 'utf8'), /agent\/tasks\/supervisor\/main\.js/);
  });
});
