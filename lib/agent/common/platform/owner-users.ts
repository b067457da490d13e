// Tells the host's name service about the users of teams and installations, so that a task can look up its own name.
import fs from 'node:fs';
import path from 'node:path';
import { DEFAULT_UIDS } from '../../../protocol/auth/index.js';
import { openToAll } from '../confined/roots.js';
import { NO_HOME } from '../names.js';
import type { UnixUser } from './types.js';
import { runAccountTool } from './unix-user.js';

/** The directory from which nss-systemd reads users, even where systemd does not run. A reboot empties it. */
export const USER_RECORDS = '/run/userdb';
const SHELL = '/usr/sbin/nologin';

/** Maps each uid that `ownerUser` has returned to the team or installation that owns it. */
const known = new Map<number, string>();

export function isOwnerName(name: string): boolean {
  return /^tepui-\d+$/.test(name);
}

/** Returns whether the uid belongs to a team or installation: it is in the default range, or its user is named `tepui-N`. */
export function isOwnerUid(uid: number): boolean {
  const { first, count } = DEFAULT_UIDS;
  if (known.has(uid) || (uid >= first && uid < first + count)) return true;
  return uid !== 0 && isOwnerName(entryOf('passwd', uid)?.[0] ?? '');
}

/** Returns the Unix user of a team or installation, and adds it to the host if needed. Returns an error message on failure. */
export function ownerUser(uid: number, owner: string): UnixUser | string {
  const name = `tepui-${uid}`;
  if (known.get(uid) !== owner && process.platform === 'linux') {
    const problem = register(name, uid, owner);
    if (problem !== undefined) return problem;
  }
  known.set(uid, owner);
  return { name, uid, gid: uid, groups: [uid], home: NO_HOME };
}

function register(name: string, uid: number, owner: string): string | undefined {
  // Escape the owner, since the passwd comment field may contain no colon or comma.
  const comment = encodeURIComponent(owner).slice(0, 200);
  const [user, group] = [entryOf('passwd', uid), entryOf('group', uid)];
  const isTaken = user !== undefined && (user[0] !== name || user[4] !== comment);
  const rival = isTaken ? user[0] : group?.[0] === name ? undefined : group?.[0];
  if (rival !== undefined)
    return `${uid}, the uid and gid of ${owner}, belongs to ${rival} on this host; remove that account, or give the masters another range in \`uids\``;
  if (user !== undefined) return undefined;
  try {
    writeRecord('group', name, uid, { groupName: name, gid: uid });
    const fields = { userName: name, uid, gid: uid, realName: comment, homeDirectory: NO_HOME, shell: SHELL };
    writeRecord('user', name, uid, { ...fields, locked: true });
  } catch {
    // `useradd` may still work.
  }
  if (entryOf('passwd', uid) !== undefined) return undefined;
  runAccountTool('groupadd', '--gid', String(uid), name);
  const ids = ['--uid', String(uid), '--gid', String(uid)];
  // --no-log-init: lastlog is indexed by uid, and would grow to hundreds of gigabytes.
  runAccountTool(
    'useradd',
    '--system',
    '--no-log-init',
    ...ids,
    '-M',
    '-d',
    NO_HOME,
    '-s',
    SHELL,
    '-c',
    comment,
    name,
  );
  return entryOf('passwd', uid) === undefined
    ? `cannot add the user ${name} of ${owner} to this host; install libnss-systemd, or let useradd write to /etc`
    : undefined;
}

/** Writes a JSON user record as nss-systemd(8) describes it, under its name and its number. */
function writeRecord(kind: 'user' | 'group', name: string, id: number, record: object): void {
  if (fs.mkdirSync(USER_RECORDS, { recursive: true }) !== undefined) openToAll(USER_RECORDS);
  for (const key of [name, id]) {
    const file = path.join(USER_RECORDS, `${key}.${kind}`);
    const draft = `${file}.${process.pid}`;
    const fd = fs.openSync(draft, 'w');
    try {
      // Every user must read it, whatever the umask.
      fs.fchmodSync(fd, 0o644);
      fs.writeFileSync(fd, JSON.stringify({ ...record, disposition: 'system' }));
    } finally {
      fs.closeSync(fd);
    }
    fs.renameSync(draft, file);
  }
}

function entryOf(database: 'passwd' | 'group', id: number): string[] | undefined {
  return runAccountTool('getent', database, String(id))?.split(':');
}
