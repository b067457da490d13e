import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { withOwnHelper } from '../../../../../lib/agent/tasks/supervisor/exec/command.js';
import type { SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { spawnTask } from '../../../../../lib/agent/tasks/supervisor/spawn.js';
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
