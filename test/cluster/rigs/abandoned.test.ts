// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { isRunning } from '../../support/agent/processes.js';
import { eventually } from '../../support/eventually.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';

const MAIN = fileURLToPath(new URL('./abandoned-main.js', import.meta.url));

describe('a test process that dies without running its hooks', () => {
  const directory = tempDirectory();
  let pids: number[] = [];
  after(() => {
    for (const pid of pids.filter(isRunning)) process.kill(pid, 'SIGKILL');
    directory.remove();
  });

  it('leaves neither its cluster nor its programs behind', async () => {
    const test = new Program(process.execPath, [MAIN, directory.path]);
    pids = (await test.next('')).split(',').map(Number);
    assert.deepEqual(pids.map(isRunning), [true, true, true, true]);
    await test.end('SIGKILL');
    await eventually(() => !pids.some(isRunning), 60_000);
  });
});
