import fs from 'node:fs/promises';
import { MEGABYTE } from '../../../base/primitives/index.js';
import { measureTrees } from '../../common/confined/index.js';
import { requestOf } from '../isolation/demand.js';
import type { Container } from '../isolation/types.js';
import type { TaskConsumption } from './history.js';
import { defaultMinFreeDiskMb, defaultMinFreeInodes, type EvictionSettings } from './settings.js';
import type { Gauge } from './watch.js';

const DIRECTORIES_PER_RUN = 200;
/** A change in free space below this fraction of the threshold does not cause a new measurement of the directories. */
const NOISE_SHARE = 1 / 256;

type Unit = 'bytes' | 'inodes';
type Walk = (directories: readonly string[]) => Promise<ReadonlyMap<string, number>>;

export interface DiskUser {
  readonly container: Container;
  readonly stateful: boolean;
  /** The writable layer of the container's image, if it has one. */
  readonly layers: readonly string[];
  /** The directories behind the /tmp and /var/tmp of the container's team. */
  readonly teamDirectories?: readonly string[] | undefined;
  /** The volumes that the container can write to. */
  readonly volumes: readonly { readonly directory: string; readonly limitMb?: number }[];
}

export interface WatchedDisk {
  /** A directory on the file system to watch. */
  readonly directory: string;
  readonly users: () => readonly DiskUser[];
  readonly reclaim: (isShort: () => Promise<boolean>) => Promise<void>;
  readonly signal: AbortSignal;
}

interface Trees extends Omit<TaskConsumption<Container>, 'used'> {
  readonly key: string;
  readonly directories: readonly string[];
}

/**
 * Returns the gauges for disk space and inodes. A file system that reports a total of 0 does not count them, and gets
 * no threshold.
 */
export function diskGauges(settings: EvictionSettings, disk: WatchedDisk): Gauge<Container>[] {
  const space: Gauge<Container> = {
    resource: 'disk space',
    fastestPerSecond: 2048 * MEGABYTE,
    async level() {
      const { bavail, blocks, bsize } = await fs.statfs(disk.directory);
      const thresholdMb = settings.minFreeDiskMb ?? defaultMinFreeDiskMb((blocks * bsize) / MEGABYTE);
      return { free: bavail * bsize, threshold: blocks === 0 ? 0 : thresholdMb * MEGABYTE };
    },
    holdings: () => measure(disk, 'bytes', walkBytes),
    reclaim: disk.reclaim,
  };
  const inodes: Gauge<Container> = {
    resource: 'inodes',
    fastestPerSecond: 100_000,
    async level() {
      const { ffree, files } = await fs.statfs(disk.directory);
      return {
        free: ffree,
        threshold: files === 0 ? 0 : (settings.minFreeInodes ?? defaultMinFreeInodes(files)),
      };
    },
    holdings: () => measure(disk, 'inodes', walkInodes),
    reclaim: disk.reclaim,
  };
  const walkBytes = walker(disk, 'bytes', space);
  const walkInodes = walker(disk, 'inodes', inodes);
  return [space, inodes];
}

/**
 * Returns a function that measures directories. It reuses its last result while the free space is far above the
 * threshold and has barely changed.
 */
function walker(disk: WatchedDisk, unit: Unit, gauge: Gauge<Container>): Walk {
  let last: { readonly key: string; readonly free: number; readonly sizes: Map<string, number> } | undefined;
  return async (directories) => {
    const [key, { free, threshold }] = [directories.join('\0'), await gauge.level()];
    if (last?.key === key && free > 2 * threshold && Math.abs(free - last.free) < threshold * NOISE_SHARE)
      return last.sizes;
    const waiting = await onFileSystemOf(disk.directory, directories);
    const sizes = new Map(waiting.map((directory) => [directory, NaN]));
    while (waiting.length > 0)
      for (const [directory, size] of await measureTrees(
        waiting.splice(0, DIRECTORIES_PER_RUN),
        disk.signal,
        unit,
      ))
        sizes.set(directory, size);
    last = [...sizes.values()].includes(NaN) ? undefined : { key, free, sizes };
    return sizes;
  };
}

async function measure(
  disk: WatchedDisk,
  unit: Unit,
  walk: Walk,
): Promise<Map<string, TaskConsumption<Container>>> {
  const users = disk.users();
  // Measure sandboxes last, so that their sizes do not go stale while large volumes are measured.
  const all = [...volumeTrees(users), ...teamTrees(users), ...users.map(sandboxTrees)];
  const sizes = await walk(all.flatMap(({ directories }) => directories));
  return new Map(
    all.map(({ key, directories, reserved, ...holding }) => {
      const used = directories.reduce((sum, directory) => sum + (sizes.get(directory) ?? 0), 0);
      return [key, { ...holding, used, reserved: unit === 'bytes' ? reserved : 0 }];
    }),
  );
}

function sandboxTrees({ container, stateful, layers }: DiskUser): Trees {
  return {
    key: container.id,
    task: container,
    directories: [container.sandbox, ...layers],
    reserved: requestOf(container, 'disk') * MEGABYTE,
    startsEmpty: true,
    stateful,
  };
}

/** Returns each volume with its writer. A volume with unrelated writers is omitted, since its growth blames none of them. */
function volumeTrees(users: readonly DiskUser[]): Trees[] {
  const owner = ({ launch, id }: Container): string => launch.service ?? id;
  const trees = new Map<string, Trees>();
  const ambiguous = new Set<string>();
  for (const { container, volumes } of users) {
    for (const { directory, limitMb = 0 } of volumes) {
      if (owner(trees.get(directory)?.task ?? container) !== owner(container)) ambiguous.add(directory);
      trees.set(directory, {
        key: directory,
        task: container,
        directories: [directory],
        reserved: limitMb * MEGABYTE,
        startsEmpty: false,
        stateful: true,
      });
    }
  }
  return [...trees.values()].filter(({ key }) => !ambiguous.has(key));
}

/** Returns the temporary directories of each team. No file shows its writer, so blame the team's last user without data. */
function teamTrees(users: readonly DiskUser[]): Trees[] {
  const trees = new Map<string, Trees>();
  for (const { container: task, stateful, teamDirectories: directories } of users) {
    const key = directories?.[0];
    if (key === undefined || (stateful && trees.get(key)?.stateful === false)) continue;
    trees.set(key, {
      key,
      task,
      directories: directories!,
      teamDirectories: directories!,
      reserved: 0,
      // Otherwise a team could fill the disk before the first sample, and never be blamed.
      startsEmpty: true,
      stateful,
    });
  }
  return [...trees.values()];
}

const BTRFS = 0x9123683e;

/**
 * Returns the directories that exist on the file system of `watched`. Each btrfs subvolume has its own device number,
 * so btrfs is identified by its size.
 */
async function onFileSystemOf(watched: string, directories: readonly string[]): Promise<string[]> {
  const identify = async (directory: string): Promise<string> => {
    const { type, blocks } = await fs.statfs(directory);
    return type === BTRFS ? `btrfs ${blocks}` : `device ${(await fs.stat(directory)).dev}`;
  };
  const wanted = await identify(watched);
  const found: string[] = [];
  for (const directory of new Set(directories))
    if ((await identify(directory).catch(() => '')) === wanted) found.push(directory);
  return found;
}
