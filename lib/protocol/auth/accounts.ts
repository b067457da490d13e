// Says whose share of a master a caller uses. `TEAM_SHARES` has the shares.
import { crc32c, orElse } from '../../base/primitives/index.js';
import type { Access } from './access.js';
import { isBelowSchedulers, schedulersPathOf } from './scheduler-paths.js';

/**
 * Returns the name under which a master counts the caller's calls: its team, or else its principal. A caller without
 * credentials counts by its `host`, and without a host its name is empty.
 */
export function shareNameOf(access: Access, host: string = ''): string {
  const { name } = access.principal;
  if (name === '') return host && `address ${host}`;
  return access.limitedTeam()?.replace(':', ' ') ?? `principal ${name}`;
}

/**
 * Returns the number under which the state counts a team's records. It is a hash, so it needs no table; two teams with
 * the same hash would have one share. Null and the empty name give 0, which has no limit.
 */
export function accountNamed(team: string | null): number {
  return team ? crc32c(Buffer.from(team)) >>> 1 || 1 : 0;
}

export function accountOf(access: Access): number {
  return accountNamed(access.limitedTeam());
}

/**
 * Returns the owner whose share a scheduler's znode uses, or null for any other path. A scheduler that was started
 * without credentials has a share of its own.
 */
export function schedulerOwnerAt(path: string): string | null {
  if (!isBelowSchedulers(path)) return null;
  const [, , owner = '', name = ''] = path.split('/', 4);
  const decoded = (text: string): string => orElse(text, () => decodeURIComponent(text));
  if (path.startsWith(`${schedulersPathOf('')}/`)) return `scheduler:${decoded(name)}`;
  return owner.startsWith('@') ? decoded(owner.slice(1)) : `principal:${decoded(owner)}`;
}

/** Returns the account that pays for writes of znodes: the caller's own, or else that of the scheduler which has them. */
export function znodeAccount(own: number, ops: readonly { readonly path: string }[]): number {
  if (own !== 0) return own;
  for (const { path } of ops) if (isBelowSchedulers(path)) return accountNamed(schedulerOwnerAt(path));
  return 0;
}
