import { spawn } from 'node:child_process';
import { closeSync, fstatSync, mkdirSync, openSync, readSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { SYSTEM } from '../../client/internal/index.js';
import { Children, type ChildExit, type ChildLauncher } from './children.js';
import { outputFile } from './plan.js';

const BIN = path.join(path.dirname(fileURLToPath(import.meta.url)), '../../../../bin/tepui');

/** How much of the end of its output is searched for why a process ended. */
const LAST_WORDS_BYTES = 64 << 10;

/** Of the variables of this package: where this process runs, and how much is logged. */
const KEPT: ReadonlySet<string> = new Set([
  'TEPUI_AGENT_ID',
  'TEPUI_FRAMEWORK_ID',
  'TEPUI_TASK_ID',
  'TEPUI_RUN_ID',
  'TEPUI_LOG_LEVEL',
]);

/** What `bin/tepui` gives a master where a shell reads it. Here this very Node does, whichever is on the path. */
function ofMaster(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { MALLOC_ARENA_MAX: '1', ...env };
}

/**
 * Returns the environment for the processes of a local cluster. It drops the settings of a shell that is used for
 * another cluster, because they override configuration files, and the agents would offer this host to that cluster.
 */
export function surroundings(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const entries = Object.entries(env).filter(([name]) => !name.startsWith('TEPUI_') || KEPT.has(name));
  return Object.fromEntries(entries);
}

/**
 * Starts `bin/tepui` with the arguments in a process group of its own, with its output in `output.log` of its
 * directory. The process holds one end of a pipe. When `dev` dies, the kernel closes the other end and the process
 * exits.
 */
const launchTepui: ChildLauncher = ({ directory, args, env: own, program = BIN }, onEnd) => {
  mkdirSync(directory, { recursive: true });
  const file = outputFile(directory);
  const output = openSync(file, 'a');
  const before = fstatSync(output).size;
  const env = { ...surroundings(process.env), ...own, TEPUI_LIFELINE_FD: '3' };
  const child = spawn(process.execPath, [program, ...args], {
    detached: true,
    stdio: ['ignore', output, output, 'pipe'],
    env: args[0] === 'master' ? ofMaster(env) : env,
  });
  closeSync(output);
  // The pipe carries nothing; an error on it only means that the process is gone.
  child.stdio[3]?.on('error', () => undefined);
  child.once('error', (error) => onEnd(`could not be started: ${error.message}`));
  child.once('exit', (code, signal) => onEnd(signal ?? `exit ${code}${complaint(file, before)}`));
  return {
    pid: child.pid ?? null,
    kill: (signal) => void child.kill(signal),
    sever: () => void child.stdio[3]?.destroy(),
    holdsPipe: () => child.stdio[3]?.destroyed === false,
  };
};

/** Why a process says that it ends, from what it wrote after the first `before` bytes; empty when it does not say. */
export function complaint(file: string, before: number): string {
  try {
    const lines = lastWords(file, before).split('\n');
    const said = lines.find((line) => line.startsWith('tepui: ') && !line.startsWith('tepui: warning'));
    return said === undefined ? '' : `, ${said.slice('tepui: '.length)}`;
  } catch {
    return '';
  }
}

/** The file has the output of all earlier lives too, and may be of any size. */
function lastWords(file: string, before: number): string {
  const fd = openSync(file, 'r');
  try {
    const bytes = Buffer.alloc(LAST_WORDS_BYTES);
    const from = Math.max(before, fstatSync(fd).size - bytes.length);
    return bytes.toString('utf8', 0, readSync(fd, bytes, 0, bytes.length, from));
  } finally {
    closeSync(fd);
  }
}

/** Processes of `bin/tepui`. */
export function tepuiChildren(respawn: boolean, onExit: (exit: ChildExit) => void): Children {
  return new Children({ launch: launchTepui, clock: SYSTEM.clock, timers: SYSTEM.timers, respawn, onExit });
}
