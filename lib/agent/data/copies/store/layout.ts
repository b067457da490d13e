// The names of the directories in which a copy set keeps its volumes.
import { createHash, randomBytes } from 'node:crypto';
import path from 'node:path';
import { behindGate, findGate, withoutGate } from '../../volumes/gates.js';

export const COPIES = 'copies';
export const MOUNT = 'fs';
export const WORK = 'work';
export const LIVE = /^live-[0-9a-f]{12}$/;

export function uniqueName(prefix: string): string {
  return `${prefix}-${randomBytes(6).toString('hex')}`;
}

/** Returns the name of a volume's directory in its copy set. The names of the files beside it begin with this name. */
export function memberFileName(member: string): string {
  return `${createHash('sha256').update(member).digest('hex').slice(0, 16)}@0`;
}

/** Returns a volume's directory in a copy set's subvolume `live`. `plain` is the one that it would have outside a set. */
export function memberDirectory(live: string, member: string, plain: string): string {
  const top = path.join(live, memberFileName(member));
  return findGate(plain) === undefined ? top : behindGate(top);
}

/**
 * For a volume in a copy set, returns a scratch path that is not replicated (`work`) and a directory on the host's own
 * disk (`host`). Returns undefined for any other volume.
 */
export function findMemberPlaces(
  directory: string,
): { readonly work: string; readonly host: string } | undefined {
  const { dir: live, base } = path.parse(withoutGate(directory));
  const mount = path.dirname(live);
  if (!LIVE.test(path.basename(live)) || path.basename(mount) !== MOUNT) return undefined;
  return { work: path.join(mount, WORK, base), host: path.dirname(mount) };
}
