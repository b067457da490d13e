// The names in a set's directory: see DESIGN.md.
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

/**
 * Returns a member's directory name, which has the form of a volume's. The names of the files beside the member begin
 * with it.
 */
export function memberFileName(member: string): string {
  return `${createHash('sha256').update(member).digest('hex').slice(0, 16)}@0`;
}

/**
 * Returns a member's directory in the subvolume `live`. `plain` is the directory that the volume would have outside a
 * set.
 */
export function memberDirectory(live: string, member: string, plain: string): string {
  const top = path.join(live, memberFileName(member));
  return findGate(plain) === undefined ? top : behindGate(top);
}

/**
 * Returns a member's `work` path, whose files are not replicated, and a directory on the host's own disk. Undefined for
 * a non-member.
 */
export function findMemberPlaces(
  directory: string,
): { readonly work: string; readonly host: string } | undefined {
  const { dir: live, base } = path.parse(withoutGate(directory));
  const mount = path.dirname(live);
  if (!LIVE.test(path.basename(live)) || path.basename(mount) !== MOUNT) return undefined;
  return { work: path.join(mount, WORK, base), host: path.dirname(mount) };
}
