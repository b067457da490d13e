import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import path from 'node:path';
import { withOwnHelper } from '../../../../../lib/agent/tasks/supervisor/exec/command.js';
import type { SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { spawnTask } from '../../../../../lib/agent/tasks/supervisor/spawn.js';
import { posixSpawn } from '../../../../../lib/agent/common/platform/posix-spawn.js';
import { hasSystemTools } from '../../../../../lib/agent/common/platform/system-tools.js';
import { reap } from '../../../../../lib/agent/tasks/supervisor/reaper.js';
import { isTimesFile } from '../../../../../lib/agent/tasks/logs/times.js';
import { refOf } from '../../../../../lib/agent/common/types.js';
import { shellTask } from '../../../../support/agent/master-double.js';
import { eventually } from '../../../../support/eventually.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('the start of a task’s process', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let keepAlive: NodeJS.Timeout;
  beforeEach(() => {
    directory = tempDirectory();
    keepAlive = setInterval(() => {}, 60_000);
  });
  afterEach(() => {
    clearInterval(keepAlive);
    directory.remove();
  });

  const NOFILE = [{ name: 'NOFILE', soft: '64', hard: '128' }];
  const read = (name: string): string => fs.readFileSync(path.join(directory.path, name), 'utf8');
  const run = (line: string, more: Partial<SpawnOrder> = {}): Promise<string | number | null> =>
    new Promise((resolve) => {
      const command = { file: '/bin/sh', argv: ['sh', '-c', line], env: { PATH: '/bin:/usr/bin' } };
      spawnTask(
        { ...refOf(shellTask('t', '')), sandbox: directory.path, ...command, ...more },
        { onStarted: () => {}, onFailed: resolve, onExited: (code, signal) => resolve(signal ?? code) },
        more.rotation && { pipes: path.join(directory.path, 'pipe'), rotation: more.rotation },
      );
    });

  it('reports a real-time signal as a signal, and not as exit code 0', async function () {
    if (process.platform !== 'linux') this.skip();
    assert.equal(await run('kill -34 $$'), 'SIG34');
    assert.equal(await run('kill -34 $$', { rlimits: NOFILE }), 'SIG34');
  });

  for (const [kind, more] of [
    ['an ordinary task', {}],
    ['a task with no_new_privs', { noNewPrivs: true }],
  ] as const) {
    it(`forks no Node process for ${kind}, which gets a session, default signals and only its own descriptors`, async function () {
      if (!hasSystemTools()) this.skip();
      let forks = 0;
      const count = (): number => forks++;
      subscribe('child_process', count);
      const line = `grep -E '^Sig(Ign|Blk)' /proc/self/status; ls /proc/$$/fd; cut -d' ' -f6 /proc/$$/stat | grep -cx $$; pwd`;
      const code = await run(line, { ...more, rotation: { maxBytes: 4096, maxFiles: 1 } });
      unsubscribe('child_process', count);
      assert.deepEqual([code, forks], [0, 0]);
      await eventually(() => read('stdout').endsWith(`${fs.realpathSync(directory.path)}\n`), 5000);
      const none = '0'.repeat(16);
      // Whatever started the tests may have left descriptors open, which every child inherits.
      const inherited = execSync('ls /proc/$$/fd; true', { encoding: 'utf8' }).trim().split('\n');
      const fds = [...inherited, '32', '33'].sort();
      assert.deepEqual(read('stdout').split(/\s+/).slice(0, -2), [
        'SigBlk:',
        none,
        'SigIgn:',
        none,
        ...fds,
        '1',
      ]);
    });

    it(`runs a script without #! for ${kind}, and refuses a missing program and a NUL`, async () => {
      const file = path.join(directory.path, 'script');
      fs.writeFileSync(file, 'exit 4', { mode: 0o755 });
      assert.equal(await run('', { ...more, file, argv: [file] }), 4);
      assert.equal(await run('', { ...more, file: '/no/such', argv: ['/no/such'] }), 'ENOENT');
      assert.equal(await run('true', { ...more, env: { A: 'a\0b' } }), 'ERR_INVALID_ARG_VALUE');
    });
  }

  it('gives a program the descriptors that it asks for, even if two change places', async function () {
    if (process.platform !== 'linux') this.skip();
    const [a, b] = ['a', 'b'].map((name) => fs.openSync(path.join(directory.path, name), 'w')) as [
      number,
      number,
    ];
    const argv = ['sh', '-c', `echo first > /dev/fd/${a}; echo second > /dev/fd/${b}`];
    const fds = new Map([
      [a, b],
      [b, a],
    ]);
    const pid = posixSpawn({ file: '/bin/sh', argv, env: {}, cwd: '/', fds })!;
    await new Promise((exited) => reap(pid, exited));
    for (const fd of [a, b]) fs.closeSync(fd);
    assert.deepEqual([read('a'), read('b')], ['second\n', 'first\n']);
  });

  it('applies rlimits, and keeps the program’s name, environment and directory', async () => {
    const env = { PATH: '/bin:/usr/bin', NODE_OPTIONS: '--no-such-option' };
    const line = 'echo $0 $(ulimit -Sn) $(ulimit -Hn) $NODE_OPTIONS $TEPUI_SETUP; touch here; exit 3';
    assert.equal(await run('', { file: 'sh', argv: ['mine', '-c', line], env, rlimits: NOFILE }), 3);
    assert.deepEqual([read('stdout'), read('here')], ['mine 64 128 --no-such-option\n', '']);
  });

  it("sets no_new_privs, also through an order's own helper", async function () {
    if (process.platform !== 'linux') this.skip();
    const line = 'grep -q "NoNewPrivs:.1" /proc/self/status';
    assert.equal(await run(line, { noNewPrivs: true }), 0);
    const command = { file: '/bin/sh', argv: ['sh', '-c', `${line} && echo $A $TEPUI_RUN_ID`] };
    const given = {
      ...refOf(shellTask('t', '')),
      sandbox: directory.path,
      env: { A: 'a' },
      noNewPrivs: true,
    };
    const { noNewPrivs: _, env, ...order } = withOwnHelper({ ...given, ...command });
    assert.equal(await run('', { ...order, env: { ...env, TEPUI_RUN_ID: 'run' } }), 0);
    assert.equal(read('stdout'), 'a run\n');
  });

  it("makes and enters a working directory, also through an order's own helper", async () => {
    assert.equal(await run('echo new > here', { workingDir: 'a/b' }), 0);
    const command = { file: '/bin/sh', argv: ['sh', '-c', 'echo old > here'], env: {} };
    const order = withOwnHelper({
      ...refOf(shellTask('t', '')),
      sandbox: directory.path,
      workingDir: 'c',
      ...command,
    });
    assert.equal(await run('', order), 0);
    assert.deepEqual([read('a/b/here'), read('c/here')], ['new\n', 'old\n']);
    assert.equal(await run('true', { workingDir: path.join(directory.path, 'missing') }), 'NO_WORKING_DIR');
  });

  it('leaves SIGPIPE fatal under rlimits, though Node ignores it', async () => {
    assert.equal(await run('kill -PIPE $$', { rlimits: NOFILE }), 'SIGPIPE');
  });

  it('distinguishes a missing program from a limit that cannot be set', async () => {
    assert.equal(await run('', { file: '/no/such/program', rlimits: NOFILE }), 'ENOENT');
    assert.equal(await run('true', { rlimits: [{ name: 'NOFILE', soft: '9', hard: '8' }] }), 'NOT_ISOLATED');
  });

  it('rotates output without losing a byte of the files that are kept', async () => {
    const line = 'printf aaaabbbbcccc; printf dd > /dev/stdout';
    assert.equal(await run(line, { rotation: { maxBytes: 4, maxFiles: 3 } }), 0);
    await eventually(() => read('stdout') === 'dd', 5000);
    assert.deepEqual([read('stdout.2'), read('stdout.1')], ['bbbb', 'cccc']);
    const names = fs.readdirSync(directory.path).filter((name) => !isTimesFile(name));
    assert.deepEqual(names.sort(), [
      'pipe.stderr',
      'pipe.stdout',
      'stderr',
      'stdout',
      'stdout.1',
      'stdout.2',
    ]);
  });
});
