import fs from 'node:fs';
import path from 'node:path';
import { resolveInImage } from '../user.js';
import type { OciProcess } from './oci-config.js';

const RUNTIME_MOUNTS = ['/dev', '/proc'];
/** How many bytes of a script's first line the kernel reads. */
const SHEBANG_BYTES = 256;

/**
 * Throws if the container certainly lacks its program. The runtime would find that out only after the task has been
 * reported as running. A program that may lie below one of `mountPoints` is left to the runtime.
 */
export function checkProgram(
  rootfs: string,
  { args: [program = ''], env, cwd }: Pick<OciProcess, 'args' | 'env' | 'cwd'>,
  mountPoints: readonly string[],
): void {
  const searched = env.find((one) => one.startsWith('PATH='))?.slice('PATH='.length) ?? '';
  const isPath = program.includes('/');
  const candidates = isPath
    ? [program]
    : searched.split(':').map((directory) => `${directory || '.'}/${program}`);
  const mounted = [...RUNTIME_MOUNTS, ...mountPoints];
  if (
    !mayBeMounted(rootfs, cwd, mounted) &&
    fs.statSync(resolveInImage(rootfs, cwd), { throwIfNoEntry: false })?.isFile()
  )
    throw new Error(`the working directory ${JSON.stringify(cwd)} is a file in the image; name a directory`);
  const found = candidates
    .map((file) => (path.isAbsolute(file) ? file : `${cwd}/${file}`))
    .find((file) => mayExist(rootfs, file, mounted));
  if (found !== undefined) return checkInterpreter(rootfs, found, mounted);
  const remedy =
    program === '/bin/sh' ? 'write the command as a list, which needs no shell' : 'correct the command';
  throw new Error(
    `the image has no program ${JSON.stringify(program)}${isPath ? '' : ' on its PATH'}; ${remedy}`,
  );
}

function checkInterpreter(rootfs: string, file: string, mountPoints: readonly string[]): void {
  if (mayBeMounted(rootfs, file, mountPoints)) return;
  const interpreter = /^#![ \t]*(\/[!-~\r]+)[ \t\n]/.exec(
    headOfExecutable(resolveInImage(rootfs, file)),
  )?.[1];
  if (interpreter === undefined || mayExist(rootfs, interpreter, mountPoints)) return;
  throw new Error(
    interpreter.endsWith('\r')
      ? `the script ${JSON.stringify(file)} has Windows line endings; save it with LF, and build the image again`
      : `the script ${JSON.stringify(file)} needs ${JSON.stringify(interpreter)}, which the image lacks; install it, or correct the first line`,
  );
}

/**
 * Returns the first bytes of an executable regular file, and '' for anything else: opening a pipe or a device may
 * block.
 */
function headOfExecutable(file: string): string {
  const stats = fs.lstatSync(file);
  if (!stats.isFile() || (stats.mode & 0o111) === 0) return '';
  const head = Buffer.alloc(SHEBANG_BYTES);
  const fd = fs.openSync(file, 'r');
  try {
    return head.toString('latin1', 0, fs.readSync(fd, head));
  } finally {
    fs.closeSync(fd);
  }
}

function mayExist(rootfs: string, file: string, mountPoints: readonly string[]): boolean {
  return mayBeMounted(rootfs, file, mountPoints) || fs.existsSync(resolveInImage(rootfs, file));
}

function mayBeMounted(rootfs: string, file: string, mountPoints: readonly string[]): boolean {
  try {
    const mounted = mountPoints.map((one) => path.join(resolveInImage(rootfs, one), '/'));
    // A mount hides the image's links below it, so each directory on the way counts.
    const names = file.split('/');
    const steps = names.map((_, i) =>
      path.join(resolveInImage(rootfs, names.slice(0, i + 1).join('/')), '/'),
    );
    return steps.some((step) => mounted.some((one) => step.startsWith(one)));
  } catch {
    // The path has a symlink loop, or a file in place of a directory. A mount may hide either.
    return true;
  }
}
