// Finds the volumes into which a restore writes. They need not exist yet.
import { TepuiError } from '../../../base/primitives/index.js';
import { sandboxPath, serviceName } from '../../../workloads/spec/index.js';
import type { World } from '../../orchestrator/engine/index.js';
import { ServiceRecords } from '../../orchestrator/services/index.js';
import {
  awaitsHost,
  checkNotRestoring,
  instanceVolumeName,
  isUnderWay,
  lastMoveOf,
  parseVolumeName,
  sharedVolume,
  volumesOf,
  type HolderRef,
  type WorkloadVolume,
} from '../../orchestrator/volumes/index.js';
import { coversVolume, plainName } from '../names.js';
import { throwInvalidArgument, type BackupSelection } from './named.js';

/** The most volumes in one restore. It is limited since each volume's record names all the others. */
const MOST_VOLUMES = 64;
const SHARED_PATH = 'data';

export interface VolumeRestoreTarget extends Pick<WorkloadVolume, 'name' | 'holder' | 'path' | 'isShared'> {
  /** The name under which the volume's backups are stored. */
  readonly source: string;
  readonly volume: WorkloadVolume | undefined;
}

interface Naming {
  readonly name: string;
  readonly newName: string | undefined;
}

/**
 * Returns the volumes to restore. If any selected volume still exists, those that no longer do are left out, and listed
 * in `removed`.
 */
export function namedTargets(
  world: World,
  { names }: BackupSelection,
  naming: Naming,
): { targets: VolumeRestoreTarget[]; removed: string[] } {
  const present = names.filter((name) => findVolume(world, name) !== undefined);
  const sources = present.length > 0 ? present : names;
  if (sources.length > MOST_VOLUMES)
    throwInvalidArgument(
      `${naming.name} has ${sources.length} volumes; restore at most ${MOST_VOLUMES} at a time`,
    );
  return {
    targets: sources.map((source) => parseTarget(world, renamed(source, naming), source)),
    removed: names.filter((name) => !sources.includes(name)),
  };
}

export function targetsOf(world: World, holder: HolderRef): VolumeRestoreTarget[] {
  return volumesOf(world, holder).map(({ name }) => parseTarget(world, name, name));
}

function renamed(source: string, { name, newName }: Naming): string {
  if (newName === undefined) return source;
  if (coversVolume(name, source)) return plainName(newName) + source.slice(plainName(name).length);
  return throwInvalidArgument(
    `${name} keeps its files in the shared volume ${source}, which a service named ${newName} would not use; with --as, name that volume or its group`,
  );
}

function findVolume(world: World, text: string): WorkloadVolume | undefined {
  const { name, ordinal = 0 } = parseVolumeName(text);
  return volumesOf(world, { name, ordinal }).find((one) => one.name === text);
}

/** Builds the target for a volume's name. The name is validated, since it may come from a repository. */
function parseTarget(world: World, text: string, source: string): VolumeRestoreTarget {
  const { name, ordinal, path = ordinal === undefined ? SHARED_PATH : '' } = parseVolumeName(text);
  const volume = findVolume(world, text);
  if (
    volume === undefined &&
    !(serviceName.safeParse(name).data === name && sandboxPath.safeParse(path).success)
  )
    throwInvalidArgument(
      `${JSON.stringify(text.slice(0, 200))} is not the name of a volume, such as shop/uploads or db:0/data; choose another with --as`,
    );
  return {
    name: text,
    source,
    volume,
    holder: { name, ordinal: ordinal ?? 0 },
    path: volume?.path ?? path,
    isShared: ordinal === undefined,
  };
}

/** Throws if a restore cannot write to the target now, for example because it belongs to another role or is being moved. */
export function checkHolder(
  world: World,
  { name, holder, isShared, volume, path }: VolumeRestoreTarget,
  role: string,
): void {
  const records = new ServiceRecords(world, holder.name);
  const desired = records.desired();
  if (desired?.deleted === true)
    throwInvalidArgument(`${holder.name} is being deleted; try again when its tasks have stopped`);
  const owners = [desired?.spec ?? [], records.slots()].flat();
  const isOtherKind = owners.length > 0 && (sharedVolume(world, holder.name) !== null) !== isShared;
  if (isOtherKind || owners.some((one) => one.role !== role))
    throwInvalidArgument(
      `cannot restore ${name}: the name ${holder.name} belongs to something else; choose another with \`tepui backups restore --as\``,
    );
  if (volume === undefined && (desired !== null || volumesOf(world, holder).length > 0))
    throwInvalidArgument(
      `${holder.name} has no volume ${path}; add it to the spec, or choose another name with \`tepui backups restore --as\``,
    );
  const lastMove = lastMoveOf(world, holder);
  if (awaitsHost(lastMove)) return;
  const all = isShared ? name : instanceVolumeName(holder);
  checkNotRestoring(all, lastMove);
  if (isUnderWay(lastMove))
    throw new TepuiError(
      'VOLUME_IN_USE',
      `${all} is being moved; wait for that, or run \`tepui volumes move ${all} --cancel\``,
    );
}
