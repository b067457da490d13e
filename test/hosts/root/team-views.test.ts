// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import { agentDirectory } from '../../../lib/agent/common/names.js';
import { enteringOwnView } from '../../../lib/agent/compat/viewless-supervisors.js';
import type { SpawnOrder } from '../../../lib/agent/tasks/supervisor/port.js';
import { DEFAULT_UIDS } from '../../../lib/protocol/auth/index.js';
import type { AuthorizedLaunch, mesos } from '../../../lib/protocol/wire/index.js';
import { AgentRig, type RigOptions } from '../../support/agent/agent-process.js';
import { launch, type LaunchOptions } from '../../support/agent/launches.js';
import {
  WAIT_MS,
  ending,
  linesOf,
  resources,
  restarted,
  written,
} from '../../support/agent/limited-tasks.js';
import { isRunning, processesMentioning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';

const LIMITED = { privileged: false, grant: { root: false, privileged: false } };
const ANN = { ...LIMITED, user: 'nobody', uidOwner: 'team:ann', uid: DEFAULT_UIDS.first + 1 };
const BOB = { ...LIMITED, user: 'nobody', uidOwner: 'team:bob', uid: DEFAULT_UIDS.first + 2 };
const ADMIN = { user: '', privileged: false, grant: { root: true, privileged: true } };
const IDLE = 'exec sleep 600';
const DIRECTORIES = ['/tmp', '/var/tmp', '/dev/shm'];

interface More extends LaunchOptions {
  readonly size?: string;
  readonly command?: mesos.CommandInfo;
}

describe("a team's view of a host whose agent is root", () => {
  let rig: AgentRig;
  let launches = 0;
  /** A file name that nothing else on the host has. */
  let name: string;

  async function startRig(options?: RigOptions): Promise<void> {
    rig = new AgentRig(options);
    name = path.basename(path.dirname(rig.directory)) + '.file';
    fs.chmodSync(path.dirname(rig.directory), 0o755);
    await rig.start();
  }

  function start(authorized: AuthorizedLaunch, value: string, more: More = {}): LaunchOrder {
    const { size = 'cpus:0.1;mem:32', command, ...options } = more;
    const task = { resources: resources(size), command: { value, ...command }, ...options.task };
    return launch(rig.master, `t${++launches}`, { ...options, task, authorized });
  }

  async function output(authorized: AuthorizedLaunch, line: string, more?: More): Promise<string> {
    const order = start(authorized, line, more);
    const { state, message } = await ending(rig, order);
    const { taskId } = order.task;
    assert.equal(
      state,
      'FINISHED',
      `${message} ${fs.existsSync(rig.sandbox(taskId, 'stderr')) && rig.read(taskId, 'stderr')}`,
    );
    return rig.read(taskId, 'stdout').trim();
  }

  const viewOf = ({ uid }: typeof ANN): string => path.join(agentDirectory(rig.directory).views, String(uid));
  const anchorOf = (team: typeof ANN): number => Number(fs.readlinkSync(`${viewOf(team)}/ns`).split('/')[2]);

  // The users' records stay in this mount namespace.
  before(() => {
    fs.mkdirSync('/run/userdb', { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run/userdb']);
  });
  after(() => execFileSync('umount', ['/run/userdb']));

  describe('by default', () => {
    before(() => startRig());
    after(() => rig.stop());

    it("has the team's own /tmp, /var/tmp and /dev/shm, which its later tasks share", async () => {
      const script = (team: string): string =>
        `for d in ${DIRECTORIES.join(' ')}; do [ -e $d/${name} ] || echo ${team} > $d/${name}; cat $d/${name}; done`;
      assert.equal(await output(ANN, script('ann')), 'ann\nann\nann');
      assert.equal(await output(BOB, script('bob')), 'bob\nbob\nbob');
      assert.equal(await output(ANN, script('again')), 'ann\nann\nann');
      const asAccount = { ...LIMITED, user: 'bin' };
      assert.equal(await output(asAccount, script('bin'), { command: { user: 'bin' } }), 'bin\nbin\nbin');
      assert.deepEqual(
        DIRECTORIES.filter((one) => fs.existsSync(path.join(one, name))),
        [],
      );
    });

    it("has the team's own /run/lock, so only the team's tasks wait for its locks", async () => {
      const lock = `/run/lock/${name}`;
      await written(rig, start(ANN, `flock ${lock} sh -c 'echo held; ${IDLE}'`).task.taskId);
      const attempt = `flock -n ${lock} echo free || echo taken`;
      assert.deepEqual([await output(ANN, attempt), await output(BOB, attempt)], ['taken', 'free']);
      assert.equal(fs.existsSync(lock), false);
    });

    it("shows only the team's processes, while an admin's task sees all", async () => {
      await written(rig, start(ANN, `echo up; sleep 600; : ${name}-hush`).task.taskId);
      const search = `cat /proc/[0-9]*/cmdline 2> /dev/null | grep -ac '${name}-hus[h]' || true`;
      const counts = await Promise.all([ANN, BOB, ADMIN].map((team) => output(team, search)));
      assert.deepEqual(counts, ['1', '0', '1']);
    });

    it("has the team's own message queues, and keeps no System V segment without a process", async () => {
      await output(ANN, 'ipcmk --queue --mode 666 && ipcmk --shmem 4096');
      const count = 'for kind in msg shm; do sed 1d /proc/sysvipc/$kind | wc -l; done';
      assert.deepEqual([await output(ANN, count), await output(BOB, count)], ['1\n0', '0\n0']);
    });

    it('gives a task a short TMPDIR in its sandbox, unless it sets its own', async () => {
      const [variable, real] = (await output(ANN, 'echo $TMPDIR; realpath $(mktemp)')).split('\n');
      assert.ok(variable!.length <= 24, variable);
      assert.equal(path.dirname(real!), rig.sandbox(`t${launches}`, '.tepui-tmp'));
      const environment = { variables: [{ name: 'TMPDIR', value: '/var/tmp' }] };
      assert.equal(await output(ANN, 'echo $TMPDIR', { command: { environment } }), '/var/tmp');
    });

    it('is the same for a check, a task with an rlimit, and the fetcher of a local file', async () => {
      await output(BOB, `echo shared > /tmp/${name}`);
      const command = { value: `cat /tmp/${name} $TMPDIR/own > new && mv new checked` };
      const check = {
        type: 'COMMAND',
        command: { command },
        delay_seconds: 0,
        interval_seconds: 0.1,
      } as const;
      const { task } = start(BOB, `echo own > $TMPDIR/own; ${IDLE}`, { task: { check } });
      assert.equal(await written(rig, task.taskId, 'checked'), 'shared\nown');
      const container = {
        type: 'MESOS',
        rlimit_info: { rlimits: [{ type: 'RLMT_CORE', soft: '0', hard: '0' }] },
      } as const;
      assert.equal(await output(BOB, `cat /tmp/${name}`, { task: { container } }), 'shared');
      for (const cache of [false, true])
        assert.equal(
          await output(BOB, `cat ${name}`, { command: { uris: [{ value: `/tmp/${name}`, cache }] } }),
          'shared',
        );
      const ofRoot = start(BOB, 'true', { command: { uris: [{ value: `/proc/${process.pid}/cmdline` }] } });
      assert.equal((await ending(rig, ofRoot)).state, 'FAILED');
    });

    it('has what the host mounts later, and keeps its files and queues', async () => {
      await output(BOB, `echo kept > /dev/shm/${name}; ipcmk --queue`);
      const late = path.join(rig.directory, 'late');
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'X-mount.mkdir', 'tmpfs', late]);
      try {
        fs.writeFileSync(path.join(late, 'f'), 'late\n');
        const line = `cat ${late}/f /dev/shm/${name}; sed 1d /proc/sysvipc/msg | wc -l`;
        assert.equal(await output(BOB, line), 'late\nkept\n1');
      } finally {
        execFileSync('umount', [late]);
      }
    });

    it('is entered by the wrapper that a task supervisor of 0.6.0 gets', async () => {
      await output(ANN, `echo wrapped > /tmp/${name}`);
      const { uid } = ANN;
      const plain = {
        sandbox: rig.sandbox(`t${launches}`),
        file: '/bin/sh',
        argv: [
          'sh',
          '-c',
          `echo $(id -u) $TEPUI_RUN_ID $(cat /tmp/${name}) $(grep NoNewPrivs /proc/self/status)`,
        ],
        env: { PATH: '/usr/bin:/bin' },
        uid,
        gid: uid,
        groups: [uid],
        noNewPrivs: true,
        view: `${viewOf(ANN)}/ns`,
      } as Partial<SpawnOrder> as SpawnOrder;
      for (const order of [plain, { ...plain, workingDir: 'sub' }].map(enteringOwnView)) {
        assert.deepEqual([order.view, order.uid, order.owner], [undefined, undefined, { uid, gid: uid }]);
        const env = { ...order.env, TEPUI_RUN_ID: 'r' };
        assert.equal(
          execFileSync(order.file, order.argv.slice(1), { env }).toString(),
          `${uid} r wrapped NoNewPrivs: 1\n`,
        );
      }
    });

    it('outlasts the agent, the task supervisor and its anchor, also for a restart in place', async () => {
      const line = `echo x >> /dev/shm/starts; echo $(wc -l < /dev/shm/starts) $(readlink /proc/self/ns/ipc) $$; touch $TMPDIR/f && ${IDLE}`;
      const service = start(BOB, line, { restart: {} });
      const startOf = async (count: number): Promise<string[]> =>
        (await linesOf(rig, service.task.taskId, count))[count - 1]!.split(' ');
      const [, ipc, pid] = await startOf(1);
      await rig.signal('SIGKILL');
      process.kill(rig.supervisorPid(), 'SIGKILL');
      await rig.start();
      assert.equal(await output(BOB, 'readlink /proc/self/ns/ipc'), ipc);
      process.kill(anchorOf(BOB), 'SIGKILL');
      process.kill(Number(pid), 'SIGKILL');
      await restarted(rig, service, 1);
      assert.equal((await startOf(2))[0], '2');
    });

    it('ends with the task supervisor, and keeps only /var/tmp over a reboot', async () => {
      await output(ANN, `echo > /tmp/old; echo > /var/tmp/old`);
      const [anchor, shm] = [anchorOf(ANN), fs.readlinkSync(`${viewOf(ANN)}/shm`)];
      const supervisor = rig.supervisorPid();
      await rig.signal('SIGKILL');
      process.kill(supervisor, 'SIGTERM');
      await eventually(() => !isRunning(supervisor) && !isRunning(anchor), WAIT_MS);
      assert.equal(fs.existsSync(shm), false);
      await eventually(() => processesMentioning(viewOf(ANN)).length === 0, WAIT_MS);
      const record = `${viewOf(ANN)}/anchor.json`;
      fs.writeFileSync(record, fs.readFileSync(record, 'utf8').replace('"bootId":"', '"bootId":"earlier'));
      await rig.start();
      assert.equal(await output(ANN, 'ls /tmp/old /var/tmp/old 2> /dev/null || true'), '/var/tmp/old');
    });
  });

  describe('with enforced limits', () => {
    before(() => startRig({ isolation: { enforce: true, diskCheckMs: 100 } }));
    after(() => rig.stop());

    it('counts what a task writes to /tmp as its disk, but not what ended tasks have left', async () => {
      await output(ANN, 'fallocate -l 30M /var/tmp/left');
      const size = 'cpus:0.1;mem:32;disk:5';
      const bystander = start(BOB, IDLE, { size });
      const { reason, message } = await ending(
        rig,
        start(ANN, `fallocate -l 10M /tmp/big; ${IDLE}`, { size }),
      );
      assert.equal(reason, 'CONTAINER_LIMITATION_DISK');
      assert.match(message, /have written 1[01] MB to \/tmp and \/var\/tmp, and their limits leave [45] MB/);
      assert.equal(rig.master.hasEnded(bystander.task), false);
    });

    it('deletes the large files in /dev/shm once ended tasks have left more than running tasks may use', async () => {
      await output(ANN, 'echo small > /dev/shm/small; fallocate -l 100M /dev/shm/big', {
        size: 'cpus:0.1;mem:200',
      });
      await eventually(() => !fs.existsSync(`${viewOf(ANN)}/shm/inner/big`), WAIT_MS);
      assert.equal(await output(ANN, 'cat /dev/shm/small'), 'small');
    });
  });

  it('is emptied, and its task evicted, when it fills the disk', async () => {
    rig = new AgentRig({
      options: { eviction: { enabled: true, minFreeMemMb: 0, minFreeDiskMb: 1500, minFreeInodes: 0 } },
    });
    fs.chmodSync(path.dirname(rig.directory), 0o755);
    execFileSync('mkfs.ext4', ['-q', '-m', '0', `${rig.directory}.img`, '4G']);
    execFileSync('mount', ['-o', 'loop', `${rig.directory}.img`, rig.directory]);
    try {
      await rig.start();
      await output(BOB, 'echo kept > /tmp/small');
      const { message } = await ending(rig, start(ANN, `fallocate -l 3G /tmp/big; ${IDLE}`));
      assert.match(message, /^Evicted: .* its team's \/tmp and \/var\/tmp grew by/);
      await eventually(() => !fs.existsSync(`${viewOf(ANN)}/tmp/big`), WAIT_MS);
      assert.equal(await output(BOB, 'cat /tmp/small'), 'kept');
    } finally {
      await rig.stop(() => execFileSync('umount', ['--lazy', rig.directory]));
    }
  });

  it('is left out by an agent that may not mount, which says so and still runs the task', async () => {
    await startRig({ wrapper: ['/usr/bin/setpriv', '--bounding-set=-sys_admin'] });
    try {
      assert.equal(await output(ANN, 'readlink /proc/self/ns/mnt'), fs.readlinkSync('/proc/self/ns/mnt'));
      assert.match(rig.log(), /the agent may not mount \(unshare: .*Operation not permitted/);
    } finally {
      await rig.stop();
    }
  });
});
