// Does the work of `main.ts` with a shell, util-linux and coreutils, which start in a tenth of Node's time.
// Each program replaces itself with the next, so the command keeps the pid that was spawned.
import fs from 'node:fs';
import path from 'node:path';
import { isPathWithin, shellLine, shellWord } from '../../../../base/primitives/index.js';
import { entryOf } from '../../../common/platform/cgroup-files.js';
import { markAsRlimit, type Rlimit } from '../../../common/platform/rlimits.js';
import { SYSTEM_PATH, hasSystemTools, systemTool } from '../../../common/platform/system-tools.js';
import type { ProcessCommand, SpawnOrder } from '../port.js';
import { namespaceFiles } from './command.js';

/** The exit code for a failed setup. The exec helper uses the same one. */
const NOT_ISOLATED = 126;
const HOSTNAME_FILE = '/proc/sys/kernel/hostname';

/** Whether the host's tools can apply the whole order, so that the slower Node helper is not needed. */
export function fitsHostTools({ file, argv, sandbox, hostname, mounts = [] }: SpawnOrder): boolean {
  return (
    hasSystemTools() &&
    (hostname === undefined || canWriteHostname()) &&
    // `env` takes a word with `=` for a variable, and cannot rename a program.
    !/=|^-/.test(file) &&
    path.basename(argv[0] ?? file) === path.basename(file) &&
    // `mount` follows links, which a task can make in its sandbox.
    !mounts.some(({ target }) => isPathWithin(sandbox, target))
  );
}

/** Whether the host name can be set through /proc/sys, which is read-only in a container such as LXC or systemd-nspawn. */
function canWriteHostname(): boolean {
  try {
    fs.accessSync(HOSTNAME_FILE, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Whether a mount's target is a link. `mount` would cover the file behind it, and the kernel drops that mount when the
 * file is replaced, as systemd-resolved does.
 */
export function mountsOverLink({ mounts = [] }: SpawnOrder): boolean {
  return mounts.some(({ target }) => fs.lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink());
}

/**
 * Returns a chain of host tools that applies the order's isolation and user, and then executes its command. The command
 * also gets the variables `inherited`, which the caller's parent adds to the chain's environment.
 */
export function throughHostTools(order: SpawnOrder, inherited: readonly string[] = []): ProcessCommand {
  // Rename the variables, so that one such as LD_PRELOAD neither affects the tools that run as root nor shows in an argument.
  const hidden = Object.entries(order.env).map(([name, value], i) => [`T${i}`, `${name}=${value}`] as const);
  const argv = [
    // Entering a mount namespace resets the working directory, so this comes first.
    ...enterNamespaces(order),
    ...shell([
      ...(order.cgroups ?? []).map((cgroup) => `echo 0 > ${shellWord(entryOf(cgroup))}`),
      shellLine(['cd', order.sandbox]),
    ]),
    ...makeNamespaces(order),
    ...setRlimits(order),
    ...becomeUser(order),
    ...enterWorkingDir(order),
    // `env -S` expands the renamed variables to `NAME=value` words before `-i` clears the environment. The option and its
    // string are one argument, since uutils' `env` misreads them as two.
    'env',
    [
      '-S-i',
      '--',
      ...hidden.map(([name]) => `\${${name}}`),
      ...inherited.map((name) => `${name}=\${${name}}`),
    ].join(' '),
    ...programWords(order),
  ];
  const file = argv[0] === 'sh' ? '/bin/sh' : argv[0]!;
  return { file, argv, env: { ...Object.fromEntries(hidden), PATH: SYSTEM_PATH } };
}

/** Returns the argv of a shell that runs the steps, and then executes the arguments that are appended to this argv. */
function shell(steps: readonly string[]): string[] {
  return ['sh', '-c', `${steps.join(' && ')} || exit ${NOT_ISOLATED}; exec "$@"`, 'sh'];
}

function enterNamespaces(order: SpawnOrder): string[] {
  const options = namespaceFiles(order).map(
    (file) => `--${path.basename(file).replace('mnt', 'mount')}=${file}`,
  );
  return options.length === 0 ? [] : [systemTool('nsenter')!, ...options, '--'];
}

function makeNamespaces({ hostname, mounts = [] }: SpawnOrder): string[] {
  const options = mounts.length > 0 ? ['--mount', '--propagation=slave'] : [];
  const steps = mounts.map(({ source, target, readOnly }) =>
    shellLine(['mount', '-n', '-o', readOnly ? 'rbind,ro,nosuid,nodev' : 'rbind', source, target]),
  );
  if (hostname !== undefined) {
    options.push('--uts');
    steps.push(`printf %s ${shellWord(hostname)} > ${HOSTNAME_FILE}`);
  }
  return steps.length === 0 ? [] : [...withOptions('unshare', options), ...shell(steps)];
}

function setRlimits({ mark, rlimits = [] }: SpawnOrder): string[] {
  const option = ({ name, soft = 'unlimited', hard = 'unlimited' }: Rlimit): string =>
    `--${name.toLowerCase()}=${soft}:${hard}`;
  const marked = markAsRlimit(mark);
  return withOptions('prlimit', [...(marked === undefined ? [] : [marked]), ...rlimits].map(option));
}

function becomeUser({ uid, gid, groups = [], noNewPrivs }: SpawnOrder): string[] {
  const options = noNewPrivs === true ? ['--no-new-privs'] : [];
  if (uid !== undefined && gid !== undefined) {
    // Without the sign, setpriv would prefer an account whose name is that number.
    options.push(`--reuid=+${uid}`, `--regid=+${gid}`);
    if (process.getuid!() !== 0) options.push('--keep-groups');
    else options.push(groups.length === 0 ? '--clear-groups' : `--groups=+${groups.join(',+')}`);
  }
  return withOptions('setpriv', options);
}

/** Returns a shell that enters the working directory. It must run as the task's user, who may have put links in the path. */
function enterWorkingDir({ workingDir }: SpawnOrder): string[] {
  if (workingDir === undefined) return [];
  const isRelative = !path.isAbsolute(workingDir);
  const directory = shellWord(isRelative ? `./${workingDir}` : workingDir);
  const enter = `cd -P ${directory} 2> /dev/null`;
  // Use `env -C` for the error message, since `cd` does not say why it failed.
  const prepare = `${isRelative ? `mkdir -p ${directory} 2>&1 && ` : ''}env -C ${directory} true 2>&1`;
  const complain = `printf 'cannot enter the working directory %s: %s\\n' ${shellWord(workingDir)} "\${why##*: }" >&2`;
  return shell([`${enter} || { why=$(${prepare}) && ${enter}; } || { ${complain}; false; }`]);
}

function programWords({ file, argv: [name = file, ...args] }: SpawnOrder): string[] {
  const isShellLine = file === '/bin/sh' && args.length === 2 && args[0] === '-c';
  // The argument after `sh -c LINE` becomes the shell's $0, which keeps the name that the order gave it.
  return isShellLine ? [file, ...args, name] : [file, ...args];
}

function withOptions(tool: string, options: readonly string[]): string[] {
  return options.length === 0 ? [] : [tool, ...options, '--'];
}
