// Gives the tests their own /run/userdb. An agent that runs as root adds users there, which would outlast the tests.
import { spawnSync } from 'node:child_process';

/** The tools have their full paths, since CI runs the tests with a bare PATH. */
const WRAPPER = [
  '/usr/bin/unshare',
  '--mount',
  '--propagation=slave',
  '/bin/sh',
  '-c',
  '/bin/mount -t tmpfs -o mode=755,X-mount.mkdir tmpfs /run/userdb && exec "$@"',
  'sh',
];

/** Returns a command that runs its arguments with an empty /run/userdb of their own, or nothing if this process cannot mount. */
export function ownUserRecords(): string[] {
  return spawnSync(WRAPPER[0]!, [...WRAPPER.slice(1), '/bin/true']).status === 0 ? WRAPPER : [];
}
