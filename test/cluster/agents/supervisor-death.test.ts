// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch, statesOf, type LaunchOptions } from '../../support/agent/launches.js';
import { DAEMON, WAIT_MS, ending, linesOf, restarted, written } from '../../support/agent/limited-tasks.js';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';

const AWAIT_GO = 'echo $$ > self; until [ -e go ]; do sleep 0.02; done';
/** More than a pipe holds. */
const LINES = 50_000;
const [MAJOR = 0, MINOR = 0] = os.release().split('.').map(Number);
const TELLS_EXITS = process.platform === 'linux' && MAJOR * 1000 + MINOR >= 6015;

describe('the death of the task supervisor', () => {
  let rig: AgentRig;

  before(async () => {
    rig = new AgentRig({ options: { logs: { maxFileMb: 10, maxFiles: 2 } } });
    await rig.start();
  });
  after(() => rig.close());

  async function running(id: string, value: string, options: LaunchOptions = {}): Promise<LaunchOrder> {
    const launched = launch(rig.master, id, { ...options, task: { command: { value }, ...options.task } });
    await written(rig, id, 'self');
    // This one's end is durable, and so all that the supervisor has recorded before.
    await ending(rig, launch(rig.master, `after-${id}`));
    return launched;
  }

  const go = (id: string): void => fs.writeFileSync(rig.sandbox(id, 'go'), '');

  async function killSupervisor(): Promise<void> {
    const pid = rig.supervisorPid();
    process.kill(pid, 'SIGKILL');
    await eventually(() => !isRunning(pid), WAIT_MS);
  }

  async function replaceSupervisor(): Promise<void> {
    await killSupervisor();
    await ending(rig, launch(rig.master, `marker-${rig.master.revision}`));
  }

  it('costs no task, twice over, and a kill then reaches all its processes', async () => {
    const launched = await running('kept', `${DAEMON}; ${AWAIT_GO}`);
    const pids = [Number(rig.read('kept', 'self')), Number(await written(rig, 'kept', 'pid'))];
    await replaceSupervisor();
    await replaceSupervisor();
    assert.deepEqual([pids.map(isRunning), statesOf(rig.master, launched)], [[true, true], ['RUNNING']]);
    rig.master.kill(launched.task);
    assert.equal((await ending(rig, launched)).state, 'KILLED');
    assert.deepEqual(pids.map(isRunning), [false, false]);
    assert.deepEqual(fs.readdirSync(path.join(rig.directory, 'meta/supervisor.pipes')), []);
  });

  it('together with the agent neither kills nor blocks a task that writes, and loses none of its output', async () => {
    const launched = await running(
      'chatty',
      `echo 0; ${AWAIT_GO}; seq ${LINES} && echo done >&2; exec sleep 600`,
    );
    await rig.signal('SIGKILL');
    await killSupervisor();
    go('chatty');
    assert.equal(await written(rig, 'chatty', 'stderr'), 'done');
    const lines = await linesOf(rig, 'chatty', LINES + 1);
    assert.ok(lines.every((line, i) => line === String(i)));
    await rig.start();
    rig.master.kill(launched.task);
    await ending(rig, launched);
    assert.deepEqual(statesOf(rig.master, launched), ['RUNNING', 'KILLED']);
  });

  it('leaves a job its exit status where the kernel tells it, and otherwise fails it', async () => {
    const jobs = [await running('good', AWAIT_GO), await running('bad', `${AWAIT_GO}; exit 3`)];
    await replaceSupervisor();
    for (const { task } of jobs) go(task.taskId);
    const endings = await Promise.all(jobs.map((one) => ending(rig, one)));
    const unknown = 'FAILED Command exited with an unknown status, since its task supervisor died';
    assert.deepEqual(
      endings.map(({ state, message }) => `${state} ${message}`),
      TELLS_EXITS
        ? ['FINISHED Command exited with status 0', 'FAILED Command exited with status 3']
        : [unknown, unknown],
    );
  });

  it('fails a job whose end nobody saw, kills what that left behind, and restarts a service', async () => {
    const job = await running('unseen', `${DAEMON}; ${AWAIT_GO}`);
    const service = await running('service', `[ -e go ] && exec sleep 600; ${AWAIT_GO}`, { restart: {} });
    const daemon = Number(await written(rig, 'unseen', 'pid'));
    process.kill(rig.supervisorPid(), 'SIGSTOP');
    for (const id of ['unseen', 'service']) {
      go(id);
      await eventually(() => !isRunning(Number(rig.read(id, 'self'))), WAIT_MS);
    }
    await killSupervisor();
    const { state, exit, message } = await ending(rig, job);
    assert.deepEqual([state, exit, isRunning(daemon)], ['FAILED', undefined, false]);
    assert.equal((await restarted(rig, service, 1)).restarts!.message, message);
  });

  it("keeps a task's time limit", async () => {
    const task = { max_completion_time: { nanoseconds: String(2e9) } };
    const launched = await running('limited', AWAIT_GO, { task });
    await killSupervisor();
    assert.equal((await ending(rig, launched)).reason, 'MAX_COMPLETION_TIME_REACHED');
  });

  it('by the OOM killer is made unlikely, but not that of its tasks', async () => {
    if (process.platform !== 'linux') return;
    const scoreOf = (pid: number | string): number =>
      Number(fs.readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8'));
    // Any process may raise a score, and go back to 0.
    fs.writeFileSync(`/proc/${rig.agent!.pid}/oom_score_adj`, '500');
    const before = rig.supervisorPid();
    process.kill(before, 'SIGTERM');
    await eventually(() => rig.supervisorPid() !== before, WAIT_MS);
    await running('exposed', AWAIT_GO);
    assert.equal(scoreOf(rig.read('exposed', 'self').trim()), 500);
    assert.ok(scoreOf(rig.supervisorPid()) <= 0);
  });
});
