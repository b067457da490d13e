import { spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { toolPath } from '../../images/tools.js';

const KEPT_CHARACTERS = 2000;

export interface StreamProcess {
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves when it has exited: with null after a success, or else with its complaint. */
  readonly failure: Promise<string | null>;
  /** Kills it, and waits for its exit. */
  stop(): Promise<void>;
}

export function startBtrfs(verb: 'send' | 'receive', args: readonly string[]): StreamProcess {
  const child = spawn('btrfs', [verb, ...args], { cwd: '/', env: { PATH: toolPath() } });
  let said = '';
  child.on('error', (error) => (said = error.message));
  child.stdin.on('error', () => {});
  child.stderr.on('data', (part: Buffer) => (said = (said + String(part)).slice(-KEPT_CHARACTERS)));
  const failure = new Promise<string | null>((resolve) =>
    child.on('close', (code, signal) =>
      resolve(code === 0 ? null : `btrfs ${verb}: ${/ERROR: (.*)/.exec(said)?.[1] ?? signal ?? said.trim()}`),
    ),
  );
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    child.stdout.destroy();
    await failure;
  };
  return { input: child.stdin, output: child.stdout, failure, stop };
}
