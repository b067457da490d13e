import fs from 'node:fs';
import path from 'node:path';
import type { ProcessCommand, SpawnOrder } from '../port.js';

/** Variables that a shell sets by itself. The prologue removes the first three again. */
const SHELL_VARIABLES = /^(PWD|OLDPWD|SHLVL|IFS|OPTIND|PPID|PS\d|LINENO|_|BASH\w*|SHELLOPTS)$/;
/** Matches the variables that could run a task's code in the prologue's shell, while that has the cgroups' files open. */
const RUN_CODE = /^(LD_\w*|GCONV_PATH|LOCPATH|GLIBC_TUNABLES|ENV|BASH.*|SHELLOPTS|PS4)$/s;
const SHELL_NAME = /^[A-Za-z_]\w*$/;

/** Whether `withPrologue` can start the command with its argv and environment intact. False for a missing program. */
export function fitsPrologue(order: SpawnOrder): boolean {
  const { env } = order;
  if (Object.keys(env).some((name) => RUN_CODE.test(name))) return false;
  return (
    isShellLine(order) ||
    (Object.keys(env).every((name) => SHELL_NAME.test(name) && !SHELL_VARIABLES.test(name)) &&
      canBeWrapped(order))
  );
}

/** Whether a wrapper such as a shell can execute the command. A wrapper cannot change argv[0], or report a missing program. */
export function canBeWrapped(order: SpawnOrder): boolean {
  const { file, argv } = order;
  return isShellLine(order) || (argv[0] === file && !file.startsWith('-') && isFound(order));
}

function isShellLine({ file, argv }: ProcessCommand): boolean {
  return file === '/bin/sh' && argv[0] === 'sh';
}

/** Wraps a command in a shell that first enters cgroups through the inherited descriptors `fds`. It costs about 1 ms. */
export function withPrologue({ file, argv, env }: ProcessCommand, fds: readonly number[]): ProcessCommand {
  const enter = fds.map((fd) => `echo 0 >&${fd} && `).join('');
  const close = fds.map((fd) => ` ${fd}>&-`).join('');
  const script = `${enter}unset PWD OLDPWD SHLVL && exec "$@"${close}`;
  return { file: '/bin/sh', env, argv: ['sh', '-c', script, 'sh', file, ...argv.slice(1)] };
}

function isFound({ file, env, sandbox }: SpawnOrder): boolean {
  const directories = file.includes('/') ? [''] : (env['PATH']?.split(':') ?? []);
  return directories.some((directory) => {
    try {
      const stat = fs.statSync(path.resolve(sandbox, directory, file), { throwIfNoEntry: false });
      return stat?.isFile() === true && (stat.mode & 0o111) === 0o111;
    } catch {
      return false;
    }
  });
}
