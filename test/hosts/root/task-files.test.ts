// Tags: ci
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import { libc } from '../../../lib/agent/common/platform/libc.js';
import type { AttachedVolume } from '../../../lib/agent/common/types.js';
import type { VolumeUse, mesos } from '../../../lib/protocol/wire/index.js';
import { AgentRig, type RigOptions } from '../../support/agent/agent-process.js';
import { launch, type LaunchOptions } from '../../support/agent/launches.js';
import { WAIT_MS, ending, written } from '../../support/agent/limited-tasks.js';
import { whileSwapping } from '../../support/agent/link-swapper.js';
import { markedDirectory } from '../../support/agent/markers.js';
import { debianPackages } from '../../support/debian-packages.js';
import { eventually } from '../../support/eventually.js';

const USERS = { daemon: 1, bin: 2, nobody: 65_534 };
type User = keyof typeof USERS;

let rig: AgentRig;

async function startRig(options: RigOptions = {}): Promise<void> {
  // Without a trash, the agent walks a destroyed volume at once.
  rig = new AgentRig({
    ...options,
    options: { http: { listen: '127.0.0.1:0' }, volumes: { trashMs: 0 }, ...options.options },
  });
  fs.chmodSync(path.dirname(rig.directory), 0o755);
  await rig.start();
}

function use(id: string, readOnly = false, containerPath = 'data'): VolumeUse {
  return { volume: { id, instance: 1, root: '' }, containerPath, readOnly };
}

const volumeDirectory = (id: string): string => path.join(rig.directory, 'volumes/A1', `${id}@1`);

function start(id: string, user: User, value: string, more: LaunchOptions = {}): LaunchOrder {
  return launch(rig.master, id, { ...more, task: { command: { value, user }, ...more.task } });
}

async function succeeds(order: LaunchOrder): Promise<void> {
  const { state, message } = await ending(rig, order);
  assert.equal(state, 'FINISHED', `${message} ${rig.read(order.task.taskId, 'stderr')}`);
}

function mayRead(user: User, file: string): boolean {
  assert.ok(fs.existsSync(file), file);
  return spawnSync('cat', [file], { uid: USERS[user], gid: USERS[user] }).status === 0;
}

/** What makes a task a member of a pod, with the executor's `source` at `view`. */
function inPod(pod: string, source: string, mode: 'RO' | 'RW', more: LaunchOptions = {}): LaunchOptions {
  const volume: mesos.Volume = {
    container_path: 'view',
    mode,
    source: { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: source } },
  };
  const executor = { type: 'DEFAULT', executor_id: { value: pod } } as const;
  return {
    ...more,
    group: `g${rig.master.revision}`,
    task: { executor, container: { type: 'MESOS', volumes: [volume] } },
  };
}

describe('an agent that runs as root', () => {
  before(() => startRig());
  after(() => rig.stop());

  it('deletes no file outside a destroyed volume whose directories are swapped for links', async () => {
    const names = Array.from({ length: 300 }, (_, i) => `f${i}`);
    const outside = path.join(rig.directory, '../of-root');
    const describeOutside = markedDirectory(outside, names);
    const before = describeOutside();
    const fill = `for d in a b c d e f g h; do mkdir data/$d && (cd data/$d && touch ${names.join(' ')}); done`;
    await succeeds(start('fill', 'daemon', fill, { volumes: [use('doomed')] }));
    const directory = volumeDirectory('doomed');
    await whileSwapping(
      fs.readdirSync(directory).map((name) => [path.join(directory, name), outside]),
      async () => {
        // The masters ask again until they hear that it is gone.
        const isGone = (): boolean => {
          rig.master.connection!.deliver({ kind: 'deleteVolume', ...use('doomed').volume });
          return !fs.existsSync(directory) || rig.log().includes('cannot delete');
        };
        await eventually(isGone, WAIT_MS);
      },
    );
    assert.deepEqual(describeOutside(), before);
  });

  it("mounts a pod's read-only volume nowhere else when its mount point becomes a link", async () => {
    const outside = path.join(rig.directory, '../covered');
    markedDirectory(outside, ['marker']);
    // The supervisor is stopped, so the swap falls between the agent's check and the mount.
    const first = start('first', 'daemon', 'echo up; exec sleep 600', inPod('linked', 'share', 'RW'));
    await written(rig, 'first');
    const options = inPod('linked', 'share', 'RO', { executorRevision: first.revision });
    process.kill(rig.supervisorPid(), 'SIGSTOP');
    const order = start('second', 'daemon', `ls ${outside}`, options);
    try {
      await eventually(() => fs.existsSync(rig.sandbox('second', 'view')), WAIT_MS);
      fs.rmdirSync(rig.sandbox('second', 'view'));
      fs.symlinkSync(outside, rig.sandbox('second', 'view'));
    } finally {
      process.kill(rig.supervisorPid(), 'SIGCONT');
    }
    const { state, message } = await ending(rig, order);
    assert.equal(state, 'FAILED');
    assert.match(message, /view was replaced by a link/);
  });

  it("keeps a task's volume and sandbox from other users", async () => {
    const script = 'echo x > data/file; cat "$MESOS_SANDBOX/data/file"; exec sleep 600';
    start('owner', 'bin', script, { volumes: [use('own')] });
    await written(rig, 'owner');
    for (const file of [`${volumeDirectory('own')}/file`, rig.sandbox('owner', 'stdout')])
      assert.deepEqual([mayRead('bin', file), mayRead('daemon', file)], [true, false], file);
  });

  it('lets the users who share a volume read it, and no others', async () => {
    const shared = (readOnly: boolean): AttachedVolume[] => [{ ...use('shared', readOnly), shared: true }];
    start('writer', 'bin', 'echo x > data/file; echo up; exec sleep 600', { volumes: shared(false) });
    await written(rig, 'writer');
    for (const readOnly of [true, false])
      await succeeds(start(`reader-${readOnly}`, 'nobody', 'cat data/file', { volumes: shared(readOnly) }));
    assert.equal(mayRead('daemon', `${volumeDirectory('shared')}/file`), false);
  });

  for (const [kind, source] of [
    ['directory', 'share'],
    ['persistent volume', 'var/data'],
  ] as const) {
    it(`lets the users of a pod share a ${kind}, and no others`, async () => {
      const pod = kind.replace(' ', '-');
      const executorVolumes = [use(pod, false, 'var/data')];
      const write = 'echo x > view/file; realpath view/file; exec sleep 600';
      const first = start(`${pod}-1`, 'bin', write, inPod(pod, source, 'RW', { executorVolumes }));
      const file = await written(rig, `${pod}-1`);
      const later = { executorVolumes, executorRevision: first.revision };
      for (const mode of ['RO', 'RW'] as const)
        await succeeds(start(`${pod}-${mode}`, 'nobody', 'cat view/file', inPod(pod, source, mode, later)));
      assert.equal(mayRead('daemon', file), false);
      assert.equal(file === `${volumeDirectory(pod)}/file`, source === 'var/data');
    });
  }

  it('closes at its start what an earlier release left open, and running tasks keep their access', async () => {
    await succeeds(
      start('ended', 'bin', 'echo x > data/file', { volumes: [use('idle'), use('busy', false, 'b')] }),
    );
    fs.writeFileSync(`${volumeDirectory('busy')}/file`, 'x');
    const wait =
      'echo up; until [ -e go ]; do sleep 0.05; done; grep -q up "$MESOS_SANDBOX/stdout" && cat data/file';
    const running = [
      start('guest', 'nobody', wait, { volumes: [use('busy', true)] }),
      launch(rig.master, 'dropped', {
        task: {
          command: { value: `exec setpriv --reuid=nobody --regid=nogroup --clear-groups sh -c '${wait}'` },
        },
        volumes: [use('busy', true)],
      }),
    ];
    for (const { task } of running) await written(rig, task.taskId);
    await rig.signal('SIGKILL');
    const directories = [
      ...['idle', 'busy'].map(volumeDirectory),
      ...['ended', 'guest', 'dropped'].map((id) => rig.sandbox(id)),
    ];
    for (const directory of [
      ...directories,
      ...['tasks', 'volumes/A1'].map((one) => path.join(rig.directory, one)),
    ]) {
      removeAcl(directory);
      fs.chmodSync(directory, 0o755);
    }
    const files = directories.map((directory, i) => path.join(directory, i < 2 ? 'file' : 'stdout'));
    assert.ok(files.every((file) => mayRead('daemon', file)));
    await rig.start();
    await eventually(() => !files.some((file) => mayRead('daemon', file)), WAIT_MS);
    for (const { task } of running) fs.writeFileSync(rig.sandbox(task.taskId, 'go'), '');
    for (const order of running) await succeeds(order);
  });
});

describe('an agent that runs as root, and is told who else may read', () => {
  afterEach(() => rig.stop());

  it('opens sandboxes, but no volumes, to sandboxes.readers', async () => {
    await startRig({ options: { sandboxes: { readers: ['nobody', 'no-such-user'] } } });
    await succeeds(start('t', 'bin', 'echo x > data/file', { volumes: [use('v')] }));
    assert.deepEqual(
      [mayRead('nobody', rig.sandbox('t', 'stdout')), mayRead('daemon', rig.sandbox('t', 'stdout'))],
      [true, false],
    );
    assert.equal(mayRead('nobody', `${volumeDirectory('v')}/file`), false);
  });

  it('leaves both open to all with private: false, also after a restart', async () => {
    await startRig({ options: { sandboxes: { private: false }, volumes: { private: false } } });
    await succeeds(start('t', 'bin', 'echo x > data/file', { volumes: [use('v')] }));
    await rig.signal('SIGKILL');
    await rig.start();
    await succeeds(start('u', 'daemon', `cat ../t/stdout ${volumeDirectory('v')}/file`));
  });
});

describe('an agent that can run images', () => {
  const asBin = 'chown bin . data/; exec setpriv --reuid=bin --regid=bin --clear-groups';
  const switching = (id: string, script: string): LaunchOrder =>
    launch(rig.master, id, {
      task: { command: { value: `${asBin} sh -c '${script}'` } },
      volumes: [use('v')],
    });
  const WRITE = 'echo x > data/file && echo x > "$MESOS_SANDBOX/file"';

  before(function () {
    this.timeout(600_000);
    debianPackages('runc', 'skopeo');
  });
  afterEach(() => rig.stop());

  it('lets an account through to sandboxes and volumes only while a task runs as it, also after a restart', async () => {
    await startRig();
    const waiting = `${WRITE}; echo up; until [ -e go ]; do sleep 0.05; done; ${WRITE}`;
    const first = start('first', 'bin', waiting, { volumes: [use('v')] });
    await written(rig, 'first');
    await succeeds(start('second', 'bin', WRITE, { volumes: [use('w')] }));
    const files = [`${volumeDirectory('v')}/file`, rig.sandbox('first', 'file')];
    assert.ok(files.every((file) => mayRead('bin', file)));
    await rig.signal('SIGKILL');
    await rig.start();
    fs.writeFileSync(rig.sandbox('first', 'go'), '');
    await succeeds(first);
    await eventually(() => !files.some((file) => mayRead('bin', file)), WAIT_MS);
  });

  it('lets a task switch from root to the users of isolation.switchUsers, and a running one keeps its way', async () => {
    const isolation = { switchUsers: [] as string[] };
    await startRig({ isolation });
    assert.equal((await ending(rig, switching('unlisted', WRITE))).state, 'FAILED');
    const restartWith = async (...users: string[]): Promise<void> => {
      isolation.switchUsers = users;
      await rig.signal('SIGKILL');
      await rig.start();
    };
    await restartWith('bin');
    await succeeds(switching('listed', WRITE));
    await restartWith('*');
    const running = switching('running', `${WRITE}; echo up; until [ -e go ]; do sleep 0.05; done; ${WRITE}`);
    await written(rig, 'running');
    await restartWith();
    await eventually(() => (fs.statSync(path.dirname(volumeDirectory('v'))).mode & 0o007) === 0, WAIT_MS);
    fs.writeFileSync(rig.sandbox('running', 'go'), '');
    await succeeds(running);
  });
});

describe('an agent that runs as root, and has restarted', () => {
  after(() => rig.stop());

  it("still serves the files in a pod's volume", async () => {
    const access = { loopback: true, open: true, allowedHosts: [] };
    await startRig({ options: { http: { listen: '127.0.0.1:0', access } } });
    const write = 'echo x > view/file; echo $MESOS_AGENT_ENDPOINT; exec sleep 600';
    start('t', 'bin', write, inPod('pod', 'data', 'RW', { executorVolumes: [use('v')] }));
    const url = `http://${await written(rig, 't')}/files/download?path=${rig.sandbox('t', 'view/file')}`;
    await rig.signal('SIGKILL');
    await rig.start();
    await eventually(async () => (await (await fetch(url)).text()) === 'x\n', WAIT_MS);
  });
});

/** By setting the list that equals mode 0755. */
function removeAcl(directory: string): void {
  const acl = Buffer.from('0200000001000700ffffffff04000500ffffffff20000500ffffffff', 'hex');
  libc('setxattr', directory, 'system.posix_acl_access', acl, acl.length, 0);
}
