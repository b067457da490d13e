// Creates the isolator that gives each team its own view of the host.
import path from 'node:path';
import { hostEnvironment } from '../common/environment.js';
import { followLinks } from '../common/platform/mounts.js';
import type { DiskIsolator } from '../tasks/isolation/disk.js';
import type { IsolationSettings } from '../tasks/isolation/settings.js';
import { ViewIsolator } from '../tasks/isolation/views/isolator.js';
import { memoryDirectory } from '../tasks/secrets/directories.js';
import type { WiringContext } from './context.js';
import { disksOf } from './directories.js';
import type { TaskStateParts } from './task-state.js';

export function makeViews(
  { options, directory, platform }: WiringContext,
  { bareSupervisor }: TaskStateParts,
  settings: IsolationSettings,
  disk: DiskIsolator,
): ViewIsolator {
  const { clock, timers, logger } = options;
  const needed = (): string[] => {
    const { program = '', path: searchPath } = hostEnvironment();
    const files = [directory.root, ...disksOf(options), memoryDirectory()];
    const programs = [program, process.execPath, ...searchPath.split(':')];
    return [...files, ...programs]
      .filter((one) => path.isAbsolute(one))
      .flatMap((one) => [one, followLinks(one)]);
  };
  return new ViewIsolator({
    directory,
    platform,
    settings,
    needed,
    spareDiskOf: (container) => disk.spareBytes(container),
    kill: ({ name }, limitation) => bareSupervisor.kill(name, 0, limitation),
    report: (shared) => options.monitor?.setSharedView(shared),
    clock,
    timers,
    logger,
  });
}
