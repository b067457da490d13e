import { runToolSync } from '../../../base/tools/index.js';
import type { UnixUser } from './types.js';

/** How long a user is cached. A lookup starts two programs and may ask a directory service, so launches share it. */
const FRESH_MS = 5000;
const LOOKUP_LIMIT_MS = 5000;
const recent = new Map<string, UnixUser | undefined>();
let clearedMs = -Infinity;

/** Looks up a user by name or number in the system's name service: /etc/passwd, LDAP or whatever the host uses. */
export function unixUser(user: string): UnixUser | undefined {
  if (!recent.has(user) || performance.now() - clearedMs > FRESH_MS) {
    const found = lookUp(user);
    if (performance.now() - clearedMs > FRESH_MS) {
      recent.clear();
      clearedMs = performance.now();
    }
    recent.set(user, found);
  }
  return recent.get(user);
}

function lookUp(user: string): UnixUser | undefined {
  if (user === '' || user.startsWith('-')) return undefined;
  // name:password:uid:gid:…:home:shell. macOS has more fields in the middle.
  const entry =
    process.platform === 'darwin'
      ? runAccountTool('id', '-P', user)
      : runAccountTool('getent', 'passwd', user);
  const [name, , uid, gid, ...rest] = entry?.split(':') ?? [];
  const home = rest.at(-2);
  if (name === undefined || home === undefined) return undefined;
  const groups = (runAccountTool('id', '-G', name) ?? gid!).split(' ').map(Number);
  return { name, uid: Number(uid), gid: Number(gid), groups, home };
}

/** Returns the program's output, or undefined if it fails. */
export function runAccountTool(program: string, ...args: string[]): string | undefined {
  try {
    const env = { PATH: `/usr/bin:/bin:/usr/sbin:/sbin:${process.env['PATH']}` };
    return runToolSync(program, args, { env, cleanEnv: true, timeoutMs: LOOKUP_LIMIT_MS }).trim();
  } catch {
    return undefined;
  }
}
