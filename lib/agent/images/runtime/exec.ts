// Runs commands in a running container: checks, dumps and `tepui exec`.
import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import { removeFile } from '../../common/confined/index.js';
import { thisPlatform } from '../../common/platform/index.js';
import type { ProcessCommand } from '../../tasks/supervisor/port.js';
import { killGroup, killProcess } from '../../tasks/supervisor/signals.js';
import type { BundleRecord } from './bundle.js';
import { runtimeEnv } from './commands.js';

/**
 * The script that calls the runtime's `exec`. It first waits for the pid file, which appears just after the task counts
 * as running.
 */
const EXEC = `
until [ -e "$BUNDLE/pid" ] || [ ! -d "$BUNDLE" ]; do sleep 0.1; done
if [ -t 0 ]; then terminal=true; else terminal=false; fi
exec "$@" --pid-file="$BUNDLE/exec-$$" --process=/dev/fd/3 "$ID" 3<<END
{"terminal":$terminal,$FIELDS
END`;

/**
 * Returns the command that runs a process in the container. `processJson` is piped, since any user could read an
 * argument.
 */
export function execCommand(
  bundle: string,
  { runtime, id }: BundleRecord,
  processJson: string,
): ProcessCommand {
  return {
    file: '/bin/sh',
    argv: ['sh', '-c', EXEC, 'sh', ...runtime, 'exec'],
    env: { ...runtimeEnv(), BUNDLE: bundle, ID: id, FIELDS: processJson.slice(1) },
  };
}

/** Signals the command's whole process group, not just its leader. Returns false if that leader is not in the container. */
export function signalExec(bundle: string, runtimePid: number, signal: NodeJS.Signals | number): boolean {
  // The runtime writes the pid file only after the command has started, so the command may already have printed a prompt.
  const leader = readPid(bundle, `exec-${runtimePid}`) || childWithOwnGroup(runtimePid);
  return signalInContainer(bundle, leader, signal);
}

function childWithOwnGroup(runtimePid: number): number | undefined {
  return thisPlatform()
    .liveProcesses()
    .find(({ pid, parent, group }) => parent === runtimePid && group === pid)?.pid;
}

function signalInContainer(
  bundle: string,
  leader: number | undefined,
  signal: NodeJS.Signals | number,
): boolean {
  const namespace = mountNamespace(leader);
  if (namespace === undefined || namespace !== mountNamespace(readPid(bundle, 'pid'))) return false;
  killGroup(leader!, signal);
  return true;
}

/** Kills the command's process group and deletes its pid file. Call it after the runtime exits, as SIGKILL is not relayed. */
export function finishExec(bundle: string, runtimePid: number): void {
  const name = `exec-${runtimePid}`;
  signalInContainer(bundle, readPid(bundle, name), 'SIGKILL');
  if (fs.existsSync(path.join(bundle, name))) removeFile(bundle, name);
}

/**
 * Once the command has exited, kills the processes that keep its output open, since runc waits for the end of that
 * output.
 */
export function releaseExec(bundle: string, runtimePid: number): void {
  const pid = readPid(bundle, `exec-${runtimePid}`);
  if (pid === undefined || fs.existsSync(`/proc/${pid}`)) return;
  const namespace = mountNamespace(readPid(bundle, 'pid'));
  if (namespace === undefined) return;
  const pipes = new Set(fs.readdirSync(`/proc/${runtimePid}/fd`).flatMap((fd) => pipeAt(runtimePid, fd)));
  for (const other of fs.readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const holdsOutput = ['1', '2'].flatMap((fd) => pipeAt(other, fd)).some((pipe) => pipes.has(pipe));
    if (holdsOutput && mountNamespace(other) === namespace) killProcess(other, 'SIGKILL');
  }
}

/** Returns the name of the pipe that a process has open as `fd`, or an empty list if `fd` is closed or no pipe. */
function pipeAt(pid: number, fd: string): string[] {
  return orElse([], () =>
    [fs.readlinkSync(`/proc/${pid}/fd/${fd}`)].filter((target) => target.startsWith('pipe:')),
  );
}

export function readPid(bundle: string, name: string): number | undefined {
  try {
    return Number(fs.readFileSync(path.join(bundle, name), 'latin1'));
  } catch {
    // The runtime started nothing, or the container is gone.
    return undefined;
  }
}

function mountNamespace(pid: number | undefined): number | undefined {
  return pid === undefined ? undefined : fs.statSync(`/proc/${pid}/ns/mnt`, { throwIfNoEntry: false })?.ino;
}
