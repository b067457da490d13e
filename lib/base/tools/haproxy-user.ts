import { orElse } from '../primitives/index.js';
import { runToolSync } from './run.js';

interface HaproxyUser {
  readonly uid: number;
  readonly gid: number;
}

/** The uid and gid on a host without the account `haproxy`. It is just below those of teams, and `nobody` is shared. */
const SPARE_ID = 2_099_999_999;

let found: HaproxyUser | undefined;

/** Returns the user as which root runs HAProxy on Linux. Returns undefined if HAProxy keeps this process's user. */
export function haproxyUser(): HaproxyUser | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return undefined;
  const idOf = (flag: string): number =>
    orElse(0, () => Number(runToolSync('id', [flag, 'haproxy']))) || SPARE_ID;
  return (found ??= { uid: idOf('-u'), gid: idOf('-g') });
}
