import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import type { SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { spawnTask, type SpawnEvents } from '../../../../../lib/agent/tasks/supervisor/spawn.js';
import { refOf } from '../../../../../lib/agent/common/types.js';
import { shellTask } from '../../../../support/agent/master-double.js';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { collectGarbage } from '../../../../support/garbage.js';

const TASKS = 20;
const ARGUMENT_BYTES = 120_000;

it('a task whose sandbox holds a pipe under the name of its output starts, and writes to a new file', () => {
  const directory = tempDirectory();
  try {
    // In a process of its own: one that waits for a reader of the pipe does nothing else.
    execFileSync('mkfifo', [path.join(directory.path, 'stdout')]);
    const main = new URL('../../../../../lib/agent/tasks/supervisor/spawn.js', import.meta.url).href;
    const order = { file: '/bin/true', argv: ['true'], env: {}, sandbox: directory.path };
    const events = '{ onStarted() {}, onExited() {}, onFailed: (code) => console.log(code) }';
    const script = `import { spawnTask } from '${main}'; spawnTask(${JSON.stringify(order)}, ${events});`;
    const options = { encoding: 'utf8', timeout: 10_000, killSignal: 'SIGKILL' } as const;
    const said = execFileSync(process.execPath, ['--input-type=module', '-e', script], options);
    assert.equal(said, '');
    assert.ok(statSync(path.join(directory.path, 'stdout')).isFile());
  } finally {
    directory.remove();
  }
});

describe('a task that runs', () => {
  const directory = tempDirectory();
  const pids: number[] = [];
  after(() => {
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    directory.remove();
  });

  it('costs the task supervisor no memory for its arguments: a thousand long ones would crash it, and all tasks', async () => {
    const failures: string[] = [];
    const events: SpawnEvents = {
      onStarted: (pid) => pids.push(pid),
      onFailed: (_, message) => failures.push(message),
      onExited: () => {},
    };
    collectGarbage();
    const before = process.memoryUsage().heapUsed;
    for (let i = 0; i < TASKS; i++) {
      const argv = ['sh', '-c', `exec sleep 1000 #${'x'.repeat(ARGUMENT_BYTES)}`];
      const sandbox = path.join(directory.path, `${i}`);
      // As it comes from the socket.
      const order = JSON.parse(
        JSON.stringify({ ...refOf(shellTask('t', '')), file: '/bin/sh', argv, env: {}, sandbox }),
      ) as SpawnOrder;
      spawnTask(order, events);
    }
    await turn();
    collectGarbage();
    assert.deepEqual([pids.length, failures], [TASKS, []]);
    const heldBytes = process.memoryUsage().heapUsed - before;
    assert.ok(heldBytes < (TASKS * ARGUMENT_BYTES) / 2, `${heldBytes} bytes for ${TASKS} tasks`);
  });
});
