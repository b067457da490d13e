import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { toolPath } from '../../../base/tools/index.js';
import type { ProcessCommand, SpawnOrder } from '../../tasks/supervisor/port.js';
import type { BundleRecord } from './bundle.js';

/** Returns the command that removes a bundle. It runs as root on the host, so it gets none of a framework's variables. */

export function removeCommand(bundle: string): ProcessCommand {
  return nodeCommand('./remove-main.js', bundle);
}

/** Returns the OCI runtime's program and options. They keep the container below the cgroups that have its limits. */
export function runtimeCall(
  file: string,
  bundle: string,
  { cgroups = [] }: SpawnOrder,
): Pick<BundleRecord, 'runtime' | 'runOptions'> {
  const root = `--root=${path.join(bundle, 'state')}`;
  // Without --keep, runc removes its cgroup before the supervisor has read the OOM kills in it.
  if (path.basename(file) === 'runc') return { runtime: [file, root], runOptions: ['--keep'] };
  // crun resolves a relative cgroup path from the hierarchy's root, so it must not manage cgroups if there are limits.
  return {
    runtime: [file, root, ...(cgroups.length > 0 ? ['--cgroup-manager=disabled'] : [])],
    runOptions: [],
  };
}

/**
 * Returns the runtime's environment. Go's preemption is off, because runc 1.1 would pass its SIGURG on to the
 * container. GOMAXPROCS is 1, because runc does nothing in parallel, so more threads only cost CPU time.
 */
export function runtimeEnv(): Record<string, string> {
  return { PATH: toolPath(), GODEBUG: 'asyncpreemptoff=1', GOMAXPROCS: '1' };
}

export function nodeCommand(script: string, bundle: string): ProcessCommand {
  const main = fileURLToPath(new URL(script, import.meta.url));
  return {
    file: process.execPath,
    argv: [process.execPath, main, bundle],
    env: runtimeEnv(),
  };
}
