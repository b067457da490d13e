import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Like `runTool`, but the clients in this process go on meanwhile. */
export async function run(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { maxBuffer: 2 ** 26 })).stdout.trim();
}
