import { spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { giveRoot, makeDirectories, makeRoot, removeFile } from '../../common/confined/index.js';
import { TASK_TMP } from '../../common/names.js';
import { createCgroup, entryOf } from '../../common/platform/cgroup-files.js';
import { passOnOomScore } from '../../common/platform/oom-score.js';
import { posixSpawn } from '../../common/platform/posix-spawn.js';
import { markProcess } from '../../common/platform/rlimits.js';
import { throughHelper } from './exec/command.js';
import { fitsHostTools, throughHostTools } from './exec/host-tools.js';
import { canBeWrapped, fitsPrologue, withPrologue } from './exec/prologue.js';
import { inView } from './in-view.js';
import { openOutput, ownerOf, type OutputFiles, type Piping } from './output.js';
import type { ProcessCommand, ProcessUser, SpawnOrder } from './port.js';
import { disown, reap } from './reaper.js';

export interface SpawnEvents {
  /** Called when the program is executed, as leader of its own session and process group. */
  onStarted(pid: number): void;
  /** Called if the program was not executed. No other event follows. */
  onFailed(code: string, message: string): void;
  /** Called at the exit, with exactly one argument not null. The process has been reaped, so its pid may be reused. */
  onExited(exitCode: number | null, signal: string | null): void;
}

type Stdio = number | 'pipe' | 'ignore';

export type SpawnTask = (order: SpawnOrder, events: SpawnEvents, piping?: Piping) => void;

const FIRST_EXTRA_FD = 3;
/** The first descriptor number for a task's `spare` pipe ends. Lower ones may be reused by scripts, or closed by the helper. */
const FIRST_SPARE_FD = 32;

/**
 * Starts the process of a task in its sandbox, in the cheapest way that applies the whole order. A direct start costs
 * about 1 ms of CPU time, the host's tools 5 ms, and the helper, which is a Node process, 50 ms.
 */
export const spawnTask: SpawnTask = (order, events, piping) => {
  const opened: OutputFiles = { written: [], spare: [] };
  const unmark = markProcess(order.mark);
  const restoreScore = passOnOomScore(order.oomScore);
  try {
    openSandbox(order, piping, opened);
    for (const cgroup of order.cgroups ?? []) createCgroup(cgroup);
    if (fitsDirectStart(order)) startDirectly(order, opened, events);
    else if (fitsToolStart(order)) startThroughTools(order, opened, events);
    else startThroughHelper(order, opened, events);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    events.onFailed(code ?? 'INVALID', message);
  } finally {
    restoreScore();
    unmark();
    for (const fd of [...opened.written, ...opened.spare]) fs.closeSync(fd);
  }
};

/** Whether the order has steps that may fail for a cause in the task's spec. Only the helper can report such a cause. */
function hasSetup({ rlimits = [], namespaces = [], mounts = [], workingDir }: SpawnOrder): boolean {
  return workingDir !== undefined || rlimits.length + namespaces.length + mounts.length > 0;
}

function fitsDirectStart(order: SpawnOrder): boolean {
  const { groups = [], cgroups = [] } = order;
  if (hasSetup(order) || order.view !== undefined || order.noNewPrivs === true) return false;
  if (groups.some((group) => group !== order.gid)) return false;
  return cgroups.length === 0 || fitsPrologue(order);
}

export function fitsToolStart(order: SpawnOrder): boolean {
  return !hasSetup(order) && fitsHostTools(order) && canBeWrapped(order);
}

function startDirectly(order: SpawnOrder, opened: OutputFiles, events: SpawnEvents): void {
  const entries = (order.cgroups ?? []).map(entryOf);
  for (const entry of entries) opened.written.push(fs.openSync(entry, 'w'));
  const fds = entries.map((_, i) => FIRST_EXTRA_FD + i);
  const command = fds.length === 0 ? order : withPrologue(order, fds);
  start(command, order.sandbox, opened, userOf(order), events);
}

/**
 * Starts the task through the host's tools. They isolate the process before they switch to the task's user, so that
 * user can never trace a process that is half set up.
 */
function startThroughTools(
  { mark: _inherited, view, ...order }: SpawnOrder,
  opened: OutputFiles,
  events: SpawnEvents,
): void {
  start(throughHostTools(order), '/', opened, undefined, events, view);
}

function start(
  command: ProcessCommand,
  cwd: string,
  opened: OutputFiles,
  user: ProcessUser | undefined,
  events: SpawnEvents,
  view?: string,
): void {
  const { file, argv, env } = command;
  const fds = new Map([
    ...opened.written.map((fd, i) => [1 + i, fd] as const),
    ...opened.spare.map((fd, i) => [FIRST_SPARE_FD + i, fd] as const),
  ]);
  // Unlike `posixSpawn`, Node's spawn can switch users, search PATH, run a script without `#!`, and report why it failed.
  const needsFork = process.platform !== 'linux' || !path.isAbsolute(file) || !isOwnUser(user);
  const launch = (): number | undefined =>
    (needsFork ? undefined : posixSpawn({ file, argv, env, cwd, fds })) ??
    fork(command, cwd, opened.written, opened.spare, user, events).pid;
  const pid = view === undefined ? launch() : inView(view, launch);
  if (pid !== undefined) follow(pid, events);
}

/** It is a function of its own, so that its callback does not keep the command's arguments in memory. */
function follow(pid: number, events: SpawnEvents): void {
  reap(pid, (code, signal) => events.onExited(code, signal));
  events.onStarted(pid);
}

function startThroughHelper(order: SpawnOrder, opened: OutputFiles, events: SpawnEvents): void {
  const command = throughHelper(order, FIRST_EXTRA_FD);
  const child = fork(command, '/', [...opened.written, 'pipe'], opened.spare, undefined, events);
  const { pid } = child;
  if (pid === undefined) return;
  const exit = new Promise<Parameters<SpawnEvents['onExited']>>((resolve) =>
    reap(pid, (...how) => resolve(how)),
  );
  let report = '';
  (child.stdio[FIRST_EXTRA_FD] as Readable)
    .on('data', (chunk: Buffer) => (report += chunk.toString()))
    .on('error', () => {})
    .on('close', () => {
      if (report === '') events.onStarted(pid);
      void exit.then((how) => {
        if (report === '') return events.onExited(...how);
        const { code, message } = JSON.parse(report) as { code: string; message: string };
        return events.onFailed(code, message);
      });
    });
}

/** Starts the command with Node's `spawn`. If the child has a pid, the caller must collect its exit. */
function fork(
  { file, argv, env }: ProcessCommand,
  cwd: string,
  files: readonly Stdio[],
  spare: readonly number[],
  user: ProcessUser | undefined,
  events: SpawnEvents,
): ChildProcess {
  const gap = spare.length === 0 ? 0 : FIRST_SPARE_FD - 1 - files.length;
  const stdio: Stdio[] = [
    'ignore',
    ...files,
    ...Array.from({ length: gap }, (): Stdio => 'ignore'),
    ...spare,
  ];
  const fillers: number[] = [];
  try {
    if (spare.length > 0) occupyBelow(stdio.length, fillers);
    // `detached` calls setsid(2), so that no signal meant for other processes reaches the task.
    const child = spawn(file, argv.slice(1), {
      argv0: argv[0] ?? file,
      cwd,
      env,
      detached: true,
      stdio,
      ...user,
    });
    child.on('error', (error: NodeJS.ErrnoException) =>
      events.onFailed(error.code ?? 'INVALID', error.message),
    );
    if (child.pid === undefined) return child;
    // Drop Node's copy of the arguments, or a thousand tasks with long ones would fill the supervisor's memory.
    child.spawnargs.length = 0;
    disown(child);
    return child;
  } finally {
    for (const fd of fillers) fs.closeSync(fd);
  }
}

/**
 * Occupies the free descriptors below `limit`. libuv reports a failed exec through a new pipe, which the child would
 * overwrite if it had one of these numbers.
 */
function occupyBelow(limit: number, fillers: number[]): void {
  do fillers.push(fs.openSync('/dev/null', 'r'));
  while (fillers.at(-1)! < limit - 1);
}

/** Whether switching to this user would change nothing. For root, a switch would also drop its supplementary groups. */
function isOwnUser(user: ProcessUser | undefined): boolean {
  if (user === undefined) return true;
  const { uid, gid } = user;
  if (uid !== process.getuid!() || gid !== process.getgid!()) return false;
  return uid !== 0 || process.getgroups!().every((group) => group === gid);
}

function userOf({ uid, gid }: SpawnOrder): ProcessUser | undefined {
  return uid === undefined || gid === undefined ? undefined : { uid, gid };
}

/** Makes the sandbox, and adds stdout and stderr to `opened`. */
function openSandbox(order: SpawnOrder, piping: Piping | undefined, opened: OutputFiles): void {
  const { sandbox } = order;
  const owner = ownerOf(order);
  makeRoot(sandbox);
  removeFile(sandbox, 'exit.json');
  openOutput(order, piping, opened);
  if (owner === undefined) return;
  if (order.view !== undefined) makeDirectories(sandbox, TASK_TMP, owner);
  giveRoot(sandbox, owner);
}
