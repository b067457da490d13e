// Drives a load of the directory `python`.
import path from 'node:path';
import { createInterface } from 'node:readline';
import { Program } from '../../test/support/program.js';
import { tempDirectory } from '../../test/support/temp-directory.js';
import type { Load } from './loads.js';

export interface PythonLoad extends Load {
  readonly pid: number;
}

/**
 * Starts `script` with a temporary directory and `args`, and resolves when it is ready.
 * `interpreter` is a command that ends with a Python, and `libraries` is its PYTHONPATH.
 */
export async function pythonLoad(
  [file, ...flags]: readonly [string, ...string[]],
  libraries: string,
  script: string,
  args: readonly (string | number)[],
): Promise<PythonLoad> {
  const directory = tempDirectory();
  const command = [
    ...flags,
    '-B',
    path.resolve('bench/tasks/python', script),
    directory.path,
    ...args.map(String),
  ];
  const program = new Program(file, command, { env: { PYTHONPATH: libraries, RUST_LOG: 'warn' } });
  // `Program.next` polls, which would add to the time of a task.
  const lines = createInterface(program.child.stdout!)[Symbol.asyncIterator]();
  async function done(): Promise<void> {
    for (let line = await lines.next(); line.done !== true; line = await lines.next())
      if (line.value === 'done') return;
    await close();
    throw new Error(`${script} has exited:\n${program.tail}`);
  }
  async function close(): Promise<void> {
    await program.finish();
    directory.remove();
  }
  function order(line: string): Promise<void> {
    program.write(line);
    return done();
  }
  await done();
  return {
    pid: program.pid,
    run: (count) => order(`stream ${count}`),
    runSingle: () => order('single 1'),
    close,
  };
}
