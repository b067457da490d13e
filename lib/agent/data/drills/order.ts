// Builds the spawn order of a drill's command.
import path from 'node:path';
import { findTool } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { addEntry, type Enclosure } from '../../common/confined/index.js';
import { withOwnHelper } from '../../tasks/supervisor/exec/command.js';
import type { BindMount, SpawnOrder } from '../../tasks/supervisor/port.js';
import { SANDBOX } from '../../common/names.js';

const NAMESPACES = ['--pid', '--fork', '--kill-child', '--mount', '--net', '--ipc', '--uts'];

/** Adds the restored volumes, their variables and the time limit to the spawn order. `directories` parallels `sources`. */
export function withScratchVolumes(
  order: SpawnOrder,
  { sources, path_variables: variables, timeout_ms: maxRunMs }: api.DrillCall,
  directories: readonly string[],
  inImage: boolean,
): SpawnOrder {
  const mounts = sources.map(({ path: relative }, i): BindMount => {
    if (!addEntry(order.sandbox, relative, 'directory'))
      throw new Error(`the sandbox already has ${relative}; rename that file`);
    return { source: directories[i]!, target: path.join(order.sandbox, relative), readOnly: false };
  });
  const env = { ...order.env };
  for (const [name, relative] of Object.entries(variables))
    env[name] = path.join(inImage ? SANDBOX : order.sandbox, relative);
  return { ...order, env, maxRunMs, mounts: [...(order.mounts ?? []), ...mounts] };
}

export function canIsolateDrill(): boolean {
  return process.platform === 'linux' && process.getuid?.() === 0 && findTool('unshare') !== undefined;
}

/** Returns a spawn order that runs a drill without an image in its own namespaces, with a shell as process 1. */
export function isolatedDrillOrder(order: SpawnOrder, enclosure: Enclosure): SpawnOrder {
  const argv = ['sh', '-c', '"$@"; exit', 'sh', order.file, ...order.argv.slice(1)];
  const helped = withOwnHelper({ ...order, file: '/bin/sh', argv, noNewPrivs: true }, enclosure);
  return { ...helped, file: findTool('unshare')!, argv: ['unshare', ...NAMESPACES, ...helped.argv] };
}
