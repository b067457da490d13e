import fs from 'node:fs';
import path from 'node:path';
import type { ContainerSpec } from '../../../wire/index.js';
import type { Mount, Owner, SpawnOrder } from '../../holder/port.js';
import { SANDBOX } from '../process.js';
import type { ContainerSettings } from '../settings.js';

/**
 * What a container sees of the host: its sandbox, the mounts of other isolators, and its volumes. Each source is a path
 * without links, and each target is a path in the container. Parents come before what is mounted in them.
 */
export function bindsOf(
  spec: ContainerSpec,
  order: SpawnOrder,
  owner: Owner,
  settings: ContainerSettings,
): Mount[] {
  const sandbox = fs.realpathSync(order.sandbox);
  // A mount of a path over itself hides a device, and a container has no devices of the host to hide.
  const given = (order.mounts ?? [])
    .filter(({ source, target }) => source !== target)
    .map(({ source, target, readOnly }) => ({
      source: fs.realpathSync(source),
      target: contains(order.sandbox, target)
        ? path.join(SANDBOX, path.relative(order.sandbox, target))
        : target,
      readOnly,
    }));
  const mounted = [{ source: sandbox, target: SANDBOX, readOnly: false }, ...given].sort(parentsFirst);
  const volumes = spec.volumes.map(({ source, target, readOnly }) => ({
    ...(path.isAbsolute(source)
      ? onHost(source, readOnly, settings)
      : inSandbox(source, readOnly, mounted, owner)),
    target: path.resolve(SANDBOX, target),
  }));
  return [...mounted, ...volumes].sort(parentsFirst);
}

type Source = Omit<Mount, 'target'>;

function onHost(written: string, readOnly: boolean, settings: ContainerSettings): Source {
  const listed = [...settings.hostPaths, ...(readOnly ? settings.readOnlyHostPaths : [])];
  const allowed = listed.flatMap((one) => (fs.existsSync(one) ? [one, fs.realpathSync(one)] : [one]));
  const check = (file: string): void => {
    if (allowed.some((directory) => contains(directory, file))) return;
    const keys = `containers.hostPaths${readOnly ? ' or containers.readOnlyHostPaths' : ''}`;
    throw new Error(`the host path ${written} is not under ${keys} of the agent's configuration`);
  };
  check(written);
  if (!fs.existsSync(written))
    throw new Error(`the host path ${written} does not exist; create it on the agent's host`);
  const source = fs.realpathSync(written);
  check(source);
  return { source, readOnly };
}

/** A path in a persistent volume counts as one in the sandbox. Missing directories are made. */
function inSandbox(written: string, readOnly: boolean, mounted: readonly Mount[], owner: Owner): Source {
  const inside = path.join(SANDBOX, written);
  const parent = mounted.findLast(({ target }) => contains(target, inside))!;
  const parts = path.relative(parent.target, inside).split('/').filter(Boolean);
  let source = parent.source;
  for (const part of parts) {
    makeEntry(source, part, parent.readOnly ? undefined : owner);
    source = path.join(source, part);
    if (fs.lstatSync(source, { throwIfNoEntry: false })?.isSymbolicLink() !== false)
      throw new Error(
        `the volume ${written} is missing from the sandbox or leads through a link; name the real path`,
      );
  }
  return { source, readOnly: readOnly || parent.readOnly };
}

/** Through an open directory, since a container that shares it could put a link in its place. */
function makeEntry(directory: string, name: string, owner: Owner | undefined): void {
  const fd = openExactly(directory);
  try {
    const entry = `/proc/self/fd/${fd}/${name}`;
    if (owner === undefined || fs.lstatSync(entry, { throwIfNoEntry: false }) !== undefined) return;
    fs.mkdirSync(entry);
    fs.lchownSync(entry, owner.uid, owner.gid);
  } finally {
    fs.closeSync(fd);
  }
}

const O_PATH = 0x200000;

/** Opens a path that had no links when it was checked, and throws if it now leads elsewhere. */
export function openExactly(file: string): number {
  const fd = fs.openSync(file, O_PATH);
  if (fs.readlinkSync(`/proc/self/fd/${fd}`) === file) return fd;
  fs.closeSync(fd);
  throw new Error(`${file} was replaced by a link`);
}

function contains(directory: string, file: string): boolean {
  return path.relative(directory, file).split('/')[0] !== '..';
}

function parentsFirst(a: Mount, b: Mount): number {
  return a.target.split('/').length - b.target.split('/').length;
}
