// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  directoryIn,
  hierarchiesIn,
  type Controller,
} from '../../../lib/agent/tasks/isolation/cgroups/hierarchies.js';
import { readControl, readCounters, writeControl } from '../../../lib/agent/common/platform/cgroup-files.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch } from '../../support/agent/launches.js';
import {
  DAEMON,
  WAIT_MS,
  ending,
  resources,
  restarted,
  run,
  written,
} from '../../support/agent/limited-tasks.js';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';

// These run on either version of cgroups. test/hosts/root/guest runs them on version 2 where the host has version 1.

const MAX_PIDS = 32;
const MB = 2 ** 20;
/** Takes 200 MB and exits. */
const HOG = 'dd if=/dev/zero of=/dev/null bs=200M count=1';
const IDLE = 'echo $$ > pid; exec sleep 600';

/** The cgroup of the container in which a process runs. */
function cgroupOf(pid: number | string, controller: Controller): string {
  const hierarchies = hierarchiesIn(fs.readFileSync('/proc/self/mountinfo', 'utf8'));
  const hierarchy = hierarchies.find(({ controllers }) => controllers.includes(controller))!;
  const cgroup = directoryIn(hierarchy, fs.readFileSync(`/proc/${pid}/cgroup`, 'utf8'))!;
  assert.match(cgroup, /\/tepui-[0-9a-f]{32}$/);
  return cgroup;
}

function memoryLimitMb(pid: number | string): number {
  const cgroup = cgroupOf(pid, 'memory');
  return Number(readControl(cgroup, 'memory.max') ?? readControl(cgroup, 'memory.limit_in_bytes')) / MB;
}

describe('an agent that enforces limits', () => {
  const devices = tempDirectory();
  const cards = ['card0', 'card1'].map((name) => path.join(devices.path, name));
  let rig: AgentRig;

  before(async () => {
    // In this mount namespace only. Each card is another /dev/zero.
    execFileSync('mount', ['-t', 'tmpfs', 'devices', devices.path]);
    for (const card of cards) execFileSync('mknod', [card, 'c', '1', '5']);
    rig = new AgentRig({
      isolation: { enforce: true, maxPids: MAX_PIDS, diskCheckMs: 1000, devices: { cards } },
    });
    await rig.start();
  });

  after(async () => {
    await rig.stop();
    execFileSync('umount', [devices.path]);
    devices.remove();
  });

  it('registers with all of them', () => {
    assert.deepEqual(rig.master.connection!.registration.enforced, ['cpus', 'mem', 'pids', 'disk', 'cards']);
  });

  it('kills a memory hog with the memory reason, and not its neighbour', async () => {
    run(rig, 'neighbour', 'cpus:1;mem:64', IDLE);
    const neighbour = Number(await written(rig, 'neighbour', 'pid'));
    const { state, reason, message } = await ending(rig, run(rig, 'hog', 'cpus:1;mem:64', `exec ${HOG}`));
    assert.deepEqual(
      [state, reason, message],
      ['FAILED', 'CONTAINER_LIMITATION_MEMORY', 'Memory limit exceeded: the limit is 64 MB'],
    );
    assert.ok(isRunning(neighbour));
  });

  it('kills the whole task when a child is the hog, also after a restart of the agent', async () => {
    const task = run(rig, 'parent', 'cpus:1;mem:64', `mkfifo go; echo up; read _ < go; ${HOG}; sleep 600`);
    await written(rig, 'parent');
    await rig.signal('SIGKILL');
    await rig.start();
    await fs.promises.writeFile(rig.sandbox('parent', 'go'), '\n');
    assert.equal((await ending(rig, task)).reason, 'CONTAINER_LIMITATION_MEMORY');
  });

  it('does not take exit code 137 for a lack of memory', async () => {
    assert.equal(
      (await ending(rig, run(rig, '137', 'cpus:1;mem:64', 'exit 137'))).reason,
      'COMMAND_EXECUTOR_FAILED',
    );
  });

  it('lets a task exceed its request up to its own limit', async () => {
    for (const value of [300, Infinity]) {
      const task = run(rig, `burst-${value}`, 'cpus:1;mem:64', HOG, { limits: { mem: { value } } });
      assert.equal((await ending(rig, task)).state, 'FINISHED');
    }
  });

  it('shows Node the memory limit of a task without an image', async () => {
    run(rig, 'node', 'cpus:1;mem:256', `exec ${process.execPath} -p 'process.constrainedMemory()'`);
    assert.equal(Number(await written(rig, 'node')) / MB, 256);
  });

  it("makes a borrower of memory the OOM killer's first choice, most of all while it exceeds its request", async () => {
    const scoreOf = (pid: string): number => Number(readControl(`/proc/${pid}`, 'oom_score_adj'));
    // `dd` holds its buffer until the pipe's reader ends.
    const borrow = 'dd if=/dev/zero bs=100M count=1 | { read _ < back; }';
    const script = `mkfifo go back; sleep 600 & echo $! > pid; read _ < go; ${borrow}; wait`;
    const plain = run(rig, 'plain', 'cpus:1;mem:64', IDLE);
    for (const value of [300, Infinity]) {
      const id = `borrower-${value}`;
      const task = run(rig, id, 'cpus:1;mem:64', script, { limits: { mem: { value } } });
      const child = await written(rig, id, 'pid');
      const isWithinRequest = (): boolean => scoreOf(child) > 900 && scoreOf(child) < 1000;
      await eventually(isWithinRequest, WAIT_MS);
      await fs.promises.writeFile(rig.sandbox(id, 'go'), '\n');
      await eventually(() => scoreOf(child) === 1000, WAIT_MS);
      await fs.promises.writeFile(rig.sandbox(id, 'back'), '\n');
      await eventually(isWithinRequest, WAIT_MS);
      rig.master.kill(task.task, 0);
    }
    assert.equal(scoreOf(await written(rig, 'plain', 'pid')), Math.max(0, scoreOf('self')));
    rig.master.kill(plain.task, 0);
  });

  it('gives a borrower that score before its first instruction', async () => {
    const command = { shell: false, value: 'cat', arguments: ['cat', '/proc/self/oom_score_adj'] };
    run(rig, 'quick', 'cpus:1;mem:64', '', { command, limits: { mem: { value: Infinity } } });
    assert.ok(Number(await written(rig, 'quick')) > 900);
    assert.ok(Number(readControl(`/proc/${rig.supervisorPid()}`, 'oom_score_adj')) < 900);
  });

  it('starts a program without a shell in its cgroups, with its own name and variables', async () => {
    const files = ['/proc/self/cmdline', '/proc/self/environ', '/proc/self/cgroup'];
    const cases = [
      ['cat', 'A'],
      ['cat', 'a.b'],
      ['cat', 'PWD'],
      ['./cat', 'A'],
    ] as const;
    for (const [i, [argv0, name]] of cases.entries()) {
      const environment = { variables: [{ name, value: 'mine' }] };
      const command = { shell: false, value: 'cat', arguments: [argv0, ...files], environment };
      await ending(rig, run(rig, `plain-${i}`, 'cpus:1;mem:64', '', { command }));
      const seen = rig.read(`plain-${i}`, 'stdout').split('\0');
      assert.deepEqual([seen[0], seen.filter((one) => /=mine|^PWD=/.test(one))], [argv0, [`${name}=mine`]]);
      assert.match(seen.at(-1)!, /tepui-[0-9a-f]{32}/);
    }
    const missing = run(rig, 'missing', 'cpus:1;mem:64', '', { command: { shell: false, value: 'nothing' } });
    assert.equal((await ending(rig, missing)).state, 'ERROR');
  });

  it('stops a bounded fork loop at the pids limit', async () => {
    const loop = 'i=0; while [ $i -lt 100 ]; do sleep 600 & i=$((i + 1)); echo $i > forks; done';
    await ending(rig, run(rig, 'forks', 'cpus:1;mem:64', loop));
    assert.equal(Number(rig.read('forks', 'forks')), MAX_PIDS - 1);
  });

  it('holds a busy loop to its CPU quota', async () => {
    const task = run(rig, 'busy', 'cpus:0.05;mem:64', 'echo $$ > pid; while :; do :; done');
    const pid = await written(rig, 'busy', 'pid');
    const cgroup = cgroupOf(pid, 'cpu');
    const [file, share] =
      readControl(cgroup, 'cpu.weight') === undefined ? ['cpu.shares', '51'] : ['cpu.weight', '5'];
    assert.equal(readControl(cgroup, file), share);
    // On a busy host, that small a share would hold the loop back before its quota does.
    writeControl(cgroup, file, '10000');
    const sample = (): [number, number, number] => {
      const { nr_periods = 0, nr_throttled = 0 } = readCounters(cgroup, 'cpu.stat');
      const [user, system] = readControl(`/proc/${pid}`, 'stat')!.split(' ').slice(13, 15).map(Number);
      return [nr_periods, nr_throttled, 10 * (user! + system!)];
    };
    const [periodsBefore, , msBefore] = sample();
    await eventually(() => sample()[0] >= periodsBefore + 20 && sample()[1] > 0, WAIT_MS);
    const [periods, , ms] = sample();
    // Each period of 100 ms allows 5 ms. The kernel counts in ticks, and may be a few of them off.
    assert.ok(ms - msBefore <= 5 * (periods - periodsBefore) + 50, `${ms - msBefore} ms`);
    rig.master.kill(task.task, 0);
  });

  it('lets a task open its own device only', async () => {
    const tries = cards.map((card) => `$(head -c 1 ${card} | wc -c)`).join(' ');
    run(rig, 'device', 'cpus:1;mem:64;cards:1', `echo $TEPUI_DEVICES_CARDS ${tries}`);
    assert.equal(await written(rig, 'device'), `${cards[0]} 1 0`);
  });

  it('raises an executor’s limits with each of its tasks', async () => {
    const main = fileURLToPath(new URL('../../support/agent/plain-executor.js', import.meta.url));
    const file = path.join(rig.directory, 'executor.pid');
    const command = { value: `echo $$ > ${file}; exec ${process.execPath} ${main}` };
    const executor = { executor_id: { value: 'e' }, command, resources: resources('cpus:1;mem:128') };
    const executorRevision = rig.master.revision + 1;
    for (const [id, limitMb] of [
      ['one', 160],
      ['two', 192],
    ] as const) {
      const { task } = launch(rig.master, id, {
        task: { executor, resources: resources('mem:32') },
        executorRevision,
      });
      await eventually(() => rig.master.statesOf(task).includes('RUNNING'), WAIT_MS);
      assert.equal(memoryLimitMb(fs.readFileSync(file, 'utf8').trim()), limitMb);
    }
  });

  it("restarts a service's process that ran out of memory, under the same limit", async () => {
    const command = { value: `[ -e once ] && { ${IDLE}; }; touch once; exec ${HOG}` };
    const task = launch(rig.master, 'service', {
      restart: {},
      task: { command, resources: resources('cpus:1;mem:64') },
    });
    assert.equal(
      (await restarted(rig, task, 1)).restarts!.message,
      'Memory limit exceeded: the limit is 64 MB',
    );
    assert.equal(memoryLimitMb(await written(rig, 'service', 'pid')), 64);
    rig.master.kill(task.task);
    assert.equal((await ending(rig, task)).restarts!.count, 1);
  });

  for (const cause of ['a kill', 'a kill that follows the death of the task supervisor']) {
    it(`leaves no process and no cgroup of a task after ${cause}`, async () => {
      const id = cause.replaceAll(' ', '-');
      const task = run(rig, id, 'cpus:1;mem:64', `${DAEMON}; sleep 600`);
      const pid = Number(await written(rig, id, 'pid'));
      const cgroups = (['cpu', 'memory', 'pids'] as const).map((controller) => cgroupOf(pid, controller));
      if (cause !== 'a kill') process.kill(rig.supervisorPid(), 'SIGKILL');
      rig.master.kill(task.task);
      await ending(rig, task);
      assert.deepEqual([isRunning(pid), cgroups.filter((one) => fs.existsSync(one))], [false, []]);
    });
  }
});

it('a task whose sandbox is over its disk limit fails with the disk reason, and its files are collected', async () => {
  const options = { sandboxes: { maxCount: 0 } };
  const rig = new AgentRig({ options, isolation: { enforce: true, diskCheckMs: 1000 } });
  try {
    await rig.start();
    const task = run(
      rig,
      'writer',
      'cpus:1;mem:128;disk:1',
      'dd if=/dev/zero of=big bs=1M count=50; sleep 600',
    );
    const { state, reason } = await ending(rig, task);
    assert.deepEqual([state, reason], ['FAILED', 'CONTAINER_LIMITATION_DISK']);
    await eventually(() => !fs.existsSync(rig.sandbox('')), WAIT_MS);
  } finally {
    await rig.stop();
  }
});
