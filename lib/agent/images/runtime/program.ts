import fs from 'node:fs';
import path from 'node:path';
import { resolveIn } from '../user.js';
import type { OciProcess } from './oci-config.js';

const RUNTIME_MOUNTS = ['/dev', '/proc'];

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
  if (candidates.some((file) => mayExist(rootfs, path.isAbsolute(file) ? file : `${cwd}/${file}`, mounted)))
    return;
  const remedy =
    program === '/bin/sh' ? 'write the command as a list, which needs no shell' : 'correct the command';
  throw new Error(
    `the image has no program ${JSON.stringify(program)}${isPath ? '' : ' on its PATH'}; ${remedy}`,
  );
}

function mayExist(rootfs: string, file: string, mountPoints: readonly string[]): boolean {
  try {
    if (fs.existsSync(resolveIn(rootfs, file))) return true;
    const mounted = mountPoints.map((one) => path.join(resolveIn(rootfs, one), '/'));
    // A mount hides the image's links below it, so each directory on the way counts.
    const names = file.split('/');
    const steps = names.map((_, i) => path.join(resolveIn(rootfs, names.slice(0, i + 1).join('/')), '/'));
    return steps.some((step) => mounted.some((one) => step.startsWith(one)));
  } catch {
    // A loop of links, or a file in place of a directory. A mount may hide either.
    return true;
  }
}
