// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { userInfo } from 'node:os';
import { parseResources } from '../../../lib/base/resources/index.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { DAEMON, WAIT_MS, ending, run, written } from '../../support/agent/limited-tasks.js';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';

describe('an agent that offers GPUs without device files', () => {
  let rig: AgentRig;
  before(async () => {
    rig = new AgentRig({ options: { resources: parseResources('cpus:4;mem:4096;gpus:3') } });
    await rig.start();
  });
  after(() => rig.close());

  it('gives each number to one task at a time, across a restart', async () => {
    const line = 'echo ${CUDA_VISIBLE_DEVICES-unset}; sleep 600';
    const first = run(rig, 'first', 'gpus:2', line);
    assert.equal(await written(rig, 'first'), '0,1');
    await rig.signal('SIGKILL');
    await rig.start();
    run(rig, 'second', 'gpus:1', line);
    run(rig, 'none', 'cpus:1', line);
    assert.deepEqual([await written(rig, 'second'), await written(rig, 'none')], ['2', 'unset']);
    rig.master.kill(first.task);
    await ending(rig, first);
    const environment = { variables: [{ name: 'CUDA_VISIBLE_DEVICES', value: '7' }] };
    run(rig, 'own', 'gpus:1', line, { command: { value: line, environment } });
    assert.equal(await written(rig, 'own'), '7');
    run(rig, 'third', 'gpus:1', line);
    assert.equal(await written(rig, 'third'), '0');
  });
});

describe('an agent that does not enforce limits', () => {
  let rig: AgentRig;
  before(async () => {
    rig = new AgentRig({ isolation: { diskCheckMs: 1000, devices: { gpus: ['/dev/zero', '/dev/full'] } } });
    await rig.start();
  });
  after(() => rig.close());

  it('says so when it registers', () => {
    assert.deepEqual(rig.master.connection!.registration.enforced, []);
  });

  it('kills a task’s daemon that has left its session, its parent and its environment', async function () {
    if (process.platform !== 'linux') this.skip();
    const launch = run(rig, 'daemon', 'cpus:0.1', `${DAEMON}; sleep 600`);
    const pid = Number(await written(rig, 'daemon', 'pid'));
    rig.master.kill(launch.task);
    assert.equal((await ending(rig, launch)).state, 'KILLED');
    assert.equal(isRunning(pid), false);
  });

  it('fails a task that dies of a real-time signal', async function () {
    if (process.platform !== 'linux') this.skip();
    const { state, message } = await ending(rig, run(rig, 'signal', 'cpus:0.1', 'kill -34 $$'));
    assert.deepEqual([state, message], ['FAILED', 'Command terminated with signal SIG34']);
  });

  it('gives a task the name of its user, and its rlimits', async () => {
    const rlimits = [{ type: 'RLMT_NOFILE', soft: '50', hard: '60' } as const];
    const container = { type: 'MESOS', rlimit_info: { rlimits } } as const;
    run(rig, 'who', 'cpus:0.1', 'echo $USER $LOGNAME $(ulimit -Sn) $(ulimit -Hn)', { container });
    assert.equal(await written(rig, 'who'), `${userInfo().username} ${userInfo().username} 50 60`);
  });

  it('fails a task at its maximum completion time, also while the agent is down', async () => {
    const launch = run(rig, 'late', 'cpus:0.1', 'trap "" TERM; echo up; sleep 600', {
      max_completion_time: { nanoseconds: '1000000000' },
    });
    await eventually(() => rig.master.statesOf(launch.task).length > 0, WAIT_MS);
    await rig.signal('SIGKILL');
    await written(rig, 'late', 'exit.json');
    await rig.start();
    const { state, reason } = await ending(rig, launch);
    assert.deepEqual([state, reason], ['FAILED', 'MAX_COMPLETION_TIME_REACHED']);
  });

  it('gives each device to one task at a time, across a restart', async () => {
    const line = 'echo $TEPUI_DEVICES_GPUS $CUDA_VISIBLE_DEVICES; sleep 600';
    const first = run(rig, 'first', 'gpus:1', line);
    assert.equal(await written(rig, 'first'), '/dev/zero 0');
    await rig.signal('SIGKILL');
    await rig.start();
    run(rig, 'second', 'gpus:1', line);
    assert.equal(await written(rig, 'second'), '/dev/full 1');
    assert.match((await ending(rig, run(rig, 'third', 'gpus:1', line))).message, /1 gpus are needed, but 0/);
    rig.master.kill(first.task);
    await ending(rig, first);
    run(rig, 'fourth', 'gpus:1', line);
    assert.equal(await written(rig, 'fourth'), '/dev/zero 0');
  });

  it('warns at its start when its tasks hold more than it offers', async () => {
    run(rig, 'large', 'cpus:6', 'echo up; sleep 600');
    await written(rig, 'large');
    await rig.signal('SIGKILL');
    await rig.start();
    assert.match(rig.log(), /tasks hold cpus that the agent no longer offers: 2"/);
    assert.ok(!fs.existsSync(rig.sandbox('large', 'exit.json')));
  });
});
