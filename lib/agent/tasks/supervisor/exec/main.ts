import fs from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { RUN_VARIABLE } from '../../../common/environment.js';
import { entryOf } from '../../../common/platform/cgroup-files.js';
import { closeOnExec, libc } from '../../../common/platform/libc.js';
import { markProcess, setRlimit } from '../../../common/platform/rlimits.js';
import { SETUP_VARIABLE, VARIABLE_PREFIX, namespaceFiles, type Setup } from './command.js';
import { enclose } from './enclose.js';
import { bindAll } from './mounts.js';
import { step } from './step.js';

/**
 * The exec helper. It does what a C program would do between fork and exec, then replaces itself with the command. This
 * adds about 50 ms of CPU time to a start.
 */

const SIG_DFL = 0;
const CLONE_FS = 0x200;
const CLONE_NEWUTS = 0x0400_0000;
const PR_SET_NO_NEW_PRIVS = 38;
const NO_WORKING_DIR = 'NO_WORKING_DIR';

function revealEnvironment(): void {
  const given = Object.entries(process.env);
  // Keep `RUN_VARIABLE`, which a supervisor that starts this helper as a task adds without the prefix.
  for (const [name] of given) if (name !== RUN_VARIABLE) delete process.env[name];
  for (const [name, value] of given)
    if (name.startsWith(VARIABLE_PREFIX)) process.env[name.slice(VARIABLE_PREFIX.length)] = value;
}

function isolate(setup: Setup): void {
  const { mounts = [], cgroups = [], rlimits = [], mark, sandbox, hostname, enclosure } = setup;
  // A thread that shares its root directory with others cannot enter a mount namespace.
  if (setup.view !== undefined) step('enter the view', () => libc('unshare', CLONE_FS));
  for (const file of namespaceFiles(setup))
    step(`enter ${file}`, () => libc('setns', fs.openSync(file, 'r'), 0));
  if (hostname !== undefined) step('set the host name', () => setHostname(hostname));
  if (mounts.length > 0) bindAll(mounts, sandbox);
  for (const cgroup of cgroups) step(`enter ${cgroup.path}`, () => fs.writeFileSync(entryOf(cgroup), '0'));
  markProcess(mark);
  for (const limit of rlimits) step(`set the rlimit ${limit.name}`, () => setRlimit(limit));
  if (enclosure !== undefined) step('isolate the drill', () => enclose(enclosure));
}

function setHostname(name: string): void {
  libc('unshare', CLONE_NEWUTS);
  libc('sethostname', name, Buffer.byteLength(name));
}

function becomeUser({ uid, gid, groups = [] }: Setup): void {
  if (uid === undefined || gid === undefined) return;
  step(`become user ${uid}`, () => {
    if (process.getuid!() === 0) process.setgroups!(groups);
    process.setgid!(gid);
    process.setuid!(uid);
  });
}

/** Sets no_new_privs. It applies to this thread, which is the one that executes the command. */
function forbidNewPrivileges(): void {
  const args = [1, 0, 0, 0].flatMap((value) => ['unsigned long', value]);
  step('set no_new_privs', () => libc('prctl', PR_SET_NO_NEW_PRIVS, ...args));
}

/** Enters the working directory. Call it only as the task's user, who may have put links in the path. */
function enterWorkingDir(directory: string): void {
  try {
    if (!path.isAbsolute(directory)) fs.mkdirSync(directory, { recursive: true });
    process.chdir(directory);
  } catch (cause) {
    const message = `cannot enter the working directory ${directory}: ${(cause as NodeJS.ErrnoException).code}`;
    throw Object.assign(new Error(message), { code: NO_WORKING_DIR });
  }
}

function execute(setup: Setup): void {
  // Undo Node's setup: it ignores these signals, and closes these descriptors on exec.
  for (const name of ['SIGPIPE', 'SIGXFSZ'] as const) libc('signal', constants.signals[name], SIG_DFL);
  for (const fd of [0, 1, 2]) closeOnExec(fd, false);
  isolate(setup);
  step('enter the sandbox', () => process.chdir(setup.sandbox));
  becomeUser(setup);
  if (setup.workingDir !== undefined) enterWorkingDir(setup.workingDir);
  if (setup.noNewPrivs === true) forbidNewPrivileges();
  // Set the command's variables last, since Node, libc and the modules above read variables such as TZ at any time.
  revealEnvironment();
  const argv = process.argv.slice(2);
  libc('execvp', setup.file, [...(argv.length > 0 ? argv : [setup.file]), null]);
}

const setup = JSON.parse(process.env[SETUP_VARIABLE] ?? '') as Setup;
try {
  execute(setup);
} catch (error) {
  const { code = 'NOT_ISOLATED', message: cause } = error as NodeJS.ErrnoException;
  const message = code === 'NOT_ISOLATED' || code === NO_WORKING_DIR ? cause : `spawn ${setup.file} ${code}`;
  if (setup.reportFd === undefined) fs.writeSync(2, `${message}\n`);
  else fs.writeSync(setup.reportFd, JSON.stringify({ code, message }));
  process.exit(code === 'ENOENT' ? 127 : 126);
}
