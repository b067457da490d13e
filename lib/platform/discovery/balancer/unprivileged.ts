// HAProxy parses strangers' requests, so root runs it as another user. That user may add sockets to HAProxy's directory,
// but cannot change or replace root's files there.
import { statSync } from 'node:fs';
import { chmod, chown, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { haproxyUser } from '../../../base/tools/index.js';

/** The secrets that `tepui lb` has in its environment. */
const SECRETS: readonly string[] = ['TEPUI_TOKEN', 'PROVIDER_TOKEN', 'VRRP_PASSWORD'];

/** Returns the command line that runs `argv` as HAProxy's user. Only transparent sockets need CAP_NET_RAW. */
export function asHaproxyUser(argv: readonly string[], isTransparent = false): readonly string[] {
  const user = haproxyUser();
  if (user === undefined) return argv;
  const capabilities = `-all,+net_bind_service${isTransparent ? ',+net_raw' : ''}`;
  return [
    'setpriv',
    `--reuid=+${user.uid}`,
    `--regid=+${user.gid}`,
    '--clear-groups',
    '--no-new-privs',
    ...['inh-caps', 'ambient-caps', 'bounding-set'].map((set) => `--${set}=${capabilities}`),
    '--',
    ...argv,
  ];
}

export function environmentWithoutSecrets(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !SECRETS.includes(name)));
}

/** Returns where HAProxy's directory goes: the temporary directory, unless that is closed to HAProxy's user. */
export function parentDirectory(): string {
  return isOpen(path.resolve(tmpdir())) ? tmpdir() : '/tmp';
}

/** Keeps the current directory for relative paths if possible. HAProxy does not start in one that it cannot enter. */
export function workingDirectory(): string {
  return isOpen(process.cwd()) ? '.' : '/';
}

function isOpen(directory: string): boolean {
  if (haproxyUser() === undefined || directory === '/') return true;
  return (statSync(directory).mode & 0o001) !== 0 && isOpen(path.dirname(directory));
}

/** Writes a file in HAProxy's directory that only this process's user and HAProxy's can read. It follows no link. */
export async function writeForHaproxy(file: string, content: string | Buffer): Promise<void> {
  const user = haproxyUser();
  await rm(file, { force: true });
  const handle = await open(file, 'wx', 0o600);
  try {
    await handle.writeFile(content);
    if (user === undefined) return;
    await handle.chown(0, user.gid);
    await handle.chmod(0o640);
  } finally {
    await handle.close();
  }
}

export async function shareDirectory(directory: string): Promise<void> {
  const user = haproxyUser();
  if (user === undefined) return;
  await chown(directory, 0, user.gid);
  await chmod(directory, 0o1770);
}
