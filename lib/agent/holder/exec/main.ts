import fs from 'node:fs';
import { constants } from 'node:os';
import { entryOf } from '../../platform/cgroup-files.js';
import { closeOnExec, libc } from '../../platform/libc.js';
import { markProcess, setRlimit } from '../../platform/rlimits.js';
import type { Mount } from '../port.js';
import { SETUP_VARIABLE, VARIABLE_PREFIX, type Setup } from './command.js';

/** Does what a C program would do between fork and exec, then replaces itself with the command. */

const CLONE_NEWNS = 0x20000;
const MS = { RDONLY: 1, NOSUID: 2, NODEV: 4, REMOUNT: 32, BIND: 0x1000, REC: 0x4000, SLAVE: 0x80000 };
const SIG_DFL = 0;

/** A failure of the setup is the host's fault and not the command's, whatever its error code. */
function step(what: string, action: () => void): void {
  try {
    action();
  } catch (cause) {
    throw Object.assign(new Error(`cannot ${what}: ${(cause as Error).message}`), { code: 'NOT_ISOLATED' });
  }
}

function revealEnvironment(): void {
  const given = Object.entries(process.env);
  for (const [name] of given) delete process.env[name];
  for (const [name, value] of given)
    if (name.startsWith(VARIABLE_PREFIX)) process.env[name.slice(VARIABLE_PREFIX.length)] = value;
}

function bindAll(mounts: readonly Mount[]): void {
  step('create a mount namespace', () => {
    libc('unshare', CLONE_NEWNS);
    libc('mount', null, '/', null, MS.REC | MS.SLAVE, null);
  });
  for (const { source, target, readOnly } of mounts) {
    step(`mount ${source} at ${target}`, () => {
      libc('mount', source, target, null, MS.BIND | MS.REC, null);
      const flags = MS.REMOUNT | MS.BIND | MS.RDONLY | MS.NOSUID | MS.NODEV;
      if (readOnly) libc('mount', null, target, null, flags, null);
    });
  }
}

function isolate({ namespaces = [], mounts = [], cgroups = [], rlimits = [], mark }: Setup): void {
  for (const file of namespaces) step(`enter ${file}`, () => libc('setns', fs.openSync(file, 'r'), 0));
  if (mounts.length > 0) bindAll(mounts);
  for (const cgroup of cgroups) step(`enter ${cgroup.path}`, () => fs.writeFileSync(entryOf(cgroup), '0'));
  markProcess(mark);
  for (const limit of rlimits) step(`set the rlimit ${limit.name}`, () => setRlimit(limit));
}

function becomeUser({ uid, gid, groups = [] }: Setup): void {
  if (uid === undefined || gid === undefined) return;
  step(`become user ${uid}`, () => {
    if (process.getuid!() === 0) process.setgroups!(groups);
    process.setgid!(gid);
    process.setuid!(uid);
  });
}

function execute(setup: Setup): void {
  revealEnvironment();
  // Node ignores these signals and closes these files on exec.
  for (const name of ['SIGPIPE', 'SIGXFSZ'] as const) libc('signal', constants.signals[name], SIG_DFL);
  for (const fd of [0, 1, 2]) closeOnExec(fd, false);
  isolate(setup);
  step('enter the sandbox', () => process.chdir(setup.sandbox));
  becomeUser(setup);
  const argv = process.argv.slice(2);
  libc('execvp', setup.file, [...(argv.length > 0 ? argv : [setup.file]), null]);
}

const setup = JSON.parse(process.env[SETUP_VARIABLE] ?? '') as Setup;
try {
  execute(setup);
} catch (error) {
  const { code = 'NOT_ISOLATED', message: cause } = error as NodeJS.ErrnoException;
  const message = code === 'NOT_ISOLATED' ? cause : `spawn ${setup.file} ${code}`;
  if (setup.reportFd === undefined) fs.writeSync(2, `${message}\n`);
  else fs.writeSync(setup.reportFd, JSON.stringify({ code, message }));
  process.exit(code === 'ENOENT' ? 127 : 126);
}
