import fs from 'node:fs';
import path from 'node:path';

export interface ImageUser {
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
}

const MOST_LINKS = 32;
const MOST_FILE_BYTES = 1 << 20;

/** Resolves an image's `USER` (`name` or `uid`, optionally with `:group` or `:gid`) to ids, from the image's own files. */
export function imageUser(rootfs: string, written: string, extra: readonly string[] = []): ImageUser {
  const user = ownIds(rootfs, written);
  const all = extra.length === 0 ? [] : readAccountFile(rootfs, '/etc/group');
  return { ...user, groups: [...new Set([...user.groups, ...extra.map((group) => groupId(all, group))])] };
}

function groupId(rows: readonly string[][], group: string): number {
  return idOf(rows.find(([name]) => name === group)?.[2] ?? group, `group ${JSON.stringify(group)}`);
}

function ownIds(rootfs: string, written: string): ImageUser {
  const [user = '', group] = written.split(':');
  const account = readAccountFile(rootfs, '/etc/passwd').find(([name, , id]) => user === name || user === id);
  const uid = idOf(account?.[2] ?? user, `user ${JSON.stringify(user)}`);
  const all = readAccountFile(rootfs, '/etc/group');
  if (group !== undefined) {
    const gid = groupId(all, group);
    return { uid, gid, groups: [gid] };
  }
  const gid = idOf(account?.[3] ?? '0', `group for the user ${uid}`);
  const others = all.filter(
    ([, , , members = '']) => account !== undefined && members.split(',').includes(account[0]!),
  );
  return {
    uid,
    gid,
    groups: [...new Set([gid, ...others.map(([name, , id = '']) => idOf(id, `group ${name}`))])],
  };
}

function idOf(text: string, what: string): number {
  if (!/^\d+$/.test(text) || Number(text) >= 2 ** 31)
    throw new Error(`the image has no ${what}; give a number, or a name that the image has`);
  return Number(text);
}

export function readAccountFile(rootfs: string, name: string): string[][] {
  const file = resolveInImage(rootfs, name);
  const stats = fs.lstatSync(file, { throwIfNoEntry: false });
  if (stats?.isFile() !== true || stats.size > MOST_FILE_BYTES) return [];
  return fs
    .readFileSync(file, 'utf8')
    .split('\n')
    .map((line) => line.split(':'))
    .filter((fields) => fields.length >= 3);
}

/** Resolves a path in the image, following symlinks as the container would, so that none leads to a file of the host. */
export function resolveInImage(rootfs: string, name: string): string {
  const parts = name.split('/');
  let inside = '/';
  for (let links = 0; parts.length > 0;) {
    const next = path.join(inside, parts.shift()!);
    if (fs.lstatSync(rootfs + next, { throwIfNoEntry: false })?.isSymbolicLink() !== true) {
      inside = next;
      continue;
    }
    if (++links > MOST_LINKS) throw new Error(`${name} of the image is a loop of links`);
    const target = fs.readlinkSync(rootfs + next);
    if (target.startsWith('/')) inside = '/';
    parts.unshift(...target.split('/'));
  }
  return rootfs + inside;
}
