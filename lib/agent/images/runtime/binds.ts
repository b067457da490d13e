import fs from 'node:fs';
import path from 'node:path';
import { UPLOAD_DIRECTORY, type ValidatedContainer } from '../../../protocol/wire/index.js';
import { giveFiles, makeDirectories, statEntry } from '../../common/confined/index.js';
import type { BindMount, ProcessUser, SpawnOrder } from '../../tasks/supervisor/port.js';
import { prepareHostPath } from '../host-paths.js';
import { SANDBOX } from '../../common/names.js';
import type { ContainerSettings } from '../../common/container-settings.js';

/**
 * Returns a container's bind mounts: its sandbox, the mounts of other isolators, and its volumes. Each source is a host
 * path without symlinks, and each target is a path in the container. Parents come before what is mounted in them.
 */
export function prepareBindMounts(
  spec: ValidatedContainer,
  order: SpawnOrder,
  owner: ProcessUser,
  settings: ContainerSettings,
  byAdmin: boolean,
): BindMount[] {
  const sandbox = fs.realpathSync(order.sandbox);
  // Skip mounts of a path over itself. They hide a host's device, which a container with an image does not see anyway.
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
  const volumes = spec.volumes.flatMap(({ source, target, readOnly }) => {
    const found = path.isAbsolute(source)
      ? prepareHostPath({ source, readOnly }, settings, byAdmin)
      : inSandbox(source, readOnly, mounted, owner);
    return found === null ? [] : { ...found, target: path.resolve(SANDBOX, target) };
  });
  return [...mounted, ...volumes].sort(parentsFirst);
}

/** Returns whether each bind's source is the sandbox itself or another isolator's mount, which no task can replace. */
export function hasFixedSources(binds: readonly BindMount[], { sandbox, mounts = [] }: SpawnOrder): boolean {
  const fixed = new Set([sandbox, ...mounts.map(({ source }) => source)].map((one) => fs.realpathSync(one)));
  return binds.every(({ source }) => fixed.has(source));
}

/**
 * Makes the container's user the owner of fetched files, which were fetched before the image's user was known. This is
 * safe because no process has run in the sandbox yet.
 */
export async function chownFetchedFiles(
  binds: readonly BindMount[],
  sandbox: string,
  owner: ProcessUser,
  workingDir: string | undefined,
): Promise<void> {
  const real = fs.realpathSync(sandbox);
  const upload = path.join(real, UPLOAD_DIRECTORY);
  const startsInUpload = workingDir === `${SANDBOX}/${UPLOAD_DIRECTORY}` && fs.existsSync(upload);
  const fetched = [...binds.map(({ source }) => source), ...(startsInUpload ? [upload] : [])].filter(
    (source) => source !== real && contains(real, source) && fs.lstatSync(source).uid === 0,
  );
  if (owner.uid !== 0) for (const file of fetched) await giveFiles(file, 'anyone', owner);
}

type Source = Omit<BindMount, 'target'>;

/** Resolves a volume's path in the sandbox, or in a persistent volume mounted there, and creates missing directories. */
function inSandbox(
  written: string,
  readOnly: boolean,
  mounted: readonly BindMount[],
  owner: ProcessUser,
): Source {
  const inside = path.join(SANDBOX, written);
  const parent = mounted.findLast(({ target }) => contains(target, inside))!;
  const relative = path.relative(parent.target, inside);
  if (relative !== '') {
    if (!parent.readOnly) makeDirectories(parent.source, relative, owner);
    if (statEntry(parent.source, relative)?.isSymbolicLink() !== false)
      throw new Error(
        `the volume ${written} is missing from the sandbox or leads through a link; name the real path`,
      );
  }
  return { source: path.join(parent.source, relative), readOnly: readOnly || parent.readOnly };
}

function contains(directory: string, file: string): boolean {
  return path.relative(directory, file).split('/')[0] !== '..';
}

export function parentsFirst(a: BindMount, b: BindMount): number {
  return a.target.split('/').length - b.target.split('/').length;
}
